"""The helpers of written tests with faults. A folder of tests gets them at the end of `helpers.py`, in one file."""

import contextlib
import functools
import http.client
import json
import os
import re
import time
import urllib.parse
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from helpers import (
    CURRENT,
    Client,
    client,
    endpoint,
    now,
    optional,
    polls,
    response_of,
    retry,
    together,
    wait,
    wait_for_table,
)


def with_lost_response(call: Any, *arguments: Any, **request: Any) -> Any:
    """Sends a request twice, as a client does that has not got the first response."""
    return send_again(functools.partial(call, *arguments, **request), call(*arguments, **request))


def with_duplicate(call: Any, *arguments: Any, **request: Any) -> Any:
    """Sends two copies of a request at the same instant, and a third if both are rejected."""
    once = functools.partial(call, *arguments, **request)
    responses: list[Any] = []
    together(*[lambda: responses.append(response_of(once) or {})] * 2)
    accepted = [it for it in responses if "Error" not in it]
    assert len({job_arn(it) for it in accepted}) < 2, "the duplicate has started a second job"
    return accepted[0] if accepted else send_again(once)


def with_lost_request(ddb: Client, call: Any, *arguments: Any, **request: Any) -> Any:
    """Sends half of a request, closes the connection, and then sends all of it."""
    cut_first_try(ddb, 0.5)
    return call(*arguments, **request)


def with_disconnect(ddb: Client, call: Any, *arguments: Any, **request: Any) -> Any:
    """Sends a request, closes the connection before the response, and then sends it again."""
    cut_first_try(ddb, 1)
    response = send_again(functools.partial(call, *arguments, **request))
    if not response and "TableCreationParameters" in request:
        table = ddb.describe_table(TableName=request["TableCreationParameters"]["TableName"])["Table"]
        imports = ddb.list_imports(TableArn=table["TableArn"])["ImportSummaryList"]
        response = {"ImportTableDescription": max(imports, key=lambda it: it.get("StartTime", 0))}
    return response


def cut_first_try(ddb: Client, share: float) -> None:
    """Before boto3 sends its next request, sends this share of it on a connection that is closed at once."""

    def send_and_close(request: Any, **_: Any) -> None:
        ddb.meta.events.unregister("before-send", send_and_close)
        url = urllib.parse.urlsplit(request.url)
        connect = http.client.HTTPSConnection if url.scheme == "https" else http.client.HTTPConnection
        with contextlib.closing(connect(url.netloc, timeout=60)) as link:
            link.request("POST", url.path, request.body[: int(share * len(request.body))], dict(request.headers))
        time.sleep(0.05)

    ddb.meta.events.register("before-send", send_and_close)


def send_again(call: Any, first: Any = None) -> Any:
    """The response to the retry of a request, or the first one if the retry is rejected for that."""
    response = response_of(call) or {}
    if response.get("Error", {}).get("Code") in CURRENT["repetition_errors"]:
        return first
    assert "Error" not in response, response["Error"]
    assert not first or job_arn(response) == job_arn(first), "the retry has started a second job"
    return response


def job_arn(response: Any) -> Any:
    """The ARN of the export or import that a response describes."""
    export = optional(response, ["ExportDescription", "ExportArn"])
    return export or optional(response, ["ImportTableDescription", "ImportArn"])


def with_restart(ddb: Client, signal: str, call: Any, *arguments: Any, **request: Any) -> Any:
    """Restarts the emulator during a job, which may then fail or vanish. If it does, starts it again."""
    first = call(*arguments, **request)
    if CURRENT["items_before_restart"]:
        for _ in range(300 if "ImportTableDescription" in first else 0):
            job = describe_job(ddb, first)
            count = optional(job, ["ImportTableDescription", "ProcessedItemCount"]) or 0
            if not in_progress(job) or count >= CURRENT["items_before_restart"]:
                break
            time.sleep(0.01)
    restart(ddb, signal)
    end = wait_for_end(lambda: describe_job(ddb, first))
    is_complete = end and not {"FAILED", "CANCELLED", "DELETED"} & set(end)
    is_complete = is_complete and call.__name__ not in ("update_table", "delete_table")
    if is_complete or not in_progress(first):
        return first
    if table := request.get("TableCreationParameters", {}).get("TableName"):
        wait_for_end(lambda: response_of(ddb.describe_table, TableName=table))
        response_of(ddb.delete_table, TableName=table)
        wait_for_table(ddb, table, "GONE")
    request |= {"ClientToken": request["ClientToken"] + "2"} if "ClientToken" in request else {}
    return send_again(functools.partial(call, *arguments, **request)) or first


def describe_job(ddb: Client, response: Any) -> Any:
    """Describes what the request of this response has started."""
    if "BackupDetails" in response:
        return response_of(ddb.describe_backup, BackupArn=response["BackupDetails"]["BackupArn"])
    if "ExportDescription" in response:
        return response_of(ddb.describe_export, ExportArn=response["ExportDescription"]["ExportArn"])
    if "ImportTableDescription" in response:
        return response_of(ddb.describe_import, ImportArn=response["ImportTableDescription"]["ImportArn"])
    return response_of(ddb.describe_table, TableName=response["TableDescription"]["TableName"])


def statuses(response: Any) -> list[str]:
    """The values of all fields such as TableStatus and IndexStatus."""
    return re.findall(r"Status\x22: \x22(\w+)", json.dumps(response, default=str))


def in_progress(response: Any) -> list[str]:
    """The statuses of a response that say that work goes on."""
    return [it for it in statuses(response) if it.endswith("ING") or it == "IN_PROGRESS"]


def wait_for_end(describe: Any) -> list[str]:
    """Waits until a description shows no work in progress, and returns its statuses. An error has none."""
    for _ in polls():
        if not in_progress(response := describe()):
            break
    assert not in_progress(response), f"the work stays {in_progress(response)}"
    return statuses(response)


def in_any_order(value: Any) -> Any:
    """A form of a description in which neither the order of a list matters, nor whether an empty value is there."""
    return sorted(value, key=repr) if isinstance(value, list) and value else value or None


def restart_under_writes(ddb: Client, signal: str, table: str, items_per_write: int = 1) -> tuple[Any, Any]:
    """Restarts the emulator while 16 clients add items. Returns those of each write, and all acknowledged ones."""
    definitions = ddb.describe_table(TableName=table)["Table"]["AttributeDefinitions"]
    keys = {it["AttributeName"]: it["AttributeType"] for it in definitions}
    sent: list[Any] = []
    acknowledged: list[Any] = []
    numbers, impatient = list(range(10_000)), client("dynamodb")
    impatient.meta.events.unregister("needs-retry", retry)

    def write() -> None:
        with contextlib.suppress(Exception):
            while True:
                number = numbers.pop()
                texts = [str(2 * number + it) for it in range(items_per_write)]
                values = [{"S": it, "N": it, "B": it.encode()} for it in texts]
                items = [{name: {kind: it[kind]} for name, kind in keys.items()} for it in values]
                sent.append(items)
                puts = [{"Put": {"TableName": table, "Item": it}} for it in items]
                if items_per_write > 1:
                    impatient.transact_write_items(TransactItems=puts)
                else:
                    impatient.put_item(**puts[0]["Put"])
                acknowledged.extend(items)

    with ThreadPoolExecutor(16) as pool:
        writers = [pool.submit(write) for _ in range(16)]
        while len(acknowledged) < 100 and not all(it.done() for it in writers):
            time.sleep(0.01)
        try:
            restart(ddb, signal)
        finally:
            numbers.clear()
    assert acknowledged, "no write was acknowledged"
    return sent, acknowledged


def require_restarts() -> None:
    """Skips the test unless it can restart the emulator."""
    if endpoint() == "aws" or not os.environ.get("DYNAMODB_RESTART"):
        pytest.skip("set DYNAMODB_RESTART to a command that stops the emulator by `kill -$SIGNAL`, and starts it again")


def restart(ddb: Client, signal: str) -> None:
    """Stops the emulator by a signal, starts it again, and waits until it answers."""
    before_s = now()
    if os.system(f"export SIGNAL={signal}; " + os.environ["DYNAMODB_RESTART"]):
        pytest.fail("the command in DYNAMODB_RESTART has failed")
    for _ in range(100):
        with contextlib.suppress(Exception):
            ddb.list_tables()
            return wait(max(0, before_s - now()))  # a fake clock may begin again
    pytest.fail("the emulator does not answer after its restart")
