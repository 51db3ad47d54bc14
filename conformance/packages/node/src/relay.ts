// Forwards redirected calls to the server. The extra hop lets the clocks agree before the client sees a response.
import { once } from "node:events";
import http from "node:http";
import type { AddressInfo } from "node:net";
import { pipeline } from "node:stream";

import type { ApplicationClock } from "./clock";

/** Its requests are never redirected. */
export const directAgent = new http.Agent();

/** A poll, and a response on which a waiter sleeps. */
const POLL = /\.(Describe|List)/;
const UNFINISHED = /Status":"(CREATING|UPDATING|DELETING|IN_PROGRESS|ENABLING|DISABLING)"|#ResourceNotFoundException/;
/** The same for the jobs of AWS Backup, by the path. */
const JOB_POLL = /^\/(backup|copy|restore)-jobs\/[^?]/;
const UNFINISHED_JOB = '"CompletionDate":null';
/** A poll for LatestRestorableDateTime, which has no status to say that it is unfinished. */
const WINDOW_POLL = /\.DescribeContinuousBackups$/;
/** After this many in a row, each takes a longer time, so that minutes of short sleeps fit into a test's time limit. */
const WINDOW_POLLS_MAX = 30;
const WINDOW_POLL_MS = 30_000;

export interface Target {
  endpoint: string;
  clock?: ApplicationClock;
  /** The access key that the server gets instead of a client's. */
  accessKey(key: string): string;
}

export interface Relay {
  port: number;
  close(): void;
}

/** `bucketOf` returns the bucket that a virtual host names. */
export async function startRelay(target: Target, bucketOf: (host: string) => string | undefined): Promise<Relay> {
  let windowPolls = 0;

  async function forward(request: http.IncomingMessage, response: http.ServerResponse) {
    const isWindowPoll = WINDOW_POLL.test(String(request.headers["x-amz-target"]));
    windowPolls = isWindowPoll ? windowPolls + 1 : 0;
    if (windowPolls > WINDOW_POLLS_MAX) target.clock?.reach(Date.now() + WINDOW_POLL_MS);
    await target.clock?.push();
    const bucket = bucketOf(request.headers.host ?? "");
    // A client with a proxy sends an absolute URL.
    const path = (bucket ? `/${bucket}` : "") + request.url?.replace(/^https?:\/\/[^/]*/, "");
    const headers: http.IncomingHttpHeaders = { ...request.headers, host: new URL(target.endpoint).host, connection: "close" };
    headers.authorization &&= headers.authorization.replace(/(?<=Credential=)[^/]+/, target.accessKey);
    const upstream = http.request(target.endpoint, { method: request.method, path, headers, agent: directAgent });
    // The server may reject a request and close the connection before the body is sent.
    upstream.on("error", () => request.resume());
    request.on("error", () => upstream.destroy()).pipe(upstream);
    const [answer] = (await once(upstream, "response").finally(() => target.clock?.sync())) as [http.IncomingMessage];
    response.writeHead(answer.statusCode ?? 500, answer.rawHeaders);
    if (isWindowPoll) {
      target.clock?.sleeps.noteUnfinishedPoll(windowPolls > 1);
    } else if (POLL.test(String(headers["x-amz-target"]))) {
      answer.on("data", (chunk) => UNFINISHED.test(String(chunk)) && target.clock?.sleeps.noteUnfinishedPoll());
    } else if (JOB_POLL.test(path)) {
      answer.on("data", (chunk) => String(chunk).includes(UNFINISHED_JOB) && target.clock?.sleeps.noteUnfinishedPoll());
    }
    pipeline(answer, response, () => undefined);
  }
  // A broken connection, which may be an injected fault, reaches the client as one.
  const server = http.createServer((request, response) => forward(request, response).catch(() => response.destroy()));
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  return { port: (server.address() as AddressInfo).port, close: () => void server.close() };
}
