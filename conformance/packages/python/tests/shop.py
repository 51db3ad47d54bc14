"""An application that creates its clients at import, as a Lambda handler does."""

from datetime import datetime, timezone

import boto3

db = boto3.client("dynamodb")
s3 = boto3.client("s3")
orders = boto3.resource("dynamodb").Table("orders")
NO_DELAY = {"Delay": 0}


def now() -> datetime:
    return datetime.now(timezone.utc)


def create_table() -> str:
    return db.create_table(
        TableName="orders",
        BillingMode="PAY_PER_REQUEST",
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
    )["TableDescription"]["TableArn"]


def deploy() -> str:
    arn = create_table()
    orders.wait_until_exists(WaiterConfig=NO_DELAY)
    recovery = {"PointInTimeRecoveryEnabled": True}
    db.update_continuous_backups(TableName="orders", PointInTimeRecoverySpecification=recovery)
    return arn


def write(state: str, **attributes: object) -> None:
    orders.put_item(Item={"id": "1", "state": state, **attributes})


def restore(instant: datetime | None = None, target: str = "restored") -> list[str]:
    when = {"RestoreDateTime": instant} if instant else {"UseLatestRestorableTime": True}
    db.restore_table_to_point_in_time(SourceTableName="orders", TargetTableName=target, **when)
    db.get_waiter("table_exists").wait(TableName=target, WaiterConfig=NO_DELAY)
    return [item["state"]["S"] for item in db.scan(TableName=target, ConsistentRead=True)["Items"]]
