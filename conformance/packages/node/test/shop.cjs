// An application that creates its clients at import, as a Lambda handler does.
const { devNull } = require("node:os");
const { DynamoDB, waitUntilTableExists } = require("@aws-sdk/client-dynamodb");
const { S3 } = require("@aws-sdk/client-s3");

const db = new DynamoDB({});
const s3 = new S3({});
const TableName = "orders";

/** Gives this process the environment of a developer whose default endpoint is `endpoint`. */
function useShell(endpoint) {
  for (const name of Object.keys(process.env)) if (name.startsWith("AWS_")) Reflect.deleteProperty(process.env, name);
  Object.assign(process.env, {
    AWS_ENDPOINT_URL: endpoint,
    AWS_ACCESS_KEY_ID: "testing",
    AWS_SECRET_ACCESS_KEY: "testing",
    AWS_REGION: "us-east-1",
    AWS_EC2_METADATA_DISABLED: "true",
    AWS_CONFIG_FILE: devNull,
    AWS_SHARED_CREDENTIALS_FILE: devNull,
  });
}

const tables = async (client = db) => (await client.listTables({})).TableNames;
const wait = (TableName) => waitUntilTableExists({ client: db, maxWaitTime: 120, minDelay: 0.001 }, { TableName });
const write = (state, more) => db.putItem({ TableName, Item: { id: { S: "1" }, state: { S: state }, ...more } });

async function createTable() {
  const { TableDescription } = await db.createTable({
    TableName,
    BillingMode: "PAY_PER_REQUEST",
    AttributeDefinitions: [{ AttributeName: "id", AttributeType: "S" }],
    KeySchema: [{ AttributeName: "id", KeyType: "HASH" }],
  });
  return TableDescription.TableArn;
}

async function deploy() {
  const arn = await createTable();
  await wait(TableName);
  await db.updateContinuousBackups({ TableName, PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true } });
  return arn;
}

async function restore(instant, target = "restored") {
  const when = instant ? { RestoreDateTime: instant } : { UseLatestRestorableTime: true };
  await db.restoreTableToPointInTime({ SourceTableName: TableName, TargetTableName: target, ...when });
  await wait(target);
  return (await db.scan({ TableName: target, ConsistentRead: true })).Items.map((item) => item.state.S);
}

module.exports = { db, s3, TableName, useShell, tables, write, createTable, deploy, restore };
