"""Sends the calls of botocore and aiobotocore clients without an explicit endpoint to the active server.

A client reads the environment once, often at import. So every client gets event handlers that decide for each call.
They do nothing while no server is active.
"""

from __future__ import annotations

import copy
import functools
import gc
import inspect
import os
import re
import sys
from collections import ChainMap
from collections.abc import Callable, Mapping
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Any
from weakref import WeakKeyDictionary

DATA_SERVICES = {"dynamodb", "dynamodbstreams", "s3"}
_TAGGING = "resourcegroupstaggingapi"
_BACKUP = "backup"
_names_dynamodb = ContextVar("names_dynamodb", default=False)
"""Whether the current call of the tagging service asks about DynamoDB's resources."""
_MOTO_KEY = "FOOBARKEY"
"""The key that `mock_aws()` puts into the environment."""
_role_keys: set[str] = set()
"""The temporary keys that another STS than the server's has issued, such as moto's."""


@dataclass(eq=False)
class Route:
    """An active server."""

    url: str
    access_key: str
    shares_account: bool
    """Whether keys other than account numbers belong to the account of `access_key`."""
    outer_environment: Mapping[str, str]
    """The environment before the activation."""
    after_call: Callable[[], None]
    yields_to_moto: bool = False
    has_missed_a_job: bool = False
    """Whether another emulator was asked about a job or a recovery point of AWS Backup."""


routes: list[Route] = []
"""The last route receives the calls."""

_sessions: WeakKeyDictionary[Any, object] = WeakKeyDictionary()
"""The sessions of botocore, each with the `_current_test()` that created it."""


def _current_test() -> object:
    return (routes[-1], os.environ.get("PYTEST_CURRENT_TEST", "").rpartition(" ")[0]) if routes else None


def _moto_stubber() -> Any:
    """Return moto's handler of requests, inside `mock_aws()`."""
    stubber = getattr(sys.modules.get("moto.core.models"), "botocore_stubber", None)
    return stubber if getattr(stubber, "enabled", False) else None


def _chosen_key(credentials: Any) -> str | None:
    """Return the key by which a new client selects an account, or None for the keys of the shell and of moto."""
    method = getattr(credentials, "method", None)
    # Reading such credentials would refresh them, by the developer's login.
    key: str | None = None if hasattr(credentials, "refresh_needed") else getattr(credentials, "access_key", None)
    if method == "explicit":
        is_chosen = bool(routes) and key not in _role_keys and not (key == _MOTO_KEY and _moto_stubber())
        return key if is_chosen or _is_account_number(key) else None
    sessions = (reference() for reference in _sessions.keyrefs())
    session = next((one for one in sessions if one and credentials and one._credentials is credentials), None)
    is_from_test = bool(routes and session) and _sessions[session] == _current_test()
    if method == "env":
        # An older session keeps the key that it first read, possibly in an earlier test.
        is_chosen = is_from_test or (bool(routes) and key == os.environ.get("AWS_ACCESS_KEY_ID"))
        return key if (is_chosen and key not in {_MOTO_KEY, *_role_keys}) or _is_account_number(key) else None
    if not session or not (is_from_test or session.instance_variables().get("profile")):
        return None
    profile = session.get_scoped_config()
    if not key and routes:
        role = re.search(":([0-9]{12}):", profile.get("role_arn", ""))
        return _RoleAccount(role[1] if role else profile.get("sso_account_id") or credentials._access_key or "")
    return key if routes or _is_account_number(key) else None


def _is_account_number(key: str | None) -> bool:
    return bool(re.fullmatch("[0-9]{12}", key or ""))


class _RoleAccount(str):
    """Stands in for the temporary key of a profile."""


class _ExplicitUrl(str):
    """An endpoint that was passed as `endpoint_url`. botocore does not record where an endpoint came from."""


class _Handlers:
    """The event handlers of one client."""

    def __init__(self, client: Any) -> None:
        self._service = client.meta.service_model.service_name
        self._url = client.meta.endpoint_url
        builtins = getattr(client._ruleset_resolver, "_builtins", {})
        self._is_explicit = isinstance(builtins.get("SDK::Endpoint"), _ExplicitUrl)
        # Only AWS_ENDPOINT_URL_BACKUP names a server here, because `_configured_url` hides the general variable.
        self._insists = self._service == _BACKUP and builtins.get("SDK::Endpoint") in {route.url for route in routes}
        if self._service == _BACKUP and not self._insists:
            # A test may have given AWS Backup to another emulator, by the environment or the configuration file.
            own = (None, "", os.environ.get("LOOKBACK_REHEARSAL_ENDPOINT"))
            self._is_explicit |= builtins.get("SDK::Endpoint") not in own
        self._signer = client._request_signer
        self._chosen_key = _chosen_key(self._signer._credentials)
        # Older versions of botocore have no event by which a single request gets other credentials.
        self._signer.get_auth_instance = self._get_auth_instance
        self._events = events = client.meta.events
        if self._service == _TAGGING:
            events.register_last("before-parameter-build", self._note_resources)
        elif self._service == _BACKUP:
            events.register_last("before-parameter-build", self._note_job)
        events.register_last("before-endpoint-resolution", self._set_endpoint)
        events.register_first("before-send", self._check_destination)
        events.register_last("after-call", self._after_call)
        events.register_last("after-call-error", self._after_call)

    def route(self) -> Route | None:
        if self._is_explicit or not routes:
            return None
        is_shared = self._service in {"sts", _BACKUP} or (self._service == _TAGGING and not _names_dynamodb.get())
        yields = (is_shared or routes[-1].yields_to_moto) and not self._insists
        return None if yields and self._is_mocked_by_moto() else routes[-1]

    def _note_resources(self, params: Mapping[str, Any], **_: object) -> None:
        names = [*params.get("ResourceTypeFilters", ()), *params.get("ResourceARNList", ())]
        _names_dynamodb.set(any("dynamodb" in name.split(":")[:3] for name in names))

    def _is_mocked_by_moto(self) -> bool:
        stubber = _moto_stubber()
        # A session that was created before the import of moto lacks its handler.
        return stubber is not None and stubber in self._events._emitter._handlers.prefix_search("before-send")

    def _set_endpoint(self, builtins: dict[str, Any], **_: object) -> None:
        if route := self.route():
            builtins.update({"SDK::Endpoint": route.url, "AWS::S3::ForcePathStyle": True})
            builtins.update(dict.fromkeys(["AWS::UseFIPS", "AWS::UseDualStack", "AWS::S3::Accelerate"], False))
            # Resolving the account would refresh the developer's credentials.
            builtins["AWS::Auth::AccountId"] = None
        elif routes and not self._is_explicit:
            # moto intercepts only the default endpoints.
            builtins["SDK::Endpoint"] = None

    def _access_key(self, route: Route) -> str:
        key = self._chosen_key
        is_from_shell = getattr(self._signer._credentials, "method", None) == "env" and any(
            key == outer.outer_environment.get("AWS_ACCESS_KEY_ID") for outer in routes
        )
        is_shared = route.shares_account and (isinstance(key, _RoleAccount) or not _is_account_number(key))
        return route.access_key if not key or is_from_shell or is_shared else key

    def _get_auth_instance(self, *arguments: Any, **keywords: Any) -> Any:
        signer = self._signer
        if route := self.route():
            if inspect.iscoroutinefunction(signer.sign):
                from aiobotocore.credentials import AioCredentials as Credentials
            else:
                from botocore.credentials import Credentials
            signer = copy.copy(signer)
            signer._credentials = Credentials(self._access_key(route), "lookback")
            keywords.pop("request_credentials", None)
        return type(signer).get_auth_instance(signer, *arguments, **keywords)

    def _check_destination(self, request: Any, **_: object) -> None:
        route = self.route()
        if route and not f"{request.url}/".startswith(f"{route.url}/"):
            raise RuntimeError(
                f"Lookback blocked a {self._service} call to {request.url.partition('?')[0]}: the test's server is "
                f"{route.url}. Create the client with endpoint_url if it should reach another one."
            )

    def _note_job(self, model: Any, **_: object) -> None:
        is_elsewhere = not self.route() and all(route.url != self._url for route in routes)
        if routes and is_elsewhere and re.search("Job|RecoveryPoint", model.name):
            routes[-1].has_missed_a_job = True

    def _after_call(self, parsed: Mapping[str, Any] | None = None, **_: object) -> None:
        redirected = self.route()
        if (key := (parsed or {}).get("Credentials", {}).get("AccessKeyId", "")).startswith("ASIA"):
            _role_keys.add(key)
        for route in routes:
            if route is redirected or route.url == self._url:
                route.after_call()


def _attach(client: Any) -> None:
    if client.meta.service_model.service_name in {*DATA_SERVICES, "sts", _TAGGING, _BACKUP}:
        client.meta._lookback = _Handlers(client)


def _wrap(owner: Any, name: str, wrapper: Callable[..., Any]) -> None:
    original = getattr(owner, name)

    @functools.wraps(original)
    def method(*arguments: Any, **keywords: Any) -> Any:
        return wrapper(original, *arguments, **keywords)

    setattr(owner, name, method)


def _create_client(original: Any, client: Any, *arguments: Any, **keywords: Any) -> None:
    original(client, *arguments, **keywords)
    _attach(client)


def _create_session(original: Any, session: Any, *arguments: Any, **keywords: Any) -> None:
    original(session, *arguments, **keywords)
    _sessions[session] = _current_test()


def _tag_explicit_url(original: Any, creator: Any, client_config: Any, endpoint_url: str | None) -> Any:
    return original(creator, client_config, endpoint_url and _ExplicitUrl(endpoint_url))


def _configured_url(original: Any, provider: Any) -> Any:
    """Hide the server's AWS_ENDPOINT_URL from other services. It is set for child processes."""
    urls = {route.url for route in routes}
    if provider._client_name not in DATA_SERVICES and provider._environ.get("AWS_ENDPOINT_URL") in urls:
        outer = routes[0].outer_environment.get("AWS_ENDPOINT_URL")
        provider._environ = ChainMap({"AWS_ENDPOINT_URL": None if outer in urls else outer}, provider._environ)
    return original(provider)


def _proxy_url(original: Any, configuration: Any, url: str) -> Any:
    return None if any(url.startswith(f"{route.url}/") for route in routes) else original(configuration, url)


def _reported_url(meta: Any) -> Any:
    route = meta._lookback.route() if hasattr(meta, "_lookback") else None
    return route.url if route else str(meta._endpoint_url)


@functools.cache
def install() -> str | None:
    """Hook into botocore, if it is installed. Return an error message if its clients cannot be redirected."""
    # `lookback rehearse` sets this for scripts. A test sends AWS Backup where it does outside a rehearsal.
    if os.environ.get("AWS_ENDPOINT_URL_BACKUP", "") == os.environ.get("LOOKBACK_REHEARSAL_ENDPOINT"):
        os.environ.pop("AWS_ENDPOINT_URL_BACKUP", None)
    may_have_clients = "botocore.client" in sys.modules
    try:
        from botocore import __version__, args, client, configprovider, httpsession, session
    except ImportError:
        return None
    try:
        _wrap(args.ClientArgsCreator, "_compute_configured_endpoint_url", _tag_explicit_url)
        _wrap(configprovider.ConfiguredEndpointProvider, "provide", _configured_url)
        _wrap(httpsession.ProxyConfiguration, "proxy_url_for", _proxy_url)
    except AttributeError:
        return f"clients of botocore {__version__} cannot be redirected: upgrade boto3 and lookback-dynamodb"
    _wrap(client.BaseClient, "__init__", _create_client)
    _wrap(session.Session, "__init__", _create_session)
    client.ClientMeta.endpoint_url = property(_reported_url)
    # The origin of these clients' endpoints is unknown. Redirecting them is the safe choice.
    for candidate in gc.get_objects() if may_have_clients else []:
        if issubclass(type(candidate), client.BaseClient):
            _attach(candidate)
    return None
