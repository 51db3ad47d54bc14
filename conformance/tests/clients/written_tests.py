"""Checks the tests that `check --pytest` writes for the harmful defects of docs/results.md.

Usage: written_tests.py LOOKBACK FOLDER [CASE...], with a Python that has pytest, boto3 and ruff. Without a case, it
takes all of ministack and moto. Each test has to fail on its emulator at an assertion, pass on the reference
server, leave nothing behind, and pass Ruff.
"""

import ast
import contextlib
import os
import re
import signal
import socket
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import boto3

ROOT = Path(__file__).parents[3]
EMULATORS = ("ministack", "moto")
# A test cannot move an emulator's clock, and these need days.
SKIPPED = "ttl/"
Result = subprocess.CompletedProcess[str]


def run(*command: str | Path, **variables: str) -> Result:
    return subprocess.run(command, env=os.environ | variables, capture_output=True, text=True, check=False)


def defects() -> Iterator[tuple[str, str]]:
    """Each case of the table, with the first of its emulators that is used here."""
    table = (ROOT / "docs/results.md").read_text().split("## The most harmful defects")[1].split("\n## ")[0]
    for names, case in re.findall(r"^\| ([^|]+) \|.*\| `(\S+)` \|$", table, re.MULTILINE):
        yield from [(it, case) for it in EMULATORS if it in names and not case.startswith(SKIPPED)][:1]


@contextlib.contextmanager
def started(command: str) -> Iterator[str]:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    quiet, command = subprocess.DEVNULL, command.replace("{port}", str(port))
    with subprocess.Popen(command, shell=True, stdout=quiet, stderr=quiet, start_new_session=True) as process:
        try:
            while process.poll() is None:
                with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)):
                    break
                time.sleep(0.1)
            yield f"http://127.0.0.1:{port}"
        finally:
            os.killpg(process.pid, signal.SIGTERM)


def pytest(url: str, *files: Path) -> Result:
    options = ["-q", "--tb=short", "-p", "no:cacheprovider"]
    return run(sys.executable, "-m", "pytest", *options, *files, DYNAMODB_ENDPOINT=url)


def fails_at_assertion(file: Path, url: str) -> bool:
    test = next(it for it in ast.parse(file.read_text()).body if isinstance(it, ast.FunctionDef))
    output = pytest(url, file).stdout
    place = re.search(rf"{file.name}:\d+: in test_\w+\n +assert ", output)
    is_right = bool(place) and "1 failed in" in output
    lines = (test.end_lineno or 0) - test.body[1].lineno + 1
    print(f"{file.name}: {lines} lines, " + ("fails at its assertion" if is_right else f"WRONG\n{output}"), flush=True)
    return is_right


def on_emulator(lookback: str, folder: Path, name: str, cases: list[str]) -> bool:
    command = run(ROOT / "conformance/peers/peer", "command", name).stdout.strip()
    selection = [f"--case={it}" for it in cases]
    report = run(lookback, "check", "--jobs=1", "--start-cmd", command, "--pytest", folder, *selection)
    (folder / f"{name}.txt").write_text(report.stdout + report.stderr)
    times = [float(it) for it in re.findall(r"shrunk to \d+ calls? in ([\d.]+) s", report.stdout)]
    print(f"{name}: {len(times)} tests, shrunk in a median of {statistics.median(times or [0]):.1f} s", flush=True)
    written = dict(re.findall(r"(?ms)^(\S+): shrunk to .*? pytest (\S+)$", report.stdout)[::-1])
    files = [Path(written[it]) for it in cases]
    with started(command) as url, ThreadPoolExecutor(len(files)) as pool:
        return all(list(pool.map(lambda it: fails_at_assertion(it, url), files)))


def main(lookback: str, folder: Path, wanted: list[str]) -> bool:
    folder.mkdir(parents=True, exist_ok=True)
    chosen = [it for it in defects() if not wanted or it[1] in wanted]
    cases = {name: [case for it, case in chosen if it == name] for name, _ in chosen}
    with ThreadPoolExecutor() as pool:
        verdicts = list(pool.map(lambda it: on_emulator(lookback, folder, *it), cases.items()))
    with started(f"exec '{lookback}' serve --clock manual --port {{port}}") as url:
        results = [pytest(url, folder), run(sys.executable, "-m", "ruff", "check", "--isolated", "--no-cache", folder)]
        ddb, s3 = (boto3.client(it, "us-east-1", endpoint_url=url) for it in ("dynamodb", "s3"))
        tables = [ddb.describe_table(TableName=it)["Table"] for it in ddb.list_tables()["TableNames"]]
        left = [it for it in tables if it["TableStatus"] != "DELETING"]
        left += ddb.list_backups()["BackupSummaries"] + s3.list_buckets()["Buckets"]
    print(*(it.stdout for it in results), f"left on the reference server: {left}")
    refuses = "set DYNAMODB_ENDPOINT" in pytest("", folder).stdout
    verdicts += [len(chosen) >= len(wanted), refuses, not left, *(it.returncode == 0 for it in results)]
    return all(verdicts)


if __name__ == "__main__":
    os.environ.update(AWS_ACCESS_KEY_ID="111122223333", AWS_SECRET_ACCESS_KEY="dummy", AWS_EC2_METADATA_DISABLED="true")
    os.environ.update(PYTEST_DISABLE_PLUGIN_AUTOLOAD="1", PYTHONDONTWRITEBYTECODE="1")
    sys.exit(not main(sys.argv[1], Path(sys.argv[2]), sys.argv[3:]))
