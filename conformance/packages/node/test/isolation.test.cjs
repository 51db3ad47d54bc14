// Which calls reach the active server.
const assert = require("node:assert/strict");
const { once } = require("node:events");
const { writeFileSync } = require("node:fs");
const http = require("node:http");
const { after, before, test } = require("node:test");
const { DynamoDB } = require("@aws-sdk/client-dynamodb");
const { S3 } = require("@aws-sdk/client-s3");
const { Server } = require("lookback-dynamodb");
const internal = require("./internal.cjs");
const { fixture } = require(internal("fixture"));
const { bucketOf, isDefaultHost } = require(internal("redirect"));

const { useShell, tables, createTable } = require("./shop.cjs");

const shell = http.createServer((_, response) => response.writeHead(418, { connection: "close" }).end());
const signedFor = (service) => ({ headers: { authorization: `Credential=k/20260101/us-east-1/${service}/aws4_request` } });
let shellHost, server, deactivate;

before(async () => {
  await once(shell.listen(0, "127.0.0.1"), "listening");
  shellHost = `localhost:${shell.address().port}`;
  useShell(`http://${shellHost}`);
  server = await Server.start();
  deactivate = await server.activate();
  await createTable();
});
after(async () => {
  deactivate();
  shell.close();
  await server.stop();
  assert.equal(process.env.AWS_ENDPOINT_URL_DYNAMODB, undefined);
});

test("the host names of AWS are recognised", () => {
  for (const host of ["dynamodb.eu-west-1.amazonaws.com", "111122223333.ddb.us-east-1.api.aws", "s3.amazonaws.com"]) {
    assert.deepEqual([isDefaultHost(host), bucketOf(host)], [true, undefined]);
  }
  assert.equal(bucketOf("a.s3-b.s3.dualstack.us-east-1.amazonaws.com"), "a.s3-b");
});

test("a large upload over TLS to a virtual host is redirected", async () => {
  const s3 = new S3({ endpoint: `https://${shellHost}` });
  const object = { Bucket: "nightly", Key: "a b/../c" };
  await s3.createBucket({ Bucket: object.Bucket });
  await s3.putObject({ ...object, Body: Buffer.alloc(3_000_000) });
  const { Body } = await new S3(server.client).getObject(object);
  assert.equal((await Body.transformToByteArray()).length, 3_000_000);
});

test("an explicit endpoint is kept", async () => {
  const other = await Server.start();
  assert.deepEqual(await tables(new DynamoDB({ endpoint: other.endpoint })), []);
  await other.stop();
});

test("a key that the test chose has its own account", async () => {
  for (const accessKeyId of ["alice", "ASIAPRODUCTION000001", "FOOBARKEY"]) {
    const credentials = { accessKeyId, secretAccessKey: "x" };
    for (const config of [{}, server.client]) assert.deepEqual(await tables(new DynamoDB({ ...config, credentials })), []);
  }
});

test("other services are left alone", async () => {
  const [response] = await once(http.get(process.env.AWS_ENDPOINT_URL, signedFor("sqs")), "response");
  assert.equal(response.resume().statusCode, 418);
});

test("AWS Backup goes to the server, unless the environment names another emulator", async (context) => {
  const warn = context.mock.method(console, "warn", () => {});
  const authorization = signedFor("backup").headers.authorization;
  const status = async (host) => {
    const request = http.get(`${process.env.AWS_ENDPOINT_URL}/backup-jobs/`, { headers: { authorization, host } });
    return (await once(request, "response"))[0].resume().statusCode;
  };
  assert.deepEqual([await status("backup.us-east-1.amazonaws.com"), await status(shellHost)], [200, 418]);
  assert.match(warn.mock.calls[0].arguments[0], /AWS Backup went to localhost/);
});

test("a call by fetch is blocked", async () => {
  await assert.rejects(fetch(`http://${shellHost}`, signedFor("dynamodb")), /Lookback blocked/);
});

test("the server of a rehearsal is used and left running", async (context) => {
  context.after(() => delete process.env.LOOKBACK_REHEARSAL_ENDPOINT);
  process.env.LOOKBACK_REHEARSAL_ENDPOINT = server.endpoint;
  const attached = await Server.start();
  await attached.stop();
  assert.deepEqual(await tables(new DynamoDB(attached.client)), ["orders"]);
  process.env.LOOKBACK_REHEARSAL_ENDPOINT = "yes";
  await assert.rejects(Server.start(), /not a loopback URL/);
});

test("a saved failure is replayed", async () => {
  const faults = [{ operation: "ListTables", nth: 1, kind: "lose_answer" }];
  writeFileSync("seed 7.json", JSON.stringify({ version: 1, seed: 7, choices: [], faults }));
  const replaying = await Server.start({ replay: "seed 7.json" });
  assert.equal((await new DynamoDB(replaying.client).listTables({})).$metadata.attempts, 2);
  await replaying.checkReplay();
  await replaying.stop();

  const hooks = {};
  const runner = new Proxy({}, { get: (_, name) => (hook) => (hooks[name] = hook) });
  fixture(runner, { replay: "seed 7.json" });
  await hooks.beforeEach();
  await assert.rejects(hooks.afterEach(), /did not reach .* the 1st ListTables/).finally(hooks.afterAll);
});

test("invalid options are explained", async () => {
  await assert.rejects(Server.start({ restorMs: 1 }), /--restore-ms/);
  await assert.rejects(server.advance({ weeks: 1 }), /days, hours/);
  await assert.rejects(server.advance(new Date()), /days, hours/);
});
