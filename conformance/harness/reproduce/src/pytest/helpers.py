"""The helpers of the regression tests that Lookback has written into this folder. They need pytest and boto3.

Set DYNAMODB_ENDPOINT to the URL of an emulator. To verify a test on DynamoDB itself, with your own credentials and
region and at your cost, set it to "aws". Each test deletes what it creates. Lookback never changes this file.
"""

import base64
import contextlib
import datetime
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
import urllib.request
import uuid
import zlib
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import boto3
import pytest
from botocore.awsrequest import AWSRequest
from botocore.config import Config
from botocore.exceptions import ClientError

Client = Any


DAY = 86_400


# The file of a test names in SETTINGS what it needs otherwise.
DEFAULTS: dict[str, Any] = {
    # With these errors, a correct service asks for patience.
    "transient_errors": ["ProvisionedThroughputExceededException", "RequestLimitExceeded", "ThrottlingException"],
    # With these errors, a service may say that an earlier copy of a request has taken effect.
    "repetition_errors": [],
    # A restart comes when an import has processed so many items.
    "items_before_restart": 0,
    # What `read_export` reads of an export's files.
    "export_parts": [],
    # Whether times are the numbers that the service has sent.
    "raw_times": False,
    # Whether the test is about work that never ends, so that no poll waits long for it.
    "gives_up_early": False,
    # Whether the test may create a backup whose ARN it never sees.
    "lists_backups": False,
}


# The settings of the test that is running.
CURRENT = dict(DEFAULTS)


def definition(table: str, keys: dict[str, str], **fields: Any) -> dict[str, Any]:
    """The fields of CreateTable. `keys` has the type of the partition key, and then that of any sort key."""
    return {
        "TableName": table,
        "KeySchema": [{"AttributeName": it, "KeyType": "RANGE" if n else "HASH"} for n, it in enumerate(keys)],
        "AttributeDefinitions": [{"AttributeName": name, "AttributeType": kind} for name, kind in keys.items()],
        "BillingMode": "PAY_PER_REQUEST",
        **fields,
    }


def wait_for_table(ddb: Client, table: str, goal: str = "ACTIVE") -> None:
    """Waits until a table has a status. A new table may not be visible at first."""
    for waited_s in polls():
        status = "GONE"
        with contextlib.suppress(ddb.exceptions.ResourceNotFoundException):
            status = ddb.describe_table(TableName=table)["Table"]["TableStatus"]
        if status == goal or (waited_s > 60 and not status.endswith("ING")):
            break
    assert status == goal, f"the table is {status}, and not {goal}"


def wait_for_backup(ddb: Client, arn: str) -> Any:
    """The response of DescribeBackup, once the backup is complete."""
    for _ in polls():
        response = ddb.describe_backup(BackupArn=arn)
        if response["BackupDescription"]["BackupDetails"]["BackupStatus"] != "CREATING":
            break
    return response


def wait_for_export(ddb: Client, arn: str) -> Any:
    """The response of DescribeExport, once the export has ended."""
    for _ in polls():
        response = ddb.describe_export(ExportArn=arn)
        if response["ExportDescription"]["ExportStatus"] != "IN_PROGRESS":
            break
    return response


def wait_for_import(ddb: Client, arn: str) -> Any:
    """The response of DescribeImport, once the import has ended."""
    for _ in polls():
        response = ddb.describe_import(ImportArn=arn)
        if response["ImportTableDescription"]["ImportStatus"] != "IN_PROGRESS":
            break
    return response


def wait_until_restorable(ddb: Client, table: str) -> None:
    """Waits until the latest restorable time has passed all that has happened so far."""
    goal = now() + patience(61, 0)
    for _ in polls(1800):
        backups = ddb.describe_continuous_backups(TableName=table)["ContinuousBackupsDescription"]
        if backups["PointInTimeRecoveryDescription"].get("LatestRestorableDateTime", 0) >= goal:
            break


def export_period(ddb: Client, **request: Any) -> Any:
    """Starts an incremental export. With short waits, its period is below DynamoDB's minimum of 15 minutes."""
    for _ in polls(patience(800, 0)):
        response = response_of(ddb.export_table_to_point_in_time, **request)
        if response.get("Error", {}).get("Code") != "InvalidExportTimeException":
            break
        if not has_full_waits():
            pytest.skip("this service needs 15 minutes to pass: set DYNAMODB_WAITS=full")
    assert "Error" not in response, response["Error"]
    return response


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


def scan(ddb: Client, table: str) -> list[Any]:
    """All items of a table."""
    pages = ddb.get_paginator("scan").paginate(TableName=table, ConsistentRead=True)
    return [item for page in pages for item in page["Items"]]


def scan_index(ddb: Client, table: str, index: str) -> list[Any]:
    """All items of an index."""
    pages = ddb.get_paginator("scan").paginate(TableName=table, IndexName=index)
    return [item for page in pages for item in page["Items"]]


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


def optional(value: Any, path: list[Any]) -> Any:
    """A part of a response, or None."""
    with contextlib.suppress(LookupError):
        return functools.reduce(lambda parent, name: parent[name], path, value)
    return None


def as_text(value: Any) -> str:
    """A string as it is, and anything else as JSON."""
    return value if isinstance(value, str) else json.dumps(value, ensure_ascii=False, separators=(",", ":"))


@functools.cache
def own_account(ddb: Client, prefix: str) -> str:
    """The account that the service puts into its ARNs."""
    table = ddb.create_table(**definition(f"{prefix}-account", {"pk": "S"}))
    return str(table["TableDescription"]["TableArn"].split(":")[4])


def other_region(ddb: Client) -> str:
    """A region that is not the client's."""
    return "us-east-1" if ddb.meta.region_name == "us-west-2" else "us-west-2"


def create_bucket(s3: Client, bucket: str) -> str:
    """Creates a bucket in the client's region, and returns its name."""
    place = {"CreateBucketConfiguration": {"LocationConstraint": s3.meta.region_name}}
    s3.create_bucket(Bucket=bucket, **({} if s3.meta.region_name == "us-east-1" else place))
    return bucket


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


def object_keys(s3: Client, bucket: str, start: str = "") -> list[str]:
    """The keys that begin with `start`."""
    pages = s3.get_paginator("list_objects_v2").paginate(Bucket=bucket, Prefix=start)
    return [it["Key"] for page in pages for it in page.get("Contents", [])]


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
    """The data files that an export's manifest lists. Without one, those in its folder or under its S3Prefix."""
    root, folder = export_folder(export)
    keys = object_keys(s3, export["S3Bucket"], root)
    for manifest in (folder + "manifest-files.json", export.get("ExportManifest", "").replace("-summary.", "-files.")):
        if manifest in keys:
            return [json.loads(it)["dataFileS3Key"] for it in read_lines(s3, export["S3Bucket"], manifest)]
    keys = [it for it in keys if "/data/" in it]
    return [it for it in keys if it.startswith(folder)] or keys


def has_output(s3: Client, export: Any) -> bool:
    """Whether an export has written a data file, or a manifest which says that it needs none."""
    manifests = object_keys(s3, export["S3Bucket"], export_folder(export)[1] + "manifest-files.json")
    return bool(data_keys(s3, export) or manifests)


def export_lines(s3: Client, export: Any) -> list[str]:
    """The lines of an export's data files."""
    return [line for key in data_keys(s3, export) for line in read_lines(s3, export["S3Bucket"], key)]


def read_export(s3: Client, export: Any, parse: Any = json.loads) -> dict[str, Any]:
    """What an export has written."""
    (root, folder), name = export_folder(export), export["ExportArn"].rpartition("/")[2]
    found = {"description": export, "id": name, "root": root, "folder": folder}
    parts = set(CURRENT["export_parts"])
    if "keys" in parts:
        found["keys"] = [it.replace(root, "").replace(name, "ID") for it in object_keys(s3, export["S3Bucket"], root)]
    if "lines" in parts:
        found["lines"] = export_lines(s3, export)
    if "items" in parts:
        found["items"] = [it["Item"] for it in map(parse, export_lines(s3, export)) if "Item" in it]
    if "records" in parts:
        found["records"] = [record(it) for it in map(parse, export_lines(s3, export)) if "Keys" in it]
    if parts - {"keys", "lines", "items", "records"}:
        keys = object_keys(s3, export["S3Bucket"], root)
        objects = {it: describe_object(s3, export["S3Bucket"], it) for it in keys}
    if parts & {"summary", "summary_text", "times", "sums", "encryption", "wrong"}:
        summary = objects.get(folder + "manifest-summary.json", {})
    if parts & {"summary", "summary_text"}:
        found |= {"summary": summary.get("json"), "summary_text": summary.get("text")}
    if "times" in parts:
        times = {k: it for k, it in summary.get("json", {}).items() if k.endswith("Time") and isinstance(it, str)}
        found["times"] = {
            k: datetime.datetime.fromisoformat(re.sub("Z$", "+00:00", it)).timestamp() for k, it in times.items()
        }
    if parts & {"files", "files_text", "sums", "encryption", "wrong"}:
        manifest = objects.get(folder + "manifest-files.json", {})
    if parts & {"files", "files_text", "sums", "wrong"}:
        found["files"] = [*map(json.loads, manifest["lines"])] if manifest else None
        found["files_text"] = manifest.get("text")
    if parts & {"data", "sums", "encryption", "wrong"}:
        found["data"] = [{**objects[it], "items": len(objects[it]["lines"])} for it in data_keys(s3, export)]
    if "sums" in parts:
        found["sums"] = {
            "described": export.get("ItemCount"),
            "summary": summary.get("json", {}).get("itemCount"),
            "files": sum(it.get("itemCount", 0) for it in found["files"]) if manifest else None,
            "data": sum(it["items"] for it in found["data"]),
        }
    if "encryption" in parts:
        found["encryption"] = sorted({it["sse"] for it in [summary, manifest, *found["data"]] if it}, key=str)
    if "wrong" in parts:
        found["wrong"] = contradictions(objects, [summary, manifest], found["files"] or [], found["data"])
    return found


def contradictions(objects: Any, manifests: list[Any], entries: list[Any], data: list[Any]) -> dict[str, list[str]]:
    """The files of an export that contradict its manifests, for each property."""
    files = {it["dataFileS3Key"]: it for it in entries}
    wrong = {"lines": [it["key"] for it in data if it["text"][-1:] not in "\n"], "checksums": []}
    fields = [("md5s", "md5", "md5Checksum"), ("etags", "etag", "etag"), ("counts", "items", "itemCount")]
    for kind, own, listed in fields:
        wrong[kind] = [it["key"] for it in data if files and files[it["key"]].get(listed) != it[own]]
    for it in filter(None, manifests):
        checksum = objects.get(it["key"][:-4] + "md5") or objects.get(it["key"][:-4] + "checksum", {})
        wrong["checksums"] += [it["key"]] if checksum.get("text", "").strip() != it["md5"] else []
    return wrong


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
    """A line of an export in Ion, as DynamoDB JSON. Anything else than valid Ion fails the test."""
    rest = line.strip().removeprefix("$ion_1_0")
    quoted = r"Q(?:[^Q\\\0-\x08\n\r\x0e-\x1f]|\\[0abtnvfr?/\\'\x22]|\\x\w{2}|\\u\w{4}|\\U\w{8})*Q"
    string, escapes = quoted.replace("Q", "\x22"), dict(zip("0abtnvfr", "\0\a\b\t\n\v\f\r", strict=True))

    def take(pattern: str, is_required: bool = False) -> str:
        nonlocal rest
        found = re.match(rf"\s*({pattern})", rest, re.ASCII)
        assert found or not is_required, f"invalid Ion at {rest[:40]!r}"
        rest = rest[found.end() :] if found else rest
        return found[1] if found else ""

    def text(token: str) -> str:
        pattern = r"\\(?:([^xuU])|.((?<=x)..|(?<=u)....|.{8}))"
        inner = re.sub(pattern, lambda it: escapes.get(it[1], it[1]) or chr(int(it[2], 16)), token[1:-1])
        return inner.encode("utf-16", "surrogatepass").decode("utf-16")

    def elements(end: str) -> Iterator[None]:
        while not take(end):
            yield
            take(f",|(?={end})", is_required=True)

    def value() -> Any:
        if token := take(r"\{\{[\w\s+/=]*\}\}"):
            return {"B": "".join(token[2:-2].split())}
        if take(r"\{"):
            fields: dict[str, Any] = {}
            for _ in elements(r"\}"):
                name = take(r"(?!(?:null|true|false|nan|\$\d+)(?![\w$]))[A-Za-z_$][\w$]*")
                name = name or text(take(string + "|" + quoted.replace("Q", "'"), is_required=True))
                assert name not in fields and take(":"), f"invalid Ion at the field {name!r}"
                fields[name] = value()
            return {"M": fields}
        if token := take(r"'?\$dynamodb_[SNB]S'?\s*::").strip("':\t ")[-2:]:
            return {token: [it.get(token[0], "another type") for it in value()["L"]]}
        if take(r"\["):
            return {"L": [value() for _ in elements(r"\]")]}
        if token := take(string):
            return {"S": text(token)}
        token = take(r"true|false|null|-?(?:0|[1-9]\d*)(?:\.\d*)?(?:[dD][+-]?\d+)?", is_required=True)
        words = {"true": {"BOOL": True}, "false": {"BOOL": False}, "null": {"NULL": True}}
        return words.get(token, {"N": token.lower().replace("d", "e")})

    found = value()["M"]
    assert not rest and list(found) in (["Item"], ["Record"]), "a line is one Item or one Record"
    return {name: it["M"] for name, it in found.get("Record", {"M": found})["M"].items()}


def require_partiql(ddb: Client, prefix: str) -> None:
    """Skips the test on a service without PartiQL."""
    response = response_of(ddb.execute_statement, Statement=f"SELECT * FROM \x22{prefix}\x22")
    if response.get("Error", {}).get("Code") == "UnknownOperationException":
        pytest.skip("this test needs PartiQL")


def require_missing(call: Any, **request: Any) -> None:
    """Skips the test unless a read shows that its subject does not exist, and so cannot be harmed."""
    code = response_of(call, **request).get("Error", {}).get("Code", "")
    if not re.search("NotFound|NoSuch|Validation|Invalid", code):
        pytest.skip(f"this test would change what it has not created: {request}")


# The tables that the test has tried to create without its prefix.
UNPREFIXED: set[str] = set()


def guard_table(ddb: Client, prefix: str, table: str, creates: bool = False) -> None:
    """Skips the test if this name or ARN is that of somebody else's table."""
    name = table.split("/")[1] if table.startswith("arn:") and "/" in table else table
    if not name.startswith(prefix) and name not in UNPREFIXED:
        for spelling in {name, table}:
            require_missing(ddb.describe_table, TableName=spelling)
        UNPREFIXED.update([name] if creates else [])


def guard_request(ddb: Client, prefix: str, request: Any) -> None:
    """Skips the test if any word of a malformed request is the name of somebody else's table."""
    words = re.findall(r"[\w.-]+", str(request), re.ASCII)
    for table in ddb.get_paginator("list_tables").paginate().search("TableNames"):
        if table in words and not table.startswith(prefix):
            pytest.skip(f"this test could change the table {table}, which it has not created")


def guard_backup(ddb: Client, prefix: str, arn: str) -> None:
    """Skips the test if this is the ARN of somebody else's backup."""
    if f":table/{prefix}" not in arn:
        require_missing(ddb.describe_backup, BackupArn=arn)


def response_of(call: Any, **request: Any) -> Any:
    """The response to a request, which has an Error if the request is rejected."""
    try:
        return call(**request)
    except ClientError as error:
        return error.response


def send(ddb: Client, operation: str, body: Any, method: str = "POST", path: str = "/", **more: Any) -> Any:
    """Sends a request exactly as it is written, and returns the response as it is. boto3 would alter both."""
    url = urllib.parse.urlsplit(ddb.meta.endpoint_url.rstrip("/"))
    headers = {"Content-Type": "application/x-amz-json-1.0", "X-Amz-Target": f"DynamoDB_20120810.{operation}"}
    request = AWSRequest(method, url.geturl() + path, headers, as_text(body).encode())
    ddb._request_signer.sign(operation, request)
    headers = {name.lower(): it for name, it in [*request.headers.items(), *more.get("headers", {}).items()]}
    connect = http.client.HTTPSConnection if url.scheme == "https" else http.client.HTTPConnection
    for waited_s in polls(800):
        with contextlib.closing(connect(url.netloc, timeout=60)) as link:
            link.request(method, url.path + path, request.data, {k: v for k, v in headers.items() if v is not None})
            response = link.getresponse()
            reply = types.SimpleNamespace(status=response.status, headers=response.headers, content=response.read())
        reply.body = {}
        with contextlib.suppress(ValueError):
            reply.body = json.loads(reply.content)
        reply.error = reply.body.get("__type", "").rpartition("#")[2]
        if reply.error not in CURRENT["transient_errors"] and (reply.status < 500 or waited_s > 0.5):
            break
    reply.message = reply.body.get("message") or reply.body.get("Message") or ""
    reply.crc32 = str(zlib.crc32(reply.content))
    if operation == "CreateBackup":  # the clean-up listens
        ddb.meta.events.emit("after-call.dynamodb.CreateBackup", parsed=reply.body, http_response=None, context={})
    return reply


def sender(ddb: Client, operation: str) -> Any:
    """A stand-in for a method of boto3, for fields that boto3 does not know."""

    def call(**request: Any) -> Any:
        reply = send(ddb, operation, request)
        if reply.status != 200:
            error = {"Code": reply.error, "Message": reply.message}
            raise ClientError({"Error": error, "ResponseMetadata": {"HTTPStatusCode": reply.status}}, operation)
        return reply.body

    return call


@pytest.fixture
def prefix(request: pytest.FixtureRequest) -> str:
    """How the names of everything that the test creates begin. Every client needs it, so it also applies SETTINGS."""
    CURRENT.update(DEFAULTS | getattr(request.module, "SETTINGS", {}))
    UNPREFIXED.clear()
    return "test-" + uuid.uuid4().hex[:12]


@pytest.fixture
def ddb(prefix: str) -> Iterator[Client]:
    """The client for DynamoDB."""
    yield from with_clean_up(client("dynamodb"), prefix)


@pytest.fixture
def other_region_ddb(ddb: Client, prefix: str) -> Iterator[Client]:
    """The client for DynamoDB in another region."""
    yield from with_clean_up(client("dynamodb", region_name=other_region(ddb)), prefix)


@pytest.fixture
def other_account_ddb(prefix: str) -> Iterator[Client]:
    """The client for DynamoDB in another account. Emulators read the access key as the account's number."""
    if endpoint() == "aws":
        pytest.skip("this test needs a second account")
    yield from with_clean_up(client("dynamodb", aws_access_key_id="444455556666"), prefix)


@pytest.fixture
def s3(prefix: str) -> Iterator[Client]:
    """The client for S3. Afterwards, the test's buckets are deleted."""
    s3, left = client("s3"), {}
    yield s3
    for bucket in (it["Name"] for it in s3.list_buckets()["Buckets"] if it["Name"].startswith(prefix)):
        try:
            response_of(s3.delete_bucket_policy, Bucket=bucket)
            for key in object_keys(s3, bucket):
                s3.delete_object(Bucket=bucket, Key=key)
            s3.delete_bucket(Bucket=bucket)
        except ClientError as error:
            left[bucket] = str(error)
    assert not left, f"could not delete {left}"


def with_clean_up(ddb: Client, prefix: str) -> Iterator[Client]:
    """Yields the client. Afterwards, deletes what the test has created, once that is no longer in use."""
    backups: list[Any] = []
    ddb.meta.events.register("after-call.dynamodb.CreateBackup", lambda parsed, **_: backups.append(parsed))
    yield ddb
    if CURRENT["lists_backups"]:
        listed = ddb.get_paginator("list_backups").paginate().search("BackupSummaries")
        backups += [{"BackupDetails": it} for it in listed if it["TableName"].startswith(prefix)]
    for _ in polls():
        responses = {}
        for arn in (it["BackupDetails"]["BackupArn"] for it in backups if "BackupArn" in it.get("BackupDetails", {})):
            responses[arn] = response_of(ddb.delete_backup, BackupArn=arn)
        names = ddb.get_paginator("list_tables").paginate().search("TableNames")
        tables = [it for it in names if str(it).startswith(prefix)]
        tables += [it for it in UNPREFIXED if "Table" in response_of(ddb.describe_table, TableName=it)]
        for table in tables:
            off = {"PointInTimeRecoveryEnabled": False}  # or the deletion leaves a SYSTEM backup
            response_of(ddb.update_continuous_backups, TableName=table, PointInTimeRecoverySpecification=off)
            responses[table] = response_of(ddb.delete_table, TableName=table)
            if responses[table].get("Error", {}).get("Code") == "ValidationException":
                response = response_of(ddb.update_table, TableName=table, DeletionProtectionEnabled=False)
                responses[table] = response if "Error" in response else {"Error": {"Code": "ResourceInUseException"}}
        left = {k: v["Error"] for k, v in responses.items() if "Error" in v and "NotFound" not in v["Error"]["Code"]}
        if not any(re.search("InUse|Exceeded|Throttl", it["Code"]) for it in left.values()):
            break
    assert not left, f"could not delete {left}"


def endpoint() -> str:
    """The emulator's URL, or "aws". There is no default, so that nothing reaches AWS by accident."""
    return os.environ.get("DYNAMODB_ENDPOINT") or pytest.fail("set DYNAMODB_ENDPOINT to the URL of your emulator")


def client(service: str, **overrides: str) -> Client:
    """A client that leaves validation to the service. Only AWS, or AWS_ENDPOINT_URL, gets your own keys."""
    env = dict(os.environ) if os.environ.get("AWS_ENDPOINT_URL") == endpoint() else {}
    emulator = {
        "endpoint_url": endpoint(),
        "region_name": "us-east-1",
        "aws_access_key_id": env.get("AWS_ACCESS_KEY_ID", "111122223333"),
        "aws_secret_access_key": env.get("AWS_SECRET_ACCESS_KEY", "dummy"),
    }
    if service == "s3":
        emulator["endpoint_url"] = os.environ.get("S3_ENDPOINT", endpoint())
    # In the legacy mode, boto3 gives up on a broken connection before it asks `retry`.
    retries = {"mode": "standard", "total_max_attempts": 1}
    session, config = boto3.Session(), Config(parameter_validation=False, retries=retries)
    config.s3 = {"addressing_style": "path"}
    if CURRENT["raw_times"]:
        parsers = session._session.get_component("response_parser_factory")
        parsers.set_parser_defaults(timestamp_parser=lambda it: it)
    result = session.client(service, config=config, **({} if endpoint() == "aws" else emulator) | overrides)
    result.meta.events.register("needs-retry", retry)
    return result


def retry(response: Any, **event: Any) -> int | None:
    """Makes boto3 repeat a request: for minutes after a transient error, and five times after a server error."""
    status, code = (response[0].status_code, response[1].get("Error", {}).get("Code")) if response else (500, "")
    reasons = event["request_dict"]["context"].setdefault("reasons", [])
    reasons.append(code)
    is_transient = code in CURRENT["transient_errors"]
    if reasons.count(code) > (24 if is_transient else 12 if status == 503 else 5 if status >= 500 else 0):
        return None
    wait(min(0.025 * 2 ** reasons.count(code), 60))
    return 0


def attempts(within_s: float) -> Iterator[Any]:
    """Repeats a `with` block until it passes. Once the time is up, its failure counts."""
    passes = []

    @contextlib.contextmanager
    def tolerant() -> Iterator[None]:
        with contextlib.suppress(AssertionError, LookupError, ClientError):
            yield
            passes.append(True)

    for _ in polls(within_s):
        yield tolerant()
        if passes:
            return
    yield contextlib.nullcontext()


def polls(within_s: float = 4 * 3600) -> Iterator[float]:
    """Yields the seconds waited so far, with growing pauses, until the time is up."""
    if CURRENT["gives_up_early"]:
        within_s = patience(within_s, min(within_s, 5))
    waited_s = 0.0
    yield waited_s
    while waited_s < within_s:
        wait(pause_s := min(0.1 + waited_s / 2, 60, within_s - waited_s))
        yield (waited_s := waited_s + pause_s)


def margin(full_s: float, short_s: float = 0) -> None:
    """Lets time pass for DynamoDB's tolerances. An emulator needs less."""
    wait(patience(full_s, short_s))


def patience(full_s: float, short_s: float = 2) -> float:
    """A time that only a service with DynamoDB's delays needs in full."""
    if has_full_waits():
        return full_s
    print(f"allowing {short_s} s instead of {full_s} s; for a slow service, set DYNAMODB_WAITS=full")
    return short_s


def has_full_waits() -> bool:
    """Whether DYNAMODB_WAITS is "full". That is the default only on AWS, and with a movable clock."""
    return os.environ.get("DYNAMODB_WAITS", "full" if endpoint() == "aws" or movable_clock() else "short") == "full"


def now() -> float:
    """The service's time, in epoch seconds."""
    return round(movable_clock() or time.time(), 3)


def wait(seconds: float) -> None:
    """Lets time pass. If your emulator has a fake clock, advance it here, and read it in `movable_clock`."""
    if movable_clock():
        urllib.request.urlopen(endpoint().rstrip("/") + "/_lookback/clock", b'{"advance_s": %f}' % seconds).close()
        seconds = 0.02  # for work in the background
    time.sleep(seconds)


def movable_clock() -> float | None:
    """The emulator's time, if it has Lookback's clock endpoint."""
    with contextlib.suppress(OSError, ValueError, LookupError, TypeError):
        return float(json.load(urllib.request.urlopen(endpoint().rstrip("/") + "/_lookback/clock", timeout=60))["now"])
    return None
