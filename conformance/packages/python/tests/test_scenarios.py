"""The first tests that a user writes. Each runs REPETITIONS times, on a new server."""

import os
import time
from datetime import timedelta
from time import sleep

import boto3
import pytest
import shop
from botocore.exceptions import WaiterError
from moto import mock_aws

both_clocks = pytest.mark.lookback(sync_clock=True)
# Created after the import of moto, and kept: a new session loads the API models again.
SESSION = boto3.Session()


@pytest.fixture(autouse=True, params=range(int(os.environ.get("REPETITIONS", "1"))))
def repetition(request):
    return request.param


def with_options(*variants):
    parameters = [pytest.param(None, marks=pytest.mark.lookback(**one), id=str(one)) for one in variants]
    return pytest.mark.parametrize("_", parameters)


@with_options({}, {"clock": "real", "restore_ms": 0}, {"choices": "typical"}, {"choices": "adversarial", "seed": 7})
def test_an_instant_separates_writes(lookback, _):
    shop.deploy()
    shop.write("first")
    instants = {"first": lookback.now()}
    shop.write("second")
    instants["second"] = lookback.advance(minutes=1)
    shop.write("third")
    lookback.advance(hours=1)
    instants["third"] = lookback.now()
    shop.write("damaged")
    lookback.advance(days=34)
    for state, instant in instants.items():
        assert shop.restore(instant, state) == [state]


def test_the_latest_restorable_time_lags_five_minutes(lookback):
    shop.deploy()
    lookback.advance(hours=1)
    shop.write("good")
    assert shop.restore(target="at-once") == []
    lookback.advance(seconds=290)
    assert shop.restore(target="too-early") == []
    lookback.advance(seconds=20)
    assert shop.restore() == ["good"]


@with_options({"sync_clock": True}, {"sync_clock": True, "clock": "real", "restore_ms": 0})
def test_sleeps_move_both_clocks(lookback, _):
    shop.deploy()
    shop.write("good")
    time.sleep(3)
    instant = shop.now()
    time.sleep(3)
    shop.write("damaged")
    assert shop.restore(instant) == ["good"]


@both_clocks
def test_the_application_computes_times_itself(lookback):
    shop.deploy()
    shop.write("good")
    shop.db.create_backup(TableName="orders", BackupName="old")
    shop.db.update_time_to_live(TableName="orders", TimeToLiveSpecification={"Enabled": True, "AttributeName": "ttl"})
    lookback.advance(days=40)
    shop.write("fresh", ttl=int(time.time()) + 7 * 86400)
    lookback.advance(minutes=10)
    assert shop.restore(shop.now() - timedelta(hours=1)) == ["good"]
    assert len(shop.db.list_backups(TimeRangeUpperBound=shop.now() - timedelta(days=30))["BackupSummaries"]) == 1
    lookback.advance(days=3)
    assert shop.orders.scan()["Count"] == 1


@both_clocks
def test_a_new_table_needs_a_wait(lookback):
    shop.create_table()
    sleep(3)
    shop.write("good")


def test_a_new_table_rejects_writes_as_on_aws(lookback):
    shop.create_table()
    with pytest.raises(shop.db.exceptions.ResourceNotFoundException):
        shop.write("good")


@both_clocks
def test_exports(lookback):
    request = {"TableArn": shop.deploy(), "S3Bucket": "nightly"}
    shop.s3.create_bucket(Bucket="nightly")
    shop.write("good")
    sleep(3)
    instant = shop.now()
    for when in ({"ExportTime": instant}, {}):
        arn = shop.db.export_table_to_point_in_time(**request, **when)["ExportDescription"]["ExportArn"]
        assert shop.db.describe_export(ExportArn=arn)["ExportDescription"]["ItemCount"] == 1
        lookback.advance(minutes=5)


def test_all_clients_see_the_same_tables(lookback):
    shop.create_table()
    for db in (shop.db, boto3.client("dynamodb"), lookback.client()):
        assert db.meta.endpoint_url == lookback.endpoint_url
        assert db.list_tables()["TableNames"] == ["orders"]


def test_inside_moto_with_an_assumed_role(lookback):
    shop.create_table()
    with mock_aws(config={"core": {"reset_boto3_session": False}}):
        assert "123456789012" in SESSION.client("sqs").create_queue(QueueName="alerts")["QueueUrl"]
        role = SESSION.client("sts").assume_role(RoleArn="arn:aws:iam::444455556666:role/dr", RoleSessionName="dr")
        key = role["Credentials"]["AccessKeyId"]
        assert key.startswith("ASIA"), "moto issued it"
        db = SESSION.client("dynamodb", aws_access_key_id=key, aws_secret_access_key="x")
        assert db.list_tables()["TableNames"] == ["orders"]
        assert boto3.Session().client("dynamodb").list_tables()["TableNames"] == ["orders"]


def test_a_write_just_after_the_enabling_is_not_restorable_yet(lookback):
    shop.deploy()
    shop.write("good")
    assert shop.restore() == []


@pytest.mark.lookback(sync_clock=True, choices="adversarial", seed=1)
def test_the_default_waiter_gives_up_on_a_long_restore(lookback):
    shop.deploy()
    shop.db.restore_table_to_point_in_time(
        SourceTableName="orders", TargetTableName="copy", UseLatestRestorableTime=True
    )
    waiter = shop.db.get_waiter("table_exists")
    with pytest.raises(WaiterError, match="Max attempts exceeded"):
        waiter.wait(TableName="copy")
    waiter.wait(TableName="copy", WaiterConfig={"Delay": 60, "MaxAttempts": 120})


def test_the_tags_of_tables_come_from_the_server_inside_moto(lookback):
    arn = shop.deploy()
    shop.db.tag_resource(ResourceArn=arn, Tags=[{"Key": "team", "Value": "shop"}])
    with mock_aws(config={"core": {"reset_boto3_session": False}}):
        SESSION.client("sqs").create_queue(QueueName="alerts", tags={"team": "shop"})
        tagging = SESSION.client("resourcegroupstaggingapi")
        for resource_type, name in [("dynamodb:table", "orders"), ("sqs", "alerts")]:
            [found] = tagging.get_resources(ResourceTypeFilters=[resource_type])["ResourceTagMappingList"]
            assert found["ResourceARN"].endswith(name)


def test_aws_backup_goes_to_the_server_unless_the_test_gives_it_to_another(lookback, monkeypatch, shell):
    def names(client):
        return [vault["BackupVaultName"] for vault in client.list_backup_vaults()["BackupVaultList"]]

    backup = SESSION.client("backup")
    backup.create_backup_vault(BackupVaultName="ours")
    assert names(lookback.client("backup")) == ["ours"]
    with mock_aws(config={"core": {"reset_boto3_session": False}}):
        assert names(backup) == []
    for variable in ("AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_BACKUP"):
        monkeypatch.setenv(variable, shell.endpoint_url)
        assert names(SESSION.client("backup")) == []
    monkeypatch.setenv("AWS_ENDPOINT_URL_BACKUP", lookback.endpoint_url)
    with mock_aws(config={"core": {"reset_boto3_session": False}}):
        assert names(SESSION.client("backup")) == ["ours"]
