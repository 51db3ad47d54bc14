"""Runs the tests that `check --pytest` writes for each measured emulator, there and on the reference server.

Usage: written.py LOOKBACK OPTION...   The options select the cases.
EMULATORS names fewer emulators, and KEEP a new folder that keeps the tests.
"""

import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path
from xml.etree import ElementTree

PEER = Path(__file__).resolve().parents[1] / "peers/peer"
OUTCOMES = {"skipped": "skipped", "failure": "failed", "error": "erred"}


def outcomes(folder: Path, launcher: list[str | Path], endpoint: str) -> dict[str, str]:
    """Run the tests of a folder behind a launcher, and return the outcome of each: passed, failed, erred or skipped."""
    report = folder / "outcomes.xml"
    pytest = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", f"--junitxml={report}", "tests"]
    subprocess.run([*launcher, "env", f"DYNAMODB_ENDPOINT={endpoint}", *pytest], cwd=folder, capture_output=True)
    found = {}
    for test in ElementTree.parse(report).iter("testcase"):
        outcome = next((OUTCOMES[it.tag] for it in test if it.tag in OUTCOMES), "passed")
        # A flaky test runs several times, and one failure shows its defect.
        name = test.attrib["classname"]
        found[name] = "failed" if found.get(name) == "failed" else outcome
    report.unlink()
    return found


def outcomes_on_the_model(lookback: str, folder: Path) -> dict[str, str]:
    """Like `outcomes`, on a reference server whose clock the tests can move."""
    command = [lookback, "serve", "--port", "0", "--clock", "manual"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server:
        try:
            urls = (re.search(r"http://127\.0\.0\.1:\d+", line) for line in server.stdout or [])
            return outcomes(folder, [], next(filter(None, urls))[0])
        finally:
            server.terminate()


def wrong_tests(lookback: str, emulator: str, options: list[str]) -> list[str]:
    """Return a line for each test that does not fail on the emulator, or that fails on the model."""
    start = subprocess.run([PEER, "command", emulator], check=True, capture_output=True, text=True).stdout.strip()
    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(os.environ.get("KEEP", temporary), emulator)
        folder.mkdir(parents=True)
        check = [lookback, "check", "--start-cmd", start, *options, "--pytest", "tests"]
        (folder / "check.txt").write_bytes(subprocess.run(check, cwd=folder, capture_output=True).stdout)
        if not any(folder.glob("tests/test_*.py")):
            return [f"{emulator}: no test was written"]
        on_emulator = outcomes(folder, [PEER, "run", emulator, "--port", "0", "--"], "{endpoint}")
        on_model = outcomes_on_the_model(lookback, folder)
        # The model has no PartiQL, which such a test says.
        files = folder.glob("tests/test_*.py")
        needs_partiql = {f"tests.{it.stem}" for it in files if "require_partiql(" in it.read_text()}
    print(f"{emulator}: {len(on_emulator)} tests", flush=True)
    wrong = [f"{name} has {it} on {emulator}" for name, it in on_emulator.items() if it != "failed"]
    for name, outcome in on_model.items():
        if outcome != ("skipped" if name in needs_partiql else "passed"):
            wrong.append(f"{name}, of {emulator}, has {outcome} on the model")
    return wrong


def main() -> int:
    """Return 0 if every test tells its emulator from the model."""
    lookback, *options = sys.argv[1:]
    emulators = os.environ.get("EMULATORS", "moto ministack roto").split()
    wrong = [line for it in emulators for line in wrong_tests(lookback, it, options)]
    print(*wrong, sep="\n")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
