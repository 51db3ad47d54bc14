"""Examples of `check`, `sweep` and `drill` with `--aws`, on a stand-in."""

from __future__ import annotations

import json
import signal
import time
import urllib.request
from datetime import datetime, timezone
from typing import TYPE_CHECKING

from .. import tables
from ..claims import example
from ..pages import Part, require
from ..shell import ACCOUNT, Shell, wait_until
from .check import ONE_PASSED, PASSED

if TYPE_CHECKING:
    from lookback_dynamodb import Server

ACCEPT = "--i-accept-costs"
RESTORES = "passed: orders restores"
# The instant that docs/tools/drill-reference.md names, and a start of the server before it.
INSTANT = datetime(2026, 12, 1, 3, tzinfo=timezone.utc)
START = INSTANT.replace(hour=0)


def base_36(number: int) -> str:
    """Write a number as the ids of runs do."""
    return (base_36(number // 36) if number >= 36 else "") + "0123456789abcdefghijklmnopqrstuvwxyz"[number % 36]


def table_names(server: Server) -> list[str]:
    """Return the tables that are left when all deletions have ended."""
    server.advance(minutes=10)
    return list(server.client().list_tables()["TableNames"])


@example("aws", "cost and duration", caveat="the run itself waits for minutes, so the product's tests rehearse it")
def promises(shell: Shell, plan: Part, run: Part) -> None:
    """The page gives the cost of the plan."""
    shell.serve_as_aws("eu-west-1", clock="real")
    shell.run(plan, 2, "estimate: $0.02", " minutes and ", f"add {ACCEPT}")
    shell.run(run, 2, "is above --budget 0", options="--budget 0")


@example("aws", "--record", "--resume")
def catalogue(shell: Shell, record: Part, replay: Part, resume: Part) -> None:
    """With `--aws`, Lookback waits in real time, so the cases are one without a wait and one that starts with days."""
    shell.serve_as_aws("eu-west-1", clock="real")
    case = "--case restore/answer-says-creating"
    shell.run(record, 0, f"account {ACCOUNT}", ONE_PASSED, PASSED, wrote=["run.jsonl.gz"], options=case)
    shell.run(replay, 0, ONE_PASSED, PASSED)
    shell.run(resume, 3, "pending", wrote=["run.json"], options="--case ttl/nothing-expires-while-it-is-off")


@example("aws", "lookback sweep")
def killed_run(shell: Shell, dry_run: Part, sweep: Part) -> None:
    """A run of eight days ago has left a table."""
    server = shell.serve_as_aws("eu-west-1")
    left = f"lb-{base_36(int(time.time() - 8 * 86400) * 1000)}0q-3-music"
    for name in (left, "lb-production"):
        server.client().create_table(TableName=name, **tables.SCHEMA)
    shell.run(dry_run, 0, f"would delete table {left}")
    shell.run(sweep, 0, f"deleting table {left}")
    require(table_names(server) == ["lb-production"], f"{sweep}\nother tables are left")


@example("drill", "eu-west-1 --table orders --bucket drills\n", "--resume /var/lib")
def scheduled(shell: Shell, plan: Part, nightly: Part) -> None:
    """The test's folder stands for /var/lib/lookback."""
    tables.orders(shell.serve_as_aws("eu-west-1"), "drills")
    shell.replace("/var/lib/lookback", str(shell.folder))
    shell.run(plan, 2, "this is only the plan")
    shell.run(nightly, 0, RESTORES, wrote=["orders.html"])


def at_the_instant(shell: Shell) -> tuple[Server, str]:
    """Start a stand-in whose table `orders` has had its items since before `INSTANT`. Return the table's ARN too."""
    server = shell.serve_as_aws("eu-west-1", start=START)
    arn = tables.orders(server, "drills", "archive")
    server.advance(hours=2)
    return server, arn


def drill(shell: Shell, part: Part, *printed: str, wrote: tuple[str, ...] = ()) -> None:
    """Run a drill as it is written, which prints its plan, and then with its costs accepted."""
    shell.run(part, 2, f"add {ACCEPT}")
    shell.run(part, 0, *printed, wrote=wrote, options=ACCEPT)


@example("drill-reference", "an earlier instant", "--budget 20")
def origins(shell: Shell, latest: Part, earlier: Part, backup: Part, limits: Part) -> None:
    """Nothing is written after the backup, so it equals the export."""
    server, arn = at_the_instant(shell)
    drill(shell, latest, RESTORES)
    drill(shell, earlier, "2026-12-01T03:00:00", RESTORES)
    made = server.client().create_backup(TableName="orders", BackupName="old")
    shell.export(BACKUP_ARN=made["BackupDetails"]["BackupArn"])
    tables.export(server, arn, "archive/orders")
    drill(shell, backup, RESTORES)
    drill(shell, limits, "passed       time", RESTORES)


@example("drill-reference", "--copy orders")
def name_back(shell: Shell, judge: Part) -> None:
    """The steps that the page describes."""
    server, arn = at_the_instant(shell)
    db = server.client()
    tables.export(server, arn, "archive/orders-0300", ExportTime=INSTANT)
    db.restore_table_to_point_in_time(SourceTableName="orders", TargetTableName="other", RestoreDateTime=INSTANT)
    server.advance(hours=1)
    backup = db.create_backup(TableName="other", BackupName="other")["BackupDetails"]["BackupArn"]
    db.delete_table(TableName="orders")
    server.advance(hours=1)
    db.restore_table_from_backup(BackupArn=backup, TargetTableName="orders")
    server.advance(hours=1)
    drill(shell, judge, RESTORES)


@example("drill-reference", "--copy-region")
def elsewhere(shell: Shell, region: Part, account: Part, restore_test: Part) -> None:
    """A recovery point is copied into the vault of a second account, and restored by a job in the first."""
    server, arn = at_the_instant(shell)
    drill(shell, region, "eu-central-1", RESTORES)

    other, role = "444455556666", f"arn:aws:iam::{ACCOUNT}:role/backup"
    ours = server.client("backup")
    theirs = server.client("backup", aws_access_key_id=other, aws_secret_access_key="dummy")
    ours.create_backup_vault(BackupVaultName="main")
    vault = theirs.create_backup_vault(BackupVaultName="safe")["BackupVaultArn"]
    allow = {"Effect": "Allow", "Principal": {"AWS": role}, "Action": "backup:CopyIntoBackupVault", "Resource": "*"}
    policy = json.dumps({"Version": "2012-10-17", "Statement": [allow]})
    theirs.put_backup_vault_access_policy(BackupVaultName="safe", Policy=policy)
    point = ours.start_backup_job(BackupVaultName="main", ResourceArn=arn, IamRoleArn=role)["RecoveryPointArn"]
    server.advance(hours=1)
    request = {"RecoveryPointArn": point, "IamRoleArn": role}
    copy = ours.start_copy_job(SourceBackupVaultName="main", DestinationBackupVaultArn=vault, **request)["CopyJobId"]
    job = ours.start_restore_job(Metadata={"targetTableName": "tested"}, **request)["RestoreJobId"]
    server.advance(hours=1)
    copied = ours.describe_copy_job(CopyJobId=copy)["CopyJob"]["DestinationRecoveryPointArn"]
    shell.export(POINT=copied, ROLE=f"arn:aws:iam::{other}:role/restore", JOB=job)
    shell.write(".aws/config", f"[profile vault]\naws_access_key_id = {other}\naws_secret_access_key = dummy\n")
    drill(shell, account, f"account {other}", RESTORES)
    shell.run(restore_test, 0, RESTORES)
    result = ours.describe_restore_job(RestoreJobId=job)["ValidationStatus"]
    require(result == "SUCCESSFUL", f"{restore_test}\nthe job's validation is {result}")


@example("drill-reference", "lookback sweep", "orders.state")
def killed_drill(shell: Shell, sweep: Part, killed: Part, resumed: Part) -> None:
    """A delayed Scan holds the first drill until it is killed."""
    server = shell.serve_as_aws("eu-west-1")
    tables.orders(server, "drills")
    left = sweep.text.partition("--prefix ")[2].split()[0]
    server.client().create_table(TableName=left, **tables.SCHEMA)
    server.advance(minutes=1)
    shell.run(sweep, 0, f"deleting table {left}")

    def has_scanned() -> bool:
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"{server.endpoint_url}/_lookback/faults") as faults:
            return b"Scan" not in faults.read()

    server.add_faults({"operation": "Scan", "nth": 1, "kind": "delay", "delay_ms": 20_000})
    process, _ = shell.begin(killed, ACCEPT)
    wait_until(has_scanned, "the drill's Scan")
    shell.stop(process, signal.SIGKILL)
    (copy,) = set(table_names(server)) - {"orders"}
    shell.run(resumed, 0, copy, RESTORES, options=ACCEPT)
    require(table_names(server) == ["orders"], f"{resumed}\nthe copy is left")


@example("drill-reference", "--shard 0/4")
def large_table(shell: Shell, shard: Part, join: Part) -> None:
    """All four shards run."""
    at_the_instant(shell)
    shell.run(shard, 2, f"add {ACCEPT}")
    for number in range(4):
        report = f"shard-{number}.json"
        shell.run(shard, 0, wrote=[report], options=f"{ACCEPT} --shard {number}/4 --json {report}")
    shell.run(join, 0, "passed: 4 of 4 shards passed", wrote=["drill.html"])
