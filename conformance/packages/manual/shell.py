"""Runs the commands of a page in an empty folder, and judges how they end.

A command is changed only in these ways, and printed as it is run:

- a URL with a fixed port becomes that of a server which the test has started, and such a server gets `--port 0`;
- `lookback … --aws` and `verify-export` get `--endpoint`, and `aws` gets `--endpoint-url`;
- the test replaces placeholders (`replace`), and sets `options`, mostly to shorten the work or to fix a seed.
"""

from __future__ import annotations

import os
import re
import shlex
import signal
import socketserver
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

from . import guard
from .pages import ROOT, Part, Wrong, require, shows

if TYPE_CHECKING:
    from lookback_dynamodb import Server

ACCOUNT = "111122223333"
PEERS = Path(os.environ.get("PEERS_DIR", ROOT / ".peers")).resolve()
TIMEOUT_S = 600
# For `varying`: a number that is a word of its own.
FIGURES = r" *(?<![\w.-])\+?\d[\d,.]*(?![\w-])"


def environment(endpoint: str) -> dict[str, str]:
    """Return this process's variables, with this Python's programs first, and with `endpoint` in place of AWS."""
    # Where CI is set, Lookback wraps its lines for a log, and the pages show them unwrapped.
    return {name: value for name, value in os.environ.items() if not name.startswith("AWS_") and name != "CI"} | {
        "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}",
        "AWS_ENDPOINT_URL": endpoint,
        "AWS_ACCESS_KEY_ID": ACCOUNT,
        "AWS_SECRET_ACCESS_KEY": "dummy",
        "AWS_EC2_METADATA_DISABLED": "true",
    }


def wait_until(holds: Callable[[], object], what: str) -> None:
    """Poll a condition until it holds."""
    deadline_s = time.monotonic() + TIMEOUT_S
    while not holds():
        require(time.monotonic() < deadline_s, f"timed out waiting for {what}")
        time.sleep(0.02)


class Shell:
    """A folder, its servers, and a shell that keeps exported variables and functions from one command to the next."""

    def __init__(self, folder: Path, stack: ExitStack) -> None:
        """Use an empty folder. `stack` stops all that is started."""
        self.folder, self.stack = folder, stack
        self.own = guard.Own(str(folder))
        self.used: set[Part] = set()
        self.log: list[str] = []
        self.strays: list[bytes] = []
        self._replacements: dict[str, str] = {}
        self._endpoint = ""
        self._state = self.write(".state", "")
        # A request that misses its server, directly or through a proxy, ends here and fails the test.
        trap = f"http://127.0.0.1:{self.listen(lambda client: self.strays.append(client.recv(200)))}"
        kept = ("PATH", "PEERS_DIR", "AWS_")
        self._environment = {name: value for name, value in environment(trap).items() if name.startswith(kept)}
        self._environment |= dict.fromkeys(["ENDPOINT", "HTTP_PROXY", "HTTPS_PROXY", "http_proxy", "https_proxy"], trap)
        self._environment |= dict.fromkeys(["NO_PROXY", "no_proxy"], "127.0.0.1")
        self._environment |= {"HOME": str(folder), "PGHOST": str(folder), "AWS_DEFAULT_REGION": "us-east-1"}
        # ministack would listen on every interface, and stop the containers of other instances.
        self._environment |= {"BIND_HOST": "127.0.0.1", "DOCKER_HOST": f"unix://{folder}/no-docker"}
        self._environment["PATH"] = f"{folder}/bin{os.pathsep}{self._environment['PATH']}"

    def listen(self, respond: Callable[[Any], object]) -> int:
        """Give each connection to a free port of 127.0.0.1 to a function, and return the port."""

        class Handler(socketserver.BaseRequestHandler):
            def handle(self) -> None:
                respond(self.request)

        server = self.stack.enter_context(socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler))
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, args=[0.05], daemon=True).start()
        self.stack.callback(server.shutdown)
        return server.server_address[1]

    def write(self, name: str, content: Part | str) -> Path:
        """Write a file."""
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(self.text(content), encoding="utf-8")
        return path

    def read(self, name: str) -> str:
        """Read a file."""
        return (self.folder / name).read_text(encoding="utf-8")

    def text(self, part: Part | str) -> str:
        """Return a part's text, and note that it has been used."""
        if isinstance(part, str):
            return part
        self.used.add(part)
        return part.text

    def script(self, name: str, content: str) -> None:
        """Write a file that commands may run. The caller answers for what it contacts."""
        self.write(name, content).chmod(0o755)
        self.own.programs.add(name.removeprefix("bin/"))

    def emulator(self, name: str, options: str = "") -> None:
        """Provide the reader's emulator: a reference server with these options, on the port of its second argument."""
        self.script(name, f'#!/bin/sh\nexec lookback serve --port "$2" {options}\n')

    def peer(self, name: str, program: str) -> None:
        """Put the program of an installed emulator on the PATH."""
        self.script(f"bin/{program}", f'#!/bin/sh\nSERVICES=dynamodb,s3 exec "{PEERS}/{name}/bin/{program}" "$@"\n')

    def pytest(self, name: str, code: str) -> None:
        """Provide the command `pytest`, and a file of tests for it."""
        self.script("bin/pytest", '#!/bin/sh\nexec python -m pytest "$@"\n')
        self.write(name, code)

    def link(self, name: str) -> None:
        """Show a folder of the checkout here."""
        (self.folder / name).symlink_to(ROOT / name)

    def replace(self, old: str, new: str) -> None:
        """Replace a placeholder in all later commands."""
        self._replacements[old] = new

    def export(self, **variables: str) -> None:
        """Set variables for all later commands."""
        with self._state.open("a", encoding="utf-8") as state:
            state.writelines(f"export {name}={shlex.quote(value)}\n" for name, value in variables.items())

    def hold(self, url: str, port: int) -> None:
        """Let a server of this test take the place of a port that the page names."""
        self.own.urls.add(url)
        self.replace(f"{url.rpartition(':')[0]}:{port}", url)

    def serve(self, page_port: int = 8000, **options: Any) -> Server:
        """Start a reference server. By default, its clock runs as that of `lookback serve`."""
        # The check of the claims has to work without the wheel.
        from lookback_dynamodb import Server

        defaults: dict[str, Any] = {"clock": "real"}
        server = self.stack.enter_context(Server(**defaults | options))
        self.hold(server.endpoint_url, page_port)
        return server

    def serve_as_aws(self, region: str = "us-east-1", **options: Any) -> Server:
        """Start the stand-in for AWS, whose clock jumps when it is polled."""
        server = self.serve(region=region, **{"clock": "auto", **options})
        self._endpoint = server.endpoint_url
        self.export(AWS_ENDPOINT_URL=self._endpoint, AWS_DEFAULT_REGION=region)
        self.script("bin/aws", f'#!/bin/sh\nexec "{PEERS}/clients/bin/aws" "$@" --endpoint-url {self._endpoint}\n')
        return server

    def command(self, part: Part | str, options: str = "") -> str:
        """Return a command as it is run, unless the guard rejects it."""
        command = self.text(part)
        for old, new in self._replacements.items():
            command = re.sub(rf"{re.escape(old)}(?!\w)", new, command)
        if self._endpoint and re.search(r"^lookback (verify-export|.* --aws)\b", command):
            options += f" --endpoint {self._endpoint}"
        for name, value in re.findall(r"(--\S+)( (?!--)\S+)?", options):
            command, count = re.subn(rf" {name} \S+", f" {name}{value}", command)
            if not count:
                command = re.sub(r"^lookback \S+", rf"\g<0> {name}{value}", command)
        guard.check(command, self.own)
        return command

    def _spawn(self, command: str, output: Path, typed: str = "") -> subprocess.Popen[bytes]:
        save = "trap '{ export -p; declare -f; } >~/.state' EXIT" if output.name == ".output" else ""
        with output.open("wb") as file, self.write(".typed", typed).open("rb") as keys:
            process = subprocess.Popen(
                ["bash", "-c", f". ~/.state\nset -eo pipefail\n{save}\n{command}"],
                cwd=self.folder,
                env=self._environment,
                stdin=keys,
                stdout=file,
                stderr=subprocess.STDOUT,
                start_new_session=True,
            )
        self.stack.callback(self.stop, process)
        return process

    def stop(self, process: subprocess.Popen[bytes], how: signal.Signals = signal.SIGTERM) -> None:
        """Stop a command that is still running, with its children."""
        if process.poll() is None:
            os.killpg(process.pid, how)
            with suppress(subprocess.TimeoutExpired):
                process.wait(10)
            self.stop(process, signal.SIGKILL)

    def begin(self, part: Part | str, options: str = "") -> tuple[subprocess.Popen[bytes], str]:
        """Start a command in the background, and return it with the name of the file that gets its output."""
        command = self.command(part, options)
        self.log.append(f"in the background: {command}")
        output = f".output-{len(self.log)}"
        return self._spawn(command, self.folder / output), output

    def start(self, part: Part | str, port: int = 8000) -> str:
        """Start a server on a free port, in place of `port`, and return its URL."""
        process, output = self.begin(part, "--port 0")

        def urls() -> list[str]:
            require(process.poll() is None, f"{part}\nit has ended:\n{self.read(output)}")
            return re.findall(r"http://127\.0\.0\.1:\d+(?=\D)", self.read(output))

        wait_until(urls, f"the URL of {part}")
        self.hold(urls()[0], port)
        return urls()[0]

    def run(
        self,
        part: Part | str,
        status: int | tuple[int, ...],
        *printed: str,
        wrote: Sequence[str] = (),
        options: str = "",
        typed: str = "",
    ) -> str:
        """Run a command, and return its output. It has to end with the status, print each text and write each file."""
        command = self.command(part, options)
        for name in wrote:
            (self.folder / name).unlink(missing_ok=True)
        started_s, before = time.monotonic(), os.times()
        try:
            ended = self._spawn(command, self.folder / ".output", typed).wait(TIMEOUT_S)
        except subprocess.TimeoutExpired:
            raise Wrong(f"{command}\nhas not ended:\n{self.read('.output')}") from None
        cpu_s = sum(os.times()[2:4]) - sum(before[2:4])
        self.log.append(f"status {ended} after {time.monotonic() - started_s:.0f} s, {cpu_s:.1f} s of CPU: {command}")
        output, statuses = self.read(".output"), status if isinstance(status, tuple) else (status,)
        missing = [] if ended in statuses else [f"status {status}"]
        missing += [repr(text) for text in printed if not shows(output, text)]
        files = [self.folder / name for name in wrote]
        missing += [f"the file {it.name}" for it in files if not (it.is_file() and it.stat().st_size)]
        require(not missing, f"{part}\nexpected {', '.join(missing)}; it ended with {ended} and printed:\n{output}")
        return output

    def compare(self, output: str, sample: Part, varying: str = "") -> None:
        """Require that an output is as a page's sample shows it."""
        require(shows(output, self.text(sample), varying), f"{sample}\nthe real output is:\n{output}")
