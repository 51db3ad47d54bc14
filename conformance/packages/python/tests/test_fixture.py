"""The fixture as its users meet it."""

import socket
from urllib.error import HTTPError

import boto3
import pytest


def music(db):
    db.create_table(
        TableName="music",
        BillingMode="PAY_PER_REQUEST",
        AttributeDefinitions=[{"AttributeName": "artist", "AttributeType": "S"}],
        KeySchema=[{"AttributeName": "artist", "KeyType": "HASH"}],
    )
    db.get_waiter("table_exists").wait(TableName="music")
    db.update_continuous_backups(
        TableName="music", PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True}
    )


def test_the_runbook(lookback):
    db = lookback.client("dynamodb")
    music(db)
    db.put_item(TableName="music", Item={"artist": {"S": "Nina Simone"}})
    lookback.advance(minutes=10)
    good = lookback.now()
    lookback.advance(days=34)
    db.delete_item(TableName="music", Key={"artist": {"S": "Nina Simone"}})
    lookback.advance(minutes=10)
    db.restore_table_to_point_in_time(SourceTableName="music", TargetTableName="back", RestoreDateTime=good)
    db.get_waiter("table_exists").wait(TableName="back")
    assert db.scan(TableName="back")["Items"] == [{"artist": {"S": "Nina Simone"}}]
    assert db.scan(TableName="music")["Count"] == 0


def test_a_server_of_its_own_is_empty_and_code_under_test_reaches_it(lookback):
    assert lookback.client().list_tables()["TableNames"] == []
    music(boto3.client("dynamodb"))
    assert lookback.client().list_tables()["TableNames"] == ["music"]


@pytest.fixture
def elsewhere():
    """An address of this test's own, where no request should come."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield f"http://127.0.0.1:{listener.getsockname()[1]}"


def test_endpoints_of_the_developers_shell_do_not_count(monkeypatch, request, elsewhere):
    monkeypatch.setenv("AWS_ENDPOINT_URL_DYNAMODB", elsewhere)
    monkeypatch.setenv("AWS_ENDPOINT_URL_S3", elsewhere)
    monkeypatch.setenv("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "true")
    lookback = request.getfixturevalue("lookback")
    for service in ("dynamodb", "s3"):
        assert boto3.client(service).meta.endpoint_url == lookback.endpoint_url


def test_no_proxy_stands_between_a_test_and_its_server(monkeypatch, request, elsewhere):
    for name in ("HTTP_PROXY", "http_proxy"):
        monkeypatch.setenv(name, elsewhere)
    lookback = request.getfixturevalue("lookback")
    for db in (lookback.client(), boto3.client("dynamodb")):
        assert db.list_tables()["TableNames"] == []


def test_a_clock_that_does_not_move_says_why(lookback):
    with pytest.raises(HTTPError, match="negative"):
        lookback.advance(days=-1)


@pytest.mark.lookback(choices="typical")
def test_the_marker_chooses(lookback):
    db = lookback.client()
    music(db)
    assert db.describe_table(TableName="music")["Table"]["TableStatus"] == "ACTIVE"


def test_exports_go_to_buckets_on_the_same_port(lookback):
    s3 = lookback.client("s3")
    s3.create_bucket(Bucket="exports")
    assert [bucket["Name"] for bucket in s3.list_buckets()["Buckets"]] == ["exports"]
