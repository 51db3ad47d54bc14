"""Calls the operations of the reference server once, beside whatever it holds. `growth.py` times them."""

import re
from typing import Any

from meter import Meter
from server import definition

TABLE = "orders"
BUCKET = "files"
VAULT = "vault"
ACCOUNT = "111122223333"
TABLE_ARN = f"arn:aws:dynamodb:us-east-1:{ACCOUNT}:table/{TABLE}"
ROLE = f"arn:aws:iam::{ACCOUNT}:role/backup"
RECOVERY = {"PointInTimeRecoveryEnabled": True}
EXPIRY = {"Enabled": True, "AttributeName": "expires"}
PLAN = {
    "BackupPlanName": "plan",
    "Rules": [{"RuleName": "yearly", "TargetBackupVaultName": VAULT, "ScheduleExpression": "cron(0 5 29 2 ? *)"}],
}
HOUR_S = 3600


def key(name: str) -> dict[str, Any]:
    """The key of an item."""
    return {"id": {"S": name}}


def prepare(server: Meter) -> None:
    """Create what every tour uses: a table with an index and 100 items, a bucket with 100 objects, and a vault."""
    table = definition(TABLE)
    table["AttributeDefinitions"].append({"AttributeName": "kind", "AttributeType": "S"})
    schema = [{"AttributeName": "kind", "KeyType": "HASH"}]
    index = {"IndexName": "by-kind", "KeySchema": schema, "Projection": {"ProjectionType": "ALL"}}
    server.dynamodb("CreateTable", **table, GlobalSecondaryIndexes=[index])
    server.wait(60)
    server.dynamodb("UpdateContinuousBackups", TableName=TABLE, PointInTimeRecoverySpecification=RECOVERY)
    server.dynamodb("UpdateTimeToLive", TableName=TABLE, TimeToLiveSpecification=EXPIRY)
    server.s3("CreateBucket", f"PUT /{BUCKET}")
    for number in range(100):
        server.dynamodb("PutItem", TableName=TABLE, Item={**key(f"first-{number}"), "kind": {"S": "order"}})
        server.s3("PutObject", f"PUT /{BUCKET}/logs/first-{number}", "x")
    server.s3("PutObject", f"PUT /{BUCKET}/source/items.json", '{"Item":{"id":{"S":"a"}}}\n')
    server.backup("CreateBackupVault", BackupVaultName=VAULT)
    server.wait(HOUR_S)


def start_import(server: Meter, name: str) -> str:
    """Import one item into a new table. Return the ARN of the import."""
    source = {"S3Bucket": BUCKET, "S3KeyPrefix": "source/"}
    members = {"InputFormat": "DYNAMODB_JSON", "TableCreationParameters": definition(name), "ClientToken": name}
    return str(server.dynamodb("ImportTable", S3BucketSource=source, **members)["ImportTableDescription"]["ImportArn"])


def start_backup_job(server: Meter) -> Any:
    """Back the table up into the vault."""
    return server.backup("StartBackupJob", BackupVaultName=VAULT, ResourceArn=TABLE_ARN, IamRoleArn=ROLE)


def items(server: Meter, _name: str) -> None:
    """Write and read single items, and read a page."""
    one = {"TableName": TABLE, "Key": key("own")}
    server.dynamodb("PutItem", TableName=TABLE, Item={**key("own"), "kind": {"S": "order"}})
    server.dynamodb("UpdateItem", **one, UpdateExpression="ADD n :one", ExpressionAttributeValues={":one": {"N": "1"}})
    server.dynamodb("GetItem", **one)
    server.dynamodb("BatchGetItem", RequestItems={TABLE: {"Keys": [key("own")]}})
    server.dynamodb("TransactGetItems", TransactItems=[{"Get": one}])
    server.dynamodb("BatchWriteItem", RequestItems={TABLE: [{"PutRequest": {"Item": key("own")}}]})
    server.dynamodb("TransactWriteItems", TransactItems=[{"Put": {"TableName": TABLE, "Item": key("own")}}])
    page = {"TableName": TABLE, "Limit": 1}
    for name, attribute, value, more in [
        ("Query", "id", "own", {}),
        ("Query of an index", "kind", "order", {"IndexName": "by-kind"}),
    ]:
        condition = {"KeyConditionExpression": f"{attribute} = :v", "ExpressionAttributeValues": {":v": {"S": value}}}
        server.dynamodb(name, **page, **condition, **more)
    server.dynamodb("Scan", **page)
    server.dynamodb("Scan of an index", **page, IndexName="by-kind")
    server.dynamodb("Scan of a segment", **page, Segment=1, TotalSegments=10_000)
    server.dynamodb("DeleteItem", **one)


def tables(server: Meter, name: str) -> None:
    """Create a table, change and describe its settings, and delete it."""
    arn = server.dynamodb("CreateTable", **definition(name))["TableDescription"]["TableArn"]
    server.wait(60)
    server.dynamodb("UpdateContinuousBackups", TableName=name, PointInTimeRecoverySpecification=RECOVERY)
    server.dynamodb("UpdateTimeToLive", TableName=name, TimeToLiveSpecification=EXPIRY)
    server.dynamodb("UpdateContributorInsights", TableName=name, ContributorInsightsAction="ENABLE")
    server.dynamodb("TagResource", ResourceArn=arn, Tags=[{"Key": "a", "Value": "b"}])
    server.wait(60)
    server.dynamodb("UntagResource", ResourceArn=arn, TagKeys=["a"])
    server.wait(60)
    server.dynamodb("UpdateTable", TableName=name, DeletionProtectionEnabled=False)
    server.wait(60)
    for subject in ["Table", "ContinuousBackups", "TimeToLive", "ContributorInsights", "KinesisStreamingDestination"]:
        server.dynamodb(f"Describe{subject}", TableName=TABLE)
    server.dynamodb("ListTagsOfResource", ResourceArn=arn)
    server.dynamodb("ListContributorInsights", MaxResults=1)
    server.dynamodb("ListTables", Limit=1)
    server.dynamodb("DescribeLimits")
    server.dynamodb("DescribeEndpoints")
    server.dynamodb("DeleteTable", TableName=name)


def delete_copy(server: Meter, name: str, work: str) -> None:
    """Wait for the work that fills a table, and delete it."""
    server.wait(HOUR_S, work)
    server.dynamodb("DeleteTable of a copy", TableName=name)
    server.wait(60)


def backups(server: Meter, name: str) -> None:
    """Take, list, restore and delete a backup, and restore a point in time."""
    arn = server.dynamodb("CreateBackup", TableName=TABLE, BackupName=name)["BackupDetails"]["BackupArn"]
    now_s = server.wait(HOUR_S)
    server.dynamodb("DescribeBackup", BackupArn=arn)
    server.dynamodb("ListBackups", Limit=1)
    server.dynamodb("ListBackups of a table", Limit=1, TableName="without-backups")
    server.dynamodb("ListBackups of a type", Limit=1, BackupType="SYSTEM")
    server.dynamodb("ListBackups of a period", Limit=1, TimeRangeLowerBound=now_s)
    server.dynamodb("RestoreTableFromBackup", BackupArn=arn, TargetTableName=f"{name}-1")
    delete_copy(server, f"{name}-1", "the work of a restore")
    names = {"SourceTableName": TABLE, "TargetTableName": f"{name}-2"}
    server.dynamodb("RestoreTableToPointInTime", **names, UseLatestRestorableTime=True)
    delete_copy(server, f"{name}-2", "the work of a restore")
    server.dynamodb("DeleteBackup", BackupArn=arn)


def transfers(server: Meter, name: str) -> None:
    """Export the table and one change of it, and import an item."""
    target = {"TableArn": TABLE_ARN, "S3Bucket": BUCKET, "S3Prefix": "exports"}
    arn = server.dynamodb("ExportTableToPointInTime", **target)["ExportDescription"]["ExportArn"]
    from_s = server.wait(HOUR_S, "the work of a full export")
    server.wait(60)
    server.dynamodb("PutItem", TableName=TABLE, Item=key("changed"))
    server.wait(HOUR_S)
    increment = {"ExportType": "INCREMENTAL_EXPORT", "IncrementalExportSpecification": {"ExportFromTime": from_s}}
    server.dynamodb("ExportTableToPointInTime of a period", **target, **increment)
    server.wait(HOUR_S, "the work of an incremental export")
    server.dynamodb("DescribeExport", ExportArn=arn)
    server.dynamodb("ListExports", MaxResults=1)
    server.dynamodb("ListExports of a table", MaxResults=1, TableArn=TABLE_ARN)
    arn = start_import(server, f"{name}-3")
    delete_copy(server, f"{name}-3", "the work of an import")
    server.dynamodb("DescribeImport", ImportArn=arn)
    server.dynamodb("ListImports", PageSize=1)
    server.dynamodb("ListImports of a table", PageSize=1, TableArn=TABLE_ARN)


def objects(server: Meter, name: str) -> None:
    """Create and delete a bucket and an object, and read pages of listings."""
    path = f"/{BUCKET}/{name}"
    server.s3("CreateBucket", f"PUT /{name}")
    server.s3("HeadBucket", f"HEAD /{name}")
    server.s3("ListBuckets", "GET /?max-buckets=1")
    server.s3("DeleteBucket", f"DELETE /{name}")
    server.s3("PutObject", f"PUT {path}", "x")
    server.s3("HeadObject", f"HEAD {path}")
    server.s3("GetObject", f"GET {path}")
    server.s3("GetObjectTagging", f"GET {path}?tagging")
    server.s3("CopyObject", f"PUT {path}", x_amz_copy_source=f"{BUCKET}/source/items.json")
    server.s3("ListObjects", f"GET /{BUCKET}?max-keys=1&prefix=logs/")
    server.s3("ListObjectsV2", f"GET /{BUCKET}?list-type=2&max-keys=1&start-after=logs/x")
    server.s3("ListObjectsV2 of folders", f"GET /{BUCKET}?list-type=2&delimiter=/")
    server.s3("ListObjectVersions", f"GET /{BUCKET}?versions&max-keys=1")
    upload = re.findall(r"<UploadId>([^<]+)", server.s3("CreateMultipartUpload", f"POST {path}?uploads"))[0]
    server.s3("UploadPart", f"PUT {path}?partNumber=1&uploadId={upload}", "x")
    server.s3("AbortMultipartUpload", f"DELETE {path}?uploadId={upload}")
    server.s3("DeleteObject", f"DELETE {path}")


def vaults(server: Meter, name: str) -> None:
    """Take, list, restore and delete a recovery point, and create and delete a vault and a plan."""
    job = start_backup_job(server)
    server.wait(HOUR_S)
    arn = server.backup("DescribeBackupJob", BackupJobId=job["BackupJobId"])["RecoveryPointArn"]
    point = {"BackupVaultName": VAULT, "RecoveryPointArn": arn}
    server.backup("DescribeRecoveryPoint", **point)
    server.backup("GetRecoveryPointRestoreMetadata", **point)
    server.backup("DescribeBackupVault", BackupVaultName=VAULT)
    server.backup("DescribeProtectedResource", ResourceArn=TABLE_ARN)
    server.backup("ListRecoveryPointsByBackupVault", BackupVaultName=VAULT, MaxResults=1)
    server.backup("ListRecoveryPointsByResource", ResourceArn=TABLE_ARN, MaxResults=1)
    server.backup("ListTags", ResourceArn=arn)
    metadata = {"targetTableName": f"{name}-4"}
    job = server.backup("StartRestoreJob", RecoveryPointArn=arn, IamRoleArn=ROLE, Metadata=metadata)
    delete_copy(server, f"{name}-4", "the work of a restore")
    server.backup("DescribeRestoreJob", RestoreJobId=job["RestoreJobId"])
    server.backup("CreateBackupVault", BackupVaultName=name)
    plan = server.backup("CreateBackupPlan", BackupPlan={**PLAN, "BackupPlanName": name})["BackupPlanId"]
    server.backup("GetBackupPlan", BackupPlanId=plan)
    for subject in ["BackupJobs", "RestoreJobs", "CopyJobs", "BackupVaults", "BackupPlans", "ProtectedResources"]:
        server.backup(f"List{subject}", MaxResults=1)
    server.backup("DeleteBackupPlan", BackupPlanId=plan)
    server.backup("DeleteBackupVault", BackupVaultName=name)
    server.backup("DeleteRecoveryPoint", **point)


def tour(server: Meter, name: str) -> None:
    """Call them all. What it creates is called `name`, and is deleted again where that is possible."""
    for part in [items, tables, backups, transfers, objects, vaults]:
        part(server, name)
