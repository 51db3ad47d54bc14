"""The pytest plugin: a server for a test, or for the whole run."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest

from . import _redirect
from .server import Server

_SESSION_ROUTE = pytest.StashKey[_redirect.Route]()
_SESSION_SERVER = pytest.StashKey[Server]()
_HAS_PASSED = pytest.StashKey[bool]()
_MISSED_JOB = (
    "AWS Backup went to another emulator, which does not see Lookback's tables. To send it to Lookback, call "
    'monkeypatch.setenv("AWS_ENDPOINT_URL_BACKUP", lookback.endpoint_url) before its client is created.'
)


def pytest_configure(config: pytest.Config) -> None:
    """Register the marker."""
    config.addinivalue_line(
        "markers",
        "lookback(**options): options of the test's own server, such as sync_clock=True, choices='adversarial', seed=7",
    )


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    """Tell the server of `lookback_session` of its next test. Leave moto its DynamoDB and S3 in any other."""
    if route := item.config.stash.get(_SESSION_ROUTE, None):
        route.yields_to_moto = "lookback_session" not in getattr(item, "fixturenames", ())
        if not route.yields_to_moto:
            item.config.stash[_SESSION_SERVER]._begin_test()


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> None:
    """Note that a test has passed. One that failed or was skipped need not have reached the faults of its `replay`."""
    if call.when == "call":
        item.stash[_HAS_PASSED] = call.excinfo is None
        for route in _redirect.routes:
            if route.has_missed_a_job and call.excinfo:
                item.add_report_section("call", "lookback", _MISSED_JOB)
            route.has_missed_a_job = False
        for name in ("lookback", "lookback_session"):
            if isinstance(server := getattr(item, "funcargs", {}).get(name), Server):
                server._end_test()


@pytest.fixture(autouse=True)
def _lookback_marker(request: pytest.FixtureRequest) -> None:
    """Start the server for a test that has the marker but names no fixture. Its calls would otherwise reach AWS."""
    if request.node.get_closest_marker("lookback") and not {"lookback", "lookback_session"} & {*request.fixturenames}:
        request.getfixturevalue("lookback")


@pytest.fixture(scope="session")
def lookback_options() -> dict[str, Any]:
    """Return the default options of `lookback` and `lookback_session`. Override this fixture in conftest.py."""
    return {}


@pytest.fixture
def lookback(
    request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch, lookback_options: dict[str, Any]
) -> Iterator[Server]:
    """Run an empty server for this test. DynamoDB and S3 clients without an explicit endpoint reach it."""
    markers = [*request.node.iter_markers("lookback")][::-1]
    # pytest ranks a parameter's marker behind the function's, although it is the more specific one.
    markers += [one for one in getattr(getattr(request.node, "callspec", None), "marks", ()) if one.name == "lookback"]
    options = dict(lookback_options)
    for marker in markers:
        options.update(marker.kwargs)
    # The test may change the same variables, and only one shared monkeypatch undoes that in the right order.
    with Server(**options) as server, server.activate(monkeypatch.setenv):
        yield server
        if request.node.stash.get(_HAS_PASSED, False):
            server.check_replay()


@pytest.fixture(scope="session")
def lookback_session(pytestconfig: pytest.Config, lookback_options: dict[str, Any]) -> Iterator[Server]:
    """Like `lookback`, with one server for all tests; with pytest-xdist one for each worker."""
    with Server(**{"name": "lookback_session", **lookback_options}) as server, server.activate():
        pytestconfig.stash[_SESSION_ROUTE] = _redirect.routes[-1]
        pytestconfig.stash[_SESSION_SERVER] = server
        yield server
