"""The reader's data on a reference server: a table, and its exports."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from .shell import ACCOUNT

if TYPE_CHECKING:
    from lookback_dynamodb import Server

SCHEMA = {
    "BillingMode": "PAY_PER_REQUEST",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
}
RECOVERY = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
ORDERS = [{"id": {"S": f"{number:02}"}, "qty": {"N": "10"}} for number in range(20)]


def client(url: str, service: str = "dynamodb", account: str = ACCOUNT) -> Any:
    """Return a client that does not retry, for a server that an example has started."""
    import boto3
    from botocore.config import Config

    config = Config(s3={"addressing_style": "path"}, proxies={}, retries={"total_max_attempts": 1})
    keys = {"aws_access_key_id": account, "aws_secret_access_key": "dummy"}
    return boto3.client(service, "us-east-1", endpoint_url=url, config=config, **keys)


def orders(server: Server, *buckets: str) -> str:
    """Create buckets, and the table `orders` with point-in-time recovery and `ORDERS`. Return its ARN."""
    db, s3 = server.client(), server.client("s3")
    region = s3.meta.region_name
    place = {} if region == "us-east-1" else {"CreateBucketConfiguration": {"LocationConstraint": region}}
    for bucket in buckets:
        s3.create_bucket(Bucket=bucket, **place)
    arn: str = db.create_table(TableName="orders", **SCHEMA)["TableDescription"]["TableArn"]
    server.advance(hours=1)
    db.update_continuous_backups(TableName="orders", **RECOVERY)
    for item in ORDERS:
        db.put_item(TableName="orders", Item=item)
    server.advance(hours=1)
    return arn


def export(server: Server, table_arn: str, location: str, **request: object) -> str:
    """Export a table to BUCKET[/PREFIX], and return the export's address."""
    db = server.client()
    bucket, _, prefix = location.partition("/")
    request |= {"S3Prefix": prefix} if prefix else {}
    started = db.export_table_to_point_in_time(TableArn=table_arn, S3Bucket=bucket, **request)
    arn = started["ExportDescription"]["ExportArn"]
    while db.describe_export(ExportArn=arn)["ExportDescription"]["ExportStatus"] == "IN_PROGRESS":
        server.advance(minutes=10)
    return f"s3://{location}/AWSDynamoDB/{arn.rpartition('/')[2]}"
