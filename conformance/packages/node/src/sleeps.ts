// Skips the sleeps of waiters, so that a test can wait for an hour as it would on AWS.
import type { ClientRequest } from "node:http";
import { setTimeout } from "node:timers";

/** Shorter timers usually wait for something real. */
const SKIPPED_MS_MIN = 1000;
/** After a repeated poll of the recovery window, a timer of this length waits for it. */
const REPEATED_POLL_SKIPPED_MS_MIN = 10;
/** The real time in which the application may send its next call, before time is skipped. */
const QUIET_MS = 5;

interface Pending {
  timer: NodeJS.Timeout & { _destroyed?: boolean; _idleTimeout?: number };
  deadlineMs: number;
  isSleep: boolean;
}

/**
 * A *sleep* is a long timer that is set after a poll has shown unfinished work or the recovery window, and before the
 * next call. While there is one and no call is open, long timers fire early, in the order of their deadlines. So a
 * time-out of the wait fires too.
 */
export class Sleeps {
  private pending: Pending[] = [];
  private openCalls = 0;
  private followsPoll = false;
  private isPollRepeated = false;
  private quiet?: NodeJS.Timeout;

  noteCall(request: ClientRequest): void {
    this.followsPoll = false;
    this.openCalls++;
    request.once("close", () => {
      this.openCalls--;
      this.skipSoon();
    });
  }

  noteUnfinishedPoll(isRepeated = false): void {
    this.followsPoll = true;
    this.isPollRepeated = isRepeated;
  }

  noteTimer(timer: NodeJS.Timeout, delayMs: number): void {
    const delayMsMin = this.followsPoll && this.isPollRepeated ? REPEATED_POLL_SKIPPED_MS_MIN : SKIPPED_MS_MIN;
    // The timers of jsdom are numbers.
    if (!(delayMs >= delayMsMin) || typeof timer !== "object") return;
    this.pending.push({ timer, deadlineMs: Date.now() + delayMs, isSleep: this.followsPoll });
    // Not at once: this may run inside the constructor of the timer.
    queueMicrotask(() => this.skipSoon());
  }

  /** Leaves all timers to real time. */
  clear(): void {
    this.pending = [];
  }

  private skipSoon(): void {
    this.pending = this.pending.filter(({ timer }) => !timer._destroyed);
    if (this.pending.some(({ isSleep }) => isSleep)) (this.quiet ??= setTimeout(() => this.skip(), QUIET_MS)).refresh();
  }

  private skip(): void {
    this.pending = this.pending.filter(({ timer }) => !timer._destroyed);
    if (this.openCalls > 0 || !this.pending.some(({ isSleep }) => isSleep)) return;
    const [next] = this.pending.sort((a, b) => a.deadlineMs - b.deadlineMs).splice(0, 1);
    if (next) Object.assign(next.timer, { _idleTimeout: 1 }).refresh();
    this.skipSoon();
  }
}
