"""Starts and stops `lookback serve`."""

from __future__ import annotations

import ipaddress
import os
import shutil
import subprocess
import sysconfig
from collections.abc import Mapping
from datetime import datetime
from urllib.parse import urlsplit

REHEARSAL_VARIABLE = "LOOKBACK_REHEARSAL_ENDPOINT"


def program() -> str:
    """Return the path of the command `lookback` that belongs to this package."""
    name = "lookback.exe" if os.name == "nt" else "lookback"
    beside = os.path.join(sysconfig.get_path("scripts"), name)
    found = beside if os.path.isfile(beside) else shutil.which(name)
    if found is None:
        raise FileNotFoundError("the command `lookback` is neither beside this Python nor on the PATH")
    return found


def rehearsal_endpoint() -> str | None:
    """Return the URL of the server that `lookback rehearse` provides, if this process runs under it."""
    url = os.environ.get(REHEARSAL_VARIABLE)
    if not url:
        return None
    try:
        parts = urlsplit(url)
        host = parts.hostname or ""
        if parts.scheme == "http" and (host == "localhost" or ipaddress.ip_address(host).is_loopback):
            return url.rstrip("/")
    except ValueError:
        pass
    raise ValueError(f"{REHEARSAL_VARIABLE} is not a loopback URL: {url!r}; unset it, `lookback rehearse` sets it")


def _flags(options: Mapping[str, object]) -> list[str]:
    flags = []
    for name, value in options.items():
        flag = "--" + name.replace("_", "-")
        if value is True:
            flags.append(flag)
        elif value is not None and value is not False:
            flags.append(f"{flag}={int(value.timestamp()) if isinstance(value, datetime) else value}")
    return flags


class Process:
    """A running server. It also stops when this Python process ends."""

    def __init__(self, options: Mapping[str, object]) -> None:
        command = [program(), "serve", *_flags({**options, "until_eof": True})]
        self._child = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        assert self._child.stdout is not None
        self.url: str = self._child.stdout.readline().strip().rpartition(" ")[2]
        if not self.url.startswith("http"):
            self.stop()
            # A running server writes its notes to the test's standard error, so only a second start can capture this.
            error = subprocess.run(command, input="", capture_output=True, text=True).stderr
            raise RuntimeError(f"the reference server did not start: {error.strip()}")

    def stop(self) -> None:
        self._child.terminate()
        try:
            self._child.communicate(timeout=10)
        except subprocess.TimeoutExpired:
            self._child.kill()
            self._child.communicate()
