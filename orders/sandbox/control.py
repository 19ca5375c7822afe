"""The control API, which configures the sandbox and injects faults.

It uses JSON, and accepts only loopback connections.
"""

from __future__ import annotations

import ipaddress
from typing import Any

import orjson
from aiohttp import web

from . import control_providers, control_webhooks
from .control_requests import ControlRequest, Route
from .faults import fault_from
from .messages import HttpError
from .routing import match
from .world import World


async def serve(world: World, request: web.BaseRequest) -> web.Response:
    if not _is_local(request.remote):
        return _json(403, {"error": "the control API accepts only loopback connections"})
    try:
        body = _json_object(await request.read())
        route, object_id = _route(world, request, body)
        return _json(200, await route(ControlRequest(world, object_id, body, dict(request.query))))
    except HttpError as error:
        return _json(error.status, {"error": str(error)})
    except (TypeError, ValueError) as error:
        return _json(400, {"error": str(error)})
    except KeyError as error:
        return _json(400, {"error": f"missing or unknown: {error}"})


def _json_object(text: bytes) -> dict[str, Any]:
    try:
        body = orjson.loads(text or b"{}")
    except orjson.JSONDecodeError:
        body = None
    if not isinstance(body, dict):
        raise HttpError(400, "the body must be a JSON object")
    return body


def _route(world: World, request: web.BaseRequest, body: dict[str, Any]) -> tuple[Route, str]:
    name, _, action = request.path.removeprefix("/_sandbox/").partition("/")
    if request.method == "POST" and name in world.providers:
        body["handler"] = name
        return control_providers.run_action, action
    # Without a handler, `events` and `summary` have the form that Stripe's own routes give them.
    tables = [provider.routes for provider in world.providers.values()]
    for table in [TABLE, *tables] if "handler" in request.query else [*tables, TABLE]:
        if found := match(table, request.method, request.path):
            return found
    raise HttpError(404, f"Unrecognized request URL ({request.method}: {request.path}).")


def _is_local(remote: str | None) -> bool:
    try:
        return remote is not None and ipaddress.ip_address(remote).is_loopback
    except ValueError:
        return False


def _json(status: int, document: Any) -> web.Response:
    body = orjson.dumps(document)
    return web.Response(status=status, body=body, content_type="application/json")


async def add_fault(command: ControlRequest) -> Any:
    fault = fault_from(command.body)
    fault.handler, fault.account = command.provider(required=False).name, command.account_filter()
    return command.world.faults.add(fault)


async def list_faults(command: ControlRequest) -> Any:
    return {"data": command.world.faults.set}


async def clear_faults(command: ControlRequest) -> Any:
    """Remove one fault, or all."""
    return {"cleared": command.world.faults.clear(command.id or None)}


async def show_gate(command: ControlRequest) -> Any:
    """Return a gate's status, after waiting up to `timeout_ms` for `at_least` requests."""
    gate = command.world.gates[command.id]
    if "at_least" in command.query:
        timeout = int(command.query.get("timeout_ms", "5000")) / 1000
        await gate.at_least(int(command.query["at_least"]), timeout)
    return {"open": gate.is_open, "waiting": gate.waiting}


async def open_gate(command: ControlRequest) -> Any:
    """Let `count` waiting requests through, or all from now on."""
    count = command.body.get("count")
    gate = command.world.gates[command.id]
    return {"released": gate.open(None if count is None else int(count))}


async def close_gate(command: ControlRequest) -> Any:
    """Hold requests from now on."""
    command.world.gates[command.id].is_open = False
    return {"open": False}


async def show_requests(command: ControlRequest) -> Any:
    """List logged requests, oldest first. The query can filter by any field."""
    filters = {**command.query, "handler": command.provider(required=False).name}
    if account := command.account_filter():
        filters["account"] = account
    limit = int(filters.pop("limit", "1000"))
    entries = command.world.request_log.matching(filters)
    return {"data": entries[-limit:], "total": len(entries)}


async def reset(command: ControlRequest) -> Any:
    """Reset one `account`, one `handler`'s accounts, or the whole sandbox."""
    handler = command.provider().name if "handler" in command.body else None
    command.world.reset(command.account_filter(), handler)
    return {"reset": command.body.get("account") or handler or "everything"}


async def move_clock(command: ControlRequest) -> Any:
    """Move the clock by `shift_s`, or set its whole offset with `offset_s`."""
    world = command.world
    shift = float(command.body.get("shift_s", 0))
    world.set_clock(float(command.body.get("offset_s", world.clock.offset)) + shift)
    return {"offset_s": world.clock.offset, "now": world.clock.now()}


async def set_default_delay(command: ControlRequest) -> Any:
    command.world.settings.default_delay_ms = int(command.body["ms"])
    return command.world.settings


async def change_settings(command: ControlRequest) -> Any:
    """Change `default_delay_ms`, `idempotency_keep_s` and `refund_settles_after_ms`."""
    settings = command.world.settings
    for name, value in command.body.items():
        if name not in {"default_delay_ms", "idempotency_keep_s", "refund_settles_after_ms"}:
            raise HttpError(400, f"unknown setting: {name}")
        if name == "idempotency_keep_s" and (value is None or int(value) < 0):
            raise HttpError(400, "idempotency_keep_s must be a number of seconds, 0 or more")
        setattr(settings, name, None if value is None else int(value))
    return settings


TABLE: dict[tuple[str, str], Route] = {
    ("POST", "faults"): add_fault,
    ("GET", "faults"): list_faults,
    ("DELETE", "faults"): clear_faults,
    ("DELETE", "faults/*"): clear_faults,
    ("GET", "gates/*"): show_gate,
    ("POST", "gates/*/open"): open_gate,
    ("POST", "gates/*/close"): close_gate,
    ("GET", "requests"): show_requests,
    ("POST", "reset"): reset,
    ("POST", "clock"): move_clock,
    ("POST", "default_delay"): set_default_delay,
    ("POST", "settings"): change_settings,
    **control_providers.TABLE,
    **control_webhooks.TABLE,
}
