"""Examples of the reference server."""

import json
import time
from collections.abc import Callable

from .. import guard, tables
from ..claims import example
from ..pages import Part, Wrong, require
from ..shell import Shell

ACCOUNTS = """
import boto3

def test_two_accounts(lookback):
    lookback.client().create_table(TableName="orders", **{schema})
    {snippet}
    assert lookback.client().list_tables()["TableNames"] == ["orders"]
    assert other.list_tables()["TableNames"] == []
"""
# It asks boto3 where each service is, and calls only an address on loopback.
PROBE = """
import boto3

def probe():
    for service in ("sqs", "dynamodb", "s3", "sts", "resourcegroupstaggingapi"):
        url = boto3.client(service).meta.endpoint_url
        assert url.startswith("http://127.0.0.1:") and (url == "{moto}") == (service == "sqs"), (service, url)
    queue = boto3.client("sqs", endpoint_url="{moto}").create_queue(QueueName="alerts")["QueueUrl"]
    assert "/111122223333/" in queue
    boto3.client("dynamodb", endpoint_url=url).list_tables()
    print("each service is in its place")

def test_with_the_fixture(lookback):
    probe()

if __name__ == "__main__":
    probe()
    assert boto3.client("backup").meta.endpoint_url == boto3.client("dynamodb").meta.endpoint_url
"""


def require_lost_answer(part: Part, call: Callable[..., object], **request: object) -> None:
    """Require that the connection of a call of boto3 breaks."""
    from botocore.exceptions import ConnectionClosedError

    try:
        call(**request)
    except ConnectionClosedError:
        return
    raise Wrong(f"{part}\nthe response was not lost")


@example("server", "--choices adversarial", "advance_s", "lose_answer")
def routes(shell: Shell, serve: Part, clock: Part, faults: Part) -> None:
    """The page's server gets the page's calls."""
    db = tables.client(shell.start(serve))
    db.create_table(TableName="orders", **tables.SCHEMA)
    days = (json.loads(shell.run(clock, 0))["now"] - time.time()) / 86400
    require(round(days) == 40, f"{clock}\n{days} days have passed")
    shell.run(faults, 0, "lose_answer", "throttle")
    require_lost_answer(faults, db.put_item, TableName="orders", Item=tables.ORDERS[0])


@example("server", "444455556666")
def accounts(shell: Shell, snippet: Part) -> None:
    """The client gets the fixture's endpoint as an argument, so that it cannot reach AWS."""
    code = shell.text(snippet).replace('"dynamodb", ', '"dynamodb", endpoint_url=lookback.endpoint_url, ')
    guard.check_python(code)
    shell.pytest("test_accounts.py", ACCOUNTS.format(schema=tables.SCHEMA, snippet=code))
    shell.run("pytest", 0, "1 passed")


@example("server", "moto_server", "lookback rehearse")
def beside_moto(shell: Shell, moto: Part, serve: Part, export: Part, loop: Part, test: Part, rehearse: Part) -> None:
    """The fixture and `rehearse` come first, while the shell does not have the five variables."""
    shell.peer("moto", "moto_server")
    probe = PROBE.format(moto=shell.start(moto, 5000))
    shell.pytest("test_services.py", probe)
    shell.script("restore_orders.py", probe)
    shell.run(test, 0, "1 passed")
    shell.run(rehearse, 0, "PASS  1 seed", options="--seeds 1")
    shell.start(serve)
    shell.run(export, 0)
    shell.run(loop, 0)
    shell.run("python restore_orders.py", 0, "each service is in its place")


@example("recovery", "# test_schedule.py", "-q test_schedule.py")
def backup_plan(shell: Shell, code: Part, test: Part) -> None:
    """Its clients are the fixture's."""
    guard.check_python(code.text)
    shell.pytest("test_schedule.py", shell.text(code))
    shell.run(test, 0, "1 passed")


@example("server", "file:buckets")
def buckets_in_a_folder(shell: Shell, copy: Part, serve: Part) -> None:
    """The file is the object that the comment names."""
    shell.write("orders.csv", "id\n1\n")
    shell.run(copy, 0)
    bucket, key = copy.comment.removeprefix("s3://").split("/")
    body = tables.client(shell.start(serve), "s3").get_object(Bucket=bucket, Key=key)["Body"].read()
    require(body == b"id\n1\n", f"{serve}\nthe object is {body}")
