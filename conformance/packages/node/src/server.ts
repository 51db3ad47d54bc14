import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import http from "node:http";
import type { Socket } from "node:net";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";

import { ApplicationClock, type Timers } from "./clock";
import { ACCOUNT, type Fault, flags, type Options, rehearsalEndpoint } from "./options";
import { program } from "./program";
import { EXPLICIT_CLIENT, redirectTo } from "./redirect";
import { directAgent } from "./relay";

const SHELL_ACCESS_KEY = process.env.AWS_ACCESS_KEY_ID;

/** A span of time; the members are added up. */
export interface Span {
  days?: number;
  hours?: number;
  minutes?: number;
  seconds?: number;
}

async function serve(options: Options): Promise<[endpoint: string, child: ChildProcess]> {
  const child = spawn(program(), ["serve", ...flags(options)]);
  let error = "";
  const collect = (chunk: Buffer) => (error += chunk);
  child.stderr.on("data", collect);
  const greeting = await Promise.race([
    once(createInterface({ input: child.stdout }), "line").then(([line]) => String(line)),
    once(child, "close").then(() => ""),
  ]);
  const endpoint = greeting.split(" ").at(-1) ?? "";
  if (!endpoint.startsWith("http")) throw new Error(`the reference server did not start: ${error.trim()}`);
  if (error) process.stderr.write(error);
  child.stderr.off("data", collect).on("data", (chunk) => process.stderr.write(chunk));
  // A program that never stops its server ends all the same, and the server with it.
  child.unref();
  for (const pipe of [child.stdin, child.stdout, child.stderr]) (pipe as unknown as Socket).unref();
  return [endpoint, child];
}

// Not `fetch`: tests often mock it, and it depends on timers.
async function control(endpoint: string, method: string, route: string, body?: object) {
  const request = http.request(`${endpoint}/_lookback/${route}`, { method, agent: directAgent });
  const [response] = (await once(request.end(JSON.stringify(body)), "response")) as [http.IncomingMessage];
  const answer = JSON.parse(await text(response));
  if (response.statusCode !== 200) throw new Error(answer.error ?? `HTTP ${response.statusCode}`);
  return answer;
}

/** A reference server on a free loopback port: everything is in memory, and gone at the end. */
export class Server {
  private clock?: ApplicationClock;
  /** Under `lookback rehearse`, until `stop`: whether other tests use this server too. */
  private rehearsal?: "own" | "shared";
  private hasStartedFaults = false;

  private constructor(
    private readonly options: Options,
    /** Where the server listens. */
    readonly endpoint: string,
    private readonly child?: ChildProcess,
  ) {}

  /** Starts a server, or gets one from `lookback rehearse`. */
  static async start(options: Options = {}): Promise<Server> {
    const rehearsal = rehearsalEndpoint();
    const server = rehearsal ? await Server.join(rehearsal, options) : new Server(options, ...(await serve(options)));
    try {
      if (options.faults) await server.addFaults(...options.faults);
    } catch (error) {
      await server.stop();
      throw error;
    }
    return server;
  }

  private static async join(rehearsal: string, options: Options): Promise<Server> {
    const accounts = { account: options.account, single_account: Boolean(options.singleAccount) };
    const { endpoint } = await control(rehearsal, "POST", "server", { test: options.name ?? "a Server", accounts });
    const server = new Server(options, endpoint ?? rehearsal);
    server.rehearsal = endpoint ? "own" : "shared";
    return server;
  }

  /** The configuration of an AWS SDK client: `new DynamoDBClient(server.client)`. */
  get client() {
    return {
      endpoint: this.endpoint,
      region: this.options.region ?? "us-east-1",
      credentials: { accessKeyId: this.options.account ?? ACCOUNT, secretAccessKey: "lookback" },
      forcePathStyle: true,
      customUserAgent: EXPLICIT_CLIENT,
    };
  }

  /** The variables by which any AWS SDK or the AWS CLI reaches this server. */
  get environment(): Record<string, string> {
    const { region, credentials } = this.client;
    const services = ["DYNAMODB", "DYNAMODB_STREAMS", "S3", "STS", "RESOURCE_GROUPS_TAGGING_API"];
    return {
      ...Object.fromEntries(services.map((service) => [`AWS_ENDPOINT_URL_${service}`, this.endpoint])),
      AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: "false",
      AWS_ACCESS_KEY_ID: credentials.accessKeyId,
      AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
      AWS_DEFAULT_REGION: region,
      AWS_REGION: region,
      AWS_EC2_METADATA_DISABLED: "true",
    };
  }

  /**
   * Sends DynamoDB and S3 calls without an explicit endpoint to this server, also those of existing clients, until the
   * returned function is called. With `timers`, the application's clock follows the server's. `onShared` is told of
   * each key, other than the shell's, that is put into the server's account.
   */
  async activate(timers?: Timers, onShared?: (key: string) => void): Promise<() => void> {
    this.clock = timers && new ApplicationClock(timers, (move) => this.moveClock(move));
    await this.clock?.sync();
    const sharesAccount = this.options.account || this.options.singleAccount;
    const selectsAccount = (key: string) => key !== SHELL_ACCESS_KEY && (!sharesAccount || /^\d{12}$/.test(key));
    return redirectTo({
      endpoint: this.endpoint,
      clock: this.clock,
      // The SDK prefers a profile to the keys in the environment.
      environment: { ...this.environment, AWS_PROFILE: undefined },
      accessKey: (key) => {
        if (selectsAccount(key)) return key;
        if (key !== SHELL_ACCESS_KEY) onShared?.(key);
        return this.client.credentials.accessKeyId;
      },
    });
  }

  /**
   * The server's time as a whole second that is after all earlier writes and before all later ones. If the current
   * second has seen a call, the clock moves to the next one.
   */
  async now(): Promise<Date> {
    return this.moveBothClocks({ mark: "second" });
  }

  /** Lets time pass: `advance({ days: 34 })`. Returns `now()`, or the exact time after less than a second. */
  async advance(span: Span): Promise<Date> {
    const { days = 0, hours = 0, minutes = 0, seconds = 0, ...unknown } = span;
    if (typeof span !== "object" || "getTime" in span || Object.keys(unknown).length > 0) {
      throw new TypeError(`cannot advance by ${JSON.stringify(span)}: pass { days, hours, minutes, seconds }`);
    }
    const advance_s = ((days * 24 + hours) * 60 + minutes) * 60 + seconds;
    const instant = await this.moveBothClocks({ advance_s });
    return advance_s >= 1 ? this.now() : instant;
  }

  /** Makes calls fail: `addFaults({ operation: "PutItem", nth: 1, kind: "lose_answer" })`. */
  async addFaults(...faults: Fault[]): Promise<void> {
    await this.control("POST", "faults", faults);
  }

  /** Says that the set-up is complete. `lookback rehearse` then injects no fault into it. */
  async startFaults(): Promise<void> {
    await this.control("POST", "faults/start");
    this.hasStartedFaults = true;
  }

  /** Says that a clean-up or another set-up begins, into which `lookback rehearse` injects no fault. */
  async stopFaults(): Promise<void> {
    await this.control("POST", "faults/stop");
    this.hasStartedFaults = false;
  }

  /** @internal Tells a rehearsal that another test uses this server. */
  async beginTest(): Promise<void> {
    this.hasStartedFaults = false;
    if (this.rehearsal) await this.control("POST", "faults/test");
  }

  /** @internal Spares the clean-up of a test whose set-up was spared. */
  async endTest(): Promise<void> {
    if (this.rehearsal && this.hasStartedFaults) await this.stopFaults();
  }

  /** Removes all pending faults. */
  async clearFaults(): Promise<void> {
    await this.control("DELETE", "faults");
  }

  /** Throws if no call has reached one of the faults in the file of `replay`. */
  async checkReplay(): Promise<void> {
    if (!this.options.replay || !this.child || this.child.killed) return;
    const { unreached = [] } = await this.control("GET", "faults");
    if (unreached.length === 0) return;
    throw new Error(
      `the test did not reach these faults of ${this.options.replay}: ${unreached.join("; ")}. ` +
        "If the code has changed, run `lookback rehearse` again.",
    );
  }

  /** Stops the server, unless `lookback rehearse` shares it with other tests. */
  async stop(): Promise<void> {
    const { rehearsal } = this;
    this.rehearsal = undefined;
    if (rehearsal === "own") await this.control("DELETE", "server");
    if (!this.child || this.child.exitCode !== null || this.child.signalCode !== null) return;
    const ended = once(this.child, "exit");
    this.child.ref();
    this.child.kill();
    await ended;
  }

  private async moveBothClocks(move: object): Promise<Date> {
    await this.clock?.push();
    const epochMs = await this.moveClock(move);
    await this.clock?.sync();
    return new Date(epochMs);
  }

  private async moveClock(move: object): Promise<number> {
    return Math.round((await this.control("POST", "clock", move)).now * 1000);
  }

  private control(method: string, route: string, body?: object) {
    return control(this.endpoint, method, route, body);
  }
}
