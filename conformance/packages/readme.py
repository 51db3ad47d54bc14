"""Runs the README's commands in an empty folder, with the wheel that this Python has installed.

A reference server stands in for the reader's service and bucket. Without --unabridged, long runs are shortened.
"""

import argparse
import re
import shlex
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from lookback_dynamodb import Server
from manual import readers, tables
from manual.pages import shows
from manual.shell import environment

SHORTER = {"--minutes": "0.01", "--seconds": "2", "--seeds": "1", "--steps": "20"}
UNDECIDED = 3


def export(server: Server) -> str:
    """Export a table and return the export's address."""
    return tables.export(server, tables.orders(server, "nightly"), "nightly")


def abridged(words: list[str]) -> list[str]:
    """Return the same command with less work."""
    shorter = [SHORTER.get(option, word) for option, word in zip(["", *words], words, strict=False)]
    is_whole_catalogue = words[1:2] == ["check"] and not {"--case", "--filter", "--level", "smoke"} & set(words)
    return [*shorter, "--filter", "backup-create/copies-*"] if is_whole_catalogue else shorter


def run(words: list[str], folder: str) -> bool:
    """Run a command against a new server and return whether it succeeded."""
    if "--aws" in words:
        sys.exit(f"a test must not reach AWS: {shlex.join(words)}")
    with Server(clock="real") as server:
        words = [server.endpoint_url if re.match("https?://", word) else word for word in words]
        words = ["lookback serve --port {port}" if "{port}" in word else word for word in words]
        words = [export(server) if word.startswith("s3://") else word for word in words]
        started_s = time.monotonic()
        ended = subprocess.run(words, cwd=folder, env=environment(server.endpoint_url), capture_output=True, text=True)
    print(f"status {ended.returncode} after {time.monotonic() - started_s:.0f} s: {shlex.join(words)}", flush=True)
    # The search over a concurrent history is bounded.
    may_be_undecided = words[1:2] in (["soak"], ["history"]) and "--sql" not in words
    succeeded = ended.returncode == 0 or (ended.returncode == UNDECIDED and may_be_undecided)
    if not succeeded:
        print(ended.stdout, ended.stderr)
    return succeeded


def main() -> int:
    """Return 0 if everything ran."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--unabridged", action="store_true")
    parser.add_argument("--first-result", type=Path, help="only compare this output with that of the first command")
    options = parser.parse_args()
    if options.first_result:
        return 0 if shows(options.first_result.read_text(encoding="utf-8"), readers.readme_first_result().text) else 1
    lines = [it.text.replace(readers.FROM_SOURCE, "lookback ") for it in readers.readme_commands()]
    commands = [shlex.split(it) for it in [*lines, *readers.readme_inline_commands()]]
    with tempfile.TemporaryDirectory() as folder:
        results = [run(words if options.unabridged else abridged(words), folder) for words in commands]
        if not results:
            sys.exit("the README has no commands")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
