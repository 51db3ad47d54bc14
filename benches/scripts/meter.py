"""A reference server whose CPU time is noted for each request. Linux only."""

import http.client
import json
import re
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from subprocess import DEVNULL, PIPE, Popen
from typing import Any

from server import AUTHORIZATION, ENVIRONMENT


class Meter:
    """Sends requests that have to succeed, and notes the server's CPU time under the name of each."""

    def __init__(self, address: str, pid: int) -> None:
        """Connect to the server that has this process id."""
        self.connection = http.client.HTTPConnection(address)
        self.pid = pid
        self.cpu_us: dict[str, list[float]] = defaultdict(list)

    def total_cpu_us(self) -> float:
        """The CPU time of all the server's threads. This is the id that `clock_getcpuclockid` would give."""
        return time.clock_gettime((~self.pid << 3) | 2) * 1e6

    def resident_bytes(self) -> int:
        """The server's resident memory."""
        return 1024 * int(re.findall(r"VmRSS:\s+(\d+)", Path(f"/proc/{self.pid}/status").read_text())[0])

    def send(self, name: str, method: str, path: str, body: bytes, headers: dict[str, str]) -> bytes:
        """Return the body of the response."""
        before_us = self.total_cpu_us()
        self.connection.request(method, path, body, {"X-Amz-Date": "20270101T000000Z", **headers})
        response = self.connection.getresponse()
        answer = response.read()
        self.cpu_us[name].append(self.total_cpu_us() - before_us)
        if response.status >= http.client.MULTIPLE_CHOICES:
            raise RuntimeError(f"{name}: {answer!r}")
        return answer

    def call(self, name: str, target: str, members: dict[str, Any]) -> Any:
        """Call an operation of DynamoDB or AWS Backup. Words after the first of `name` tell its uses apart."""
        headers = {
            "Authorization": AUTHORIZATION,
            "Content-Type": "application/x-amz-json-1.0",
            "X-Amz-Target": target,
        }
        return json.loads(self.send(name, "POST", "/", json.dumps(members).encode(), headers) or "{}")

    def dynamodb(self, name: str, **members: Any) -> Any:
        """Call the operation of DynamoDB with which `name` begins."""
        return self.call(name, f"DynamoDB_20120810.{name.split()[0]}", members)

    def backup(self, name: str, **members: Any) -> Any:
        """Call the operation of AWS Backup with which `name` begins."""
        return self.call(f"AWS Backup {name}", f"AWSBackup.{name.split()[0]}", members)

    def s3(self, name: str, request: str, body: str = "", **headers: str) -> str:
        """Send a request such as `GET /bucket/key` to S3."""
        method, path = request.split()
        headers = {header.replace("_", "-"): value for header, value in headers.items()}
        headers["Authorization"] = AUTHORIZATION.replace("dynamodb", "s3") + "0" * 63
        headers["x-amz-content-sha256"] = "UNSIGNED-PAYLOAD"
        return self.send(f"S3 {name}", method, path, body.encode(), headers).decode()

    def wait(self, seconds: int, name: str = "the clock") -> float:
        """Advance the clock, which also does the work that becomes due. Return the new time."""
        body = json.dumps({"advance_s": seconds}).encode()
        return float(json.loads(self.send(name, "POST", "/_lookback/clock", body, {}))["now"])


@contextmanager
def metered(program: str) -> Iterator[Meter]:
    """Run a server whose clock stands still."""
    command = [program, "serve", "--port", "0", "--until-eof", "--clock", "manual"]
    with Popen(command, stdin=PIPE, stdout=PIPE, stderr=DEVNULL, text=True, env=ENVIRONMENT) as server:
        try:
            yield Meter(re.findall(r"http://([\d.:]+)", next(iter(server.stdout or [])))[0], server.pid)
        finally:
            server.kill()
