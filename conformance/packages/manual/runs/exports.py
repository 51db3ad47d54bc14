"""Examples of `verify-export`, on a stand-in for AWS."""

from datetime import datetime, timedelta, timezone

from .. import tables
from ..claims import example
from ..pages import Part, block, require
from ..shell import Shell

ADDRESS = "s3://nightly/AWSDynamoDB/01795286390133-23ef7cc7"
SOUND = "\nsound"


@example("verify-export", "--key id", "aws s3 sync")
def one_export(shell: Shell, verify: Part, copy: Part, verify_copy: Part) -> None:
    """In the bucket, and as a copy."""
    server = shell.serve_as_aws()
    shell.replace(ADDRESS, tables.export(server, tables.orders(server, "nightly"), "nightly"))
    shell.run(verify, 0, SOUND)
    shell.run(copy, 0, wrote=["monday/manifest-summary.json"])
    shell.run(verify_copy, 0, SOUND)


@example("verify-export", "export-table-to-point-in-time")
def after_the_drill(shell: Shell, export: Part, tick: Part, verify: Part) -> None:
    """It goes on in the shell of the drill's example."""
    shell.serve_as_aws(clock="real", choices="typical")
    for command in block("drill", "tick()").parts:
        shell.run(command, 0)
    shell.run(export, 0, "IN_PROGRESS")
    shell.run(tick, 0)
    shell.run(verify, 0, verify.comment)


@example("verify-export", "--max-age", "--incremental")
def chain(shell: Shell, age: Part, against_later: Part) -> None:
    """An item changes between the full export and the incremental one."""
    server = shell.serve_as_aws(start=datetime.now(timezone.utc) - timedelta(hours=12))
    arn, first = tables.orders(server, "nightly"), server.now()
    shell.replace("FULL", tables.export(server, arn, "nightly/orders", ExportTime=first))
    server.advance(hours=1)
    server.client().put_item(TableName="orders", Item={"id": {"S": "new"}})
    last = server.advance(hours=1)
    server.advance(hours=1)
    period = {"IncrementalExportSpecification": {"ExportFromTime": first, "ExportToTime": last}}
    tables.export(server, arn, "nightly/orders", ExportType="INCREMENTAL_EXPORT", **period)
    shell.replace("LATER", tables.export(server, arn, "nightly/later", ExportTime=last))
    shell.run(age, 0, SOUND)
    shell.run(against_later, 0, "sound: no difference")


@example("verify-export", "--read-rate", "--repair")
def repair(shell: Shell, compare: Part, verify: Part, send: Part) -> None:
    """An item is deleted, one changed and one added. None is binary, since the tests have version 1 of the AWS CLI."""
    server = shell.serve_as_aws()
    tables.export(server, tables.orders(server, "nightly"), "nightly/orders")
    shell.run(compare, 0, "sound: no difference")
    db, added = server.client(), {"id": {"S": "added"}}
    db.delete_item(TableName="orders", Key={"id": tables.ORDERS[0]["id"]})
    db.put_item(TableName="orders", Item=tables.ORDERS[1] | {"qty": {"N": "0"}})
    db.put_item(TableName="orders", Item=added)
    shell.run(verify, 1, "DIFFERENT", wrote=["repair.jsonl"])
    shell.run(send, 0)
    items = sorted(db.scan(TableName="orders", ConsistentRead=True)["Items"], key=lambda it: it["id"]["S"])
    require(items == [*tables.ORDERS, added], f"{send}\nthe table now has {items}")


@example("verify-export", "--shard 0/16")
def many_machines(shell: Shell, shard: Part, verdict: Part) -> None:
    """All 16 shards run."""
    server = shell.serve_as_aws()
    shell.replace("FULL", tables.export(server, tables.orders(server, "nightly"), "nightly"))
    shell.replace("/shared/tonight", "tonight")
    names = {"SourceTableName": "orders", "TargetTableName": "restored"}
    server.client().restore_table_to_point_in_time(UseLatestRestorableTime=True, **names)
    server.advance(hours=1)
    for number in range(16):
        shell.run(shard, 0, options=f"--shard {number}/16")
    shell.run(verdict, 0, "sound: no difference")
