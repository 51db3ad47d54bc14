#!/usr/bin/env python3
"""Runs a command on a machine that delays it, and exits with its status. Needs Linux.

    disturb.py busy COUNT COMMAND...     beside COUNT processes that only use the processor
    disturb.py frozen SEED COMMAND...    while its processes are frozen at random, each time for up to two seconds
"""

import contextlib
import os
import random
import signal
import subprocess
import sys
import time
from pathlib import Path

FREEZE_S_MAX = 2.0
# The pause between two freezes. It is short, so that most tests meet one.
PAUSE_S_MAX = 0.5
# The loop ends with its parent, however that ends.
BUSY_LOOP = 'while kill -0 "$PPID" 2>/dev/null; do :; done'


def beside_busy_loops(count: int, command: list[str]) -> int:
    """Runs the command beside `count` busy loops."""
    loops = [subprocess.Popen(["sh", "-c", BUSY_LOOP]) for _ in range(count)]
    try:
        return subprocess.call(command)
    finally:
        for loop in loops:
            loop.kill()
            loop.wait()


def descendants(pid: int) -> list[int]:
    """Lists the children of a process, and theirs."""
    found: list[int] = []
    # A process may end at any moment.
    with contextlib.suppress(OSError):
        for thread in Path(f"/proc/{pid}/task").iterdir():
            for child in map(int, (thread / "children").read_text().split()):
                found += [child, *descendants(child)]
    return found


def send(pids: list[int], number: signal.Signals) -> None:
    """Signals those of the processes that still exist."""
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


def frozen_at_random(seed: int, command: list[str]) -> int:
    """Freezes each process with a chance of one half, so a client may stand while its server runs, or the reverse."""
    draws = random.Random(seed)
    process = subprocess.Popen(command)
    freeze_count = 0
    while process.poll() is None:
        time.sleep(draws.uniform(0, PAUSE_S_MAX))
        victims = [pid for pid in descendants(process.pid) if draws.random() < 0.5]
        if not victims:
            continue
        try:
            send(victims, signal.SIGSTOP)
            time.sleep(draws.uniform(0, FREEZE_S_MAX))
        finally:
            send(victims, signal.SIGCONT)
        freeze_count += 1
    print(f"processes were frozen {freeze_count} times")
    # A run that was never disturbed proves nothing.
    return process.returncode or int(freeze_count == 0)


def main() -> int:
    """Runs the command line, and returns the exit status."""
    # SIGTERM then runs the `finally` blocks, which leave no process frozen.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    match sys.argv[1:]:
        case ["busy", count, *command] if count.isdigit() and command:
            return beside_busy_loops(int(count), command)
        case ["frozen", seed, *command] if seed.isdigit() and command:
            return frozen_at_random(int(seed), command)
        case _:
            print(__doc__, file=sys.stderr)
            return 2


if __name__ == "__main__":
    sys.exit(main())
