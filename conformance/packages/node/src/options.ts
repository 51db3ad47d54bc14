import { performance } from "node:perf_hooks";

export const ACCOUNT = "111122223333";

/** Makes the `nth` call from now fail, or each call with the probability `rate`. */
export interface Fault {
  kind:
    | "lose_request"
    | "lose_answer"
    | "throttle"
    | "server_error"
    | "unprocessed"
    | "short_page"
    | "access_denied"
    | "stale_read"
    | "fail_job"
    | "delay";
  /** Such as `PutItem`; default: any operation. */
  operation?: string;
  nth?: number;
  rate?: number;
  seed?: number;
  delay_ms?: number;
}

/** The options of `lookback serve` in camel case, and `faults`, `region` and `name`. */
export interface Options {
  /** How the model decides what DynamoDB's documentation leaves open; default `exact`. */
  choices?: "exact" | "typical" | "adversarial";
  /** What adversarial choices are drawn from. */
  seed?: number;
  /** `auto` (default): whatever a client waits for has already happened; `manual`: moves only when you move it. */
  clock?: "auto" | "real" | "manual";
  /** Where the clock starts. A number is in epoch seconds. */
  start?: Date | number;
  /** The account of every access key that is not an account number; `null`: each key has its own. */
  account?: string | null;
  /** Puts all access keys into one account. */
  singleAccount?: boolean;
  /** A file that `lookback rehearse` saved. */
  replay?: string;
  /** Restores take up to an hour, and polls do not shorten that; default: with `syncClock` and adversarial choices. */
  longWaits?: boolean;
  port?: number;
  listen?: string;
  s3?: string;
  backupMs?: number;
  restoreMs?: number;
  throttle?: "off" | "documented" | "observed";
  historyHours?: number;
  /** Added when the server has started. */
  faults?: Fault[];
  /** The default region of clients; default `us-east-1`. */
  region?: string;
  /** What the report of `lookback rehearse` calls this server; default: the fixture's test. */
  name?: string;
}

/** The arguments of `lookback serve`. */
export function flags(options: Options): string[] {
  const given = { ...options, faults: undefined, region: undefined, name: undefined, untilEof: true };
  if (!given.listen) given.port ??= 0;
  if (!given.replay && (given.clock ??= "auto") !== "real") {
    // A whole second, so that timestamps are rounded alike in every run. `Date` may be fake.
    given.start ??= Math.floor((performance.timeOrigin + performance.now()) / 1000);
  }
  if (given.start && typeof given.start === "object") given.start = Math.floor(given.start.getTime() / 1000);
  return Object.entries(given).flatMap(([name, value]) => {
    if (value === undefined || value === null || value === false) return [];
    const flag = `--${name.replace(/[A-Z]/g, (capital) => `-${capital.toLowerCase()}`)}`;
    return value === true ? flag : `${flag}=${value}`;
  });
}

/** The URL of the server that `lookback rehearse` provides, if this process runs under it. */
export function rehearsalEndpoint(): string | undefined {
  const url = process.env.LOOKBACK_REHEARSAL_ENDPOINT;
  if (!url) return undefined;
  if (/^http:\/\/(localhost|127(\.\d+){3}|\[::1\])(:\d+)?\/?$/.test(url)) return url.replace(/\/$/, "");
  throw new Error(`LOOKBACK_REHEARSAL_ENDPOINT is not a loopback URL: ${url}; unset it, \`lookback rehearse\` sets it`);
}
