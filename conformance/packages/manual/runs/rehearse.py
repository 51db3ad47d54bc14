"""Examples of `rehearse`. The runbooks call only the server that it gives them."""

import json
import re

from .. import guard, tables
from ..claims import example
from ..pages import Part, source
from ..shell import Shell
from .server import require_lost_answer

RUNBOOKS = "conformance/tests/clients/runbook"
# The steps of the page's scripts. The first fails at any fault.
STEP = """#!/usr/bin/env -S python -S
import os, sys
sys.path.insert(0, ".")
table = sys.argv.pop()
import transport
from restore_orders import create, db, scan

if sys.argv[0].endswith("create_and_fill"):
    transport.ATTEMPTS = 1
    db.call("CreateTable", TableName=table, **{schema})
    transport.advance_clock(600)
    db.call("UpdateContinuousBackups", TableName=table, **{recovery})
    for item in {items}:
        db.call("PutItem", TableName=table, Item=item)
    transport.advance_clock(3600)
elif sys.argv[0].endswith("check_items"):
    assert len(scan(table)) == len({items})
else:
    names = {{"SourceTableName": table, "TargetTableName": table + "-copy"}}
    create("RestoreTableToPointInTime", table + "-copy", UseLatestRestorableTime=True, **names)
    assert len(scan(table + "-copy")) == len({items})
"""
WAITER = """
import os, boto3, transport

db = boto3.client("dynamodb", endpoint_url=os.environ["LOOKBACK_REHEARSAL_ENDPOINT"])
db.create_table(TableName="orders", **{schema})
transport.advance_clock(600)
db.update_continuous_backups(TableName="orders", **{recovery})
transport.advance_clock(600)
db.restore_table_to_point_in_time(SourceTableName="orders", TargetTableName="copy", UseLatestRestorableTime=True)
{line}
"""


def runbook(shell: Shell, mistake: str = "") -> None:
    """Provide restore_orders.py, which acts as if it had got this argument."""
    shell.write("transport.py", source(f"{RUNBOOKS}/transport.py"))
    code = source(f"{RUNBOOKS}/restore_orders.py")
    shell.script("restore_orders.py", f"import sys; sys.argv += {mistake.split()}\n{code}")


@example("rehearse", "--seeds 200", "FAIL  seed", "--replay rehearsal-17", '"seed": 17', "--without")
def failure(shell: Shell, search: Part, sample: Part, replay: Part, serve: Part, by_hand: Part, without: Part) -> None:
    """The runbook has the mistake that the page names. The sample's figures follow from its seed."""
    runbook(shell, "ignore-unprocessed")
    shell.compare(shell.run(search, 1), sample)
    (saved,) = shell.folder.glob("rehearsal-*.json")
    saved.rename(shell.folder / "rehearsal-17.json")
    shell.run(replay, 1, "orders are missing or stale")

    shell.write("rehearsal-17.json", by_hand)
    s3 = tables.client(shell.start(serve), "s3")
    s3.create_bucket(Bucket="files")
    s3.put_object(Bucket="files", Key="first")
    require_lost_answer(by_hand, s3.put_object, Bucket="files", Key="second")

    runbook(shell)
    shell.run(without, 0, "PASS  5 seeds", options="--seeds 5")


@example("rehearse", "# rehearsal.sh", "bash rehearsal.sh")
def runbook_for_production(
    shell: Shell, strict: Part, stop: Part, fill: Part, start: Part, run: Part, end: Part, check: Part, rehearse: Part
) -> None:
    """Some seed fails if the script never switches the faults. The runbook alone is not judged, and is told why."""
    runbook(shell)
    step = STEP.format(schema=tables.SCHEMA, recovery=tables.RECOVERY, items=tables.ORDERS)
    for name in ("bin/create_and_fill", "bin/check_items", "runbook.sh"):
        shell.script(name, step)
    commands = map(shell.command, (stop, fill, start, run, end, check))
    shell.script("rehearsal.sh", "\n".join([shell.text(strict), *commands]))
    shell.run(rehearse, 0, "PASS  8 seeds")
    shell.script("rehearsal.sh", re.sub(".*/faults/.*", "", shell.read("rehearsal.sh")))
    shell.run(rehearse, 1, "create_and_fill", options="--shrink-runs 0 --seeds 100")
    shell.run("lookback rehearse -- ./runbook.sh orders", 3, "or follow a script that does")


@example("rehearse", "get_waiter")
def patience(shell: Shell, waiters: Part) -> None:
    """Each line ends as its comment says."""
    runbook(shell)
    guard.check_python(waiters.text)
    shell.write("slow.json", json.dumps({"version": 2, "seed": 1, "choices": ["long_waits"], "faults": []}))
    for line in shell.text(waiters).splitlines():
        shell.script("wait.py", WAITER.format(schema=tables.SCHEMA, recovery=tables.RECOVERY, line=line))
        status, printed = (1, "Max attempts exceeded") if "# fails" in line else (0, "PASS")
        shell.run("lookback rehearse --replay slow.json -- python wait.py", status, printed)
