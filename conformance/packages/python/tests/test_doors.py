"""`serve`, the fixture and `rehearse` give a program the same accounts, regions and services."""

import os
import subprocess
import sys
from pathlib import Path

import boto3
import doors
from lookback_dynamodb.server import program

REHEARSED = """
import os, boto3, doors, pytest

def test_the_scenario(lookback):
    doors.play(boto3)
    # A rehearsed script differs here: it has the default account for every key that is no account's number.
    sts = boto3.client("sts", aws_access_key_id="alice", aws_secret_access_key="x")
    assert sts.get_caller_identity()["Account"] != "111122223333"

@pytest.mark.lookback(account="123456789012")
def test_a_named_account_takes_in_roles(lookback):
    role = boto3.client("sts").assume_role(RoleArn="arn:aws:iam::444455556666:role/vault", RoleSessionName="copy")
    assert role["Credentials"]["AccessKeyId"] == "123456789012"

def test_aws_backup_stays_with_another_emulator(monkeypatch, request):
    monkeypatch.setenv("AWS_ENDPOINT_URL", os.environ["OTHER"])
    request.getfixturevalue("lookback").client().list_tables()
    backup = boto3.client("backup")
    assert backup.meta.endpoint_url == os.environ["OTHER"]
    backup.describe_restore_job(RestoreJobId="unknown")
"""


def rehearse(folder, *command, **variables):
    (folder / "calm.json").write_text('{"version": 2, "seed": 1, "choices": [], "faults": []}')
    words = [program(), "rehearse", "--replay", "calm.json", "--", *command]
    return subprocess.run(words, cwd=folder, env=os.environ | variables, capture_output=True, text=True)


def test_serve(monkeypatch):
    command = [program(), "serve", "--port", "0", "--clock", "auto", "--until-eof"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as server:
        try:
            url = server.stdout.readline().split()[-1]
            for service in ("", "_DYNAMODB", "_S3", "_STS"):
                monkeypatch.setenv(f"AWS_ENDPOINT_URL{service}", url)
            monkeypatch.setenv("AWS_ACCESS_KEY_ID", "111122223333")
            doors.play(boto3.Session())
        finally:
            server.stdin.close()


def test_the_fixture(lookback):
    doors.play(boto3)


def test_a_rehearsed_script(tmp_path, shell):
    """The general variable names another emulator, as in the manual's recipe for moto."""
    other = f"AWS_ENDPOINT_URL={shell.endpoint_url}"
    ended = rehearse(tmp_path, "env", other, sys.executable, doors.__file__)
    assert ended.returncode == 0, ended.stdout + ended.stderr


def test_a_rehearsed_fixture(tmp_path, shell):
    (tmp_path / "test_rehearsed.py").write_text(REHEARSED, encoding="utf-8")
    pytest = [sys.executable, "-m", "pytest", "-q", "--noconftest", "-p", "no:cacheprovider", "--tb=short"]
    path = os.pathsep.join(filter(None, [str(Path(__file__).parent), os.environ.get("PYTHONPATH")]))
    printed = rehearse(tmp_path, *pytest, "test_rehearsed.py", OTHER=shell.endpoint_url, PYTHONPATH=path).stdout
    assert "1 failed, 2 passed" in printed and "Cannot find restore job" in printed, printed
    assert "AWS Backup went to another emulator" in printed, printed
