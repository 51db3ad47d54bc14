"""A regression test that Lookback has written. It needs pytest and boto3.

Run it with DYNAMODB_ENDPOINT set to the URL of an emulator. It deletes what it creates.
"""

import base64
import contextlib
import decimal
import functools
import http.client
import json
import os
import time
import urllib.parse
import uuid
from collections import abc
from typing import Any

import boto3
import botocore.session
import pytest
from botocore.config import Config
from botocore.exceptions import ClientError

Client = Any


def test_latest_restorable_time_missing_items(ddb: Client, prefix: str) -> None:
    """Promise (PITR-RESTORE-011, documented): The result equals the table's contents at the chosen second.
    https://docs.aws.amazon.com/amazondynamodb/latest/APIReference/API_RestoreTableToPointInTime.html

    Failure: a restore to a point in time lacks an item.
    Observed: expected the item {"pk":{"S":"b"},"sk":{"N":"1"}}, got no such item (1 missing, 0 extra, 0 changed; 0
    read)
    Found by `lookback explore`.
    """
    t = f"{prefix}-t"
    copy4 = f"{prefix}-copy4"
    ddb.create_table(**definition(t, {"pk": "S", "sk": "N"}))
    wait_for_table(ddb, t)
    set_point_in_time_recovery(ddb, t, True)
    ddb.put_item(TableName=t, Item={"g": {"S": "first"}, "pk": {"S": "b"}, "sk": {"N": "1"}})
    wait(183)
    wait_until_restorable(ddb, t)
    ddb.restore_table_to_point_in_time(SourceTableName=t, TargetTableName=copy4, UseLatestRestorableTime=True)
    wait_for_table(ddb, copy4)
    assert unordered(scan(ddb, copy4)) == unordered([{"g": {"S": "first"}, "pk": {"S": "b"}, "sk": {"N": "1"}}])


# After these errors, a request is repeated for so many seconds: a correct service may not be ready yet.
NOT_READY: dict[str, int] = {
    "ContinuousBackupsUnavailableException": 300,
    "InvalidRestoreTimeException": 90,
    "PointInTimeRecoveryUnavailableException": 90,
    "TableNotFoundException": 300,
}


# The accounts and regions in which the test creates something.
CALLERS = ["own"]


def endpoint() -> str:
    """The URL of the service. There is no default, so that nothing reaches AWS by accident."""
    return os.environ.get("DYNAMODB_ENDPOINT") or pytest.fail("set DYNAMODB_ENDPOINT to the URL of your emulator")


def identity(caller: str) -> tuple[str, str]:
    """A dummy access key, which emulators read as the account, and a region."""
    key = "444455556666" if caller == "other_account" else "111122223333"
    return key, "us-west-2" if caller == "other_region" else "us-east-1"


@functools.cache
def client(service: str, caller: str = "own") -> Client:
    """A client that leaves validation to the service, and returns times as epoch seconds."""
    core = botocore.session.Session()
    core.get_component("response_parser_factory").set_parser_defaults(timestamp_parser=lambda it: it)
    key, region = identity(caller)
    url = os.environ.get("S3_ENDPOINT", endpoint()) if service == "s3" else endpoint()
    config = Config(parameter_validation=False, retries={"total_max_attempts": 1}, s3={"addressing_style": "path"})
    result = boto3.Session(key, "dummy", None, region, core).client(service, endpoint_url=url, config=config)
    result.meta.events.register("needs-retry.dynamodb", retry_delay)
    return result


def retry_delay(response: Any, **event: Any) -> int | None:
    """Makes boto3 repeat a request while the service is not ready."""
    if response and event["attempts"] * 2 <= NOT_READY.get(response[1].get("Error", {}).get("Code"), 0):
        wait(2)
        return 0
    return None


@pytest.fixture
def ddb() -> Client:
    """The client for DynamoDB."""
    return client("dynamodb")


@pytest.fixture
def prefix() -> abc.Iterator[str]:
    """How the names of this test begin. Its tables and backups are deleted afterwards."""
    own = "test-" + uuid.uuid4().hex[:12]
    services = [client("dynamodb", it) for it in CALLERS]
    yield own
    for service in services:
        for table in service.get_paginator("list_tables").paginate().search(f"TableNames[?starts_with(@, '{own}')]"):
            wait_for_table(service, table)
            # With recovery on, the deletion would leave a SYSTEM backup.
            off = {"PointInTimeRecoveryEnabled": False}
            error_of(service.update_continuous_backups, TableName=table, PointInTimeRecoverySpecification=off)
            for _ in polls(600):
                if error_of(service.delete_table, TableName=table).get("Code") in (None, "ResourceNotFoundException"):
                    break
                error_of(service.update_table, TableName=table, DeletionProtectionEnabled=False)
        with contextlib.suppress(ClientError):
            for backup in list(service.get_paginator("list_backups").paginate().search("BackupSummaries || `[]`")):
                if backup.get("TableName", "").startswith(own):
                    error_of(service.delete_backup, BackupArn=backup["BackupArn"])


@pytest.fixture
def s3(prefix: str) -> abc.Iterator[Client]:
    """The client for S3, which is at S3_ENDPOINT if that is set. The test's buckets are deleted afterwards."""
    service = client("s3")
    yield service
    for bucket in (it["Name"] for it in service.list_buckets()["Buckets"] if it["Name"].startswith(prefix)):
        for key in list_objects(service, bucket, "")["keys"]:
            service.delete_object(Bucket=bucket, Key=key)
        service.delete_bucket(Bucket=bucket)


def exchange(method: str, path: str, body: bytes | None, headers: dict[str, str]) -> tuple[Any, bytes]:
    """One HTTP request to the service."""
    url = urllib.parse.urlsplit(endpoint())
    connect = http.client.HTTPSConnection if url.scheme == "https" else http.client.HTTPConnection
    with contextlib.closing(connect(url.netloc, timeout=60)) as connection:
        connection.request(method, url.path.rstrip("/") + path, body, headers)
        response = connection.getresponse()
        return response, response.read()


def movable_clock() -> float | None:
    """The service's time, if it offers Lookback's clock protocol."""
    with contextlib.suppress(OSError, ValueError, LookupError, TypeError):
        return float(json.loads(exchange("GET", "/_lookback/clock", None, {})[1])["now"])
    return None


def now() -> float:
    """The service's time, in epoch seconds."""
    return round(movable_clock() or time.time(), 3)


def wait(seconds: float) -> None:
    """Lets time pass. If your emulator has a fake clock, advance it here, and read it in `now`."""
    if movable_clock():
        exchange("POST", "/_lookback/clock", json.dumps({"advance_s": seconds}).encode(), {})
        time.sleep(0.05)  # for work in the background
    elif seconds > 3600:
        pytest.skip(f"this test needs {seconds / 3600:.0f} hours to pass; make `wait` advance the service's clock")
    else:
        time.sleep(seconds)


def polls(within_s: float) -> abc.Iterator[None]:
    """Yields, with growing pauses, until the time is up."""
    waited_s = 0.0
    while waited_s < within_s:
        yield
        pause_s = min(0.25 + waited_s / 4, within_s - waited_s)
        wait(pause_s)
        waited_s += pause_s


def error_of(call: Any, *arguments: Any, **request: Any) -> Any:
    """The Code and the Message with which a call is rejected. Empty if it succeeds."""
    try:
        call(*arguments, **request)
    except ClientError as error:
        return error.response["Error"]
    return {}


def set_point_in_time_recovery(ddb: Client, table: str, is_on: bool) -> Any:
    """Turns it on or off."""
    specification = {"PointInTimeRecoveryEnabled": is_on}
    return ddb.update_continuous_backups(TableName=table, PointInTimeRecoverySpecification=specification)


def definition(table: str, keys: dict[str, str], **fields: Any) -> dict[str, Any]:
    """The fields of CreateTable. `keys` has the type of the partition key, and then that of any sort key."""
    return {
        "TableName": table,
        "KeySchema": [{"AttributeName": it, "KeyType": "RANGE" if n else "HASH"} for n, it in enumerate(keys)],
        "AttributeDefinitions": [{"AttributeName": name, "AttributeType": kind} for name, kind in keys.items()],
        "BillingMode": "PAY_PER_REQUEST",
        **fields,
    }


def wait_for_table(ddb: Client, table: str) -> str:
    """Waits while a table is being created, updated or deleted. Returns its status, or GONE."""
    for _ in polls(4 * 3600 if movable_clock() else 1800):
        try:
            status = str(ddb.describe_table(TableName=table)["Table"]["TableStatus"])
        except ddb.exceptions.ResourceNotFoundException:
            status = "GONE"
        if not status.endswith("ING"):
            break
    return status


def wait_until_restorable(ddb: Client, table: str) -> None:
    """Waits until the latest restorable time, which may lag by ten minutes, is a minute past the present."""
    goal = now() + 61
    wait(62)
    for _ in polls(600):
        backups = ddb.describe_continuous_backups(TableName=table)["ContinuousBackupsDescription"]
        if backups["PointInTimeRecoveryDescription"].get("LatestRestorableDateTime", 0) >= goal:
            break


def all_pages(call: Any, *fields: str, **request: Any) -> list[Any]:
    """The entries of every page. `fields` name the entries, the cursor, and the cursor in a request."""
    entries, cursor, start = fields or ("Items", "LastEvaluatedKey", "ExclusiveStartKey")
    found, cursors = [], []
    while True:
        page = call(**request)
        found += page.get(entries, [])
        if not page.get(cursor):
            return found
        assert page[cursor] not in cursors, "the pages never end"
        cursors.append(page[cursor])
        request[start] = page[cursor]


def scan(ddb: Client, table: str, index: str = "") -> list[Any]:
    """All items of a table, or of one of its indexes."""
    return all_pages(ddb.scan, TableName=table, **({"IndexName": index} if index else {"ConsistentRead": True}))


def by_value(value: Any, kind: str = "") -> Any:
    """A form of items in which the spelling of numbers and the order of sets do not matter."""
    if isinstance(value, dict):
        return {name: by_value(value[name], name) for name in sorted(value)}
    if isinstance(value, list):
        elements = [by_value(it, kind[:1]) for it in value]
        return sorted(elements) if kind in ("SS", "NS", "BS") else elements
    if kind == "N":
        return format(decimal.Decimal(value).normalize(decimal.Context(prec=200)) or decimal.Decimal(0), "f")
    return base64.b64decode(value) if kind == "B" and isinstance(value, str) else value


def unordered(items: list[Any]) -> list[Any]:
    """A form of items in which their order does not matter either."""
    return sorted(by_value(items), key=repr)


def list_objects(s3: Client, bucket: str, start: str) -> dict[str, Any]:
    """The keys that begin with `start`, and the sizes of their objects."""
    pages = s3.get_paginator("list_objects_v2").paginate(Bucket=bucket, Prefix=start)
    sizes = {it["Key"]: it["Size"] for page in pages for it in page.get("Contents", [])}
    return {"keys": list(sizes), "sizes": sizes}
