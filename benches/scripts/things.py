"""The things of which a service can hold many, and how to add one."""

from collections.abc import Callable
from typing import NamedTuple

from meter import Meter
from server import definition
from tour import BUCKET, EXPIRY, TABLE, TABLE_ARN, key, named_plan, start_backup_job, start_import


class Thing(NamedTuple):
    """Something of which a service can hold many."""

    few: int
    # The request without which a service cannot have it.
    needs: str
    add: Callable[[Meter, int], object]
    # The requests whose job is proportional to it.
    touched_by: tuple[str, ...] = ()


def write_items(server: Meter, number: int, request: str, member: str) -> None:
    """Put or delete the 25 items with this number."""
    writes = [{request: {member: key(f"item-{number}-{it}")}} for it in range(25)]
    server.dynamodb("BatchWriteItem", RequestItems={TABLE: writes})


def add_items(server: Meter, number: int) -> None:
    """Add 25 items."""
    write_items(server, number, "PutRequest", "Item")


def add_deleted_items(server: Meter, number: int) -> None:
    """Add 25 items to the history."""
    add_items(server, number)
    write_items(server, number, "DeleteRequest", "Key")


def add_table(server: Meter, number: int) -> None:
    """Add a table with a time to live."""
    server.dynamodb("CreateTable", **definition(f"table-{number}"))
    server.wait(60)
    server.dynamodb("UpdateTimeToLive", TableName=f"table-{number}", TimeToLiveSpecification=EXPIRY)


def add_protected_table(server: Meter, number: int) -> None:
    """Add a table with a recovery point."""
    arn = server.dynamodb("CreateTable", **definition(f"table-{number}"))["TableDescription"]["TableArn"]
    server.wait(60)
    start_backup_job(server, arn)
    server.wait(600)


def add_export(server: Meter, _number: int) -> None:
    """Add a finished export."""
    server.dynamodb("ExportTableToPointInTime", TableArn=TABLE_ARN, S3Bucket=BUCKET)
    server.wait(60)


def add_import(server: Meter, number: int) -> None:
    """Add a finished import, with its table."""
    start_import(server, f"import-{number}")
    server.wait(60)


def add_recovery_point(server: Meter, _number: int) -> None:
    """Add a recovery point, with its job."""
    start_backup_job(server)
    server.wait(600)


def add_backup(server: Meter, _number: int) -> None:
    """Add a backup."""
    server.dynamodb("CreateBackup", TableName=TABLE, BackupName="one")


def add_object(server: Meter, number: int) -> None:
    """Add an object."""
    server.s3("PutObject", f"PUT /{BUCKET}/logs/{number}", "x")


def add_bucket(server: Meter, number: int) -> None:
    """Add a bucket."""
    server.s3("CreateBucket", f"PUT /bucket-{number}")


def add_vault(server: Meter, number: int) -> None:
    """Add a vault."""
    server.backup("CreateBackupVault", BackupVaultName=f"vault-{number}")


def add_plan(server: Meter, number: int) -> None:
    """Add a backup plan."""
    server.backup("CreateBackupPlan", BackupPlan=named_plan(f"plan-{number}"))


COPYING = (
    "RestoreTableFromBackup",
    "RestoreTableToPointInTime",
    "AWS Backup StartRestoreJob",
    "ExportTableToPointInTime",
    "DeleteTable of a copy",
)
# Of items and versions, n counts batches of 25.
THINGS = {
    "items": Thing(40, "BatchWriteItem", add_items, COPYING),
    "versions": Thing(200, "UpdateContinuousBackups", lambda server, _: add_items(server, 0)),
    "deleted-items": Thing(100, "UpdateContinuousBackups", add_deleted_items),
    "tables": Thing(250, "CreateTable", add_table),
    "backups": Thing(1000, "CreateBackup", add_backup),
    "exports": Thing(200, "ExportTableToPointInTime", add_export),
    "imports": Thing(200, "ImportTable", add_import),
    "objects": Thing(1000, "S3 PutObject", add_object),
    "buckets": Thing(500, "S3 CreateBucket", add_bucket),
    "recovery-points": Thing(300, "AWS Backup StartBackupJob", add_recovery_point),
    "protected-tables": Thing(200, "AWS Backup StartBackupJob", add_protected_table),
    "vaults": Thing(300, "AWS Backup CreateBackupVault", add_vault),
    "plans": Thing(30, "AWS Backup CreateBackupPlan", add_plan),
}
