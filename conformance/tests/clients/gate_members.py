"""Drops or changes one member of a response at a time in a recording of ministack, and checks that its gate turns red.

Usage: LOOKBACK=PROGRAM gate_members.py [ONE_IN [FOLDER]]

ONE_IN tries only a sample of the mutations. FOLDER keeps the recording and its expectations for another run.
"""

import json
import os
import re
import subprocess
import sys
import tempfile
import zlib
from collections import defaultdict
from collections.abc import Iterator
from fnmatch import fnmatchcase
from functools import cache
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[3]
LOOKBACK = os.environ["LOOKBACK"]
FAMILY = re.compile("Backup|Restore|Export|Import")
GROUPS = "backup- list-backups restore pitr- export- import system-backup survival lifecycle infrastructure"
# Members that no document or record fixes, and those that the cases cannot judge on ministack.
EXCUSES = [
    ROOT / "conformance/tests/product/check/unjudged_members.tsv",
    Path(__file__).with_suffix(".tsv"),
]
DUMMY_KEYS = {
    "AWS_ACCESS_KEY_ID": "dummy",
    "AWS_SECRET_ACCESS_KEY": "dummy",
    "AWS_EC2_METADATA_DISABLED": "true",
}


def check(*options: str) -> int:
    """Run `lookback check` with the expectations, and return its status."""
    command = [LOOKBACK, "check", "--expectations", "expected.json", *options]
    return subprocess.run(command, capture_output=True, check=False).returncode


def record() -> None:
    """Record the backup family on ministack, and write its expectations."""
    peer = [ROOT / "conformance/peers/peer", "command", "ministack"]
    start = subprocess.run(peer, check=True, capture_output=True, text=True).stdout.strip()
    filters = [f"--filter={group}*" for group in GROUPS.split()]
    options = ["--profile=quick", "--record=all.jsonl", "--update-expectations"]
    check("--start-cmd", start, *options, *filters)


def answers(case: Any) -> Iterator[tuple[str, Any]]:
    """Yield each successful response of the family, with its operation."""
    for event in case.get("events", []):
        exchange = event.get("exchange") if isinstance(event, dict) else None
        answer = exchange and exchange["answer"].get("Ok")
        if answer and answer["status"] == 200 and FAMILY.search(exchange["request"]["operation"]):
            yield exchange["request"]["operation"], answer


def leaves(value: Any, path: str = "") -> Iterator[tuple[str, Any, str]]:
    """Yield each member that is no object or list: its path without positions, its object and its name."""
    if isinstance(value, list):
        for element in value:
            yield from leaves(element, path)
    elif isinstance(value, dict):
        for name, member in list(value.items()):
            if isinstance(member, (dict, list)):
                yield from leaves(member, f"{path}/{name}")
            elif member is not None:
                yield f"{path}/{name}", value, name


def changed(value: Any) -> Any:
    """Return another value of the same type."""
    if isinstance(value, bool):
        return not value
    return "x" + value[::-1] if isinstance(value, str) else value + 400 * 86400


def mutated(line: str, mutation: str) -> Any:
    """Return the recording of a case with a mutation such as `dropped DescribeBackup /A/B`."""
    kind, operation, path = mutation.split(" ", 2)
    case = json.loads(line)
    for answer in (answer for name, answer in answers(case) if name == operation):
        body = json.loads(answer["body"])
        for _, holder, name in [leaf for leaf in leaves(body) if leaf[0] == path]:
            if kind == "dropped":
                del holder[name]
            else:
                holder[name] = changed(holder[name])
        text = answer["body"] = json.dumps(body)
        fresh = {"x-amz-crc32": str(zlib.crc32(text.encode())), "content-length": str(len(text))}
        answer["headers"] = [[key, fresh.get(key, value)] for key, value in answer["headers"]]
    return case


def replay(header: Any, cases: list[Any]) -> int:
    """Return the status of the gate for these recorded cases."""
    lines = [header | {"cases": [case["case"] for case in cases]}, *cases]
    Path("one.jsonl").write_text("".join(json.dumps(line) + "\n" for line in lines))
    return check("--replay", "one.jsonl")


def main(one_in: int) -> int:
    """Try the mutations in the current folder."""
    if not Path("all.jsonl").exists():
        record()
    first, *lines = Path("all.jsonl").read_text().splitlines()
    header = json.loads(first)
    # A case that ran twice has two lines, and the last one counts.
    lines = list({json.loads(line)["case"]: line for line in lines}.values())
    if status := replay(header, [json.loads(line) for line in lines]):
        sys.exit(f"the unchanged recording has status {status}")
    holders: dict[str, dict[str, None]] = defaultdict(dict)
    for line in lines:
        for operation, answer in answers(json.loads(line)):
            for path, _, _ in leaves(json.loads(answer["body"])):
                for kind in ("changed", "dropped"):
                    holders[f"{kind} {operation} {path}"][line] = None
    rows = [row for file in EXCUSES for row in file.read_text().splitlines()[1:]]
    patterns = [row.split("\t")[0] for row in rows]
    sample = [it for it in sorted(holders) if zlib.crc32(it.encode()) % one_in == 0]
    tried = [it for it in sample if not any(fnmatchcase(f"catalogue {it}", p) for p in patterns)]
    is_green = cache(lambda part: replay(header, [json.loads(line) for line in part]) == 0)
    missed = 0
    for mutation in tried:
        # The broadest cases notice most, so a few of them are tried first.
        ranked = sorted(holders[mutation], key=lambda line: "/responses-agree" not in line[:80])
        for part in filter(None, [ranked[:6], ranked[6:]]):
            status = replay(header, [mutated(line, mutation) for line in part])
            # Status 3: a case would now send another request, which the recording lacks.
            if status in (1, 3) and is_green(tuple(part)):
                break
        else:
            missed += 1
            print(f"status {status}: {mutation}", flush=True)
    excused = len(sample) - len(tried)
    print(f"{len(tried) - missed} of {len(tried)} mutations turn the gate red; {excused} are excused")
    return 0 if tried and not missed else 1


if __name__ == "__main__":
    os.environ.update(DUMMY_KEYS)
    with tempfile.TemporaryDirectory() as scratch:
        os.chdir(sys.argv[2] if sys.argv[2:] else scratch)
        sys.exit(main(int(sys.argv[1]) if sys.argv[1:] else 1))
