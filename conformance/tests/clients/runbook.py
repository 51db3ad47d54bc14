"""The calls around a restore and an export, made with boto3. Run it with conformance/tests/clients/runbook.sh."""

import io
import json
import sys
from collections.abc import Callable
from typing import Any

import boto3
from botocore.exceptions import ClientError

ACCOUNT = "111122223333"
SESSION = boto3.Session(ACCOUNT, "dummy", region_name="eu-west-1")
ATTRIBUTES = {"Metadata": {"table": "orders"}, "ContentType": "application/json", "CacheControl": "no-store"}
# boto3 uploads and copies an object of this size in parts.
LARGE = bytes(range(251)) * 34_000


def client(service: str) -> Any:
    return SESSION.client(service, endpoint_url=sys.argv[1])


def error_of(call: Callable[..., object], **arguments: object) -> dict[str, str]:
    try:
        call(**arguments)
    except ClientError as error:
        return error.response["Error"]
    raise AssertionError(f"{call} succeeded")


def restore_and_reconfigure() -> None:
    db = client("dynamodb")
    statement = {"Effect": "Allow", "Principal": {"AWS": ACCOUNT}, "Action": "dynamodb:GetItem", "Resource": "*"}
    source = db.create_table(
        TableName="orders",
        BillingMode="PAY_PER_REQUEST",
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        ResourcePolicy=json.dumps({"Version": "2012-10-17", "Statement": [statement]}),
    )["TableDescription"]["TableArn"]
    db.get_waiter("table_exists").wait(TableName="orders")
    backup = db.create_backup(TableName="orders", BackupName="nightly")["BackupDetails"]["BackupArn"]
    db.describe_backup(BackupArn=backup)
    copy = db.restore_table_from_backup(BackupArn=backup, TargetTableName="copy")["TableDescription"]["TableArn"]
    db.get_waiter("table_exists").wait(TableName="copy")

    assert error_of(db.get_resource_policy, ResourceArn=copy)["Code"] == "PolicyNotFoundException"
    policy = db.get_resource_policy(ResourceArn=source)["Policy"]
    db.put_resource_policy(ResourceArn=copy, Policy=policy)
    assert db.get_resource_policy(ResourceArn=copy)["Policy"] == policy
    db.enable_kinesis_streaming_destination(TableName="copy", StreamArn=f"arn:aws:kinesis:eu-west-1:{ACCOUNT}:stream/s")
    [destination] = db.describe_kinesis_streaming_destination(TableName="copy")["KinesisDataStreamDestinations"]
    assert destination["DestinationStatus"] == "ACTIVE"
    db.update_contributor_insights(TableName="copy", ContributorInsightsAction="ENABLE")
    assert len(db.describe_contributor_insights(TableName="copy")["ContributorInsightsRuleList"]) == 2


def call_what_is_not_served() -> None:
    for service, method, name in [
        ("dynamodb", "list_global_tables", "ListGlobalTables"),
        ("dynamodbstreams", "list_streams", "ListStreams of DynamoDB Streams"),
        ("backup", "list_restore_testing_plans", "/restore-testing/plans"),
        ("cloudwatch", "describe_alarms", "DescribeAlarms"),
        ("ec2", "describe_regions", "DescribeRegions of ec2"),
        ("kms", "list_keys", "ListKeys of kms"),
        ("route53", "list_hosted_zones", "hostedzone of route53"),
        ("sns", "list_topics", "ListTopics of sns"),
        ("sts", "get_session_token", "GetSessionToken"),
    ]:
        message = error_of(getattr(client(service), method))["Message"]
        assert name in message, message


def write_objects(s3: Any) -> None:
    s3.create_bucket(Bucket="files", CreateBucketConfiguration={"LocationConstraint": "eu-west-1"})
    assert s3.get_bucket_location(Bucket="files")["LocationConstraint"] == "eu-west-1"
    assert s3.get_bucket_acl(Bucket="files")["Grants"][0]["Permission"] == "FULL_CONTROL"
    s3.upload_fileobj(io.BytesIO(LARGE), "files", "a +ä", {**ATTRIBUTES, "Tagging": "keep=a%20year"})
    source = {"Bucket": "files", "Key": "a +ä"}
    s3.copy_object(CopySource=source, Bucket="files", Key="b")
    s3.copy(source, "files", "c")
    s3.copy_object(CopySource="files/c", Bucket="files", Key="c", MetadataDirective="REPLACE", **ATTRIBUTES)
    s3.put_object_tagging(Bucket="files", Key="c", Tagging={"TagSet": [{"Key": "keep", "Value": "a year"}]})


def read_objects(s3: Any) -> None:
    pages = s3.get_paginator("list_object_versions").paginate(Bucket="files", MaxKeys=1)
    keys = list(pages.search("Versions[].Key"))
    assert keys == ["a +ä", "b", "c"], keys
    for key in keys:
        head = s3.head_object(Bucket="files", Key=key)
        assert {name: head[name] for name in ATTRIBUTES} == ATTRIBUTES, head
        assert s3.get_object_tagging(Bucket="files", Key=key)["TagSet"] == [{"Key": "keep", "Value": "a year"}]
        got = s3.get_object(Bucket="files", Key=key, ResponseContentType="text/plain")
        assert got["ContentType"] == "text/plain"
        assert got["Body"].read() == LARGE


if __name__ == "__main__":
    if sys.argv[2] == "first":
        restore_and_reconfigure()
        write_objects(client("s3"))
        call_what_is_not_served()
    read_objects(client("s3"))
