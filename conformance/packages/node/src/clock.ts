// Keeps the application's clock at the server's time.
import { createHook } from "node:async_hooks";

import { Sleeps } from "./sleeps";

/** A test runner's fake `Date`. */
export interface Timers {
  install(): void;
  set(epochMs: number): void;
  uninstall(): void;
}

/** Posts to the server's clock route and returns the time in the response, in epoch milliseconds. */
type Control = (move: object) => Promise<number>;

export class ApplicationClock {
  readonly sleeps = new Sleeps();
  private serverMs = 0;
  private queue: Promise<unknown> = Promise.resolve();
  private installed = false;

  constructor(
    private readonly timers: Timers,
    private readonly control: Control,
  ) {}

  /** Fakes `Date`, and returns the function that undoes it. */
  install(): () => void {
    // The project may have enabled fake timers for all tests.
    this.timers.uninstall();
    // Timers stay real, because the SDK's retries need them. One that fires moves `Date` to its deadline.
    const realSetTimeout = globalThis.setTimeout;
    globalThis.setTimeout = new Proxy(realSetTimeout, {
      apply: (setTimeout, _, [callback, delayMs, ...values]) => {
        const elapse = this.deadline(delayMs);
        const timer: NodeJS.Timeout = setTimeout(() => {
          elapse();
          callback.apply(timer, values);
        }, delayMs);
        this.sleeps.noteTimer(timer, Number(delayMs));
        return timer;
      },
    });
    const hook = this.watchPromiseTimers().enable();
    this.timers.install();
    this.timers.set(this.serverMs);
    this.installed = true;
    return () => {
      this.installed = false;
      this.sleeps.clear();
      this.timers.uninstall();
      globalThis.setTimeout = realSetTimeout;
      hook.disable();
    };
  }

  /** Advances the server if the test has moved `Date` beyond it. */
  async push(): Promise<void> {
    if (this.leadMs() > 0) await this.sync();
  }

  /** Brings both clocks to the later of their times. */
  sync(): Promise<void> {
    // One at a time: concurrent calls would each advance the server by the same lead.
    const done = this.queue.then(async () => {
      this.serverMs = await this.control({ mark: "millisecond" });
      if (this.leadMs() > 0) this.serverMs = await this.advance(this.leadMs());
      this.reach(this.serverMs);
    });
    this.queue = done.catch(() => undefined);
    return done;
  }

  /** Modules copy `setTimeout` of `node:timers/promises` at import, so it is too late to replace it. */
  private watchPromiseTimers() {
    return createHook({
      init: (_id, type, _trigger, resource) => {
        if (type !== "Timeout") return;
        const timer = resource as { _idleTimeout: number; _onTimeout?: (value: unknown) => void };
        const resolve = timer._onTimeout;
        // Only a promise's resolver is both anonymous and native. The runner's own timers must not move the clock.
        if (resolve?.name !== "" || !String(resolve).includes("[native code]")) return;
        const elapse = this.deadline(timer._idleTimeout);
        timer._onTimeout = (value) => {
          elapse();
          resolve(value);
        };
        this.sleeps.noteTimer(resource as NodeJS.Timeout, timer._idleTimeout);
      },
    });
  }

  private async advance(spanMs: number): Promise<number> {
    await this.control({ advance_s: spanMs / 1000 });
    return this.control({ mark: "millisecond" });
  }

  private leadMs(): number {
    return this.installed ? Date.now() - this.serverMs : 0;
  }

  private deadline(delayMs: unknown): () => void {
    const deadlineMs = Date.now() + Math.ceil(Number(delayMs) || 0);
    return () => this.reach(deadlineMs);
  }

  /** Moves `Date` forward. The server follows at the next call. */
  reach(epochMs: number): void {
    if (this.installed && epochMs > Date.now()) this.timers.set(epochMs);
  }
}
