"""For each fault and choice of `lookback rehearse`, a script that works without it: naive.py NAME"""

import sys
import time
from collections.abc import Callable

from transport import Client, advance_clock

db, s3, vaults = (Client(service, use_boto3=False) for service in ("dynamodb", "s3", "backup"))
ORDERS = {"TableName": "orders"}
ARN = "arn:aws:dynamodb:us-east-1:111122223333:table/orders"
ITEMS = [{"id": {"S": f"order-{number}"}} for number in range(10)]
KEYS = [{"AttributeName": "id", "KeyType": "HASH"}]
DEFINITION = {**ORDERS, "KeySchema": KEYS, "BillingMode": "PAY_PER_REQUEST"}
DEFINITION["AttributeDefinitions"] = [{"AttributeName": "id", "AttributeType": "S"}]
SCRIPTS: dict[str, Callable[[], object]] = {}


def script(function: Callable[[], object]) -> Callable[[], object]:
    """Register a function that returns whether its assumption has held."""
    SCRIPTS[function.__name__] = function
    return function


def enable_recovery() -> None:
    db.call("UpdateContinuousBackups", **ORDERS, PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True})


def write() -> None:
    db.call("BatchWriteItem", RequestItems={"orders": [{"PutRequest": {"Item": item}} for item in ITEMS]})


def shop(**settings: object) -> None:
    """Make a bucket, and an empty table that has had point-in-time recovery for 20 minutes."""
    s3.call("CreateBucket", Bucket="files")
    db.call("CreateTable", **DEFINITION, **settings)
    advance_clock(60)
    enable_recovery()
    advance_clock(1200)


def count(table: str, **request: object) -> int:
    return db.call("Scan", TableName=table, **request)["Count"]


def describe(table: str) -> dict:
    return db.call("DescribeTable", TableName=table)["Table"]


def back_up() -> str:
    return db.call("CreateBackup", **ORDERS, BackupName="nightly")["BackupDetails"]["BackupArn"]


def window() -> dict:
    described = db.call("DescribeContinuousBackups", **ORDERS)["ContinuousBackupsDescription"]
    return described["PointInTimeRecoveryDescription"]


def restore() -> None:
    db.call("RestoreTableToPointInTime", SourceTableName="orders", TargetTableName="copy", UseLatestRestorableTime=True)


def export(**request: object) -> str:
    job = db.call("ExportTableToPointInTime", TableArn=ARN, S3Bucket="files", **request)["ExportDescription"]
    return job["ExportArn"].rpartition("/")[2]


def without_retries() -> object:
    return isinstance(db.attempt("ListTables", {}), dict)


SCRIPTS.update(dict.fromkeys(("lose_request", "throttle", "server_error"), without_retries))


@script
def lose_answer() -> object:
    return db.call("CreateTable", **DEFINITION)


@script
def unprocessed() -> object:
    shop()
    write()
    return count("orders", ConsistentRead=True) == len(ITEMS)


SCRIPTS["short_page"] = unprocessed


@script
def stale_read() -> object:
    shop()
    write()
    return count("orders") == len(ITEMS)


@script
def export_time() -> object:
    shop()
    folder = export()
    advance_clock(10)
    return s3.call("GetObject", Bucket="files", Key=f"AWSDynamoDB/{folder}/manifest-summary.json")


SCRIPTS["access_denied"] = export_time


@script
def backup_cut() -> object:
    shop()
    write()
    arn = back_up()
    advance_clock(600)
    db.call("RestoreTableFromBackup", BackupArn=arn, TargetTableName="copy")
    advance_clock(3600)
    return count("copy") == len(ITEMS)


@script
def backup_time() -> object:
    shop()
    arn = back_up()
    advance_clock(10)
    return db.call("RestoreTableFromBackup", BackupArn=arn, TargetTableName="copy")


@script
def backup_settings() -> object:
    shop()
    db.call("UpdateTable", **ORDERS, OnDemandThroughput={"MaxReadRequestUnits": 7})
    advance_clock(10)
    source = db.call("DescribeBackup", BackupArn=back_up())["BackupDescription"]["SourceTableDetails"]
    return source["OnDemandThroughput"]["MaxReadRequestUnits"] == 7


@script
def backups_enabling() -> object:
    db.call("CreateTable", **DEFINITION)
    while describe("orders")["TableStatus"] != "ACTIVE":
        pass
    enable_recovery()
    return True


@script
def system_backup() -> object:
    shop()
    db.call("DeleteTable", **ORDERS)
    advance_clock(2)
    return db.call("ListBackups", BackupType="SYSTEM")["BackupSummaries"]


@script
def system_backup_35_days() -> object:
    shop()
    one_day = {"PointInTimeRecoveryEnabled": True, "RecoveryPeriodInDays": 1}
    db.call("UpdateContinuousBackups", **ORDERS, PointInTimeRecoverySpecification=one_day)
    db.call("DeleteTable", **ORDERS)
    advance_clock(3 * 86400)
    return not db.call("ListBackups", BackupType="SYSTEM")["BackupSummaries"]


@script
def restorable_lag() -> object:
    shop()
    return window()["LatestRestorableDateTime"] >= advance_clock(0) - 310


@script
def window_days() -> object:
    shop()
    return "PointInTimeRecoveryWindowDays" in window()


@script
def restore_time() -> object:
    shop()
    restore()
    advance_clock(10)
    return count("copy") == 0


@script
def export_stages() -> object:
    """Take an export for finished as soon as one of its data files is there."""
    shop()
    write()
    export()
    listing = b""
    while b".json.gz" not in listing:
        advance_clock(5)
        listing = s3.call("GetObject", Bucket="files")["Body"].read()  # Without a key, this lists the bucket.
    return b"manifest-files.json" in listing


@script
def export_rules() -> object:
    shop()
    return export(ExportTime=advance_clock(0) - 10)


@script
def import_time() -> object:
    s3.call("CreateBucket", Bucket="files")
    s3.call("PutObject", Bucket="files", Key="orders.csv", Body=b"id\napple\n")
    source = {"S3BucketSource": {"S3Bucket": "files"}, "InputFormat": "CSV", "ClientToken": "import"}
    db.call("ImportTable", **source, TableCreationParameters=DEFINITION)
    advance_clock(10)
    return count("orders") == 1


@script
def creation_time() -> object:
    db.call("CreateTable", **DEFINITION)
    advance_clock(1)
    return count("orders") == 0


@script
def visibility() -> object:
    db.call("CreateTable", **DEFINITION)
    return describe("orders")


@script
def deletion_time() -> object:
    shop()
    db.call("DeleteTable", **ORDERS)
    advance_clock(2)
    return db.call("CreateTable", **DEFINITION)


@script
def update_time() -> object:
    shop()
    db.call("TagResource", ResourceArn=ARN, Tags=[{"Key": "team", "Value": "shop"}])
    return db.call("ListTagsOfResource", ResourceArn=ARN)["Tags"]


@script
def statistics() -> object:
    shop()
    write()
    advance_clock(3 * 3600)
    return describe("orders")["ItemCount"] == 0


@script
def expiry() -> object:
    shop()
    db.call("UpdateTimeToLive", **ORDERS, TimeToLiveSpecification={"Enabled": True, "AttributeName": "expires"})
    db.call("PutItem", **ORDERS, Item={**ITEMS[0], "expires": {"N": str(int(advance_clock(0)))}})
    advance_clock(3600)
    return count("orders") == 0


@script
def index_lag() -> object:
    shop(GlobalSecondaryIndexes=[{"IndexName": "by-id", "KeySchema": KEYS, "Projection": {"ProjectionType": "ALL"}}])
    write()
    return count("orders", IndexName="by-id") == len(ITEMS)


@script
def long_waits() -> object:
    shop()
    restore()
    for _ in range(15):
        advance_clock(60)
        if describe("copy")["TableStatus"] == "ACTIVE":
            return True
    return False


@script
def time_zone() -> object:
    shop()
    created = int(describe("orders")["CreationDateTime"])
    return time.mktime(time.gmtime(created)) == created


JOB = {"BackupVaultName": "main", "ResourceArn": ARN, "IamRoleArn": "role", "IdempotencyToken": "nightly"}


def backup_job() -> dict:
    """Back the table up with AWS Backup, and return the description of the ended job."""
    shop()
    vaults.call("CreateBackupVault", BackupVaultName="main")
    started = vaults.call("StartBackupJob", **JOB)
    advance_clock(24 * 3600)
    return vaults.call("DescribeBackupJob", **started)


@script
def fail_job() -> object:
    return backup_job()["State"] == "COMPLETED"


@script
def job_start() -> object:
    job = backup_job()
    return job["InitiationDate"] - job["CreationDate"] < 600


@script
def job_time() -> object:
    job = backup_job()
    return job["CompletionDate"] - job["InitiationDate"] < 600


@script
def job_rules() -> object:
    backup_job()
    return vaults.attempt("StartBackupJob", {**JOB, "IamRoleArn": "another"}) == "InvalidParameterValueException"


@script
def point_listing() -> object:
    for name in ("first", "second"):
        vaults.call("CreateBackupVault", BackupVaultName=name)
    return vaults.call("ListBackupVaults")["BackupVaultList"][0]["BackupVaultName"] == "second"


if not SCRIPTS[sys.argv[1]]():
    sys.exit("the assumption was wrong")
