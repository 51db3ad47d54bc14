"""A runbook for `lookback rehearse`: it recovers a table from a backup, a point in time and an export.

    lookback rehearse -- python restore_orders.py [--boto3] [MISTAKE]

Without a mistake it is correct under every fault and choice.
"""

import json
import sys
import zlib

from transport import Client, ServiceError, advance_clock

MISTAKES = {"ignore-unprocessed", "repeat-restore", "trust-last-minute", "assume-lag", "disown-lock"}
MISTAKES |= {"one-page", "trust-export"}
ORDERS = {f"order-{number}": "paid" for number in range(30)}
BUCKET = "recovery"

planted = set(sys.argv[1:]) - {"--boto3"}
if planted - MISTAKES:
    sys.exit(f"the mistakes are: {', '.join(sorted(MISTAKES))}")
db, s3 = (Client(service, use_boto3="--boto3" in sys.argv) for service in ("dynamodb", "s3"))


def call_when_ready(operation: str, **request: object) -> dict:
    """Repeat a call while a new table is not ready for it."""
    while True:
        try:
            return db.call(operation, **request)
        except ServiceError as error:
            if error.code not in ("ResourceNotFoundException", "ContinuousBackupsUnavailableException"):
                raise


def create(operation: str, table: str, **request: object) -> None:
    """Create or restore a table, and wait for it."""
    try:
        db.call(operation, **request)
    except ServiceError as error:
        # After a lost answer, the SDK's retry finds the table of the first attempt.
        exists = error.code in ("ResourceInUseException", "TableInUseException", "TableAlreadyExistsException")
        if not exists or ("repeat-restore" in planted and operation == "RestoreTableToPointInTime"):
            raise
    while call_when_ready("DescribeTable", TableName=table)["Table"]["TableStatus"] != "ACTIVE":
        pass


def write(orders: dict[str, str]) -> None:
    puts = [{"PutRequest": {"Item": {"id": {"S": key}, "state": {"S": state}}}} for key, state in orders.items()]
    for start in range(0, len(puts), 25):
        pending = {"orders": puts[start : start + 25]}
        while pending:
            pending = db.call("BatchWriteItem", RequestItems=pending)["UnprocessedItems"]
            if "ignore-unprocessed" in planted:
                break


def scan(table: str) -> list[dict]:
    items, position = [], {}
    while True:
        page = db.call("Scan", TableName=table, ConsistentRead=True, **position)
        items += page["Items"]
        if "LastEvaluatedKey" not in page or "one-page" in planted:
            return items
        position = {"ExclusiveStartKey": page["LastEvaluatedKey"]}


def compare(source: str, items: list[dict], expected: dict[str, str]) -> None:
    found = {item["id"]["S"]: item["state"]["S"] for item in items}
    if found != expected:
        sys.exit(f"{source}: {len(expected.items() - found.items())} of {len(expected)} orders are missing or stale")


def take_lock() -> None:
    try:
        s3.call("PutObject", Bucket=BUCKET, Key="lock", Body=b"runbook", IfNoneMatch="*")
    except ServiceError as error:
        if error.code != "PreconditionFailed":
            raise
        # After a lost answer, the lock in the way is this run's own.
        if "disown-lock" in planted or read("lock") != b"runbook":
            sys.exit("another recovery holds the lock")


def recover_from_backup() -> None:
    if "trust-last-minute" not in planted:
        advance_clock(61)
    arn = call_when_ready("CreateBackup", TableName="orders", BackupName="nightly")["BackupDetails"]["BackupArn"]
    while db.call("DescribeBackup", BackupArn=arn)["BackupDescription"]["BackupDetails"]["BackupStatus"] == "CREATING":
        pass
    create("RestoreTableFromBackup", "from-backup", TargetTableName="from-backup", BackupArn=arn)
    compare("backup", scan("from-backup"), ORDERS)


def latest_restorable_s() -> float:
    description = db.call("DescribeContinuousBackups", TableName="orders")["ContinuousBackupsDescription"]
    latest = description["PointInTimeRecoveryDescription"]["LatestRestorableDateTime"]
    return latest if isinstance(latest, int | float) else latest.timestamp()


def recover_latest(expected: dict[str, str]) -> None:
    written_s = advance_clock(2)
    if "assume-lag" in planted:
        advance_clock(300)
    else:
        while latest_restorable_s() < written_s:
            pass
    request = {"SourceTableName": "orders", "TargetTableName": "latest", "UseLatestRestorableTime": True}
    create("RestoreTableToPointInTime", "latest", **request)
    compare("point in time", scan("latest"), expected)


def read(key: str) -> bytes:
    return s3.call("GetObject", Bucket=BUCKET, Key=key)["Body"].read()


def export() -> str:
    """Export the table, and return the export's id."""
    table_arn = db.call("DescribeTable", TableName="orders")["Table"]["TableArn"]
    # A repeated token would return the failed export again.
    for token in ("nightly", "nightly-again"):
        request = {"TableArn": table_arn, "S3Bucket": BUCKET, "ClientToken": token}
        job = db.call("ExportTableToPointInTime", **request)["ExportDescription"]
        while job["ExportStatus"] == "IN_PROGRESS":
            job = db.call("DescribeExport", ExportArn=job["ExportArn"])["ExportDescription"]
        if job["ExportStatus"] == "COMPLETED" or "trust-export" in planted:
            return job["ExportArn"].rpartition("/")[2]
    sys.exit(f"the export failed: {job['FailureMessage']}")


def recover_from_export(expected: dict[str, str]) -> None:
    items = []
    for entry in read(f"AWSDynamoDB/{export()}/manifest-files.json").splitlines():
        data = zlib.decompress(read(json.loads(entry)["dataFileS3Key"]), wbits=31)
        items += [json.loads(line)["Item"] for line in data.splitlines()]
    compare("export", items, expected)


def set_up() -> None:
    try:
        s3.call("CreateBucket", Bucket=BUCKET)
    except ServiceError as error:
        if error.code != "BucketAlreadyOwnedByYou":
            raise
    create(
        "CreateTable",
        "orders",
        TableName="orders",
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        BillingMode="PAY_PER_REQUEST",
    )
    recovery = {"PointInTimeRecoveryEnabled": True}
    call_when_ready("UpdateContinuousBackups", TableName="orders", PointInTimeRecoverySpecification=recovery)


if __name__ == "__main__":
    set_up()
    take_lock()
    write(ORDERS)
    recover_from_backup()
    shipped = dict.fromkeys(ORDERS, "shipped")
    write(shipped)
    recover_latest(shipped)
    recover_from_export(shipped)
