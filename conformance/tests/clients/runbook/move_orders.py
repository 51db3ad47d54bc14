"""A runbook for `lookback rehearse`: it moves a table into another account and region through AWS Backup.

    lookback rehearse -- python move_orders.py [--boto3] [MISTAKE]

Without a mistake it is correct under every fault and choice. The numbers are those of corpus/aws-backup.md.
"""

import itertools
import json
import sys

from transport import Client, ServiceError, advance_clock

MISTAKES = {"list-backups": 1, "point-to-dynamodb": 1, "trust-job": 2, "expect-stream": 3, "wait-for-table": 5}
MISTAKES |= {"first-point": 6, "one-page": 7, "ten-minutes": 8, "no-role": 9, "no-key": 9, "no-policy": 9}
MISTAKES |= {"validate-live": 10}
ORDERS = [{"id": {"S": f"order-{number}"}} for number in range(5)]
STREAM = {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}
ROLE = "arn:aws:iam::111122223333:role/backup"
THERE = {"account": "444455556666", "region": "eu-west-1"}

planted = set(sys.argv[1:]) - {"--boto3"}
if planted - MISTAKES.keys():
    sys.exit(f"the mistakes are: {', '.join(MISTAKES)}")
use_boto3 = "--boto3" in sys.argv
db, backup = (Client(service, use_boto3=use_boto3) for service in ("dynamodb", "backup"))
safe_db, safe_backup = (Client(service, use_boto3=use_boto3, **THERE) for service in ("dynamodb", "backup"))
tokens = itertools.count()


def call_once(client: Client, operation: str, done: tuple[str, ...], **request: object) -> None:
    """Make a call whose retry, after a lost response, gets one of the errors `done`."""
    try:
        client.call(operation, **request)
    except ServiceError as error:
        if error.code not in done:
            raise


def read_all(client: Client, operation: str, member: str, cursor: tuple[str, str], **request: object) -> list[dict]:
    entries = []
    while True:
        page = client.call(operation, **request)
        entries += page[member]
        if not page.get(cursor[0]) or ("one-page" in planted and operation != "Scan"):
            return entries
        request[cursor[1]] = page[cursor[0]]


def scan(client: Client) -> list[dict]:
    cursor = ("LastEvaluatedKey", "ExclusiveStartKey")
    return sorted(read_all(client, "Scan", "Items", cursor, TableName="orders", ConsistentRead=True), key=str)


def wait_for_job(client: Client, kind: str, job_id: str) -> dict:
    """Wait for any end. A backup job may start eight hours late."""
    for _ in range(2 if kind == "Backup" and "ten-minutes" in planted else 24 * 12):
        advance_clock(300)
        job = client.call(f"Describe{kind}Job", **{f"{kind}JobId": job_id})
        job = job.get("CopyJob", job)
        if job.get("State", job.get("Status")) not in ("CREATED", "PENDING", "RUNNING", "ABORTING"):
            return job
    sys.exit(f"gave up waiting for the {kind.lower()} job")


def run_job(client: Client, kind: str, **request: object) -> dict:
    for _ in range(2):
        # With its token, the SDK's retry of a request starts no second job.
        started = client.call(f"Start{kind}Job", IdempotencyToken=f"move-{next(tokens)}", **request)
        if kind == "Restore" and "wait-for-table" in planted:
            advance_clock(24 * 3600)
            return started
        job = wait_for_job(client, kind, started[f"{kind}JobId"])
        if job.get("State", job.get("Status")) == "COMPLETED" or (kind == "Restore" and "trust-job" in planted):
            return job
    sys.exit(f"the {kind.lower()} job did not complete")


def open_shop() -> None:
    keys = {"KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}], "BillingMode": "PAY_PER_REQUEST"}
    keys["AttributeDefinitions"] = [{"AttributeName": "id", "AttributeType": "S"}]
    for table in ("orders", "users"):
        call_once(db, "CreateTable", ("ResourceInUseException",), TableName=table, StreamSpecification=STREAM, **keys)
    advance_clock(60)
    for item in ORDERS:
        db.call("PutItem", TableName="orders", Item=item)
    # A backup may lack the writes of the minute before it.
    advance_clock(61)


def back_up() -> str:
    """Back both tables up, and return the newest point of the orders."""
    backup.call("CreateBackupVault", BackupVaultName="main", CreatorRequestId="main")
    for table in ("orders", "users") if "one-page" in planted else ("users", "orders"):
        arn = f"arn:aws:dynamodb:us-east-1:111122223333:table/{table}"
        run_job(backup, "Backup", BackupVaultName="main", ResourceArn=arn, IamRoleArn=ROLE)
    # A new point may be listed late.
    advance_clock(300)
    if "list-backups" in planted:
        return db.call("ListBackups", TableName="orders", BackupType="ALL")["BackupSummaries"][0]["BackupArn"]
    cursor = ("NextToken", "NextToken")
    points = read_all(backup, "ListRecoveryPointsByBackupVault", "RecoveryPoints", cursor, BackupVaultName="main")
    if "first-point" in planted:
        return points[0]["RecoveryPointArn"]
    of_orders = [point for point in points if point["ResourceName"] == "orders"]
    return max(of_orders, key=lambda point: point["CreationDate"])["RecoveryPointArn"]


def copy(point: str) -> str:
    vault = safe_backup.call("CreateBackupVault", BackupVaultName="safe", CreatorRequestId="safe")["BackupVaultArn"]
    if "no-policy" not in planted:
        allow = {"Effect": "Allow", "Principal": {"AWS": ROLE}, "Action": "backup:CopyIntoBackupVault", "Resource": "*"}
        policy = json.dumps({"Version": "2012-10-17", "Statement": [allow]})
        safe_backup.call("PutBackupVaultAccessPolicy", BackupVaultName="safe", Policy=policy)
    places = {"SourceBackupVaultName": "main", "DestinationBackupVaultArn": vault}
    return run_job(backup, "Copy", RecoveryPointArn=point, IamRoleArn=ROLE, **places)["DestinationRecoveryPointArn"]


def restore(point: str) -> str:
    """Restore the orders and their stream, and return the id of the job."""
    if "point-to-dynamodb" in planted:
        safe_db.call("RestoreTableFromBackup", BackupArn=point, TargetTableName="orders")
    role = {} if "no-role" in planted else {"IamRoleArn": "arn:aws:iam::444455556666:role/restore"}
    metadata = {"targetTableName": "orders"} | ({} if "no-key" in planted else {"encryptionType": "Default"})
    job = run_job(safe_backup, "Restore", RecoveryPointArn=point, Metadata=metadata, **role)
    if "expect-stream" not in planted:
        done = ("ValidationException", "ResourceInUseException")
        call_once(safe_db, "UpdateTable", done, TableName="orders", StreamSpecification=STREAM)
    if safe_db.call("DescribeTable", TableName="orders")["Table"].get("StreamSpecification") != STREAM:
        sys.exit("the restored table has no stream")
    return job["RestoreJobId"]


def main() -> None:
    open_shop()
    point = copy(back_up())
    db.call("PutItem", TableName="orders", Item={"id": {"S": "placed-after-the-backup"}})
    expected = scan(db) if "validate-live" in planted else ORDERS
    call_once(db, "DeleteTable", ("ResourceInUseException", "ResourceNotFoundException"), TableName="orders")
    job = {"RestoreJobId": restore(point)}
    result = "SUCCESSFUL" if scan(safe_db) == expected else "FAILED"
    call_once(safe_backup, "PutRestoreValidationResult", ("InvalidRequestException",), **job, ValidationStatus=result)
    if safe_backup.call("DescribeRestoreJob", **job)["ValidationStatus"] != "SUCCESSFUL":
        sys.exit("the restored orders are not the expected ones")


main()
