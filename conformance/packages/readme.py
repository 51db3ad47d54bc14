"""Runs the README's commands in an empty folder, with the wheel that this Python has installed.

A reference server stands in for the reader's service and bucket, except in the checks of moto. Each command that would
move a service's clock also runs without doing so, as on macOS. Without --unabridged, long runs are shortened.
The examples of the gate, `explore` and `bench` have their tests in manual/runs/, which run last.
"""

import argparse
import re
import shlex
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lookback_dynamodb import Server
from manual import readers, tables
from manual.pages import shows, source
from manual.shell import environment

SHORTER = {"--seconds": "2", "--seeds": "1"}
SAMPLES = ["promises", "smoke"]
FIRST = ["lookback", "check", "--profile", "promises"]
UNDECIDED = 3
REAL_CLOCK = ["--lacks", "movable-clock"]


def export(server: Server) -> str:
    """Export a table and return the export's address."""
    return tables.export(server, tables.orders(server, "nightly"), "nightly")


def abridged(words: list[str]) -> list[str]:
    """Return the same command with less work."""
    shorter = [SHORTER.get(option, word) for option, word in zip(["", *words], words, strict=False)]
    is_whole_catalogue = words[1:2] == ["check"] and not {"--case", "--filter", "--level", *SAMPLES} & set(words)
    if "promises" in words and "--start-cmd" in words:
        # .ci/run compares the whole column where it checks the README's table.
        return [*shorter, "--filter", "pitr-restore/never-*"]
    return [*shorter, "--filter", "backup-create/copies-*"] if is_whole_catalogue else shorter


def shows_moto(words: list[str], output: str) -> bool:
    """Return whether a check of moto has printed the README's failure, or its column of the table."""
    if "--case" in words:
        return shows(output, readers.readme_failure()[1].text)
    rows = readers.readme_column("moto")
    if set(REAL_CLOCK) <= set(words) or "--filter" in words:
        # The other promises may need days, or were left out.
        rows = [row for row in rows if row.startswith("a restore ")]
    return bool(rows) and all(any(shows(line, row) for line in output.splitlines()) for row in rows)


def run(words: list[str], folder: str, moto: str) -> bool:
    """Run a command against a new server and return whether it ended as the README says."""
    if "--aws" in words:
        sys.exit(f"a test must not reach AWS: {shlex.join(words)}")
    with Server(clock="real") as server:
        words = [server.endpoint_url if re.match("https?://", word) else word for word in words]
        if shows_defect := words[1:2] == ["check"] and any(word.startswith("moto_server ") for word in words):
            words = [re.sub("^moto_server", lambda _: shlex.quote(moto), word) for word in words]
        else:
            words = ["lookback serve --port {port}" if "{port}" in word else word for word in words]
        words = [export(server) if word.startswith("s3://") else word for word in words]
        started_s = time.monotonic()
        ended = subprocess.run(words, cwd=folder, env=environment(server.endpoint_url), capture_output=True, text=True)
    print(f"status {ended.returncode} after {time.monotonic() - started_s:.0f} s: {shlex.join(words)}", flush=True)
    # The search over a concurrent history is bounded.
    may_be_undecided = words[1:2] in (["soak"], ["history"]) and "--sql" not in words
    succeeded = ended.returncode == 0 or (ended.returncode == UNDECIDED and may_be_undecided)
    if shows_defect:
        succeeded = ended.returncode == 1 and shows_moto(words, ended.stdout.replace(moto, "moto_server"))
    elif words == FIRST:
        succeeded = succeeded and shows(ended.stdout, readers.readme_promises().text)
    elif words[1:2] == ["simulate"] and "--html" in words:
        page = Path(folder, words[words.index("--html") + 1])
        succeeded = succeeded and source(readers.readme_picture()) in page.read_text(encoding="utf-8")
    if not succeeded:
        print(ended.stdout, ended.stderr)
    return succeeded


def run_all(commands: list[list[str]], moto: str) -> bool:
    """Run commands in turn in one folder, and return whether all ended as the README says."""
    with tempfile.TemporaryDirectory() as folder:
        results = [run(words, folder, moto) for words in commands]
    return bool(results) and all(results)


def main() -> int:
    """Return 0 if everything ran."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--unabridged", action="store_true")
    parser.add_argument("--moto", required=True, help="the path of moto_server")
    options = parser.parse_args()
    lines = [shlex.join(FIRST), *(it.text for it in readers.readme_commands()), *readers.readme_inline_commands()]
    commands = [words if options.unabridged else abridged(words) for words in map(shlex.split, lines)]
    with_clock = [it for it in commands if it[1] == "check" and "--start-cmd" in it]
    # On a real clock, the commands mostly wait.
    with ThreadPoolExecutor() as pool:
        real = pool.submit(run_all, [it + REAL_CLOCK for it in with_clock], options.moto)
        has_passed = run_all([shlex.split(readers.readme_failure()[0]), *commands], options.moto)
        has_passed = real.result() and has_passed
    examples = subprocess.run([sys.executable, Path(__file__).with_name("examples.py"), "README"])
    return 0 if has_passed and examples.returncode == 0 else 1


if __name__ == "__main__":
    sys.exit(main())
