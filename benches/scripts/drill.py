#!/usr/bin/env python3
"""Times the comparison of `lookback drill` against a parallel Scan that discards its pages unparsed.

Starts a reference server for each size, and imports the items. The two alternate; the table gives medians. Linux only.
"""

import argparse
import json
import os
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from statistics import median
from typing import Any

from server import ENVIRONMENT, import_orders, post, serve

SEGMENTS = 4


def member(page: bytes, name: bytes) -> Any:
    """A member before or after the items of a page."""
    _, found, rest = (page[:300] + page[-300:]).partition(b'"%s":' % name)
    return json.JSONDecoder().raw_decode(rest.decode())[0] if found else None


def scan_segment(address: str, segment: int) -> int:
    """Read a segment, and return the number of its items."""
    request = {"TableName": "orders", "ConsistentRead": True, "Segment": segment, "TotalSegments": SEGMENTS}
    count = 0
    while True:
        page = post(address, "Scan", request)
        count += int(member(page, b"Count"))
        request["ExclusiveStartKey"] = member(page, b"LastEvaluatedKey")
        if request["ExclusiveStartKey"] is None:
            return count


def turn(program: str, address: str, folder: Path, items: int) -> tuple[float, ...]:
    """Run one Scan and one drill, and return the figures of a row."""
    started = time.monotonic()
    with ThreadPoolExecutor(SEGMENTS) as pool:
        count = sum(pool.map(scan_segment, [address] * SEGMENTS, range(SEGMENTS)))
    scan_s = time.monotonic() - started
    options = f"drill --endpoint http://{address} --region us-east-1 --table orders --bucket drills"
    options += f" --segments {SEGMENTS} --json"
    command = [program, *options.split(), str(folder / "report.json")]
    _, status, usage = os.wait4(subprocess.Popen(command, stdout=subprocess.DEVNULL, env=ENVIRONMENT).pid, 0)
    report = json.loads((folder / "report.json").read_text())
    if status != 0 or not count == report["data"]["items"] == items:
        raise RuntimeError(report["checks"])
    comparison_s = report["times"]["comparison_s"]
    return scan_s, comparison_s, scan_s / comparison_s, usage.ru_utime + usage.ru_stime, usage.ru_maxrss * 1024 / 1e6


def measure(program: str, items: int, turns: int) -> list[float]:
    """Return the medians for one size."""
    with serve(program, items) as (address, folder):
        import_orders(address)
        results = [turn(program, address, folder, items) for _ in range(turns)]
    return [median(column) for column in zip(*results, strict=True)]


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("items", type=int, nargs="+")
    parser.add_argument("--turns", type=int, default=3)
    parser.add_argument("--program", default="target/dist/lookback")
    arguments = parser.parse_args()
    print("| items | Scan, s | comparison, s | speed ratio | the drill's CPU time, s | its peak memory, MB |")
    print("| ---: " * 6 + "|")
    for items in arguments.items:
        figures = measure(arguments.program, items, arguments.turns)
        print("| {:,} | {:.1f} | {:.1f} | {:.2f} | {:.1f} | {:.0f} |".format(items, *figures), flush=True)


if __name__ == "__main__":
    main()
