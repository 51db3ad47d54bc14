"""A tiny service with tables and transactions, whose token lasts ten minutes: tokens.py PORT TRAIT..."""

import ctypes
import http.server
import json
import os
import sys
import time
from typing import Any

TRAITS = set(sys.argv[2:])
NOBODY = 65534
tables: dict[str, Any] = {}
totals: dict[str, int] = {}
tokens: dict[str, float] = {}


def wall_s() -> float:
    if "system-call" not in TRAITS:
        return time.time()
    # gettimeofday without the vDSO, so that a tracer has to write the result into this process.
    result = (ctypes.c_long * 2)()
    ctypes.CDLL(None).syscall(96, result, None)
    return result[0] + result[1] / 1e6


def transact(request: Any) -> None:
    now_s = 0 if "eternal-tokens" in TRAITS else time.monotonic() if "monotonic" in TRAITS else wall_s()
    token = request["ClientRequestToken"]
    if token not in tokens or now_s - tokens[token] >= 600:
        tokens[token] = now_s
        table = request["TransactItems"][0]["Update"]["TableName"]
        totals[table] = totals.get(table, 0) + 1


def answer(operation: str, request: Any) -> Any:
    name = request.get("TableName")
    if operation == "ListTables":
        return {"TableNames": sorted(tables)}
    if operation == "CreateTable":
        created = {} if "undated-tables" in TRAITS else {"CreationDateTime": wall_s()}
        tables[name] = {**request, **created, "TableStatus": "ACTIVE"}
        return {"TableDescription": tables[name]}
    if operation == "TransactWriteItems":
        transact(request)
        return {}
    if operation == "CreateBackup" and "backups" in TRAITS:
        return {"BackupDetails": {"BackupCreationDateTime": wall_s()}}
    if operation not in ("DescribeTable", "DeleteTable", "Scan", "GetItem"):
        return {"__type": "UnknownOperationException"}
    if name not in tables:
        return {"__type": "ResourceNotFoundException"}
    if operation == "DeleteTable":
        return {"TableDescription": tables.pop(name)}
    item = {"pk": {"S": "a"}, "v": {"N": str(totals.get(name))}}
    items = [item] if name in totals else []
    responses = {"DescribeTable": {"Table": tables[name]}, "GetItem": {"Item": item}}
    return responses.get(operation, {"Items": items, "Count": len(items)})


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])) or "{}")
        response = answer(self.headers.get("X-Amz-Target", "").rpartition(".")[2], request)
        if "own-key" in TRAITS and "Credential=alice/" not in self.headers.get("Authorization", ""):
            response = {"__type": "UnrecognizedClientException"}
        self.send_response_only(400 if "__type" in response else 200)
        if "date-header" in TRAITS:
            self.send_header("Date", self.date_time_string())
        self.end_headers()
        self.wfile.write(json.dumps(response).encode())

    def log_message(self, *_: Any) -> None:
        pass


server = http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Handler)
if "changes-user" in TRAITS:
    os.setuid(NOBODY)
if "forks" in TRAITS and os.fork():
    os.wait()
else:
    server.serve_forever()
