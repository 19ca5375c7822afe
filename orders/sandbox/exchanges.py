"""One request to the API, from its arrival to its answer or dropped connection."""

from __future__ import annotations

import asyncio
import logging
from dataclasses import dataclass, field
from typing import Any

from .accounts import Account
from .arrivals import Arrival
from .calls import Call
from .encoding import encoded
from .errors import Refused, key_in_use, rate_limited, server_error
from .faults import HANG_MS, Fault
from .idempotency import fingerprint
from .records import DeferredRequest, Kept
from .routes import Endpoint
from .world import World

log = logging.getLogger(__name__)
JSON, HTML = "application/json", "text/html"


class Dropped(Exception):
    """The connection ends here, without an answer."""


@dataclass(slots=True)
class Reply:
    """An HTTP response to be sent."""

    status: int
    body: bytes
    original: str | None = None
    replayed: bool = False
    content_type: str = JSON
    began: bool = True


@dataclass(slots=True)
class Exchange:
    """An authenticated request with its account, endpoint and faults."""

    world: World
    account: Account
    arrival: Arrival
    endpoint: Endpoint
    object_id: str
    pairs: tuple[tuple[str, str], ...]
    faults: list[Fault] = field(default_factory=list)
    origin: str = ""

    async def answer(self) -> Reply:
        """Execute the endpoint or replay its kept result, and apply the faults.

        Raises: Dropped.
        """
        self._refuse_before_acting()
        reply = await self._act_or_replay()
        await self._hold("after")
        for fault in self.faults:
            if fault.action == "drop_after":
                raise Dropped
            if fault.action == "empty":
                return Reply(200, b"", original=reply.original)
            if fault.action == "error_after":
                return spoiled(fault, reply)
        return reply

    def _refuse_before_acting(self) -> None:
        for fault in self.faults:
            if fault.action == "drop_before":
                raise Dropped
            if fault.action == "in_use":
                raise key_in_use(self.arrival.idempotency_key)
            if fault.action == "rate_limited":
                raise rate_limited()
            if fault.action == "error_before" and not fault.kept:
                raise Spoiled(spoiled(fault, None))

    async def _act_or_replay(self) -> Reply:
        arrival, account = self.arrival, self.account
        key = arrival.idempotency_key
        if key is None:
            await self._hold("before")
            return self._act()
        digest = fingerprint(arrival.method, arrival.path, self.pairs)
        keep_for = self.world.settings.idempotency_keep_s
        result = account.keys.begin(key, digest, now=account.clock.now(), keep_for=keep_for)
        if result is not None:
            await self._wait_default_delay()
            arrival.replayed = True
            account.replays += 1
            return Reply(result.status, result.body, original=result.request_id, replayed=True)
        try:
            await self._hold("before")
            return self._act(key, digest)
        finally:
            account.keys.release(key)

    def _act(self, key: str | None = None, digest: str = "") -> Reply:
        """Execute the endpoint and keep its result; nothing else runs in between."""
        reply = self._error_before() or self._execute()
        reply.original = self.arrival.request_id if key is not None else None
        if key is not None and reply.began:
            result = self._result_to_keep(reply)
            self.account.keys.keep(
                Kept(key, self.account.clock.now(), digest, self.arrival.request_id,
                     result.status, result.body)
            )  # fmt: skip
        self.world.commit(self.account)
        return reply

    def _error_before(self) -> Reply | None:
        """Return the error that a fault stores as the key's result in place of executing."""
        for fault in self.faults:
            defers = fault.action == "error_then_complete"
            if defers:
                self._defer()
            if defers or (fault.action == "error_before" and fault.kept):
                reply = spoiled(fault, None)
                reply.began = True
                return reply
        return None

    def _defer(self) -> None:
        arrival = self.arrival
        request = DeferredRequest(
            id=arrival.request_id,
            created=self.account.clock.now(),
            path=arrival.path,
            form=arrival.params,
            key=arrival.idempotency_key,
            version=arrival.version,
            origin=self.origin,
        )
        self.account.save(request)

    def _execute(self) -> Reply:
        arrival = self.arrival
        call = Call(
            self.account,
            self.object_id,
            arrival.params,
            arrival.request_id,
            arrival.idempotency_key,
            any(fault.action == "wrong_amount" for fault in self.faults),
            arrival.version,
            self.origin,
        )
        try:
            return Reply(200, encoded(self.endpoint(call)))
        except Refused as refused:
            return refusal(refused)
        except Exception:
            log.exception("the sandbox broke on %s %s", arrival.method, arrival.path)
            return refusal(server_error())
        finally:
            arrival.acted = bool(self.account.changed)

    def _result_to_keep(self, reply: Reply) -> Reply:
        for fault in self.faults:
            if fault.action == "error_after" and fault.keeps_error:
                return spoiled(fault, reply)
        return reply

    async def _hold(self, when: str) -> None:
        if when == "before":
            await self._wait_default_delay()
        for fault in self.faults:
            if fault.when != when:
                continue
            if fault.action == "gate":
                await self.world.gates[fault.gate or ""].wait()
            elif fault.action == "delay":
                await asyncio.sleep((fault.ms or 0) / 1000)
            elif fault.action == "hang":
                await asyncio.sleep((fault.ms or HANG_MS) / 1000)

    async def _wait_default_delay(self) -> None:
        if self.world.settings.default_delay_ms:
            await asyncio.sleep(self.world.settings.default_delay_ms / 1000)


class Spoiled(Exception):
    """A fault answers in place of the endpoint."""

    def __init__(self, reply: Reply) -> None:
        super().__init__(reply.status)
        self.reply = reply


def spoiled(fault: Fault, reply: Reply | None) -> Reply:
    """Return the answer that the fault asks for."""
    original = reply.original if reply else None
    if fault.html:
        page = f"<html><body><h1>{fault.status}</h1></body></html>\n".encode()
        return Reply(fault.status, page, original=original, content_type=HTML)
    if fault.body is not None:
        return Reply(fault.status, fault.body.encode(), original=original)
    refused = Refused(fault.status, fault.message, kind=fault.type, code=fault.code)
    error_reply = refusal(refused)
    error_reply.original = original
    return error_reply


def refusal(refused: Refused) -> Reply:
    """Return the error envelope."""
    body: dict[str, Any] = {"error": refused.error}
    return Reply(refused.status, encoded(body), began=refused.began)
