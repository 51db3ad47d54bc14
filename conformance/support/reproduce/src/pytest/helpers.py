"""What written tests are made of. Each gets only the definitions and imports that it uses."""

import base64
import contextlib
import decimal
import functools
import gzip
import hashlib
import http.client
import json
import os
import re
import threading
import time
import types
import urllib.parse
import uuid
import zlib
from collections import abc
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import boto3
import botocore.session
import pytest
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.config import Config
from botocore.credentials import Credentials
from botocore.exceptions import ClientError

Client = Any


# After these errors, a request is repeated for so many seconds: a correct service may not be ready yet.
NOT_READY: dict[str, int] = {}


# The accounts and regions in which the test creates something.
CALLERS = ["own"]


DAY = 86_400


def endpoint() -> str:
    """The URL of the service. There is no default, so that nothing reaches AWS by accident."""
    return os.environ.get("DYNAMODB_ENDPOINT") or pytest.fail("set DYNAMODB_ENDPOINT to the URL of your emulator")


def identity(caller: str) -> tuple[str, str]:
    """A dummy access key, which emulators read as the account, and a region."""
    key = "444455556666" if caller == "other_account" else "111122223333"
    return key, "us-west-2" if caller == "other_region" else "us-east-1"


@functools.cache
def client(service: str, caller: str = "own") -> Client:
    """A client that leaves validation to the service, and returns times as epoch seconds."""
    core = botocore.session.Session()
    core.get_component("response_parser_factory").set_parser_defaults(timestamp_parser=lambda it: it)
    key, region = identity(caller)
    url = os.environ.get("S3_ENDPOINT", endpoint()) if service == "s3" else endpoint()
    config = Config(parameter_validation=False, retries={"total_max_attempts": 1}, s3={"addressing_style": "path"})
    result = boto3.Session(key, "dummy", None, region, core).client(service, endpoint_url=url, config=config)
    result.meta.events.register("needs-retry.dynamodb", retry_delay)
    return result


def retry_delay(response: Any, **event: Any) -> int | None:
    """Makes boto3 repeat a request while the service is not ready."""
    if response and event["attempts"] * 2 <= NOT_READY.get(response[1].get("Error", {}).get("Code"), 0):
        wait(2)
        return 0
    return None


@pytest.fixture
def ddb() -> Client:
    """The client for DynamoDB."""
    return client("dynamodb")


@pytest.fixture
def prefix() -> abc.Iterator[str]:
    """How the names of this test begin. Its tables and backups are deleted afterwards."""
    own = "test-" + uuid.uuid4().hex[:12]
    services = [client("dynamodb", it) for it in CALLERS]
    yield own
    for service in services:
        for table in service.get_paginator("list_tables").paginate().search(f"TableNames[?starts_with(@, '{own}')]"):
            wait_for_table(service, table)
            # With recovery on, the deletion would leave a SYSTEM backup.
            off = {"PointInTimeRecoveryEnabled": False}
            error_of(service.update_continuous_backups, TableName=table, PointInTimeRecoverySpecification=off)
            for _ in polls(600):
                if error_of(service.delete_table, TableName=table).get("Code") in (None, "ResourceNotFoundException"):
                    break
                error_of(service.update_table, TableName=table, DeletionProtectionEnabled=False)
        with contextlib.suppress(ClientError):
            for backup in list(service.get_paginator("list_backups").paginate().search("BackupSummaries || `[]`")):
                if backup.get("TableName", "").startswith(own):
                    error_of(service.delete_backup, BackupArn=backup["BackupArn"])


@pytest.fixture
def s3(prefix: str) -> abc.Iterator[Client]:
    """The client for S3, which is at S3_ENDPOINT if that is set. The test's buckets are deleted afterwards."""
    service = client("s3")
    yield service
    for bucket in (it["Name"] for it in service.list_buckets()["Buckets"] if it["Name"].startswith(prefix)):
        for key in list_objects(service, bucket, "")["keys"]:
            service.delete_object(Bucket=bucket, Key=key)
        service.delete_bucket(Bucket=bucket)


def exchange(method: str, path: str, body: bytes | None, headers: dict[str, str]) -> tuple[Any, bytes]:
    """One HTTP request to the service."""
    url = urllib.parse.urlsplit(endpoint())
    connect = http.client.HTTPSConnection if url.scheme == "https" else http.client.HTTPConnection
    with contextlib.closing(connect(url.netloc, timeout=60)) as connection:
        connection.request(method, url.path.rstrip("/") + path, body, headers)
        response = connection.getresponse()
        return response, response.read()


def movable_clock() -> float | None:
    """The service's time, if it offers Lookback's clock protocol."""
    with contextlib.suppress(OSError, ValueError, LookupError, TypeError):
        return float(json.loads(exchange("GET", "/_lookback/clock", None, {})[1])["now"])
    return None


def now() -> float:
    """The service's time, in epoch seconds."""
    return round(movable_clock() or time.time(), 3)


def wait(seconds: float) -> None:
    """Lets time pass. If your emulator has a fake clock, advance it here, and read it in `now`."""
    if movable_clock():
        exchange("POST", "/_lookback/clock", json.dumps({"advance_s": seconds}).encode(), {})
        time.sleep(0.05)  # for work in the background
    elif seconds > 3600:
        pytest.skip(f"this test needs {seconds / 3600:.0f} hours to pass; make `wait` advance the service's clock")
    else:
        time.sleep(seconds)


def polls(within_s: float) -> abc.Iterator[None]:
    """Yields, with growing pauses, until the time is up."""
    waited_s = 0.0
    while waited_s < within_s:
        yield
        pause_s = min(0.25 + waited_s / 4, within_s - waited_s)
        wait(pause_s)
        waited_s += pause_s


def attempts(within_s: float) -> abc.Iterator[Any]:
    """Repeats a `with` block until it passes. Once the time is up, its failure counts."""
    passes = []

    @contextlib.contextmanager
    def tolerant() -> abc.Iterator[None]:
        with contextlib.suppress(AssertionError, LookupError, ClientError):
            yield
            passes.append(True)

    for _ in polls(within_s):
        yield tolerant()
        if passes:
            return
    yield contextlib.nullcontext()


def error_of(call: Any, *arguments: Any, **request: Any) -> Any:
    """The Code and the Message with which a call is rejected. Empty if it succeeds."""
    try:
        call(*arguments, **request)
    except ClientError as error:
        return error.response["Error"]
    return {}


def set_point_in_time_recovery(ddb: Client, table: str, is_on: bool) -> Any:
    """Turns it on or off."""
    specification = {"PointInTimeRecoveryEnabled": is_on}
    return ddb.update_continuous_backups(TableName=table, PointInTimeRecoverySpecification=specification)


def send(operation: str, body: Any, caller: str = "own", method: str = "POST", path: str = "/", **more: Any) -> Any:
    """Sends a request exactly as it is written, and returns the response as it is. boto3 would alter both."""
    headers = {"Content-Type": "application/x-amz-json-1.0", "X-Amz-Target": f"DynamoDB_20120810.{operation}"}
    request = AWSRequest(method, endpoint().rstrip("/") + path, headers, as_text(body).encode())
    key, region = identity(caller)
    SigV4Auth(Credentials(key, "dummy"), "dynamodb", region).add_auth(request)
    headers = {name.lower(): it for name, it in [*request.headers.items(), *more.get("headers", {}).items()]}
    waited_s = 0
    while True:
        response, content = exchange(method, path, request.data, {k: v for k, v in headers.items() if v is not None})
        reply = types.SimpleNamespace(status=response.status, headers=response.headers, content=content, body={})
        reply.crc32 = str(zlib.crc32(content))
        with contextlib.suppress(ValueError):
            reply.body = json.loads(content)
        reply.error = reply.body.get("__type", "").rpartition("#")[2]
        reply.message = reply.body.get("message") or reply.body.get("Message") or ""
        if waited_s >= NOT_READY.get(reply.error, 0):
            return reply
        wait(2)
        waited_s += 2


def optional(value: Any, path: list[Any]) -> Any:
    """A part of a response, or None."""
    with contextlib.suppress(LookupError):
        return functools.reduce(lambda parent, name: parent[name], path, value)
    return None


def as_text(value: Any) -> str:
    """A string as it is, and anything else as JSON."""
    return value if isinstance(value, str) else json.dumps(value, ensure_ascii=False, separators=(",", ":"))


def definition(table: str, keys: dict[str, str], **fields: Any) -> dict[str, Any]:
    """The fields of CreateTable. `keys` has the type of the partition key, and then that of any sort key."""
    return {
        "TableName": table,
        "KeySchema": [{"AttributeName": it, "KeyType": "RANGE" if n else "HASH"} for n, it in enumerate(keys)],
        "AttributeDefinitions": [{"AttributeName": name, "AttributeType": kind} for name, kind in keys.items()],
        "BillingMode": "PAY_PER_REQUEST",
        **fields,
    }


@functools.cache
def own_account(ddb: Client, prefix: str) -> str:
    """The account that the service puts into its ARNs."""
    table = ddb.create_table(**definition(f"{prefix}-account", {"pk": "S"}))
    return str(table["TableDescription"]["TableArn"].split(":")[4])


def wait_for_table(ddb: Client, table: str) -> str:
    """Waits while a table is being created, updated or deleted. Returns its status, or GONE."""
    for _ in polls(4 * 3600 if movable_clock() else 1800):
        try:
            status = str(ddb.describe_table(TableName=table)["Table"]["TableStatus"])
        except ddb.exceptions.ResourceNotFoundException:
            status = "GONE"
        if not status.endswith("ING"):
            break
    return status


def wait_for_backup(ddb: Client, arn: str) -> Any:
    """The response of DescribeBackup, once the backup is complete."""
    for _ in polls(3600):
        response = ddb.describe_backup(BackupArn=arn)
        if response["BackupDescription"]["BackupDetails"]["BackupStatus"] != "CREATING":
            break
    return response


def wait_for_export(ddb: Client, arn: str) -> Any:
    """The response of DescribeExport, once the export has ended."""
    for _ in polls(3600):
        response = ddb.describe_export(ExportArn=arn)
        if response["ExportDescription"]["ExportStatus"] != "IN_PROGRESS":
            break
    return response


def wait_for_import(ddb: Client, arn: str) -> Any:
    """The response of DescribeImport, once the import has ended."""
    for _ in polls(3600):
        response = ddb.describe_import(ImportArn=arn)
        if response["ImportTableDescription"]["ImportStatus"] != "IN_PROGRESS":
            break
    return response


def wait_until_restorable(ddb: Client, table: str) -> None:
    """Waits until the latest restorable time, which may lag by ten minutes, is a minute past the present."""
    goal = now() + 61
    wait(62)
    for _ in polls(600):
        backups = ddb.describe_continuous_backups(TableName=table)["ContinuousBackupsDescription"]
        if backups["PointInTimeRecoveryDescription"].get("LatestRestorableDateTime", 0) >= goal:
            break


def write_batch(ddb: Client, writes: Any) -> None:
    """Calls BatchWriteItem until nothing is left unprocessed."""
    for _ in polls(600):
        writes = ddb.batch_write_item(RequestItems=writes).get("UnprocessedItems", {})
        if not any(writes.values()):
            break


def put_items(ddb: Client, table: str, items: list[Any]) -> None:
    """Puts items in batches of 25."""
    for first in range(0, len(items), 25):
        write_batch(ddb, {table: [{"PutRequest": {"Item": it}} for it in items[first : first + 25]]})


def together(*calls: Any) -> Any:
    """Makes the calls at the same instant, each in its own thread. Returns the result of the first."""
    barrier = threading.Barrier(len(calls))
    with ThreadPoolExecutor(len(calls)) as pool:
        results = list(pool.map(lambda call: (barrier.wait(), call())[1], calls))
    return results[0]


def meanwhile(call: Any, *writes: Any) -> Any:
    """Makes the writes, with growing pauses, while the call waits for its response."""
    with ThreadPoolExecutor(1) as pool:
        response = pool.submit(call)
        for number, write in enumerate(writes):
            time.sleep(0 if response.done() else 0.0005 * 2**number)
            write()
    return response.result()


def all_pages(call: Any, *fields: str, **request: Any) -> list[Any]:
    """The entries of every page. `fields` name the entries, the cursor, and the cursor in a request."""
    entries, cursor, start = fields or ("Items", "LastEvaluatedKey", "ExclusiveStartKey")
    found, cursors = [], []
    while True:
        page = call(**request)
        found += page.get(entries, [])
        if not page.get(cursor):
            return found
        assert page[cursor] not in cursors, "the pages never end"
        cursors.append(page[cursor])
        request[start] = page[cursor]


def scan(ddb: Client, table: str, index: str = "") -> list[Any]:
    """All items of a table, or of one of its indexes."""
    return all_pages(ddb.scan, TableName=table, **({"IndexName": index} if index else {"ConsistentRead": True}))


def by_value(value: Any, kind: str = "") -> Any:
    """A form of items in which the spelling of numbers and the order of sets do not matter."""
    if isinstance(value, dict):
        return {name: by_value(value[name], name) for name in sorted(value)}
    if isinstance(value, list):
        elements = [by_value(it, kind[:1]) for it in value]
        return sorted(elements) if kind in ("SS", "NS", "BS") else elements
    if kind == "N":
        return format(decimal.Decimal(value).normalize(decimal.Context(prec=200)) or decimal.Decimal(0), "f")
    return base64.b64decode(value) if kind == "B" and isinstance(value, str) else value


def unordered(items: list[Any]) -> list[Any]:
    """A form of items in which their order does not matter either."""
    return sorted(by_value(items), key=repr)


def matching(items: list[Any], attributes: Any) -> list[Any]:
    """The items that have at least these attributes."""
    return [it for it in items if by_value({name: it.get(name, {}) for name in attributes}) == by_value(attributes)]


def look_up(ddb: Client, table: str, written: list[Any]) -> list[Any]:
    """What GetItem returns for the keys that a Scan has, or that were written."""
    names = [it["AttributeName"] for it in ddb.describe_table(TableName=table)["Table"]["KeySchema"]]
    keys = [{name: it[name] for name in names} for it in scan(ddb, table) + written if it.keys() >= set(names)]
    distinct = {repr(by_value(it)): it for it in keys}.values()
    responses = [ddb.get_item(TableName=table, Key=it, ConsistentRead=True) for it in distinct]
    return [it["Item"] for it in responses if "Item" in it]


def index_entries(ddb: Client, table: str, name: str) -> list[Any]:
    """What an index has to hold, given a Scan of its table."""
    fields = ddb.describe_table(TableName=table)["Table"]
    indexes = fields.get("GlobalSecondaryIndexes", []) + fields.get("LocalSecondaryIndexes", [])
    (index,) = (it for it in indexes if it["IndexName"] == name)
    kinds = {it["AttributeName"]: it["AttributeType"] for it in fields["AttributeDefinitions"]}
    keys = [it["AttributeName"] for it in fields["KeySchema"] + index["KeySchema"]]
    items = [it for it in scan(ddb, table) if all(it.get(key, {}).get(kinds[key]) for key in keys)]
    if index["Projection"]["ProjectionType"] == "ALL":
        return items
    return [{k: it[k] for k in keys + index["Projection"].get("NonKeyAttributes", []) if k in it} for it in items]


def as_lines(lines: list[Any], end: str = "\n") -> bytes:
    """The bytes of a file. Lines that are not text are written as JSON."""
    return "".join(as_text(it) + end for it in lines).encode()


def zstd_frame(data: bytes) -> bytes:
    """A Zstandard frame of uncompressed blocks (RFC 8878)."""
    frame, size = b"\x28\xb5\x2f\xfd\x00\x38", 1 << 17
    for first in range(0, len(data) or 1, size):
        block = data[first : first + size]
        frame += (len(block) << 3 | (first + size >= len(data))).to_bytes(3, "little") + block
    return frame


def list_objects(s3: Client, bucket: str, start: str) -> dict[str, Any]:
    """The keys that begin with `start`, and the sizes of their objects."""
    pages = s3.get_paginator("list_objects_v2").paginate(Bucket=bucket, Prefix=start)
    sizes = {it["Key"]: it["Size"] for page in pages for it in page.get("Contents", [])}
    return {"keys": list(sizes), "sizes": sizes}


def read_lines(s3: Client, bucket: str, key: str) -> list[str]:
    """The lines of an object, which may be compressed."""
    data = s3.get_object(Bucket=bucket, Key=key)["Body"].read()
    return [it.decode() for it in (gzip.decompress(data) if data[:2] == b"\x1f\x8b" else data).splitlines()]


def describe_object(s3: Client, bucket: str, key: str) -> dict[str, Any]:
    """The properties and the content of an object."""
    response = s3.get_object(Bucket=bucket, Key=key)
    data = response["Body"].read()
    found = {"key": key, "size": len(data), "etag": response["ETag"].strip("\x22"), "gzip": data[:2] == b"\x1f\x8b"}
    found |= {"md5": base64.b64encode(hashlib.md5(data).digest()).decode(), "sse": response.get("ServerSideEncryption")}
    with contextlib.suppress(ValueError):
        found["text"] = (gzip.decompress(data) if found["gzip"] else data).decode()
        found["lines"] = read_lines(s3, bucket, key)
        found["json"] = json.loads(found["text"])
    return found


def export_folder(export: Any) -> tuple[str, str]:
    """The folder of all exports under an export's S3Prefix, and its own."""
    root = (export["S3Prefix"].removesuffix("/") + "/" if export.get("S3Prefix") else "") + "AWSDynamoDB/"
    return root, root + export["ExportArn"].rpartition("/")[2] + "/"


def data_keys(s3: Client, export: Any) -> list[str]:
    """The data files that an export's manifest lists. Without one, all data files under its S3Prefix."""
    root, folder = export_folder(export)
    keys = list_objects(s3, export["S3Bucket"], root)["keys"]
    for manifest in (folder + "manifest-files.json", export.get("ExportManifest", "").replace("-summary.", "-files.")):
        if manifest in keys:
            return [json.loads(it)["dataFileS3Key"] for it in read_lines(s3, export["S3Bucket"], manifest)]
    keys = [it for it in keys if "/data/" in it]
    return [it for it in keys if it.startswith(folder)] or keys


def has_output(s3: Client, export: Any) -> bool:
    """Whether an export has written a data file, or a manifest which says that it needs none."""
    manifests = list_objects(s3, export["S3Bucket"], export_folder(export)[1] + "manifest-files.json")
    return bool(data_keys(s3, export) or manifests["keys"])


def export_lines(ddb: Client, s3: Client, arn: str) -> list[str]:
    """Waits for an export, and returns the lines of its data files."""
    export = wait_for_export(ddb, arn)["ExportDescription"]
    assert export["ExportStatus"] == "COMPLETED"
    return [line for key in data_keys(s3, export) for line in read_lines(s3, export["S3Bucket"], key)]


def read_export(ddb: Client, s3: Client, arn: str, parse: Any) -> dict[str, Any]:
    """All that an export has written, and under `wrong` the files that contradict its manifests."""
    lines, export = export_lines(ddb, s3, arn), wait_for_export(ddb, arn)["ExportDescription"]
    (root, folder), bucket, name = export_folder(export), export["S3Bucket"], arn.rpartition("/")[2]
    objects = {it: describe_object(s3, bucket, it) for it in list_objects(s3, bucket, root)["keys"]}
    summary, manifest = (objects.get(f"{folder}manifest-{it}.json", {}) for it in ("summary", "files"))
    files = {it["dataFileS3Key"]: it for it in map(json.loads, manifest.get("lines", []))}
    data = [{**objects[it], "items": len(objects[it]["lines"])} for it in data_keys(s3, export)]
    wrong = {"lines": [it["key"] for it in data if it["text"][-1:] not in "\n"], "checksums": []}
    fields = [("md5s", "md5", "md5Checksum"), ("etags", "etag", "etag"), ("counts", "items", "itemCount")]
    for kind, own, listed in fields:
        wrong[kind] = [it["key"] for it in data if files and files[it["key"]].get(listed) != it[own]]
    for it in filter(None, (summary, manifest)):
        checksum = objects.get(it["key"][:-4] + "md5") or objects.get(it["key"][:-4] + "checksum", {})
        wrong["checksums"] += [it["key"]] if checksum.get("text", "").strip() != it["md5"] else []
    return {
        "description": export,
        "id": name,
        "root": root,
        "folder": folder,
        "keys": [it.replace(root, "").replace(name, "ID") for it in objects],
        "summary": summary.get("json"),
        "summary_text": summary.get("text"),
        "files": list(files.values()) if manifest else None,
        "files_text": manifest.get("text"),
        "data": data,
        "lines": lines,
        "items": [it["Item"] for it in map(parse, lines) if "Item" in it],
        "records": [record(it) for it in map(parse, lines) if "Keys" in it],
        "sums": {
            "described": export.get("ItemCount"),
            "summary": summary.get("json", {}).get("itemCount"),
            "files": sum(it.get("itemCount", 0) for it in files.values()) if manifest else None,
            "data": len(lines),
        },
        "encryption": sorted({it["sse"] for it in [summary, manifest, *data] if it}, key=str),
        "wrong": wrong,
    }


def record(line: Any) -> dict[str, Any]:
    """A line of an incremental export, with short names."""
    names = {"Keys": "keys", "OldImage": "old", "NewImage": "new"}
    at_us = int(decimal.Decimal(line.get("Metadata", {}).get("WriteTimestampMicros", {}).get("N", 0)))
    return {names.get(k, k): it for k, it in line.items() if k != "Metadata"} | {"at_us": at_us, "at_s": at_us / 1e6}


def changes(records: list[Any]) -> list[Any]:
    """The records that change something, in any order and without their times."""
    timeless = unordered([{k: v for k, v in it.items() if not k.startswith("at_")} for it in records])
    return [it for it in timeless if "old" not in it or it["old"] != it.get("new")]


def applied(items: list[Any], records: list[Any]) -> list[Any]:
    """The items after the records of an incremental export."""
    untouched = [item for item in items if not any(matching([item], it["keys"]) for it in records)]
    return untouched + [it["new"] for it in records if "new" in it]


def composed(first: list[Any], second: list[Any]) -> list[Any]:
    """The records of two adjoining periods, as those of one."""
    earlier, later = ({repr(by_value(it["keys"])): it for it in period} for period in (first, second))
    both = earlier.keys() & later.keys()
    merged = [{"keys": later[k]["keys"], "old": earlier[k].get("old"), "new": later[k].get("new")} for k in both]
    merged = [{k: v for k, v in it.items() if v} for it in merged if it["old"] or it["new"]]
    return merged + [it for key, it in (earlier | later).items() if key not in both]


def parse_ion(line: str) -> Any:
    """A line of an export in Ion, as DynamoDB JSON."""
    if line.startswith("{\x22"):
        return json.loads(line)
    pattern = r"\{\{.*?\}\}|\x22(?:\\.|[^\x22\\])*\x22|'(?:\\.|[^'\\])*'|[\w$.+-]+(?:::)?|[{}\[\]]"
    tokens = iter(re.findall(pattern, line.removeprefix("$ion_1_0")))

    def text(token: str) -> str:
        inner = token[1:-1] if token[0] in "\x22'" else token
        return inner.encode("ascii", "backslashreplace").decode("unicode_escape")

    def value(token: str) -> Any:
        if token == "{":
            return {"M": {text(name): value(next(tokens)) for name in iter(tokens.__next__, "}")}}
        if token == "[":
            return {"L": [value(it) for it in iter(tokens.__next__, "]")]}
        if token.endswith("::"):
            return {token[-4:-2]: [it[token[-4]] for it in value(next(tokens))["L"]]}
        if token.startswith("{{"):
            return {"B": token[2:-2].strip()}
        if token[0] in "\x22'":
            return {"S": text(token)}
        words = {"true": {"BOOL": True}, "false": {"BOOL": False}, "null": {"NULL": True}}
        return words.get(token, {"N": token.lower().replace("d", "e")})

    fields = value(next(tokens))["M"]
    return {name: it["M"] for name, it in fields.get("Record", {"M": fields})["M"].items()}
