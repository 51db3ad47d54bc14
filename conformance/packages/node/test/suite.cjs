// A correct suite for `lookback rehearse`. Its set-ups would not survive a fault. MISTAKE spoils it.
const { setTimeout: sleep } = require("node:timers/promises");
const { paginateScan, waitUntilTableExists } = require("@aws-sdk/client-dynamodb");

const { db, TableName, createTable } = require("./shop.cjs");

const ORDERS = ["apple", "bread", "cheese"];

async function ids(TableName, readsOnePage) {
  const found = [];
  for await (const page of paginateScan({ client: db }, { TableName, ConsistentRead: true })) {
    found.push(...page.Items.map((item) => item.id.S));
    if (readsOnePage) break;
  }
  return found.sort();
}

async function restored(when) {
  await db.restoreTableToPointInTime({ SourceTableName: TableName, TargetTableName: "copy", ...when }).catch((error) => {
    if (!["TableInUseException", "TableAlreadyExistsException"].includes(error.name)) throw error;
  });
  await waitUntilTableExists({ client: db, maxWaitTime: 86_400 }, { TableName: "copy" });
  return ids("copy");
}

async function latestRestorableTime() {
  const { ContinuousBackupsDescription } = await db.describeContinuousBackups({ TableName });
  return ContinuousBackupsDescription.PointInTimeRecoveryDescription.LatestRestorableDateTime;
}

module.exports = ({ beforeEach, expect, test, useLookback }) => {
  const lookback = useLookback({ syncClock: true });

  beforeEach(async () => {
    await createTable();
    await lookback.advance({ minutes: 1 });
    await db.updateContinuousBackups({ TableName, PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true } });
    await db.batchWriteItem({ RequestItems: { orders: ORDERS.map((S) => ({ PutRequest: { Item: { id: { S } } } })) } });
    await lookback.advance({ seconds: 2 });
    await lookback.startFaults();
  });

  test("latest", async () => {
    const written = new Date();
    while ((await latestRestorableTime()) < written) await sleep(10_000);
    expect(await restored({ UseLatestRestorableTime: true })).toEqual(ORDERS);
  });

  test("scan", async () => expect(await ids(TableName, process.env.MISTAKE)).toEqual(ORDERS));

  test("undo", async () => {
    const RestoreDateTime = await lookback.now();
    await lookback.advance({ minutes: 1 });
    await db.deleteItem({ TableName, Key: { id: { S: "apple" } } });
    await lookback.advance({ days: 1 });
    expect(await restored({ RestoreDateTime })).toEqual(ORDERS);
  });
};
