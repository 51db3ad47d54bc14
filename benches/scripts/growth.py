#!/usr/bin/env python3
"""Finds the requests whose CPU time grows with something in the reference server that their job does not touch."""

import argparse
import statistics
import sys
from collections.abc import Callable
from typing import NamedTuple

from meter import Meter, metered
from server import definition
from tour import BUCKET, EXPIRY, PLAN, TABLE, TABLE_ARN, key, prepare, start_backup_job, start_import, tour

TOURS = 9
FACTOR = 10
# Caches and noise make a request up to this much slower on a larger server.
SLACK = 2.5


class Thing(NamedTuple):
    """Something of which a server can hold many."""

    few: int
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


COPYING = ("the work of a restore", "the work of a full export", "DeleteTable of a copy")
THINGS = {
    "25 items": Thing(100, add_items, COPYING),
    "25 versions": Thing(200, lambda server, _: add_items(server, 0)),
    "25 deleted items": Thing(100, add_deleted_items),
    "table": Thing(500, add_table),
    "backup": Thing(1000, lambda server, _: server.dynamodb("CreateBackup", TableName=TABLE, BackupName="one")),
    "export": Thing(200, add_export),
    "import": Thing(300, add_import),
    "object": Thing(1000, lambda server, number: server.s3("PutObject", f"PUT /{BUCKET}/logs/{number}", "x")),
    "bucket": Thing(500, lambda server, number: server.s3("CreateBucket", f"PUT /bucket-{number}")),
    "recovery point": Thing(300, add_recovery_point),
    "vault": Thing(300, lambda server, number: server.backup("CreateBackupVault", BackupVaultName=f"vault-{number}")),
    "plan": Thing(
        30,
        lambda server, number: server.backup(
            "CreateBackupPlan", BackupPlan={**PLAN, "BackupPlanName": f"plan-{number}"}
        ),
    ),
}


def measure(program: str, thing: Thing, count: int) -> tuple[dict[str, float], float]:
    """Return the median CPU time of each request beside this many things, and the bytes that each thing takes."""
    with metered(program) as server:
        prepare(server)
        tour(server, "warm-up")
        before = server.resident_bytes()
        for number in range(count):
            thing.add(server, number)
        size_bytes = (server.resident_bytes() - before) / count
        server.cpu_us.clear()
        for number in range(TOURS):
            tour(server, f"tour-{number}")
        return {name: statistics.median(times) for name, times in server.cpu_us.items()}, size_bytes


def main() -> None:
    """Print what grows too fast. The status is 1 if anything does."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("things", nargs="*", help=f"some of: {', '.join(THINGS)}")
    parser.add_argument("--program", default="target/dist/lookback")
    arguments = parser.parse_args()
    has_gap = False
    for name in arguments.things or THINGS:
        thing = THINGS[name]
        few_us, _ = measure(arguments.program, thing, thing.few)
        many_us, size_bytes = measure(arguments.program, thing, FACTOR * thing.few)
        print(f"{name}, {thing.few} and {FACTOR * thing.few} times: {size_bytes:.0f} bytes each", flush=True)
        for request, time_us in many_us.items():
            if time_us > few_us[request] * SLACK * (FACTOR if request in thing.touched_by else 1):
                print(f"  {request}: {few_us[request]:.0f} µs, and then {time_us:.0f} µs", flush=True)
                has_gap = True
    sys.exit(has_gap)


if __name__ == "__main__":
    main()
