"""Proves the tests that `check --pytest` writes. `tests/mutants/written.rs` serves the mutants, and starts this.

Usage: written_tests.py LOOKBACK FOLDER MUTANT,CASE,URL..., with a Python that has pytest, boto3 and ruff.

The test of a mutant has to fail on it at an assertion, with full and with short waits. It has to pass on correct
services: a plain one, an adversarial one that throttles, and a slow one in place of AWS. FOLDER/whole has whole cases
as tests. Those run that add a helper, or all with MUTANTS=all. No test may leave or change anything,
and one that cannot delete its table has to name it.
"""

import ast
import contextlib
import functools
import json
import os
import subprocess
import sys
import types
import urllib.request
from collections.abc import Generator, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import boto3
import botocore.session
import pytest

HELPERS = Path(__file__).parents[2] / "harness/reproduce/src/pytest/helpers.py"
# The options of `lookback serve` for each service without a mutation, and the faults of some.
SERVERS = {
    "exact": [],
    "plain": [],
    "adversarial": ["--choices=adversarial", "--seed=1"],
    "aws": ["--choices=typical"],
    "undeletable": [],
}
FAULTS = {
    "adversarial": [{"rate": 0.1, "seed": 7, "kind": "throttle"}, {"rate": 0.02, "seed": 8, "kind": "server_error"}],
    "undeletable": [{"operation": "DeleteTable", "rate": 1, "seed": 7, "kind": "server_error"}],
}
# With short waits, a test sleeps for at most so long, unless it waits for a latest restorable time that lags.
SLEEP_S_MAX = 60


def control(url: str, name: str, body: Any = None, method: str = "POST") -> Any:
    request = urllib.request.Request(f"{url}/_lookback/{name}", json.dumps(body).encode(), method=method)
    with urllib.request.urlopen(request) as response:
        return json.load(response)


def names(code: ast.AST) -> set[str]:
    """The names that code reads, and its parameters, which may be fixtures."""
    nodes = list(ast.walk(code))
    return {it.id for it in nodes if isinstance(it, ast.Name)} | {it.arg for it in nodes if isinstance(it, ast.arg)}


@functools.cache
def helpers() -> dict[str, set[str]]:
    """Each function of the helpers, with the names that it uses."""
    return {it.name: names(it) for it in ast.parse(HELPERS.read_text()).body if isinstance(it, ast.FunctionDef)}


@functools.cache
def helpers_of(file: Path) -> set[str]:
    """The helpers that a test imports, and those that they use."""
    imports = [it for it in ast.parse(file.read_text()).body if isinstance(it, ast.ImportFrom)]
    used = {name.name for it in imports for name in it.names} & set(helpers())
    while more := {name for it in used for name in helpers()[it] if name in helpers()} - used:
        used |= more
    return used


class Service:
    """A server on loopback."""

    def __init__(self, url: str, region: str = "us-east-1") -> None:
        self.url, self.slept_s = url, 0.0
        self.ddb, self.s3 = (boto3.client(it, region, endpoint_url=url) for it in ("dynamodb", "s3"))

    def fill(self) -> None:
        """Gives it a table, a backup and a bucket that are not a test's."""
        self.ddb.create_table(
            TableName="orders",
            KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}],
            AttributeDefinitions=[{"AttributeName": "pk", "AttributeType": "S"}],
            BillingMode="PAY_PER_REQUEST",
        )
        self.advance(600)
        self.ddb.create_backup(TableName="orders", BackupName="orders")
        self.s3.create_bucket(Bucket="orders")

    def advance(self, seconds: float = 0) -> float:
        self.slept_s += seconds
        return float(control(self.url, "clock", {"advance_s": seconds})["now"])

    def contents(self) -> list[Any]:
        self.advance(3600)
        tables = self.ddb.list_tables()["TableNames"]
        backups = [it["BackupArn"] for it in self.ddb.list_backups()["BackupSummaries"]]
        found = tables + backups + [it["Name"] for it in self.s3.list_buckets()["Buckets"]]
        if "orders" in tables:
            found += self.ddb.scan(TableName="orders")["Items"]
            found += self.s3.list_objects_v2(Bucket="orders").get("Contents", [])
        return list(found)


class Proof:
    """A plugin that runs each test on several services, and compares its outcomes with the right ones."""

    def __init__(self, services: dict[str, Service]) -> None:
        self.services, self.wrongs, self.runs = services, list[str](), 0

    def pytest_generate_tests(self, metafunc: pytest.Metafunc) -> None:
        is_whole = metafunc.definition.path.parent.name == "whole"
        settings = ["exact"] if is_whole else ["mutant", "plain mutant", "plain", "adversarial", "aws"]
        settings += ["undeletable"] if "own_overlap" in metafunc.definition.name else []
        metafunc.parametrize("setting", settings, indirect=True)

    @pytest.fixture(autouse=True)
    def setting(self, request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
        setting, mutant = request.param, request.path.parent.name
        service = self.services[mutant if "mutant" in setting else setting]
        monkeypatch.setenv("AWS_ENDPOINT_URL", service.url)
        monkeypatch.setenv("DYNAMODB_ENDPOINT", "aws" if setting == "aws" else service.url)
        shared = sys.modules["lookback_helpers"]
        if setting == "aws":
            assert shared.client("dynamodb").meta.endpoint_url == service.url
        # A real clock, on which sleeping takes no time.
        if "plain" in setting:
            for module in (shared, request.module):
                monkeypatch.setattr(module, "movable_clock", lambda: None, raising=False)
        if "plain" in setting or setting == "aws":
            clock = types.SimpleNamespace(sleep=service.advance, time=service.advance)
            for module in (shared, request.module):
                monkeypatch.setattr(module, "time", clock, raising=False)
        before, service.slept_s = service.contents(), 0
        if setting in FAULTS:
            control(service.url, "faults", FAULTS[setting])
        yield
        if setting in FAULTS:
            control(service.url, "faults", method="DELETE")
        if "plain" in setting and "wait_until_restorable" not in helpers_of(request.path):
            assert service.slept_s <= SLEEP_S_MAX
        # A mutant may keep tables and backups of its own.
        assert setting in ("mutant", "plain mutant", "undeletable") or service.contents() == before

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Function, call: Any) -> Generator[None, Any, Any]:
        report = yield
        setting = str(item.callspec.params["setting"])
        outcome, allowed = report.outcome, ["passed"]
        if report.when == "call":
            self.runs += 1
            allowed = ["failed" if "mutant" in setting else "skipped" if "own_skips" in item.name else "passed"]
        if report.skipped and "needs" in str(call.excinfo.value) and "to pass" in str(call.excinfo.value):
            allowed += ["skipped"] if "plain" in setting or setting == "aws" else []
        # Some cases say that a response leaves them without a verdict.
        if item.path.parent.name == "whole" and "_own_" not in item.name:
            allowed += ["skipped"]
        if report.failed and "mutant" in setting and report.when == "call":
            line = next(str(it.statement).strip() for it in call.excinfo.traceback if it.name == item.originalname)
            outcome = outcome if line.startswith(("assert ", "wait_for_table(")) else "failed before its assertion"
        if setting == "undeletable" and report.when == "teardown":
            outcome = "passed" if "could not delete {'test-" in report.longreprtext else "was silent"
        if outcome not in allowed:
            self.wrongs.append(f"{item.nodeid} {report.when}: {outcome}\n{report.longreprtext}")
        return report


def write(lookback: str, folder: Path, mutant: str, case: str, url: str) -> list[Path]:
    command = [lookback, "check", "--endpoint", url, "--case", case, "--pytest", str(folder / mutant)]
    report = subprocess.run(command, capture_output=True, text=True, check=False)
    files = sorted((folder / mutant).glob("test_*.py"))
    assert files, f"no test for {mutant}:\n{report.stdout}{report.stderr}"
    print(mutant, *(f"{it.name}: {len(it.read_text().splitlines())} lines" for it in files), flush=True)
    return files


def with_every_helper(files: list[Path], whole: list[Path]) -> list[Path]:
    """The whole cases to run beside these files."""
    unused = set(helpers()).difference(*map(helpers_of, files))
    chosen = []
    for file in sorted(whole, key=lambda it: ("_own_" not in it.name, it.stat().st_size)):
        used = unused & helpers_of(file)
        unused -= used
        chosen += [file] if used or "_own_" in file.name or os.environ.get("MUTANTS") == "all" else []
    assert not unused, f"no test uses {unused}"
    return chosen


def main(lookback: str, folder: Path, mutants: list[list[str]]) -> bool:
    # Most of a test's processor time would go into reading the same models of the API.
    botocore.session.create_loader = functools.cache(botocore.session.create_loader)
    with ThreadPoolExecutor(2) as pool:
        files = [file for written in pool.map(lambda it: write(lookback, folder, *it), mutants) for file in written]
    if os.environ.get("MUTANTS", "") in ("", "all"):
        files += with_every_helper(files, list(folder.glob("whole/test_*.py")))
    services = {name: Service(url) for name, _, url in mutants}
    with contextlib.ExitStack() as stack:
        for name, options in SERVERS.items():
            command = [lookback, "serve", "--port=0", "--until-eof", "--clock=manual", *options]
            pipe, quiet = subprocess.PIPE, subprocess.DEVNULL
            server = stack.enter_context(subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=quiet, text=True))
            stack.callback(server.terminate)
            assert server.stdout
            url = "http://127.0.0.1:" + server.stdout.readline().rpartition(":")[2].strip()
            services[name] = Service(url, os.environ["AWS_DEFAULT_REGION"] if name == "aws" else "us-east-1")
        services["exact"].fill()
        proof = Proof(services)
        # Rewriting the assertions would take longer than running them.
        options = ["--tb=short", "--no-summary", "--assert=plain", "-pno:cacheprovider", "--import-mode=importlib"]
        pytest.main([*options, "-q", f"--rootdir={folder}", *map(str, files)], [proof])
    print(*proof.wrongs, f"{proof.runs} runs of {len(files)} files, {len(proof.wrongs)} wrong", sep="\n\n", flush=True)
    # A whole case may define a variable that it does not need.
    rules = ["--isolated", "--no-cache", "--output-format=concise", "--per-file-ignores=**/whole/*:F841"]
    ruff = subprocess.run([sys.executable, "-m", "ruff", "check", *rules, "."], cwd=folder, check=False)
    refusal = subprocess.run([sys.executable, "-m", "pytest", *options[2:], files[0]], capture_output=True, check=False)
    refuses = b"set DYNAMODB_ENDPOINT" in refusal.stdout
    return not proof.wrongs and proof.runs >= len(files) and ruff.returncode == 0 and refuses


if __name__ == "__main__":
    for variable in [it for it in os.environ if it.startswith(("AWS_", "DYNAMODB_", "S3_"))]:
        del os.environ[variable]
    os.environ.update(AWS_ACCESS_KEY_ID="111122223333", AWS_SECRET_ACCESS_KEY="dummy", AWS_EC2_METADATA_DISABLED="true")
    os.environ.update(AWS_CONFIG_FILE=os.devnull, AWS_SHARED_CREDENTIALS_FILE=os.devnull)
    os.environ.update(AWS_DEFAULT_REGION="eu-west-1")
    os.environ.update(PYTEST_DISABLE_PLUGIN_AUTOLOAD="1", AWS_ENDPOINT_URL=sys.argv[3].split(",")[2])
    sys.exit(not main(sys.argv[1], Path(sys.argv[2]), [it.split(",") for it in sys.argv[3:]]))
