import { afterAll, afterEach, beforeAll, beforeEach, expect, vi } from "vitest";

import type { Timers } from "./clock.js";
import { fixture, type FixtureOptions } from "./fixture.js";
import type { Server } from "./server.js";

const timers: Timers = {
  install: () => vi.useFakeTimers({ toFake: ["Date"] }),
  set: (epochMs) => vi.setSystemTime(epochMs),
  uninstall: () => vi.useRealTimers(),
};

/** Gives each test of this file or `describe` block a server. Clients without an explicit endpoint reach it. */
export function useLookback(options: FixtureOptions = {}): Server {
  return fixture({ beforeAll, beforeEach, afterEach, afterAll, expect, timers }, options);
}
