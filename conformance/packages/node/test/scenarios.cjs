// The first tests that a user writes, for Jest and Vitest. Each runs REPETITIONS times, on a new server.
const { setTimeout: sleep } = require("node:timers/promises");
const { DynamoDB, waitUntilTableExists } = require("@aws-sdk/client-dynamodb");
const { STS } = require("@aws-sdk/client-sts");
const { Server } = require("lookback-dynamodb");

const { db, s3, TableName, useShell, tables, write, createTable, deploy, restore } = require("./shop.cjs");

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

module.exports = ({ afterAll, beforeAll, describe, expect, test, timers, useLookback }) => {
  function scenario(name, options, body) {
    describe(`${name} ${JSON.stringify(options)}`, () => {
      const lookback = useLookback(options);
      for (let run = 1; run <= Number(process.env.REPETITIONS ?? 2); run++) test(`run ${run}`, () => body(lookback));
    });
  }

  // Stands in for the endpoint of the developer's shell. `db` keeps it after this call; `s3` keeps its first server.
  let shell;
  beforeAll(async () => {
    shell = await Server.start({ singleAccount: true });
    useShell(shell.endpoint);
    await tables();
  });
  afterAll(async () => {
    expect(await tables()).toEqual([]);
    await shell.stop();
  });

  for (const options of [{}, { choices: "typical" }, { choices: "adversarial", seed: 7 }]) {
    scenario("an instant separates writes", options, async (lookback) => {
      await deploy();
      await write("first");
      const first = await lookback.now();
      await write("second");
      const second = await lookback.advance({ hours: 1 });
      expect(await lookback.now()).toEqual(second);
      await write("damaged");
      await lookback.advance({ days: 34 });
      expect([await restore(first, "first"), await restore(second)]).toEqual([["first"], ["second"]]);
    });
  }

  scenario("the latest restorable time lags five minutes", {}, async (lookback) => {
    await deploy();
    await lookback.advance({ hours: 1 });
    await write("good");
    await lookback.advance({ seconds: 290 });
    expect(await restore(undefined, "too-early")).toEqual([]);
    await lookback.advance({ seconds: 20 });
    expect(await restore()).toEqual(["good"]);
  });

  // The last pause would outlast the test, if it were not skipped.
  for (const pauseMs of [100, 1000, 30_000, HOUR_MS]) {
    scenario(`a wait for the latest restorable time polls every ${pauseMs} ms`, { syncClock: true }, async () => {
      await deploy();
      await write("good");
      const written = new Date();
      for (let polls = 0; ; polls++) {
        const window = (await db.describeContinuousBackups({ TableName })).ContinuousBackupsDescription;
        if (window.PointInTimeRecoveryDescription.LatestRestorableDateTime >= written) break;
        // A test has five seconds by default, which must not go into hundreds of polls.
        expect(polls).toBeLessThan(50);
        await sleep(pauseMs);
      }
      expect(await restore()).toEqual(["good"]);
    });
  }

  scenario("the application computes times itself", { syncClock: true }, async (lookback) => {
    await deploy();
    await write("first");
    const first = new Date();
    await write("good");
    expect(await restore(first, "first")).toEqual(["first"]);
    await db.createBackup({ TableName, BackupName: "old" });
    await db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: "ttl" } });
    await lookback.advance({ days: 40 });
    await write("fresh", { ttl: { N: String(Math.floor((Date.now() + 7 * DAY_MS) / 1000)) } });
    await lookback.advance({ days: 3 });
    expect(await restore(new Date(Date.now() - 3 * DAY_MS - HOUR_MS))).toEqual(["good"]);
    const old = await db.listBackups({ TimeRangeUpperBound: new Date(Date.now() - 30 * DAY_MS) });
    expect([old.BackupSummaries.length, (await db.scan({ TableName })).Count]).toEqual([1, 1]);
  });

  scenario("sleeps and fake timers move both clocks", { syncClock: true, start: 1767225600 }, async (lookback) => {
    await createTable();
    await new Promise((resolve) => setTimeout(resolve, 30));
    await sleep(30);
    await write("good");
    timers.advanceTimersByTime(DAY_MS);
    expect((await lookback.now()).toISOString()).toBe("2026-01-02T00:00:00.000Z");
  });

  const patience = { syncClock: true, choices: "adversarial", seed: 1 };
  const waitFor = (TableName, maxWaitTime) => waitUntilTableExists({ client: db, maxWaitTime }, { TableName });
  const startRestore = (TargetTableName) =>
    db.restoreTableToPointInTime({ SourceTableName: TableName, TargetTableName, UseLatestRestorableTime: true });

  scenario("a short waiter gives up on a long restore, and patient ones end", patience, async () => {
    await deploy();
    await Promise.all(["one", "two"].map(startRestore));
    await expect(waitFor("one", 500)).rejects.toThrow("TIMEOUT");
    const patient = waitFor("one", 7200);
    expect(await Promise.race([patient, sleep(200_000, "too late")])).toBe("too late");
    while ((await db.describeTable({ TableName: "two" })).Table.TableStatus !== "ACTIVE") await sleep(60_000);
    await patient;
  });

  scenario("a timer that follows no poll is real", patience, async () => {
    await deploy();
    await startRestore("one");
    await db.describeTable({ TableName: "one" });
    await tables();
    const [before, timer] = [Date.now(), setTimeout(() => undefined, 60_000)];
    await sleep(50);
    clearTimeout(timer);
    expect(Date.now() - before).toBeLessThan(1000);
  });

  scenario("without long waits a poll ends a restore", { ...patience, longWaits: false }, async () => {
    await deploy();
    await startRestore("one");
    await waitFor("one", 60);
  });

  scenario("an export", { syncClock: true }, async () => {
    const request = { TableArn: await deploy(), S3Bucket: "nightly" };
    await s3.createBucket({ Bucket: "nightly" });
    await write("good");
    request.ExportTime = new Date();
    const { ExportArn } = (await db.exportTableToPointInTime(request)).ExportDescription;
    expect((await db.describeExport({ ExportArn })).ExportDescription.ItemCount).toBe(1);
  });

  scenario("all clients see the same tables", {}, async (lookback) => {
    await createTable();
    await expect(write("too early")).rejects.toThrow("not found");
    const role = await new STS({}).assumeRole({ RoleArn: "arn:aws:iam::444455556666:role/dr", RoleSessionName: "dr" });
    const credentials = { accessKeyId: role.Credentials.AccessKeyId, secretAccessKey: "x" };
    for (const config of [{}, lookback.client, { credentials }]) expect(await tables(new DynamoDB(config))).toEqual([TableName]);
  });

  for (const options of [{}, { account: null }]) {
    scenario("two keys have two accounts, or a warning says otherwise", options, async () => {
      const withKey = (accessKeyId) => new DynamoDB({ credentials: { accessKeyId, secretAccessKey: "x" } });
      const [warn, warnings] = [console.warn, []];
      await createTable();
      console.warn = (text) => warnings.push(text);
      const seen = await Promise.all(["alice", "bob"].map((key) => tables(withKey(key)))).finally(() => (console.warn = warn));
      const warned = warnings.filter((text) => text.includes("account: null")).length;
      expect([seen.flat(), warned]).toEqual(options.account === null ? [[], 0] : [[TableName, TableName], 1]);
    });
  }

  describe("one server for a suite", () => {
    const shared = useLookback({ scope: "suite" });
    beforeAll(async () => void (await createTable()));
    describe("with a server for each test inside", () => {
      useLookback({ faults: [{ operation: "ListTables", nth: 1, kind: "lose_answer" }] });
      test("the inner one takes precedence", async () => {
        expect(await db.listTables({})).toMatchObject({ TableNames: [], $metadata: { attempts: 2 } });
        expect(await tables(new DynamoDB(shared.client))).toEqual([TableName]);
      });
    });
    test("it keeps its tables", async () => expect(await tables()).toEqual([TableName]));
  });
};
