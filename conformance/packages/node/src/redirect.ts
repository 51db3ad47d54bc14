// Sends DynamoDB, S3, STS, tagging and AWS Backup calls without an explicit endpoint to the active server.
//
// A client keeps the endpoint of its first call, and a project may hold several copies of the SDK. So calls are
// intercepted below the SDK, in Node's HTTP agent, and recognised by their signature and destination.
import { readFileSync } from "node:fs";
import http from "node:http";
import { homedir } from "node:os";
import { join } from "node:path";

import { rehearsalEndpoint } from "./options";
import { directAgent, type Relay, startRelay, type Target } from "./relay";

/** In the User-Agent of clients that were configured with `Server.client`. */
export const EXPLICIT_CLIENT = "lookback-explicit";

const AWS_HOST = /\.(amazonaws\.(com|com\.cn|eu)|api\.aws|amazonwebservices\.com\.cn)(:\d+)?$/;

interface Route extends Target {
  environment: Record<string, string | undefined>;
}

/** The last route receives the calls. */
const routes: (Route & { host: string; relay: Relay })[] = [];
/** The hosts that the environment or the AWS configuration file has named. */
const configuredHosts = new Set<string>();
/** The agents that have called each server. Another program may get its port later, so the host alone is no proof. */
const agentsByHost = new Map<string, WeakSet<http.Agent>>();
let undo: (() => void)[] = [];
let hasWarnedOfJobs = false;

// `lookback rehearse` sets this for scripts. A test sends AWS Backup where it does outside a rehearsal.
if (process.env.AWS_ENDPOINT_URL_BACKUP === process.env.LOOKBACK_REHEARSAL_ENDPOINT) {
  delete process.env.AWS_ENDPOINT_URL_BACKUP;
}

function readConfiguredHosts(): void {
  const urls = Object.entries(process.env).flatMap(([name, url]) => (name.startsWith("AWS_ENDPOINT_URL") ? [url] : []));
  try {
    const text = readFileSync(process.env.AWS_CONFIG_FILE ?? join(homedir(), ".aws", "config"), "utf8");
    for (const [, url] of text.matchAll(/^\s*endpoint_url\s*=\s*(\S+)/gm)) urls.push(url);
  } catch {
    // The SDK also ignores a file that it cannot read.
  }
  for (const url of urls) {
    const host = url?.toLowerCase().match(/^https?:\/\/([^/]+?)(:80|:443)?(\/|$)/)?.[1];
    if (host) configuredHosts.add(host);
  }
}

/** The bucket in a virtual host of S3. */
export function bucketOf(host: string): string | undefined {
  if (AWS_HOST.test(host)) return host.match(/^(.+)\.s3[.-]/)?.[1];
  if (configuredHosts.has(host)) return undefined;
  const parent = [...configuredHosts].find((configured) => host.endsWith(`.${configured}`));
  return parent && host.slice(0, -parent.length - 1);
}

/** Whether a client without an explicit endpoint may choose this host. */
export function isDefaultHost(host: string): boolean {
  return AWS_HOST.test(host) || configuredHosts.has(host) || bucketOf(host) !== undefined;
}

/** Calls of AWS Backup stay with another emulator that the environment or the configuration file names. */
function takesAwsBackup(host: string): boolean {
  return AWS_HOST.test(host) || agentsByHost.has(host) || rehearsalEndpoint() === `http://${host}`;
}

function isServed(header: (name: string) => unknown, host: string): boolean {
  if (String(header("authorization")).includes("/backup/aws4_request")) return takesAwsBackup(host);
  return (
    /\/(dynamodb|s3|s3express|sts|tagging)\/aws4_request/.test(String(header("authorization"))) ||
    /\bapi\/(dynamodb|s3|sts)#/.test(String(header("user-agent")))
  );
}

function warnOfJobsElsewhere(request: http.ClientRequest, host: string): void {
  const isOfAwsBackup = String(request.getHeader("authorization")).includes("/backup/aws4_request");
  if (hasWarnedOfJobs || !isOfAwsBackup || takesAwsBackup(host) || !/-jobs|recovery-points/.test(request.path)) return;
  hasWarnedOfJobs = true;
  console.warn(
    `AWS Backup went to ${host}, which does not see Lookback's tables. To send it to Lookback, create its client ` +
      "with the fixture's configuration: new BackupClient(lookback.client).",
  );
}

function routeFor(agent: http.Agent, request: http.ClientRequest): (typeof routes)[number] | undefined {
  const host = String(request.getHeader("host"));
  if (agent !== directAgent) warnOfJobsElsewhere(request, host);
  if (agent === directAgent || !isServed((name) => request.getHeader(name), host)) return undefined;
  const addressed = routes.find((route) => route.host === host);
  if (String(request.getHeader("user-agent")).includes(EXPLICIT_CLIENT)) return addressed;
  const active = routes.at(-1);
  const agents = agentsByHost.get(host);
  if (host === active?.host) agents?.add(agent);
  // The SDK creates a new agent for each request with an Expect header.
  const followsFixture = agents && (agents.has(agent) || request.hasHeader("expect"));
  return followsFixture || isDefaultHost(host) ? active : addressed;
}

function interceptAgents(): () => void {
  const prototype = http.Agent.prototype as unknown as {
    addRequest(this: http.Agent, request: http.ClientRequest, ...rest: unknown[]): void;
  };
  const original = prototype.addRequest;
  prototype.addRequest = function (request, ...rest) {
    const { relay, clock } = routeFor(this, request) ?? {};
    if (!relay) return original.call(this, request, ...rest);
    clock?.sleeps.noteCall(request);
    original.call(directAgent, Object.assign(request, { agent: directAgent }), { host: "127.0.0.1", port: relay.port });
  };
  return () => (prototype.addRequest = original);
}

/** `fetch` uses no agent, so its calls can only be blocked. */
function guardFetch(route: Route): () => void {
  const original = globalThis.fetch;
  const guarded: typeof fetch = async (input, init) => {
    const request = input instanceof Request ? input : undefined;
    const headers = new Headers(init?.headers ?? request?.headers);
    const address = request?.url ?? String(input);
    const isPresigned = /%2Fs3%2Faws4_request/i.test(address);
    const host = address.split("/")[2] ?? "";
    const url = (isPresigned || isServed((name) => headers.get(name), host)) && new URL(address);
    if (url && url.origin !== route.endpoint && isDefaultHost(url.host)) {
      throw new Error(`Lookback blocked a call to ${url.origin}: create this client inside the test`);
    }
    return original(input, init);
  };
  globalThis.fetch = guarded;
  return () => {
    // A mock that was installed meanwhile stays.
    if (globalThis.fetch === guarded) globalThis.fetch = original;
  };
}

function setEnvironment(values: Route["environment"]): () => void {
  const previous = Object.fromEntries(Object.keys(values).map((name) => [name, process.env[name]]));
  for (const [name, value] of Object.entries(values)) {
    if (value === undefined) Reflect.deleteProperty(process.env, name);
    else process.env[name] = value;
  }
  return () => void setEnvironment(previous);
}

function applyLastRoute(): void {
  for (const step of undo.reverse()) step();
  undo = [];
  const route = routes.at(-1);
  if (!route) return;
  readConfiguredHosts();
  undo = [setEnvironment(route.environment), interceptAgents(), guardFetch(route)];
  if (route.clock) undo.push(route.clock.install());
}

/** Makes a server the active one, and returns the function that ends this. Routes may end in any order. */
export async function redirectTo(target: Route): Promise<() => void> {
  const route = { ...target, host: new URL(target.endpoint).host, relay: await startRelay(target, bucketOf) };
  if (!agentsByHost.has(route.host)) agentsByHost.set(route.host, new WeakSet());
  routes.push(route);
  applyLastRoute();
  return () => {
    if (!routes.includes(route)) return;
    routes.splice(routes.indexOf(route), 1);
    route.relay.close();
    applyLastRoute();
  };
}

export function isRedirecting(): boolean {
  return routes.length > 0;
}
