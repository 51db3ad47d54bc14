"""A regression test that Lookback has written. It needs pytest and boto3.

Set DYNAMODB_ENDPOINT to the URL of an emulator. To verify the test on DynamoDB itself, with your own
credentials and region and at your cost, set it to "aws". The test deletes what it creates.
"""

import contextlib
import json
import os
import re
import time
import urllib.request
import uuid
from collections.abc import Iterator
from typing import Any

import boto3
import pytest
from botocore.config import Config
from botocore.exceptions import ClientError

Client = Any


def test_restore_to_point_in_time_is_affected_by_later_delete_item(ddb: Client, prefix: str) -> None:
    """Promise (PITR-RESTORE-011, documented): The result equals the table's contents at the chosen second.
    https://docs.aws.amazon.com/amazondynamodb/latest/APIReference/API_RestoreTableToPointInTime.html

    Failure: a restore to a point in time is affected by a later DeleteItem.
    Expected: the item {pk: "a"}
    Got: no such item
    Found by `lookback explore`.
    """
    table = f"{prefix}-table"
    restored = f"{prefix}-restored"
    ddb.create_table(
        TableName=table,
        AttributeDefinitions=[{"AttributeName": "pk", "AttributeType": "S"}],
        BillingMode="PAY_PER_REQUEST",
        KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}],
    )
    wait_for_table(ddb, table)
    ddb.update_continuous_backups(
        TableName=table, PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True}
    )
    ddb.put_item(TableName=table, Item={"pk": {"S": "a"}})
    margin(5, short_s=1)
    instant = now()
    margin(5, short_s=1)
    ddb.delete_item(TableName=table, Key={"pk": {"S": "a"}})
    margin(660)  # until the instant is restorable
    ddb.restore_table_to_point_in_time(SourceTableName=table, TargetTableName=restored, RestoreDateTime=instant)
    wait_for_table(ddb, restored)
    assert scan(ddb, restored) == [{"pk": {"S": "a"}}]


# Helpers


def wait_for_table(ddb: Client, table: str, goal: str = "ACTIVE") -> None:
    """Waits until a table has a status. A new table may not be visible at first."""
    for waited_s in polls():
        status = "GONE"
        with contextlib.suppress(ddb.exceptions.ResourceNotFoundException):
            status = ddb.describe_table(TableName=table)["Table"]["TableStatus"]
        if status == goal or (waited_s > 60 and not status.endswith("ING")):
            break
    assert status == goal


def scan(ddb: Client, table: str) -> list[Any]:
    """All items of a table."""
    pages = ddb.get_paginator("scan").paginate(TableName=table, ConsistentRead=True)
    return [item for page in pages for item in page["Items"]]


def response_of(call: Any, **request: Any) -> Any:
    """The response to a request, which has an Error if the request is rejected."""
    try:
        return call(**request)
    except ClientError as error:
        return error.response


@pytest.fixture
def prefix() -> str:
    """How the names of everything that the test creates begin."""
    return "test-" + uuid.uuid4().hex[:12]


@pytest.fixture
def ddb(prefix: str) -> Iterator[Client]:
    """The client for DynamoDB."""
    yield from with_clean_up(client("dynamodb"), prefix)


def with_clean_up(ddb: Client, prefix: str) -> Iterator[Client]:
    """Yields the client. Afterwards, deletes what the test has created, once that is no longer in use."""
    yield ddb
    for _ in polls():
        responses = {}
        names = ddb.get_paginator("list_tables").paginate().search("TableNames")
        tables = [it for it in names if str(it).startswith(prefix)]
        for table in tables:
            off = {"PointInTimeRecoveryEnabled": False}  # or the deletion leaves a SYSTEM backup
            response_of(ddb.update_continuous_backups, TableName=table, PointInTimeRecoverySpecification=off)
            responses[table] = response_of(ddb.delete_table, TableName=table)
        left = {k: v["Error"] for k, v in responses.items() if "Error" in v and "NotFound" not in v["Error"]["Code"]}
        if not any(re.search("InUse|Exceeded|Throttl", it["Code"]) for it in left.values()):
            break
    assert not left, f"could not delete {left}"


def endpoint() -> str:
    """The emulator's URL, or "aws". There is no default, so that nothing reaches AWS by accident."""
    return os.environ.get("DYNAMODB_ENDPOINT") or pytest.fail("set DYNAMODB_ENDPOINT to the URL of your emulator")


def client(service: str, **overrides: str) -> Client:
    """A client that leaves validation to the service. Only AWS, or AWS_ENDPOINT_URL, gets your own keys."""
    env = dict(os.environ) if os.environ.get("AWS_ENDPOINT_URL") == endpoint() else {}
    emulator = {
        "endpoint_url": endpoint(),
        "region_name": "us-east-1",
        "aws_access_key_id": env.get("AWS_ACCESS_KEY_ID", "111122223333"),
        "aws_secret_access_key": env.get("AWS_SECRET_ACCESS_KEY", "dummy"),
    }
    # In the legacy mode, boto3 gives up on a broken connection before it asks `retry`.
    retries = {"mode": "standard", "total_max_attempts": 1}
    session, config = boto3.Session(), Config(parameter_validation=False, retries=retries)
    result = session.client(service, config=config, **({} if endpoint() == "aws" else emulator) | overrides)
    result.meta.events.register("needs-retry", retry)
    return result


# With these errors, a correct service asks for patience.
TRANSIENT_ERRORS = [
    "ContinuousBackupsUnavailableException",
    "InvalidRestoreTimeException",
    "PointInTimeRecoveryUnavailableException",
    "ProvisionedThroughputExceededException",
    "RequestLimitExceeded",
    "TableNotFoundException",
    "ThrottlingException",
]


def retry(response: Any, **event: Any) -> int | None:
    """Makes boto3 repeat a request: for minutes after a transient error, and five times after a server error."""
    status, code = (response[0].status_code, response[1].get("Error", {}).get("Code")) if response else (500, "")
    reasons = event["request_dict"]["context"].setdefault("reasons", [])
    reasons.append(code)
    if reasons.count(code) > (24 if code in TRANSIENT_ERRORS else 12 if status == 503 else 5 if status >= 500 else 0):
        return None
    wait(min(0.025 * 2 ** reasons.count(code), 60))
    return 0


def polls(within_s: float = 4 * 3600) -> Iterator[float]:
    """Yields the seconds waited so far, with growing pauses, until the time is up."""
    waited_s = 0.0
    yield waited_s
    while waited_s < within_s:
        wait(pause_s := min(0.1 + waited_s / 2, 60, within_s - waited_s))
        yield (waited_s := waited_s + pause_s)


def margin(full_s: float, short_s: float = 0) -> None:
    """Lets time pass for DynamoDB's tolerances. An emulator needs less."""
    wait(patience(full_s, short_s))


def patience(full_s: float, short_s: float = 2) -> float:
    """A time that only a service with DynamoDB's delays needs in full."""
    if has_full_waits():
        return full_s
    print(f"allowing {short_s} s instead of {full_s} s; for a slow service, set DYNAMODB_WAITS=full")
    return short_s


def has_full_waits() -> bool:
    """Whether DYNAMODB_WAITS is "full". That is the default only on AWS, and with a movable clock."""
    return os.environ.get("DYNAMODB_WAITS", "full" if endpoint() == "aws" or movable_clock() else "short") == "full"


def now() -> float:
    """The service's time, in epoch seconds."""
    return round(movable_clock() or time.time(), 3)


def wait(seconds: float) -> None:
    """Lets time pass. If your emulator has a fake clock, advance it here, and read it in `movable_clock`."""
    if movable_clock():
        urllib.request.urlopen(endpoint().rstrip("/") + "/_lookback/clock", b'{"advance_s": %f}' % seconds).close()
        seconds = 0.02  # for work in the background
    time.sleep(seconds)


def movable_clock() -> float | None:
    """The emulator's time, if it has Lookback's clock endpoint."""
    with contextlib.suppress(OSError, ValueError, LookupError, TypeError):
        return float(json.load(urllib.request.urlopen(endpoint().rstrip("/") + "/_lookback/clock", timeout=60))["now"])
    return None
