#!/usr/bin/env python3
"""Times the comparison of `lookback drill` against a parallel Scan that discards its pages unparsed.

Starts a reference server for each size, and imports the items. The two alternate; the table gives medians. Linux only.
"""

import argparse
import http.client
import json
import os
import re
import subprocess
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from statistics import median
from typing import Any

SEGMENTS = 4
ITEM = '{"Item":{"id":{"S":"order-%09d"},"total":{"N":"%d.5"},"note":{"S":"%064x"}}}\n'
AUTHORIZATION = (
    "AWS4-HMAC-SHA256 Credential=111122223333/20270101/us-east-1/dynamodb/aws4_request, "
    "SignedHeaders=host, Signature=0"
)
ENVIRONMENT = {"AWS_EC2_METADATA_DISABLED": "true", "AWS_ACCESS_KEY_ID": "x", "AWS_SECRET_ACCESS_KEY": "x"}


def post(address: str, operation: str, body: dict[str, Any], path: str = "/") -> bytes:
    """Send a request that has to succeed."""
    headers = {
        "Authorization": AUTHORIZATION,
        "Content-Type": "application/x-amz-json-1.0",
        "X-Amz-Date": "20270101T000000Z",
        "X-Amz-Target": f"DynamoDB_20120810.{operation}",
    }
    connection = http.client.HTTPConnection(address)
    connection.request("POST", path, json.dumps(body), headers if operation else {})
    response = connection.getresponse()
    answer = response.read()
    connection.close()
    if response.status != http.client.OK:
        raise RuntimeError(answer)
    return answer


def tick(address: str, seconds: int) -> None:
    """Advance the server's clock."""
    post(address, "", {"advance_s": seconds}, "/_lookback/clock")


def load(address: str) -> None:
    """Import the bucket into a table with point-in-time recovery."""
    table = {
        "TableName": "orders",
        "BillingMode": "PAY_PER_REQUEST",
        "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    }
    source = {"S3BucketSource": {"S3Bucket": "drills"}, "InputFormat": "DYNAMODB_JSON", "ClientToken": "once"}
    started = json.loads(post(address, "ImportTable", {**source, "TableCreationParameters": table}))
    arn = started["ImportTableDescription"]["ImportArn"]
    while b"IN_PROGRESS" in post(address, "DescribeImport", {"ImportArn": arn}):
        tick(address, 10)
        time.sleep(0.5)
    recovery = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
    post(address, "UpdateContinuousBackups", {"TableName": "orders", **recovery})
    tick(address, 3600)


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
        count += member(page, b"Count")
        request["ExclusiveStartKey"] = member(page, b"LastEvaluatedKey")
        if request["ExclusiveStartKey"] is None:
            return count


def turn(program: str, address: str, folder: Path, items: int) -> tuple[float, ...]:
    """Run one Scan and one drill, and return the figures of a row."""
    started = time.monotonic()
    with ThreadPoolExecutor(SEGMENTS) as pool:
        count = sum(pool.map(scan_segment, [address] * SEGMENTS, range(SEGMENTS)))
    scan_s = time.monotonic() - started
    options = f"drill --endpoint http://{address} --table orders --bucket drills --segments {SEGMENTS} --json"
    command = [program, *options.split(), str(folder / "report.json")]
    _, status, usage = os.wait4(subprocess.Popen(command, stdout=subprocess.DEVNULL, env=ENVIRONMENT).pid, 0)
    report = json.loads((folder / "report.json").read_text())
    if status != 0 or not count == report["data"]["items"] == items:
        raise RuntimeError(report["checks"])
    comparison_s = report["times"]["comparison_s"]
    return scan_s, comparison_s, scan_s / comparison_s, usage.ru_utime + usage.ru_stime, usage.ru_maxrss * 1024 / 1e6


def measure(program: str, folder: Path, items: int, turns: int) -> list[float]:
    """Return the medians for one size."""
    (folder / "drills").mkdir()
    with (folder / "drills/items.json").open("w") as file:
        file.writelines(ITEM % (number, number % 9973, number * 0x9E3779B97F4A7C15) for number in range(items))
    command = [program, "serve", "--port", "0", "--until-eof", "--s3", f"file:{folder}"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=ENVIRONMENT) as server:
        address = re.findall(r"http://([\d.:]+)", next(iter(server.stdout or [])))[0]
        load(address)
        results = [turn(program, address, folder, items) for _ in range(turns)]
        server.kill()
    return [median(column) for column in zip(*results, strict=True)]


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("items", type=int, nargs="+")
    parser.add_argument("--turns", type=int, default=3)
    parser.add_argument("--program", default="target/release/lookback")
    arguments = parser.parse_args()
    print("| items | Scan, s | comparison, s | speed ratio | the drill's CPU time, s | its peak memory, MB |")
    print("| ---: " * 6 + "|")
    for items in arguments.items:
        with tempfile.TemporaryDirectory() as folder:
            figures = measure(arguments.program, Path(folder), items, arguments.turns)
        print("| {:,} | {:.1f} | {:.1f} | {:.2f} | {:.1f} | {:.0f} |".format(items, *figures), flush=True)


if __name__ == "__main__":
    main()
