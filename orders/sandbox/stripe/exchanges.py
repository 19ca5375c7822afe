"""The Stripe simulator's request pipeline: idempotency, faults and execution."""

from __future__ import annotations

import logging
from dataclasses import dataclass, field
from typing import Any

from ..encoding import encoded
from ..faults import Fault
from ..messages import Response
from ..pipeline import Pipeline
from ..request_log import LoggedRequest
from ..world import World
from .accounts import Account
from .calls import Call
from .endpoints import Endpoint
from .errors import ApiError, key_in_use, rate_limited, server_error
from .idempotency import fingerprint
from .records import DeferredRequest, StoredResponse

log = logging.getLogger(__name__)


@dataclass(slots=True)
class Reply(Response):
    original: str | None = None  # the id of the first request with this key
    began: bool = True  # see `ApiError`


@dataclass(slots=True)
class Exchange(Pipeline):
    """An authenticated request with its account, endpoint and faults."""

    world: World
    account: Account
    logged_request: LoggedRequest
    endpoint: Endpoint
    object_id: str
    pairs: tuple[tuple[str, str], ...]
    faults: list[Fault] = field(default_factory=list)
    origin: str = ""
    _digest: str = ""
    _call: Call = field(init=False)
    _prepare_error: ApiError | None = None
    _original: str | None = None

    async def answer(self) -> Reply:
        """Execute the endpoint or replay its stored result, and apply the faults.

        Raises: Dropped; ApiError if the key is in use or belongs to another request.
        """
        response = await self.respond()
        return Reply(
            response.status,
            response.body,
            response.headers,
            response.content_type,
            response.replayed,
            self._original,
        )

    def reserve_key(self) -> Reply | None:
        logged, account = self.logged_request, self.account
        key = logged.idempotency_key
        if key is None:
            return None
        self._digest = fingerprint(logged.method, logged.path, self.pairs)
        keep_for = self.world.settings.idempotency_keep_s
        result = account.keys.begin(key, self._digest, now=account.clock.now(), keep_for=keep_for)
        self._original = logged.request_id if result is None else result.request_id
        if result is None:
            return None
        account.replays += 1
        return Reply(result.status, result.body, replayed=True)

    def release_key(self) -> None:
        if self.logged_request.idempotency_key is not None:
            self.account.keys.release(self.logged_request.idempotency_key)

    def commit(self, response: Response, stored_error: Response | None) -> None:
        key, executed = self.logged_request.idempotency_key, response is not stored_error
        if not executed and self.has_fault("error_then_complete"):
            self._defer()
        if key is not None and (not executed or (isinstance(response, Reply) and response.began)):
            result, now = stored_error or response, self.account.clock.now()
            self.account.keys.keep(
                StoredResponse(
                    key,
                    now,
                    self._digest,
                    self.logged_request.request_id,
                    result.status,
                    result.body,
                )
            )
        self.world.commit(self.account)

    def error(self, status: int, fault: Fault) -> Reply:
        if fault.action == "in_use":
            raise key_in_use(self.logged_request.idempotency_key)
        if fault.action == "rate_limited":
            raise rate_limited()
        return fault_reply(fault)

    def _defer(self) -> None:
        logged = self.logged_request
        request = DeferredRequest(
            id=logged.request_id,
            created=self.account.clock.now(),
            path=logged.path,
            form=logged.params,
            key=logged.idempotency_key,
            version=logged.version,
            origin=self.origin,
        )
        self.account.save(request)

    async def prepare(self) -> None:
        logged = self.logged_request
        self._call = Call(
            self.account,
            self.object_id,
            logged.params,
            logged.request_id,
            logged.idempotency_key,
            self.has_fault("wrong_amount"),
            logged.version,
            self.origin,
        )
        try:
            await self.endpoint.prepare(self.world, self._call)
        except ApiError as api_error:
            self._prepare_error = api_error

    def execute(self) -> Reply:
        logged = self.logged_request
        if self._prepare_error is not None:
            return error_reply(self._prepare_error)
        try:
            return Reply(200, encoded(self.endpoint(self._call)))
        except ApiError as api_error:
            return error_reply(api_error)
        except Exception:
            log.exception("the Stripe simulator failed on %s %s", logged.method, logged.path)
            return error_reply(server_error())
        finally:
            logged.acted = bool(self.account.changed)


def fault_reply(fault: Fault, reply: Reply | None = None) -> Reply:
    """Return the error that a fault describes, in place of `reply`."""
    error = error_reply(ApiError(fault.status, fault.message, kind=fault.type, code=fault.code))
    error.original = reply.original if reply else None
    return error


def error_reply(error: ApiError) -> Reply:
    """Return the error envelope."""
    body: dict[str, Any] = {"error": error.error}
    return Reply(error.status, encoded(body), began=error.began)
