// The fixture plays the scenario that `serve`, pytest and `rehearse` play too. python/tests/doors.py explains its format.
const assert = require("node:assert/strict");
const { spawnSync } = require("node:child_process");
const { mkdtempSync, rmSync, writeFileSync } = require("node:fs");
const { tmpdir } = require("node:os");
const { join } = require("node:path");
const { after, afterEach, before, beforeEach, describe, test } = require("node:test");
const { isDeepStrictEqual } = require("node:util");
const { Backup } = require("@aws-sdk/client-backup");
const { DynamoDB } = require("@aws-sdk/client-dynamodb");
const { S3 } = require("@aws-sdk/client-s3");
const { STS } = require("@aws-sdk/client-sts");
const { program } = require("lookback-dynamodb");
const internal = require("./internal.cjs");
const { fixture } = require(internal("fixture"));

const steps = require("./doors.json");

const CLIENTS = { backup: Backup, dynamodb: DynamoDB, s3: S3, sts: STS };
const POLLS_MAX = 20;
const runner = { beforeAll: before, afterAll: after, beforeEach, afterEach };
const at = (response, path) => path.split(".").reduce((value, name) => value?.[name], response);

async function play(endpoint) {
  const kept = {};
  for (const template of steps) {
    const step = JSON.parse(JSON.stringify(template).replace(/"\$(\w+)"/g, (_, name) => JSON.stringify(kept[name])));
    const [service, operation] = step.call.split(".");
    const client = new CLIENTS[service]({
      // The fixture sets no variable for AWS Backup, which would leave this machine if the redirection failed.
      ...(service === "backup" && { endpoint }),
      ...(step.region && { region: step.region }),
      ...(step.key && { credentials: { accessKeyId: step.key, secretAccessKey: "x" } }),
    });
    const wanted = Object.entries(step.until ?? step.expect ?? {});
    const isRight = (response) => wanted.every(([path, value]) => isDeepStrictEqual(at(response, path), value));
    const call = () => client[operation[0].toLowerCase() + operation.slice(1)](step.in ?? {});
    let response = await call();
    for (let polls = 1; step.until && polls < POLLS_MAX && !isRight(response); polls++) response = await call();
    assert.ok(isRight(response), `${JSON.stringify(step)} got ${JSON.stringify(response)}`);
    for (const [name, path] of Object.entries(step.keep ?? {})) kept[name] = at(response, path);
  }
}

describe("with an account for each key", () => {
  const lookback = fixture(runner, { account: null, scope: "suite" });
  test("the scenario passes", () => play(lookback.endpoint));
});

describe("by default", () => {
  fixture(runner, { scope: "suite" });
  test("a role stays in the fixture's account, and AWS Backup has no variable", async () => {
    const role = await new STS({}).assumeRole({ RoleArn: "arn:aws:iam::444455556666:role/vault", RoleSessionName: "copy" });
    assert.deepEqual([role.Credentials.AccessKeyId, process.env.AWS_ENDPOINT_URL_BACKUP], ["111122223333", undefined]);
  });
});

if (!process.env.LOOKBACK_REHEARSAL_ENDPOINT) {
  test("this file passes in a rehearsal too", (context) => {
    const folder = mkdtempSync(join(tmpdir(), "lookback-"));
    context.after(() => rmSync(folder, { recursive: true }));
    const calm = join(folder, "calm.json");
    writeFileSync(calm, JSON.stringify({ version: 2, seed: 1, choices: [], faults: [] }));
    const words = ["rehearse", "--replay", calm, "--", process.execPath, __filename];
    const env = { ...process.env, NODE_TEST_CONTEXT: undefined };
    const { status, stdout } = spawnSync(program(), words, { env, encoding: "utf8" });
    assert.equal(status, 0, stdout);
    assert.match(stdout, /pass 2\n/);
  });
}
