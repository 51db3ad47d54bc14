// The fixture, independent of the test runner.
import { relative } from "node:path";

import type { Timers } from "./clock";
import { ACCOUNT, type Options } from "./options";
import { Server } from "./server";

export interface FixtureOptions extends Options {
  /** `Date` and the server's clock move together. */
  syncClock?: boolean;
  /** `test` (default): an empty server for each test; `suite`: one for the enclosing file or `describe` block. */
  scope?: "test" | "suite";
}

export interface Runner extends Record<`${"before" | "after"}${"All" | "Each"}`, (hook: () => unknown) => void> {
  timers: Timers;
  expect?: { getState?(): { testPath?: string; currentTestName?: string } };
  afterStop?(server: Server): void;
}

/** Warns when a second key lands in the default account: a test of a copy between them would pass without any copy. */
function sharedKeysWarning(): (key: string) => void {
  const keys = new Set<string>();
  return (key) => {
    if (keys.has(key) || keys.add(key).size !== 2) return;
    console.warn(
      `Lookback put two access keys into account ${ACCOUNT}. To give each key its own account, pass account: null; ` +
        `to keep one account, pass account: "${ACCOUNT}".`,
    );
  };
}

/** Registers the hooks, and returns a view of whichever server is current. */
export function fixture(runner: Runner, { syncClock, scope = "test", ...options }: FixtureOptions): Server {
  if (scope !== "test" && scope !== "suite") throw new TypeError(`unknown scope "${scope}": use "test" or "suite"`);
  // Only sleeps that move the clock can outlast a restore.
  if (syncClock && options.choices === "adversarial" && !options.replay) options.longWaits ??= true;
  let server: Server | undefined;
  let deactivate: (() => void) | undefined;
  let running = 0;

  // A server stays active until the next one is, so that no call escapes between tests.
  async function renew(isForTest: boolean) {
    await server?.stop();
    const { testPath, currentTestName } = runner.expect?.getState?.() ?? {};
    const parts = [testPath && relative("", testPath), isForTest && currentTestName];
    server = await Server.start({ account: ACCOUNT, name: parts.filter(Boolean).join(" > "), ...options });
    const previous = deactivate;
    const onShared = "account" in options || options.singleAccount ? undefined : sharedKeysWarning();
    deactivate = await server.activate(syncClock ? runner.timers : undefined, onShared);
    previous?.();
  }

  runner.beforeAll(() => renew(false));
  runner.beforeEach(async () => {
    if (scope === "suite") return server?.beginTest();
    if (running++ > 0) throw new Error('concurrent tests cannot each have a server: pass scope: "suite"');
    await renew(true);
  });
  runner.afterEach(async () => {
    running = Math.max(0, running - 1);
    await server?.endTest();
    if (scope === "test") await server?.checkReplay();
  });
  runner.afterAll(async () => {
    try {
      if (scope === "suite") await server?.checkReplay();
    } finally {
      await server?.stop();
      deactivate?.();
      if (server) runner.afterStop?.(server);
    }
  });
  return new Proxy(Object.create(Server.prototype), {
    get(_, name) {
      if (!server) throw new Error("the server has not started yet: use it inside a test or a hook");
      const member = Reflect.get(server, name);
      return typeof member === "function" ? member.bind(server) : member;
    },
  });
}
