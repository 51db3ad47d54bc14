"""`lookback rehearse` on a suite of several tests. SEEDS says how many seeds the correct one gets."""

import os
import subprocess
import sys
from pathlib import Path

from lookback_dynamodb.server import program

PYTEST = [sys.executable, "-m", "pytest", "-q", "--noconftest", "-p", "no:cacheprovider", "--tb=line"]

SHARING = """
import pytest

@pytest.mark.parametrize("number", range(3))
def test_set_up_without_retries(lookback_session, number):
    db = lookback_session.client()
    for limit in range(10 * number + 1, 10 * number + 5):
        assert db.list_tables(Limit=limit)["ResponseMetadata"]["RetryAttempts"] == 0
    lookback_session.start_faults()
    db.describe_limits()
"""


def rehearse(folder, suite, *options, **variables):
    (folder / "test_suite.py").write_text(suite, encoding="utf-8")
    command = [program(), "rehearse", *options, "--", *PYTEST, "test_suite.py"]
    return subprocess.run(command, cwd=folder, env=os.environ | variables, capture_output=True, text=True)


def suite():
    return Path(__file__).with_name("suite.py").read_text(encoding="utf-8")


def test_a_correct_suite_passes(tmp_path):
    ended = rehearse(tmp_path, suite(), "--seeds", os.environ.get("SEEDS", "3"))
    assert ended.returncode == 0, ended.stdout
    assert " 0 faults" not in ended.stdout and "not tried" not in ended.stdout


def test_a_fault_in_the_second_test_is_replayed_there(tmp_path):
    fault = '{"test": "test_suite.py::test_scan", "operation": "Scan", "nth": 1, "kind": "short_page"}'
    (tmp_path / "found.json").write_text(f'{{"version": 2, "seed": 1, "choices": [], "faults": [{fault}]}}')
    ended = rehearse(tmp_path, suite(), "--replay", "found.json", MISTAKE="1")
    assert ended.returncode == 1, ended.stdout
    assert "short page, in test_suite.py::test_scan" in ended.stdout and "1 failed, 2 passed" in ended.stdout


def test_each_set_up_on_a_shared_server_is_spared(tmp_path):
    ended = rehearse(tmp_path, SHARING, "--seeds", "3")
    assert ended.returncode == 0, ended.stdout
    assert "not tried" not in ended.stdout
