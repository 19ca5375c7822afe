"""Passes HTTP requests to a `Simulator`."""

from __future__ import annotations

import logging
from dataclasses import dataclass, field
from email.utils import formatdate
from typing import TYPE_CHECKING

from aiohttp import web

from .faults import Fault
from .identifiers import new_id
from .messages import Rejected, Request, Response
from .pipeline import Dropped, Pipeline
from .request_log import LoggedRequest
from .state import ACCOUNT_NAME, Account

if TYPE_CHECKING:
    from .hosting import HostedSimulator

log = logging.getLogger(__name__)
SECRET_HEADERS = ("authorization", "api-key", "token")


@dataclass(slots=True)
class RecordedRequest(LoggedRequest):
    """A log entry with both bodies. `params` holds the query."""

    headers: dict[str, str] = field(default_factory=dict)
    body: str = ""
    response: str | None = None


async def serve(host: HostedSimulator, http_request: web.BaseRequest) -> web.Response:
    """Raises: Dropped."""
    request = Request(
        method=http_request.method,
        path=http_request.path.removeprefix(f"/{host.name}"),
        query=http_request.query,
        headers=http_request.headers,
        body=await http_request.read(),
        origin=f"http://{http_request.host}/{host.name}",
    )
    try:
        response = host.simulator.public(request) or await _logged(host, request)
    except Rejected as rejected:
        response = rejected.response
    headers = {"Date": formatdate(host.world.clock.now(), usegmt=True), **response.headers}
    if not any(name.lower() == "content-type" for name in headers):
        headers["Content-Type"] = response.content_type
    return web.Response(status=response.status, body=response.body, headers=headers)


async def _logged(host: HostedSimulator, request: Request) -> Response:
    logged = RecordedRequest(
        host.world.clock.time(),
        request.method,
        request.path,
        new_id("req"),
        handler=host.name,
        params=dict(request.query),
        headers={
            name.lower(): value
            for name, value in request.headers.items()
            if not name.lower().endswith(SECRET_HEADERS)
        },
        body=request.body.decode(errors="replace"),
    )
    host.world.request_log.newest.append(logged)
    try:
        response = await _pipeline(host, request, logged).respond()
    except Rejected as rejected:
        response = rejected.response
    except Dropped:
        logged.state = "dropped"
        raise
    logged.state, logged.status = "answered", response.status
    logged.response = response.body.decode(errors="replace")
    return response


def _pipeline(host: HostedSimulator, request: Request, logged: LoggedRequest) -> Pipeline:
    name = host.simulator.authenticate(request)
    if name is None or not ACCOUNT_NAME.fullmatch(name):
        raise Rejected(host.simulator.error(request, 401))
    account = host.account(name)
    account.requests += 1
    logged.account = name
    classification = host.simulator.classify(account, request)
    logged.kind, logged.token = classification.kind, classification.token
    logged.idempotency_key = request.key = classification.key
    faults = host.world.faults.match_request(logged)
    return SimulatorPipeline(host, account, request, logged, faults)


class SimulatorPipeline(Pipeline):
    def __init__(
        self,
        host: HostedSimulator,
        account: Account,
        request: Request,
        logged: LoggedRequest,
        faults: list[Fault],
    ) -> None:
        self.world, self.logged_request, self.faults = host.world, logged, faults
        self.host, self.account, self.request = host, account, request
        request.wrong_amount = self.has_fault("wrong_amount")

    def reserve_key(self) -> Response | None:
        key = self.request.key
        if key in self.account.keys_in_flight:
            self.account.conflicts += 1
            return self.host.simulator.error(self.request, 409)
        if key is not None:
            self.account.keys_in_flight.add(key)
            self.account.keys_seen.add(key)
        return None

    def release_key(self) -> None:
        if self.request.key is not None:
            self.account.keys_in_flight.discard(self.request.key)

    def execute(self) -> Response:
        logged = self.logged_request
        if logged.kind == "charge" and self.account["_drop_after"].pop(logged.token or "", None):
            self.faults.append(Fault("drop_after"))
        try:
            return self.host.simulator.handle(self.account, self.request)
        except Rejected as rejected:
            return rejected.response
        except Exception:
            log.exception("%s failed on %s %s", self.host.name, logged.method, logged.path)
            return self.host.simulator.error(self.request, 500)

    def commit(self, response: Response, stored_error: Response | None) -> None:
        if response.replayed:
            self.account.replays += 1
        self.logged_request.acted = self.host.commit(self.account)
        if stored_error is not None and self.request.key is not None and not response.replayed:
            self.host.simulator.store_error(self.account, self.request, stored_error)
            self.host.commit(self.account)

    def error(self, status: int, fault: Fault) -> Response:
        if fault.action == "in_use":
            self.account.conflicts += 1
        self.request.error_code = fault.code
        return self.host.simulator.error(self.request, status)
