"""Calls each operation of the reference server, beside whatever it holds. `growth.py` times them."""

import json
import re
from typing import Any

from meter import REFUSED, ROOT, ROUTES, Emulator, Meter
from server import definition

TABLE = "orders"
BUCKET = "files"
VAULT = "vault"
ACCOUNT = "111122223333"
TABLE_ARN = f"arn:aws:dynamodb:us-east-1:{ACCOUNT}:table/{TABLE}"
ROLE = f"arn:aws:iam::{ACCOUNT}:role/backup"
RECOVERY = {"PointInTimeRecoveryEnabled": True}
EXPIRY = {"Enabled": True, "AttributeName": "expires"}
HOUR_S = 3600
EXPORTS = f"GET /{BUCKET}?prefix=exports/"
STREAM_ARN = f"arn:aws:kinesis:us-east-1:{ACCOUNT}:stream/changes"
TAGS = "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>"
ENABLED = "<Status>Enabled</Status>"
# The root element and the content of each setting of a bucket, by its parameter.
BUCKET_SETTINGS = {
    "accelerate": ("AccelerateConfiguration", "<Status>Suspended</Status>"),
    "cors": (
        "CORSConfiguration",
        "<CORSRule><AllowedMethod>GET</AllowedMethod><AllowedOrigin>*</AllowedOrigin></CORSRule>",
    ),
    "encryption": (
        "ServerSideEncryptionConfiguration",
        "<Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm>"
        "</ApplyServerSideEncryptionByDefault></Rule>",
    ),
    "lifecycle": (
        "LifecycleConfiguration",
        f"<Rule><Filter><Prefix>a</Prefix></Filter>{ENABLED}<Expiration><Days>9</Days></Expiration></Rule>",
    ),
    "logging": ("BucketLoggingStatus", ""),
    "notification": ("NotificationConfiguration", ""),
    "ownershipControls": ("OwnershipControls", "<Rule><ObjectOwnership>ObjectWriter</ObjectOwnership></Rule>"),
    "publicAccessBlock": ("PublicAccessBlockConfiguration", "<BlockPublicAcls>true</BlockPublicAcls>"),
    "versioning": ("VersioningConfiguration", ENABLED),
    "replication": (
        "ReplicationConfiguration",
        f"<Role>{ROLE}</Role><Rule>{ENABLED}<Destination><Bucket>arn:aws:s3:::copies</Bucket></Destination></Rule>",
    ),
    "requestPayment": ("RequestPaymentConfiguration", "<Payer>BucketOwner</Payer>"),
    "tagging": ("Tagging", TAGS.removeprefix("<Tagging>").removesuffix("</Tagging>")),
    "website": ("WebsiteConfiguration", "<IndexDocument><Suffix>index.html</Suffix></IndexDocument>"),
}


def served() -> set[str]:
    """The operations that the reference server serves, named as a `Meter` names them."""
    refused = set(re.findall(r"`(\w+)`", (ROOT / "corpus/api/not-served.md").read_text()))
    # No bucket has a lock, so this always fails.
    refused.add("GetObjectLockConfiguration")
    dynamodb = json.loads((ROOT / "corpus/api/shapes.json").read_text())["operation_names"]
    services = {"": dynamodb, "S3 ": ROUTES["s3"], "AWS Backup ": ROUTES["backup"]}
    return {prefix + name for prefix, names in services.items() for name in names if name not in refused}


def policy(action: str, resource: str) -> str:
    """A policy that allows the account one action."""
    principal = {"AWS": f"arn:aws:iam::{ACCOUNT}:root"}
    statement = {"Effect": "Allow", "Principal": principal, "Action": action, "Resource": resource}
    return json.dumps({"Version": "2012-10-17", "Statement": [statement]})


def named_plan(name: str) -> dict[str, Any]:
    """A backup plan that hardly ever fires."""
    rule = {"RuleName": "leap-day", "TargetBackupVaultName": VAULT, "ScheduleExpression": "cron(0 5 29 2 ? *)"}
    return {"BackupPlanName": name, "Rules": [rule]}


def element(name: str, response: str) -> str:
    """The text of the first such element of XML."""
    return str(next(iter(re.findall(f"<{name}>([^<]+)", response)), REFUSED))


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


def start_backup_job(server: Meter, table_arn: str = TABLE_ARN) -> Any:
    """Back a table up into the vault."""
    return server.backup("StartBackupJob", BackupVaultName=VAULT, ResourceArn=table_arn, IamRoleArn=ROLE)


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
    server.dynamodb("PutResourcePolicy", ResourceArn=arn, Policy=policy("dynamodb:GetItem", arn))
    server.wait(60)
    server.dynamodb("GetResourcePolicy", ResourceArn=arn)
    server.dynamodb("DeleteResourcePolicy", ResourceArn=arn)
    precision = {"ApproximateCreationDateTimePrecision": "MICROSECOND"}
    for verb, more in [("Enable", {}), ("Update", {"UpdateKinesisStreamingConfiguration": precision}), ("Disable", {})]:
        server.dynamodb(f"{verb}KinesisStreamingDestination", TableName=name, StreamArn=STREAM_ARN, **more)
        server.wait(HOUR_S)
    for subject in ["Table", "ContinuousBackups", "TimeToLive", "ContributorInsights", "KinesisStreamingDestination"]:
        server.dynamodb(f"Describe{subject}", TableName=TABLE)
    server.dynamodb("ListTagsOfResource", ResourceArn=arn)
    server.dynamodb("ListContributorInsights", MaxResults=1)
    server.dynamodb("ListTables", Limit=1)
    server.dynamodb("DescribeLimits")
    server.dynamodb("DescribeEndpoints")
    server.dynamodb("DeleteTable", TableName=name)


def delete_copy(server: Meter, name: str, request: str) -> None:
    """Wait until a request has filled its table, and delete that."""
    server.finish(request)
    # A service may put the copying off until the table is first used.
    server.dynamodb("GetItem of a copy", TableName=name, Key=key("a"))
    server.count_towards(request, "GetItem of a copy")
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
    delete_copy(server, f"{name}-1", "RestoreTableFromBackup")
    names = {"SourceTableName": TABLE, "TargetTableName": f"{name}-2"}
    server.dynamodb("RestoreTableToPointInTime", **names, UseLatestRestorableTime=True)
    delete_copy(server, f"{name}-2", "RestoreTableToPointInTime")
    server.dynamodb("DeleteBackup", BackupArn=arn)


def transfers(server: Meter, name: str) -> None:
    """Export the table and one change of it, and import an item."""
    target = {"TableArn": TABLE_ARN, "S3Bucket": BUCKET, "S3Prefix": "exports"}
    arn = server.dynamodb("ExportTableToPointInTime", **target)["ExportDescription"]["ExportArn"]
    server.finish("ExportTableToPointInTime")
    from_s = server.wait(60)
    server.wait(60)
    server.dynamodb("PutItem", TableName=TABLE, Item=key("changed"))
    server.wait(HOUR_S)
    increment = {"ExportType": "INCREMENTAL_EXPORT", "IncrementalExportSpecification": {"ExportFromTime": from_s}}
    server.dynamodb("ExportTableToPointInTime of a period", **target, **increment)
    server.finish("ExportTableToPointInTime of a period")
    if isinstance(server, Emulator) and ".gz<" not in server.s3("ListObjects of exports", EXPORTS):
        # An export that writes nothing is not the same job.
        for request in ["ExportTableToPointInTime", "ExportTableToPointInTime of a period"]:
            server.cpu_us.pop(request, None)
    server.cpu_us.pop("S3 ListObjects of exports", None)
    server.dynamodb("DescribeExport", ExportArn=arn)
    server.dynamodb("ListExports", MaxResults=1)
    server.dynamodb("ListExports of a table", MaxResults=1, TableArn=TABLE_ARN)
    arn = start_import(server, f"{name}-3")
    delete_copy(server, f"{name}-3", "ImportTable")
    server.dynamodb("DescribeImport", ImportArn=arn)
    server.dynamodb("ListImports", PageSize=1)
    server.dynamodb("ListImports of a table", PageSize=1, TableArn=TABLE_ARN)


def buckets(server: Meter, name: str) -> None:
    """Create a bucket, write, read and delete each of its settings, and delete it."""
    server.s3("CreateBucket", f"PUT /{name}")
    server.s3("HeadBucket", f"HEAD /{name}")
    server.s3("ListBuckets", "GET /?max-buckets=1")
    server.s3("PutBucketAcl", f"PUT /{name}?acl", x_amz_acl="private")
    documents = {parameter: f"<{root}>{content}</{root}>" for parameter, (root, content) in BUCKET_SETTINGS.items()}
    documents["policy"] = policy("s3:GetObject", f"arn:aws:s3:::{name}/*")
    names = served()
    for method in ["PUT", "GET", "DELETE"]:
        for parameter in [*documents, *(["acl", "location"] if method == "GET" else [])]:
            for operation, route in ROUTES["s3"].items():
                if route == f"{method} /*?{parameter}" and f"S3 {operation}" in names:
                    server.s3(operation, route.replace("*", name), documents[parameter] if method == "PUT" else "")
    server.s3("DeleteBucket", f"DELETE /{name}")


def objects(server: Meter, name: str) -> None:
    """Write, read, copy and delete an object, and read pages of listings."""
    path, source = f"/{BUCKET}/{name}", f"{BUCKET}/source/items.json"
    server.s3("PutObject", f"PUT {path}", "x")
    server.s3("HeadObject", f"HEAD {path}")
    server.s3("GetObject", f"GET {path}")
    server.s3("PutObjectTagging", f"PUT {path}?tagging", TAGS)
    server.s3("GetObjectTagging", f"GET {path}?tagging")
    server.s3("DeleteObjectTagging", f"DELETE {path}?tagging")
    server.s3("CopyObject", f"PUT {path}-copy", x_amz_copy_source=source)
    server.s3("DeleteObjects", f"POST /{BUCKET}?delete", f"<Delete><Object><Key>{name}-copy</Key></Object></Delete>")
    server.s3("ListObjects", f"GET /{BUCKET}?max-keys=1&prefix=source/")
    server.s3("ListObjectsV2", f"GET /{BUCKET}?list-type=2&max-keys=1&start-after=logs/x")
    server.s3("ListObjectsV2 of folders", f"GET /{BUCKET}?list-type=2&delimiter=/")
    server.s3("ListObjectVersions", f"GET /{BUCKET}?versions&max-keys=1")
    for is_completed in [False, True]:
        upload = f"{path}?uploadId={element('UploadId', server.s3('CreateMultipartUpload', f'POST {path}?uploads'))}"
        server.s3("UploadPart", f"PUT {upload}&partNumber=1", "x")
        etag = element("ETag", server.s3("UploadPartCopy", f"PUT {upload}&partNumber=1", x_amz_copy_source=source))
        part = f"<Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part>"
        if is_completed:
            parts = f"<CompleteMultipartUpload>{part}</CompleteMultipartUpload>"
            server.s3("CompleteMultipartUpload", f"POST {upload}", parts)
        else:
            server.s3("AbortMultipartUpload", f"DELETE {upload}")
    server.s3("DeleteObject", f"DELETE {path}")


def vaults(server: Meter, name: str) -> None:
    """Create a vault, write, read and delete each of its settings, and delete it."""
    vault = {"BackupVaultName": name}
    arn = server.backup("CreateBackupVault", **vault)["BackupVaultArn"]
    server.backup("TagResource", ResourceArn=arn, Tags={"a": "b"})
    server.backup("ListTags", ResourceArn=arn)
    server.backup("UntagResource", ResourceArn=arn, TagKeyList=["a"])
    server.backup("PutBackupVaultAccessPolicy", **vault, Policy=policy("backup:CopyIntoBackupVault", "*"))
    topic = f"arn:aws:sns:us-east-1:{ACCOUNT}:jobs"
    server.backup("PutBackupVaultNotifications", **vault, SNSTopicArn=topic, BackupVaultEvents=["BACKUP_JOB_STARTED"])
    server.backup("PutBackupVaultLockConfiguration", **vault, MinRetentionDays=1)
    server.backup("DescribeBackupVault", BackupVaultName=VAULT)
    server.backup("ListBackupVaults", MaxResults=1)
    for setting in ["AccessPolicy", "Notifications"]:
        server.backup(f"GetBackupVault{setting}", **vault)
    for setting in ["AccessPolicy", "Notifications", "LockConfiguration", ""]:
        server.backup(f"DeleteBackupVault{setting}", **vault)
    server.backup("UpdateRegionSettings", ResourceTypeOptInPreference={"DynamoDB": True})
    server.backup("DescribeRegionSettings")
    server.backup("UpdateGlobalSettings", GlobalSettings={"isCrossAccountBackupEnabled": "true"})
    server.backup("DescribeGlobalSettings")


def recovery_points(server: Meter, name: str) -> None:
    """Take, list, copy, restore and delete a recovery point."""
    job = start_backup_job(server)
    server.wait(HOUR_S)
    arn = server.backup("DescribeBackupJob", BackupJobId=job["BackupJobId"])["RecoveryPointArn"]
    point = {"BackupVaultName": VAULT, "RecoveryPointArn": arn}
    server.backup("DescribeRecoveryPoint", **point)
    server.backup("GetRecoveryPointRestoreMetadata", **point)
    server.backup("DescribeProtectedResource", ResourceArn=TABLE_ARN)
    for listing in ["ListRecoveryPointsByBackupVault", "ListProtectedResourcesByBackupVault"]:
        server.backup(listing, BackupVaultName=VAULT, MaxResults=1)
    server.backup("ListRecoveryPointsByResource", ResourceArn=TABLE_ARN, MaxResults=1)
    copy = {"SourceBackupVaultName": VAULT, "RecoveryPointArn": arn, "IamRoleArn": ROLE}
    vault_arn = server.backup("CreateBackupVault", BackupVaultName=name)["BackupVaultArn"]
    job = server.backup("StartCopyJob", **copy, DestinationBackupVaultArn=vault_arn)
    server.wait(HOUR_S)
    server.backup("DescribeCopyJob", CopyJobId=job["CopyJobId"])
    metadata = {"targetTableName": f"{name}-4"}
    job = server.backup("StartRestoreJob", RecoveryPointArn=arn, IamRoleArn=ROLE, Metadata=metadata)
    delete_copy(server, f"{name}-4", "AWS Backup StartRestoreJob")
    server.backup("DescribeRestoreJob", RestoreJobId=job["RestoreJobId"])
    server.backup("GetRestoreJobMetadata", RestoreJobId=job["RestoreJobId"])
    server.backup("PutRestoreValidationResult", RestoreJobId=job["RestoreJobId"], ValidationStatus="SUCCESSFUL")
    for subject in ["BackupJobs", "RestoreJobs", "CopyJobs", "ProtectedResources"]:
        server.backup(f"List{subject}", MaxResults=1)
    server.backup("DeleteRecoveryPoint", **point)


def plans(server: Meter, name: str) -> None:
    """Create, change, read and delete a plan with a selection."""
    plan = {"BackupPlanId": server.backup("CreateBackupPlan", BackupPlan=named_plan(name))["BackupPlanId"]}
    server.backup("UpdateBackupPlan", **plan, BackupPlan=named_plan(f"{name}-2"))
    server.backup("GetBackupPlan", **plan)
    resources = {"SelectionName": name, "IamRoleArn": ROLE, "Resources": [TABLE_ARN]}
    selection = server.backup("CreateBackupSelection", **plan, BackupSelection=resources)["SelectionId"]
    server.backup("GetBackupSelection", **plan, SelectionId=selection)
    server.backup("ListBackupSelections", **plan, MaxResults=1)
    server.backup("ListBackupPlanVersions", **plan, MaxResults=1)
    server.backup("ListBackupPlans", MaxResults=1)
    server.backup("DeleteBackupSelection", **plan, SelectionId=selection)
    server.backup("DeleteBackupPlan", **plan)


def tour(server: Meter, name: str) -> None:
    """Call them all. What it creates is called `name`, and is deleted again where that is possible."""
    for part in [items, tables, backups, transfers, buckets, objects, vaults, recovery_points, plans]:
        part(server, name)
