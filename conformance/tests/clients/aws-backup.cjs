// The AWS SDK for JavaScript on the reference server: backs a table up, restores it through a job, and reads an error.
const assert = require("node:assert/strict");
const { Backup, paginateListRecoveryPointsByResource } = require("@aws-sdk/client-backup");
const { DynamoDB, waitUntilTableExists } = require("@aws-sdk/client-dynamodb");

// Without an endpoint, the SDK would call AWS.
const endpoint = process.argv[2] ?? "";
assert.match(endpoint, /^http:\/\/127\.0\.0\.1:\d+\/?$/, "give the URL of a server on loopback");
const config = { endpoint, region: "us-east-1", credentials: { accessKeyId: "111122223333", secretAccessKey: "x" } };
const [db, backup] = [new DynamoDB(config), new Backup(config)];
const IamRoleArn = "arn:aws:iam::111122223333:role/backup";
const Item = { id: { S: "1" } };

async function main() {
  const { TableDescription } = await db.createTable({
    TableName: "orders",
    BillingMode: "PAY_PER_REQUEST",
    KeySchema: [{ AttributeName: "id", KeyType: "HASH" }],
    AttributeDefinitions: [{ AttributeName: "id", AttributeType: "S" }],
  });
  await waitUntilTableExists({ client: db, maxWaitTime: 60 }, { TableName: "orders" });
  await db.putItem({ TableName: "orders", Item });
  const [vault, ResourceArn] = [{ BackupVaultName: "main" }, TableDescription.TableArn];
  await backup.createBackupVault(vault);
  const { BackupJobId, RecoveryPointArn, CreationDate } = await backup.startBackupJob({ ...vault, ResourceArn, IamRoleArn });
  assert.equal((await backup.describeBackupJob({ BackupJobId })).State, "COMPLETED");
  const points = [];
  for await (const page of paginateListRecoveryPointsByResource({ client: backup }, { ResourceArn })) points.push(...page.RecoveryPoints);
  assert.deepEqual(points.map((point) => [point.RecoveryPointArn, point.CreationDate]), [[RecoveryPointArn, CreationDate]]);
  const { RestoreJobId } = await backup.startRestoreJob({ RecoveryPointArn, IamRoleArn, Metadata: { targetTableName: "copy" } });
  assert.equal((await backup.describeRestoreJob({ RestoreJobId })).Status, "COMPLETED");
  assert.deepEqual((await db.scan({ TableName: "copy" })).Items, [Item]);
  await backup.putRestoreValidationResult({ RestoreJobId, ValidationStatus: "SUCCESSFUL" });
  await assert.rejects(backup.deleteBackupVault(vault), { name: "InvalidRequestException", message: /contains recovery points/ });
  await backup.deleteRecoveryPoint({ ...vault, RecoveryPointArn });
  await backup.deleteBackupVault(vault);
}

main().then(() => console.log("restored through AWS Backup"));
