// The package as its users meet it, with node's own test runner.
const assert = require("node:assert/strict");
const { execFileSync, spawn } = require("node:child_process");
const { once } = require("node:events");
const { readdirSync } = require("node:fs");
const { dirname } = require("node:path");
const { after, before, test } = require("node:test");
const { DynamoDBClient, ListTablesCommand } = require("@aws-sdk/client-dynamodb");
const { Server, program } = require("lookback-dynamodb");
const internal = require("./internal.cjs");

const wrapper = internal("command");

let server;
before(async () => {
  server = await Server.start({ choices: "adversarial", seed: 7 });
});
after(() => server.stop());

test("a client of the AWS SDK reaches the server", async () => {
  const answer = await new DynamoDBClient(server.client).send(new ListTablesCommand({}));
  assert.deepEqual(answer.TableNames, []);
});

test("34 days pass in no time", async () => {
  const before = await server.now();
  const after = await server.advance({ days: 34 });
  assert.ok(after - before >= 34 * 86_400_000);
});

test("the clock does not go back", async () => {
  await assert.rejects(server.advance({ seconds: -1 }), /negative/);
});

test("a program that does not stop its server ends", () => {
  const lines = 'require("lookback-dynamodb").Server.start().then((server) => console.log(server.endpoint))';
  const printed = execFileSync(process.execPath, ["-e", lines], { cwd: __dirname, encoding: "utf8", timeout: 600_000 });
  assert.match(printed, /^http/);
});

test("the command is there", () => {
  assert.match(execFileSync(program(), ["--version"], { encoding: "utf8" }), /^lookback /);
});

test("the simulation is there", () => {
  execFileSync(process.execPath, [wrapper, "simulate", "--seeds", "1"]);
});

for (const signal of ["SIGTERM", "SIGINT"]) {
  test(`${signal} to the wrapper stops the server`, async () => {
    const child = spawn(process.execPath, [wrapper, "serve", "--port", "0", "--until-eof"]);
    await once(child.stdout, "data");
    child.kill(signal);
    // The wrapper has an exit status only if it has waited for the server's.
    const [status] = await once(child, "exit");
    assert.notEqual(status, null);
  });
}

test("the main package holds no other package", () => {
  assert.deepEqual(readdirSync(dirname(wrapper)).filter((file) => file.endsWith(".tgz")), []);
});

test("both packages name the repository that publishes them", () => {
  for (const name of ["lookback-dynamodb", `lookback-dynamodb-${process.platform}-${process.arch}`]) {
    assert.equal(require(`${name}/package.json`).repository.url, "git+https://example.com/owner/lookback.git");
  }
});
