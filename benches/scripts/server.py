"""A reference server with a large table, for the benchmarks in this folder."""

import http.client
import json
import re
import tempfile
import time
import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from subprocess import PIPE, Popen
from typing import Any

ITEM = '{"Item":{"id":{"S":"order-%09d"},"total":{"N":"%d.5"},"note":{"S":"%064x"}}}\n'
AUTHORIZATION = (
    "AWS4-HMAC-SHA256 Credential=111122223333/20270101/us-east-1/dynamodb/aws4_request, "
    "SignedHeaders=host, Signature=0"
)
ENVIRONMENT = {"AWS_EC2_METADATA_DISABLED": "true", "AWS_ACCESS_KEY_ID": "x", "AWS_SECRET_ACCESS_KEY": "x"}


def with_token(operation: str, members: dict[str, Any]) -> dict[str, Any]:
    """The request as an SDK sends it: an export gets a new ClientToken if it has none."""
    return {"ClientToken": str(uuid.uuid4()), **members} if operation == "ExportTableToPointInTime" else members


def post(address: str, operation: str, body: dict[str, Any], path: str = "/") -> bytes:
    """Send a request that has to succeed."""
    headers = {
        "Authorization": AUTHORIZATION,
        "Content-Type": "application/x-amz-json-1.0",
        "X-Amz-Date": "20270101T000000Z",
        "X-Amz-Target": f"DynamoDB_20120810.{operation}",
    }
    connection = http.client.HTTPConnection(address)
    connection.request("POST", path, json.dumps(with_token(operation, body)), headers if operation else {})
    response = connection.getresponse()
    answer = response.read()
    connection.close()
    if response.status != http.client.OK:
        raise RuntimeError(answer)
    return answer


def tick(address: str, seconds: int) -> None:
    """Advance the server's clock."""
    post(address, "", {"advance_s": seconds}, "/_lookback/clock")


def definition(name: str) -> dict[str, Any]:
    """The parameters of CreateTable."""
    return {
        "TableName": name,
        "BillingMode": "PAY_PER_REQUEST",
        "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    }


def wait_for(address: str, operation: str, body: dict[str, Any], final_status: str) -> None:
    """Poll a description, advancing the clock, until the work has ended as expected."""
    while b"IN_PROGRESS" in (answer := post(address, operation, body)) or b"CREATING" in answer:
        tick(address, 10)
        time.sleep(0.1)
    if final_status.encode() not in answer:
        raise RuntimeError(answer)


def import_orders(address: str) -> None:
    """Import the bucket into the table `orders`, with point-in-time recovery."""
    source = {"S3BucketSource": {"S3Bucket": "drills"}, "InputFormat": "DYNAMODB_JSON", "ClientToken": "once"}
    started = json.loads(post(address, "ImportTable", {**source, "TableCreationParameters": definition("orders")}))
    wait_for(address, "DescribeImport", {"ImportArn": started["ImportTableDescription"]["ImportArn"]}, "COMPLETED")
    recovery = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
    post(address, "UpdateContinuousBackups", {"TableName": "orders", **recovery})
    tick(address, 3600)


@contextmanager
def serve(program: str, items: int, *options: str) -> Iterator[tuple[str, Path]]:
    """Run a server whose bucket `drills` has this many items to import. Yield its address and a scratch folder."""
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        (folder / "drills").mkdir()
        with (folder / "drills/items.json").open("w") as file:
            file.writelines(ITEM % (number, number % 9973, number * 0x9E3779B97F4A7C15) for number in range(items))
        command = [program, "serve", "--port", "0", "--until-eof", "--throttle", "off"]
        command += ["--s3", f"file:{folder}", *options]
        with Popen(command, stdin=PIPE, stdout=PIPE, text=True, env=ENVIRONMENT) as server:
            try:
                yield re.findall(r"http://([\d.:]+)", next(iter(server.stdout or [])))[0], folder
            finally:
                server.kill()
