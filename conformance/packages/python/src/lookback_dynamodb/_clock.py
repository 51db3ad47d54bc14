"""Keeps the application's clock at the server's time."""

from __future__ import annotations

import asyncio
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import timedelta
from types import ModuleType
from typing import Any

# Shorter sleeps usually wait for something real, such as a thread or a child process.
SKIPPED_SLEEP_S_MIN = 1

_real_sleep = time.sleep
_real_async_sleep = asyncio.sleep
_clocks: list[ApplicationClock] = []


class ApplicationClock:
    """The time that `time` and `datetime` report."""

    def __init__(self, control: Callable[[dict[str, Any]], float]) -> None:
        """`control` posts to the server's clock route and returns the time in the response."""
        self._control = control
        self._lock = threading.RLock()
        self._traveller: Any = None
        self.thread = threading.current_thread()

    @contextmanager
    def installed(self, *, ticks: bool) -> Iterator[None]:
        try:
            import time_machine
        except ImportError as error:
            raise ImportError("sync_clock needs time-machine: pip install time-machine") from error
        with time_machine.travel(self._server_ms() // 1000, tick=ticks) as self._traveller:
            self.sync()
            _clocks.append(self)
            _replace_sleeps({id(_real_sleep): _sleep, id(_real_async_sleep): _async_sleep})
            try:
                yield
            finally:
                self.detach()
                _clocks.remove(self)
                if not _clocks:
                    _replace_sleeps({id(_sleep): _real_sleep, id(_async_sleep): _real_async_sleep})

    def detach(self) -> None:
        """Stop contacting the server."""
        with self._lock:
            self._traveller = None

    def now_ms(self) -> int:
        traveller = self._traveller
        return round(traveller.time_ns() / 1_000_000) if traveller else 0

    def sync(self, at_least_ms: float = 0) -> None:
        """Move to the server's time, after advancing the server to `at_least_ms`."""
        with self._lock:
            if self._traveller is None:
                return
            server_ms = self._server_ms()
            if server_ms < at_least_ms:
                self._control({"advance_s": max(1, round(at_least_ms - server_ms)) / 1000})
                server_ms = self._server_ms()
            self._traveller.shift(timedelta(milliseconds=max(0, server_ms - self.now_ms())))

    def _server_ms(self) -> int:
        return round(self._control({"mark": "millisecond"}) * 1000)


@contextmanager
def _passing(seconds: float) -> Iterator[None]:
    # A deadline, so that concurrent sleeps overlap instead of adding up.
    deadlines = [(clock, clock.now_ms() + seconds * 1000) for clock in _clocks[-1:] if seconds > 0]
    yield
    for clock, deadline_ms in deadlines:
        clock.sync(deadline_ms)


def _sleep(seconds: float, /) -> None:
    # A background loop whose sleeps were skipped would race the clock forward.
    is_test_thread = any(clock.thread is threading.current_thread() for clock in _clocks[-1:])
    with _passing(seconds):
        if not is_test_thread or seconds < SKIPPED_SLEEP_S_MIN:
            _real_sleep(seconds)


async def _async_sleep(delay: float, result: Any = None) -> Any:
    with _passing(delay):
        return await _real_async_sleep(delay, result)


def _replace_sleeps(replacements: dict[int, object]) -> None:
    """Replace `sleep` in every module, because `from time import sleep` copies the function."""
    for module in list(sys.modules.values()):
        # Subclasses are often lazy modules, which load when they are touched.
        if type(module) is ModuleType and (replacement := replacements.get(id(vars(module).get("sleep")))):
            vars(module)["sleep"] = replacement
