#!/usr/bin/env python3
"""Measures how often `lookback bench --max-slowdown` is right.

It gates the reference server against itself, which must never end with status 1, and against a copy that is slower in
one operation, which must do so in nine runs of ten. Words after `--` go to `lookback bench`.
"""

import argparse
import json
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections import Counter
from contextlib import ExitStack
from pathlib import Path

PROXY = Path(__file__).with_name("slowed.py")
SLOWER = 1
CAUGHT_SHARE_MIN = 0.9
# It ends with its parent, however that ends.
BUSY_LOOP = "import os\nparent = os.getppid()\nwhile os.getppid() == parent: sum(range(100_000))"


def gate(options: argparse.Namespace, slower_pct: float) -> int:
    """Run one gate, print a line about it, and return its status."""
    program = shutil.which(options.program) or sys.exit(f"there is no program {options.program}")
    command = [program, "bench", "--max-slowdown", f"{options.tolerated}%", *options.words]
    for percent in (0, slower_pct):
        service = shlex.join([sys.executable, str(PROXY), program, options.operation, str(percent)])
        command += ["--start-cmd", service + " {port}"]
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "gate.json")
        run = subprocess.run([*command, "--json", str(path)], capture_output=True, text=True, check=False)
        if not path.exists():
            sys.exit(run.stderr)
        report = json.loads(path.read_text())
    starts = ("got worse", "not judged", "  evidence")
    findings = " ".join(line.strip() for line in run.stdout.splitlines() if line.startswith(starts))
    print(f"{slower_pct:g} % slower: status {run.returncode} after {report['took_s']:.0f} s. {findings}", flush=True)
    return run.returncode


def main() -> int:
    """Run both series in turns, and return 1 if either misses its bound."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--program", default="lookback")
    parser.add_argument("--runs", type=int, default=20, help="of each kind")
    parser.add_argument("--operation", default="GetItem", help="the one that is slower")
    parser.add_argument("--slower", type=float, default=30, help="by so many percent")
    parser.add_argument("--tolerated", type=float, default=10, help="in percent")
    parser.add_argument("--busy", type=int, default=0, help="so many processes keep a core busy meanwhile")
    parser.add_argument("words", nargs="*")
    options = parser.parse_args()
    same, slower = Counter[int](), Counter[int]()
    with ExitStack() as stack:
        for _ in range(options.busy):
            stack.callback(stack.enter_context(subprocess.Popen([sys.executable, "-c", BUSY_LOOP])).kill)
        for _ in range(options.runs):
            same[gate(options, 0)] += 1
            slower[gate(options, options.slower)] += 1
    for name, statuses in (("against itself", same), (f"{options.operation} slower", slower)):
        print(f"{name}:", ", ".join(f"status {status} in {runs}" for status, runs in sorted(statuses.items())))
    return int(same[SLOWER] > 0 or slower[SLOWER] < CAUGHT_SHARE_MIN * options.runs)


if __name__ == "__main__":
    sys.exit(main())
