"""A correct suite for `lookback rehearse`. Its set-ups and clean-ups would not survive a fault. MISTAKE spoils it."""

import os
from contextlib import suppress

import boto3
import pytest

db = boto3.client("dynamodb")
ORDERS = [{"id": {"S": name}} for name in ("apple", "bread", "cheese")]
PATIENT = {"Delay": 60, "MaxAttempts": 24 * 60}

pytestmark = pytest.mark.lookback(sync_clock=True)


@pytest.fixture
def orders(lookback):
    db.create_table(
        TableName="orders",
        BillingMode="PAY_PER_REQUEST",
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
    )
    lookback.advance(minutes=1)
    recovery = {"PointInTimeRecoveryEnabled": True}
    db.update_continuous_backups(TableName="orders", PointInTimeRecoverySpecification=recovery)
    db.batch_write_item(RequestItems={"orders": [{"PutRequest": {"Item": order}} for order in ORDERS]})
    lookback.advance(hours=1)
    lookback.start_faults()
    yield
    assert db.delete_table(TableName="orders")["ResponseMetadata"]["RetryAttempts"] == 0


def items(table, *, reads_one_page=False):
    pages = list(db.get_paginator("scan").paginate(TableName=table, ConsistentRead=True))
    return sorted((item for page in pages[: 1 if reads_one_page else None] for item in page["Items"]), key=str)


def restored(restore, **request):
    with suppress(db.exceptions.TableInUseException, db.exceptions.TableAlreadyExistsException):
        restore(TargetTableName="copy", **request)
    db.get_waiter("table_exists").wait(TableName="copy", WaiterConfig=PATIENT)
    return items("copy")


def test_latest(orders):
    assert restored(db.restore_table_to_point_in_time, SourceTableName="orders", UseLatestRestorableTime=True) == ORDERS


def test_scan(orders):
    assert items("orders", reads_one_page="MISTAKE" in os.environ) == ORDERS


def test_undo(orders, lookback):
    before = lookback.now()
    lookback.advance(minutes=1)
    db.delete_item(TableName="orders", Key=ORDERS[0])
    lookback.advance(days=1)
    assert restored(db.restore_table_to_point_in_time, SourceTableName="orders", RestoreDateTime=before) == ORDERS
