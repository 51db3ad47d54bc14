"""A reference server in a child process, and clients for it."""

from __future__ import annotations

import functools
import json
import os
import threading
import urllib.error
import urllib.request
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from datetime import datetime, timedelta, timezone
from typing import Any, Literal
from urllib.parse import urlsplit

from . import _redirect
from ._clock import ApplicationClock
from ._process import Process, rehearsal_endpoint
from ._process import program as program

Choices = Literal["exact", "typical", "adversarial"]
"""How the model decides what DynamoDB's documentation leaves open."""

Clock = Literal["auto", "real", "manual"]
"""`auto`: stands still, and jumps to the end of whatever a client waits for; `real`: this machine's time, and what
you add; `manual`: moves only when you move it."""

ACCOUNT = "111122223333"
REGION = "us-east-1"

# At import, to see how the application creates its clients.
_redirect.install()
_session_lock = threading.Lock()


@functools.cache
def _session(account: str, region: str) -> Any:
    """Return a shared session: loading the API models takes longer than most tests."""
    try:
        import boto3
    except ImportError as error:
        raise ImportError("clients need boto3: pip install boto3") from error
    return boto3.session.Session(account, "lookback", region_name=region)


@functools.cache
def _direct_opener() -> urllib.request.OpenerDirector:
    return urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Server:
    """A reference server on a free loopback port: everything is in memory, and gone at the end."""

    def __init__(
        self,
        *,
        choices: Choices | None = None,
        seed: int | None = None,
        clock: Clock | None = None,
        port: int | None = None,
        faults: Iterable[Mapping[str, object]] = (),
        sync_clock: bool = False,
        region: str = REGION,
        name: str | None = None,
        **options: object,
    ) -> None:
        """Start a server, or get one from `lookback rehearse`.

        Every option of `lookback serve` is a keyword, such as `restore_ms=0` or `replay="seed-7.json"`. The clock is
        `auto` by default. `faults` are passed to `add_faults`. With `sync_clock`, the application's clock follows the
        server's while the server is active. `region` is the default of new clients. A rehearsal's report calls the
        server by its `name`, which by default is that of the current test.
        """
        self._options = {"choices": choices, "seed": seed, "clock": clock, "port": port, **options}
        self._account = str(options.get("account") or ACCOUNT)
        self._region = region
        self._faults = [faults] if isinstance(faults, Mapping) else list(faults)
        self._syncs_clock = sync_clock
        self._application_clock: ApplicationClock | None = None
        self._process: Process | None = None
        self.endpoint_url = rehearsal_endpoint() or ""
        """Where the server listens."""
        self._is_rehearsal = bool(self.endpoint_url)
        self._has_test_server = False
        self._has_started_faults = False
        if self._is_rehearsal:
            test = name or os.environ.get("PYTEST_CURRENT_TEST", "").rpartition(" ")[0] or "a Server"
            account = self._account if options.get("account") else None
            accounts = {"account": account, "single_account": bool(options.get("single_account"))}
            if endpoint := self._control("POST", "server", {"test": test, "accounts": accounts})["endpoint"]:
                self.endpoint_url, self._has_test_server = endpoint, True
        self._start()

    def _start(self) -> None:
        if not self._is_rehearsal:
            options = {name: value for name, value in self._options.items() if value is not None}
            if "listen" not in options:
                options.setdefault("port", 0)
            if "replay" not in options and options.setdefault("clock", "auto") != "real":
                # A whole second, so that timestamps are rounded alike in every run.
                options.setdefault("start", datetime.now(timezone.utc))
            if "replay" not in options and options.get("choices") == "adversarial" and self._syncs_clock:
                # Only sleeps that move the clock can outlast a restore.
                options.setdefault("long_waits", True)
            self._process = Process(options)
            self.endpoint_url = self._process.url
        try:
            if self._faults:
                self.add_faults(*self._faults)
        except BaseException:
            self.stop()
            raise

    def stop(self) -> None:
        """Stop the server, unless `lookback rehearse` shares it with other tests."""
        if self._application_clock:
            self._application_clock.detach()
        process, self._process = self._process, None
        if process:
            process.stop()
        if self._has_test_server:
            self._has_test_server = False
            self._control("DELETE", "server", None)

    def __enter__(self) -> Server:
        """Return the server itself."""
        return self

    def __exit__(self, *_: object) -> None:
        """Stop the server."""
        self.stop()

    @contextmanager
    def activate(self, setenv: Callable[[str, str], None] | None = None) -> Iterator[Server]:
        """Send DynamoDB and S3 calls without an explicit endpoint to this server, also those of existing clients.

        Also sets `environment` until the block ends. A caller that passes `setenv` restores the variables itself.
        """
        if error := _redirect.install():
            raise RuntimeError(error)
        shares_account = bool(self._options.get("account") or self._options.get("single_account"))
        route = _redirect.Route(self.endpoint_url, self._account, shares_account, dict(os.environ), self._sync)
        with ExitStack() as stack:
            for name, value in self.environment.items():
                if setenv:
                    setenv(name, value)
                else:
                    stack.callback(_set_variable, name, os.environ.get(name))
                    _set_variable(name, value)
            _redirect.routes.append(route)
            stack.callback(_redirect.routes.remove, route)
            if self._syncs_clock:
                stack.callback(setattr, self, "_application_clock", self._application_clock)
                self._application_clock = ApplicationClock(self._move_clock)
                ticks = self._options["clock"] == "real" and not self._is_rehearsal
                stack.enter_context(self._application_clock.installed(ticks=ticks))
            yield self

    @property
    def environment(self) -> dict[str, str]:
        """The variables by which any AWS SDK or the AWS CLI reaches this server."""
        direct = os.environ.get("no_proxy") or os.environ.get("NO_PROXY") or ""
        if direct != "*":
            direct = f"{direct},{urlsplit(self.endpoint_url).hostname}".lstrip(",")
        return {
            "NO_PROXY": direct,
            "no_proxy": direct,
            "AWS_ENDPOINT_URL": self.endpoint_url,
            # A service's own endpoint takes precedence, and a developer's shell may have one.
            "AWS_ENDPOINT_URL_DYNAMODB": self.endpoint_url,
            "AWS_ENDPOINT_URL_DYNAMODB_STREAMS": self.endpoint_url,
            "AWS_ENDPOINT_URL_S3": self.endpoint_url,
            "AWS_ENDPOINT_URL_STS": self.endpoint_url,
            "AWS_ENDPOINT_URL_RESOURCE_GROUPS_TAGGING_API": self.endpoint_url,
            "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS": "false",
            "AWS_ACCESS_KEY_ID": self._account,
            "AWS_SECRET_ACCESS_KEY": "lookback",
            "AWS_DEFAULT_REGION": self._region,
            "AWS_REGION": self._region,
            "AWS_EC2_METADATA_DISABLED": "true",
        }

    def client(self, service: str = "dynamodb", **options: Any) -> Any:
        """Create a boto3 client for this server; `options` are those of `boto3.client`."""
        with _session_lock:
            return _session(self._account, self._region).client(service, **self._client_options(options))

    def resource(self, service: str = "dynamodb", **options: Any) -> Any:
        """Create a boto3 resource for this server; `options` are those of `boto3.resource`."""
        with _session_lock:
            return _session(self._account, self._region).resource(service, **self._client_options(options))

    def _client_options(self, options: dict[str, Any]) -> dict[str, Any]:
        from botocore.config import Config

        # Names of the form bucket.127.0.0.1 do not resolve.
        paths = Config(s3={"addressing_style": "path"}, proxies={})
        given = options.get("config")
        return {"endpoint_url": self.endpoint_url, **options, "config": paths.merge(given) if given else paths}

    def now(self) -> datetime:
        """Return the server's time as a whole second that is after all earlier writes and before all later ones.

        If the current second has seen a call, the clock moves to the next one.
        """
        instant = self._move_clock({"mark": "second"})
        self._sync()
        return datetime.fromtimestamp(instant, timezone.utc)

    def advance(self, delta: timedelta | None = None, **time: float) -> datetime:
        """Let time pass, as in `advance(days=34)`. Return `now()`, or the exact time after less than a second."""
        seconds = _seconds(delta, time)
        instant = self._move_clock({"advance_s": seconds})
        if seconds >= 1:
            return self.now()
        self._sync()
        return datetime.fromtimestamp(instant, timezone.utc)

    def add_faults(self, *faults: Mapping[str, object]) -> None:
        """Make calls fail: `add_faults({"operation": "PutItem", "nth": 1, "kind": "lose_answer"})`."""
        self._control("POST", "faults", [dict(fault) for fault in faults])

    def start_faults(self) -> None:
        """Say that the set-up is complete. `lookback rehearse` then injects no fault into it."""
        self._control("POST", "faults/start", None)
        self._has_started_faults = True

    def stop_faults(self) -> None:
        """Say that a clean-up or another set-up begins, into which `lookback rehearse` injects no fault."""
        self._control("POST", "faults/stop", None)
        self._has_started_faults = False

    def _begin_test(self) -> None:
        self._has_started_faults = False
        if self._is_rehearsal:
            self._control("POST", "faults/test", None)

    def _end_test(self) -> None:
        """Spare the clean-up of a test whose set-up was spared."""
        if self._is_rehearsal and self._has_started_faults:
            # The test may have stopped its server.
            with suppress(OSError):
                self.stop_faults()

    def clear_faults(self) -> None:
        """Remove all pending faults."""
        self._control("DELETE", "faults", None)

    def check_replay(self) -> None:
        """Raise an error if no call has reached one of the faults in the file of `replay`."""
        if not (self._options.get("replay") and self._process):
            return
        if unreached := self._control("GET", "faults", None).get("unreached"):
            raise AssertionError(
                f"the test did not reach these faults of {self._options['replay']}: {'; '.join(unreached)}. "
                "If the code has changed, run `lookback rehearse` again."
            )

    def _sync(self) -> None:
        if self._application_clock:
            self._application_clock.sync()

    def _move_clock(self, move: dict[str, Any]) -> float:
        return float(self._control("POST", "clock", move)["now"])

    def _control(self, method: str, route: str, body: object) -> Any:
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(f"{self.endpoint_url}/_lookback/{route}", data=data, method=method)
        try:
            # A move of the clock waits up to 50 seconds for exports that become due.
            with _direct_opener().open(request, timeout=60) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            # "Bad Request" alone does not say what is wrong.
            error.msg = json.load(error)["error"]
            raise


def _seconds(delta: Any, units: dict[str, float]) -> float:
    """The length of the step that the arguments of `advance` ask for."""
    try:
        step = (delta or timedelta()) + timedelta(**units)
    except TypeError:
        step = None
    if isinstance(step, timedelta):
        return step.total_seconds()
    if isinstance(delta, datetime):
        advice = "to reach an instant, call advance(instant - lookback.now())"
    elif isinstance(delta, (int, float)):
        advice = f"name the unit, as in advance(seconds={delta})"
    else:
        advice = "give a timedelta, or numbers of weeks, days, hours, minutes or seconds, as in advance(days=30)"
    given = ([] if delta is None else [repr(delta)]) + [f"{unit}={count!r}" for unit, count in units.items()]
    raise TypeError(f"cannot advance by {', '.join(given)}: {advice}")


def _set_variable(name: str, value: str | None) -> None:
    if value is None:
        os.environ.pop(name, None)
    else:
        os.environ[name] = value
