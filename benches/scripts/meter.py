"""Services whose CPU time is noted for each request: the server, the model in process, and emulators. Linux only."""

import base64
import hashlib
import http.client
import json
import os
import re
import signal
import socket
import time
from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from subprocess import DEVNULL, PIPE, Popen, check_output
from typing import Any
from urllib.parse import parse_qs, quote, urlencode, urlsplit

from server import AUTHORIZATION, ENVIRONMENT, with_token

ROOT = Path(__file__).resolve().parents[2]
ROUTES: dict[str, dict[str, str]] = json.loads((ROOT / "corpus/api/routes.json").read_text())
# The longest that an emulator takes to create a table.
EMULATOR_WAIT_S = 0.03
START_S_MAX = 60
# Linux adds to the CPU time of another process only once that has stopped running.
SETTLING_S = 0.001


class Refused(str):
    """Stands for the response to a request that a service lacks, and for each of its members."""

    def __getitem__(self, _: Any) -> "Refused":
        """Return itself, so that a tour goes on. The requests that need it are refused too."""
        return self


REFUSED = Refused("refused")


def resident_bytes(pid: int) -> int:
    """The resident memory of a process, without its code."""
    return 1024 * int(re.findall(r"RssAnon:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())[0])


class Meter(ABC):
    """Sends requests, and notes the CPU time of each under its name. Words after the first tell its uses apart."""

    def __init__(self, pids: list[int]) -> None:
        """Measure these processes."""
        self.pids = pids
        # Whether the figures are wanted, which makes each request take longer.
        self.is_timing = False
        self.cpu_us: dict[str, list[float]] = defaultdict(list)

    def resident_bytes(self) -> int:
        """The service's resident memory."""
        return sum(map(resident_bytes, self.pids))

    @abstractmethod
    def dynamodb(self, name: str, **members: Any) -> Any:
        """Call an operation of DynamoDB."""

    @abstractmethod
    def backup(self, name: str, **members: Any) -> Any:
        """Call an operation of AWS Backup. The members that belong into its path come first."""

    @abstractmethod
    def s3(self, name: str, request: str, body: str = "", **headers: str) -> str:
        """Send a request such as `GET /bucket/key` to S3."""

    @abstractmethod
    def wait(self, seconds: int, name: str = "the clock") -> float:
        """Let time pass, which also does the work that becomes due. Return the new time."""

    def count_towards(self, request: str, name: str) -> None:
        """Add the CPU time of the last call of this name to that of the request whose work it has done."""
        time_us = sum(self.cpu_us.pop(name, []))
        if self.cpu_us.get(request):
            self.cpu_us[request][-1] += time_us

    def finish(self, request: str) -> None:
        """Wait for the work that the last request of this name has started."""
        self.wait(3600, "work")
        self.count_towards(request, "work")


class Server(Meter):
    """The reference server, with a clock that stands still. Each request has to succeed."""

    def __init__(self, address: str, pids: list[int]) -> None:
        """Connect to the server that has these processes."""
        super().__init__(pids)
        self.connection = http.client.HTTPConnection(address)

    def total_cpu_us(self) -> float:
        """The CPU time of all the server's threads. These are the ids that `clock_getcpuclockid` would give."""
        return sum(time.clock_gettime((~pid << 3) | 2) for pid in self.pids) * 1e6

    def refuse(self, name: str, answer: bytes) -> Refused:
        """Deal with an error."""
        raise RuntimeError(f"{name}: {answer!r}")

    def send(self, name: str, request: str, body: str, service: str, headers: dict[str, str]) -> str:
        """Return the body of the response."""
        method, path = request.split()
        signature = AUTHORIZATION.replace("dynamodb", service) + "0" * 63
        headers = {"Authorization": signature, "X-Amz-Date": time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()), **headers}
        before_us = self.total_cpu_us()
        self.connection.request(method, path, body.encode(), headers)
        response = self.connection.getresponse()
        answer = response.read()
        if self.is_timing:
            time.sleep(SETTLING_S)
        if response.status >= http.client.MULTIPLE_CHOICES:
            return self.refuse(name, answer)
        self.cpu_us[name].append(self.total_cpu_us() - before_us)
        return answer.decode()

    def dynamodb(self, name: str, **members: Any) -> Any:
        """See `Meter`."""
        members = with_token(name.split()[0], members)
        headers = {"Content-Type": "application/x-amz-json-1.0", "X-Amz-Target": f"DynamoDB_20120810.{name.split()[0]}"}
        return parsed(self.send(name, "POST /", json.dumps(members), "dynamodb", headers))

    def backup(self, name: str, **members: Any) -> Any:
        """See `Meter`."""
        route, body = ROUTES["backup"][name.split()[0]], ""
        for member in list(members)[: route.count("*")]:
            route = route.replace("*", quote(members.pop(member), safe=""), 1)
        if route.startswith(("PUT", "POST")):
            body = json.dumps(members)
        elif members:
            # A filter such as ByState is the parameter `state`.
            names = {it: it.removeprefix("By") for it in members}
            route += "?" + urlencode({short[0].lower() + short[1:]: members[it] for it, short in names.items()})
        return parsed(self.send(f"AWS Backup {name}", route, body, "backup", {"Content-Type": "application/json"}))

    def s3(self, name: str, request: str, body: str = "", **headers: str) -> str:
        """See `Meter`."""
        headers = {header.replace("_", "-"): value for header, value in headers.items()}
        headers["x-amz-content-sha256"] = "UNSIGNED-PAYLOAD"
        if body:
            headers["Content-MD5"] = base64.b64encode(hashlib.md5(body.encode()).digest()).decode()
            headers["Content-Type"] = "application/octet-stream"
        return self.send(f"S3 {name}", request, body, "s3", headers)

    def wait(self, seconds: int, name: str = "the clock") -> float:
        """See `Meter`."""
        body = json.dumps({"advance_s": seconds})
        return float(parsed(self.send(name, "POST /_lookback/clock", body, "dynamodb", {}))["now"])


class Emulator(Server):
    """An emulator on the real clock. What it refuses is not measured."""

    def __init__(self, address: str, pids: list[int]) -> None:
        """Find out which services it has. Without that, its page of health would count as the response to any GET."""
        super().__init__(address, pids)
        self.lacking: set[str] = set()
        if self.s3("CreateBucket", "PUT /probe") is REFUSED:
            self.lacking.add("s3")
        if self.backup("CreateBackupVault", BackupVaultName="probe") is REFUSED:
            self.lacking.add("backup")

    def send(self, name: str, request: str, body: str, service: str, headers: dict[str, str]) -> str:
        """See `Server`."""
        return REFUSED if service in self.lacking else super().send(name, request, body, service, headers)

    def refuse(self, name: str, answer: bytes) -> Refused:
        """Go on, with a new connection: some close theirs if they have not read the body."""
        self.connection.close()
        return REFUSED

    def wait(self, seconds: int, name: str = "the clock") -> float:
        """Wait until it is idle. Emulators do their work at once."""
        first_us = self.total_cpu_us()
        while True:
            before_us = self.total_cpu_us()
            time.sleep(EMULATOR_WAIT_S)
            if self.total_cpu_us() - before_us < EMULATOR_WAIT_S * 1e6 / 10:
                break
        if name != "the clock":
            self.cpu_us[name].append(self.total_cpu_us() - first_us)
        return time.time()


class InProcess(Meter):
    """The model, called by the program `in_process`. Each request has to succeed, but it has only a few of S3."""

    S3 = ("CreateBucket", "DeleteBucket", "PutObject", "GetObject", "DeleteObject", "ListObjects")

    def __init__(self, process: Popen[str]) -> None:
        """Use the pipes of this process."""
        super().__init__([process.pid])
        self.process = process

    def act(self, name: str, *words: str) -> str:
        """Return the response."""
        print(json.dumps(words), file=self.process.stdin, flush=True)
        result = json.loads(next(iter(self.process.stdout or [])))
        if "error" in result:
            raise RuntimeError(f"{name}: {result['error']}")
        self.cpu_us[name].append(result["cpu_ns"] / 1000)
        return str(result["response"])

    def dynamodb(self, name: str, **members: Any) -> Any:
        """See `Meter`."""
        members = with_token(name.split()[0], members)
        return parsed(self.act(name, "call", f"DynamoDB_20120810.{name.split()[0]}", json.dumps(members)))

    def backup(self, name: str, **members: Any) -> Any:
        """See `Meter`."""
        return parsed(self.act(f"AWS Backup {name}", "call", f"AWSBackup.{name.split()[0]}", json.dumps(members)))

    def s3(self, name: str, request: str, body: str = "", **headers: str) -> str:
        """See `Meter`."""
        if name not in self.S3:
            return REFUSED
        url = urlsplit(request.split()[1])
        bucket, _, key = url.path[1:].partition("/")
        return self.act(f"S3 {name}", name, bucket, parse_qs(url.query).get("prefix", [key])[0], body)

    def wait(self, seconds: int, name: str = "the clock") -> float:
        """See `Meter`."""
        return float(self.act(name, "wait", str(seconds)))


def parsed(response: str) -> Any:
    """The JSON of a response."""
    return response if response is REFUSED else json.loads(response or "{}")


def with_descendants(pid: int) -> list[int]:
    """A process, and all that it has started."""
    children = [int(it) for file in Path(f"/proc/{pid}/task").glob("*/children") for it in file.read_text().split()]
    return [pid, *(it for child in children for it in with_descendants(child))]


@contextmanager
def server(program: str, *options: str) -> Iterator[Server]:
    """Run the reference server."""
    command = [program, "serve", "--port", "0", "--until-eof", "--clock", "manual", *options]
    with Popen(command, stdin=PIPE, stdout=PIPE, stderr=DEVNULL, text=True, env=ENVIRONMENT) as process:
        try:
            yield Server(re.findall(r"http://([\d.:]+)", next(iter(process.stdout or [])))[0], [process.pid])
        finally:
            process.kill()


@contextmanager
def in_process(program: str) -> Iterator[Meter]:
    """Run the model in the program `in_process`."""
    with Popen([program], stdin=PIPE, stdout=PIPE, text=True) as process:
        yield InProcess(process)


@contextmanager
def emulator(name: str) -> Iterator[Meter]:
    """Install and run an emulator of `conformance/peers/peer`."""
    command = check_output([ROOT / "conformance/peers/peer", "command", name], text=True)
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    command = command.replace("{port}", str(port))
    # The others take the account of the tour's ARNs from the access key.
    environment = {**os.environ, **ENVIRONMENT, "MOTO_ACCOUNT_ID": "111122223333"}
    with Popen(command, shell=True, stdout=DEVNULL, stderr=DEVNULL, env=environment, start_new_session=True) as process:
        try:
            deadline = time.monotonic() + START_S_MAX
            while not is_listening(port):
                if time.monotonic() > deadline:
                    raise RuntimeError(f"{name} does not start: {command}")
                time.sleep(0.1)
            yield Emulator(f"127.0.0.1:{port}", with_descendants(process.pid))
        finally:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGTERM)


def is_listening(port: int) -> bool:
    """Whether a port of this machine accepts connections."""
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0
