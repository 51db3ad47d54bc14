import { afterAll, afterEach, beforeAll, beforeEach, expect, jest } from "@jest/globals";

import type { Timers } from "./clock";
import { fixture, type FixtureOptions } from "./fixture";
import { isRedirecting } from "./redirect";
import type { Server } from "./server";

// Jest can only be given the exceptions: everything but Date.
const doNotFake = [
  ...["hrtime", "nextTick", "performance", "queueMicrotask"],
  ...["Immediate", "Interval", "Timeout"].flatMap((name) => [`set${name}`, `clear${name}`]),
  ...["AnimationFrame", "IdleCallback"].flatMap((name) => [`request${name}`, `cancel${name}`]),
];

const timers: Timers = {
  install: () => jest.useFakeTimers({ doNotFake }),
  set: (epochMs) => jest.setSystemTime(epochMs),
  uninstall: () => jest.useRealTimers(),
};

// Jest runs the test's own afterAll hooks after the fixture's. A clean-up there must fail instead of reaching AWS.
// Each test file has its own process.env.
function afterStop(server: Server) {
  if (!isRedirecting()) Object.assign(process.env, server.environment);
}

/** Gives each test of this file or `describe` block a server. Clients without an explicit endpoint reach it. */
export function useLookback(options: FixtureOptions = {}): Server {
  return fixture({ beforeAll, beforeEach, afterEach, afterAll, expect, timers, afterStop }, options);
}
