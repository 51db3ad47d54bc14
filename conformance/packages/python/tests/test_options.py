"""Options, faults, clocks and rehearsals."""

import asyncio
import json
import time
from datetime import datetime, timedelta, timezone
from typing import Any
from urllib.error import HTTPError

import pytest
import shop
from lookback_dynamodb import Server

START = datetime(2020, 1, 1, tzinfo=timezone.utc)


@pytest.mark.lookback(start=START, history_hours=1, throttle="documented", listen="127.0.0.1:0")
def test_options_of_serve(lookback):
    assert lookback.now() == lookback.now() == START
    assert lookback.advance(days=1) == START + timedelta(days=1)


@pytest.mark.lookback(start=START, region="eu-west-1")
class TestMarkers:
    @pytest.mark.lookback(region="eu-west-2", account="123456789012")
    @pytest.mark.parametrize("_", [pytest.param(None, marks=pytest.mark.lookback(account="444455556666"))])
    def test_a_closer_one_overrides_single_options(self, lookback, _):
        assert lookback.now() == START
        assert [lookback.environment[name] for name in ("AWS_REGION", "AWS_ACCESS_KEY_ID")] == [
            "eu-west-2",
            "444455556666",
        ]


def test_an_export_of_now_right_after_the_enabling(lookback):
    shop.s3.create_bucket(Bucket="nightly")
    request = {"TableArn": shop.deploy(), "S3Bucket": "nightly", "ExportTime": lookback.advance(seconds=3)}
    assert shop.db.export_table_to_point_in_time(**request)["ExportDescription"]["ExportTime"] == request["ExportTime"]


@pytest.mark.parametrize(
    ("delta", "units", "advice"),
    [
        (60, {}, "advance(seconds=60)"),
        (START, {}, "advance(instant - lookback.now())"),
        ("1 day", {}, "advance(days=30)"),
        (None, {"months": 1}, "advance(days=30)"),
        (None, {"days": "1"}, "advance(days=30)"),
    ],
)
def test_a_wrong_advance_shows_the_right_call(lookback: Server, delta: Any, units: dict[str, Any], advice: str) -> None:
    with pytest.raises(TypeError) as raised:
        lookback.advance(delta, **units)
    assert advice in str(raised.value)


def test_invalid_options_are_explained():
    with pytest.raises(RuntimeError, match="--restore-ms"):
        Server(restor_ms=1)
    with pytest.raises(HTTPError, match="lose_answer"):
        Server(faults=[{"nth": 1, "kind": "lose"}])


@pytest.mark.lookback(faults=[{"operation": "CreateTable", "nth": 1, "kind": "lose_answer"}])
def test_faults(lookback):
    with pytest.raises(shop.db.exceptions.ResourceInUseException):
        shop.create_table()
    lookback.add_faults({"nth": 1, "kind": "throttle"}, {"nth": 3, "kind": "throttle"})
    assert shop.db.list_tables()["ResponseMetadata"]["RetryAttempts"] == 1
    lookback.clear_faults()
    assert shop.db.list_tables()["ResponseMetadata"]["RetryAttempts"] == 0


def test_a_saved_failure_is_replayed(tmp_path):
    saved = tmp_path / "seed 7.json"
    fault = {"operation": "CreateTable", "nth": 1, "kind": "lose_answer"}
    saved.write_text(json.dumps({"version": 1, "seed": 7, "choices": [], "faults": [fault]}))
    with Server(replay=saved) as server, server.activate(), pytest.raises(shop.db.exceptions.ResourceInUseException):
        shop.create_table()


def test_a_replay_that_does_not_reach_its_fault_fails(pytester):
    fault = {"operation": "ListTables", "nth": 2, "kind": "throttle"}
    pytester.makefile(".json", saved=json.dumps({"seed": 7, "choices": [], "faults": [fault]}))
    pytester.makepyfile("""
        import pytest

        @pytest.mark.lookback(replay="saved.json")
        @pytest.mark.parametrize("calls", [0, 1, 2])
        def test_it(lookback, calls):
            for _ in range(calls or pytest.skip()):
                lookback.client().list_tables()
    """)
    result = pytester.runpytest_subprocess()
    result.assert_outcomes(skipped=1, passed=2, errors=1)
    result.stdout.fnmatch_lines(["*teardown of test_it[[]1[]]*", "*did not reach*the 2nd ListTables was throttled*"])


def test_the_applications_clock_follows_and_is_restored():
    real_sleep = time.sleep
    with Server(sync_clock=True, start=START, choices="typical") as server, server.activate():
        server.advance(days=1)
        asyncio.run(asyncio.sleep(0.01))
        assert shop.now() == START + timedelta(days=1, milliseconds=10)
        shop.deploy()
        shop.restore()
        assert shop.now() > START + timedelta(days=1, seconds=200)
    assert time.sleep is real_sleep
    assert shop.now() > START + timedelta(days=2)


def test_the_server_of_a_rehearsal_is_used_and_left_running(monkeypatch):
    with Server() as rehearsal:
        monkeypatch.setenv("LOOKBACK_REHEARSAL_ENDPOINT", rehearsal.endpoint_url)
        with Server(choices="typical") as server, server.activate():
            shop.create_table()
        assert rehearsal.client().list_tables()["TableNames"] == ["orders"]
    monkeypatch.setenv("LOOKBACK_REHEARSAL_ENDPOINT", "yes")
    with pytest.raises(ValueError, match="not a loopback URL"):
        Server()
