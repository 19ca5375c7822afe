"""Control routes that register webhook endpoints and drop, repeat or reorder events."""

from __future__ import annotations

import asyncio
from typing import Any

from .control_requests import ControlRequest
from .messages import HttpError
from .webhooks import Endpoint


async def show(command: ControlRequest) -> Any:
    """Return endpoints, how many events are held and waiting, and the newest deliveries."""
    if "settled_within_ms" in command.query:
        await command.world.webhooks.settled(int(command.query["settled_within_ms"]) / 1000)
    return command.world.webhooks.snapshot()


async def register(command: ControlRequest) -> Any:
    """Register an endpoint: `url`, `handler` or `secret`, `account` (all when absent), `events`."""
    body = command.body
    secret = body.get("secret", "" if "handler" in body else None)
    if not isinstance(body.get("url"), str) or not isinstance(secret, str):
        raise HttpError(400, "an endpoint has a url and a secret")
    endpoint = Endpoint(
        url=body["url"],
        secret=secret,
        handler=command.provider(required=False).name,
        account=command.account_filter(),
        events=list(body.get("events") or ["*"]),
    )
    command.world.webhooks.endpoints.append(endpoint)
    command.world.save_endpoints()
    return endpoint


async def remove(command: ControlRequest) -> Any:
    """Remove one endpoint, or all."""
    removed = command.world.webhooks.remove(command.id or None)
    command.world.save_endpoints()
    return {"removed": removed}


async def hold(command: ControlRequest) -> Any:
    """Hold back every event from now on."""
    command.world.webhooks.holding = True
    return {"holding": True}


async def release(command: ControlRequest) -> Any:
    """Send held events `copies` times (0 drops them) in `order`: as_made or reversed."""
    order, copies = command.body.get("order", "as_made"), int(command.body.get("copies", 1))
    if order not in {"as_made", "reversed"}:
        raise HttpError(400, "order must be as_made or reversed")
    return {"released": command.world.webhooks.release(order == "reversed", copies)}


async def drop_held(command: ControlRequest) -> Any:
    dropped = len(command.world.webhooks.held)
    command.world.webhooks.release(backwards=False, copies=0)
    return {"lost": dropped}


async def resend(command: ControlRequest) -> Any:
    """Send an `event` again, `times` times and optionally in `parallel`; return its deliveries."""
    account, event = _find_event(command)
    webhooks = command.world.webhooks
    endpoints = [
        endpoint
        for endpoint in webhooks.endpoints
        if endpoint.handler == account.handler and endpoint.wants(account.name, event.type)
    ] * int(command.body.get("times", 1))
    sends = (webhooks.send(endpoint, event, account=account) for endpoint in endpoints)
    if command.body.get("parallel"):
        return {"deliveries": await asyncio.gather(*sends)}
    return {"deliveries": [await send for send in sends]}


def _find_event(command: ControlRequest) -> tuple[Any, Any]:
    provider, event_id = command.provider(required=False), command.text("event")
    for account in command.provider_accounts(required=False):
        for event in provider.events(account):
            if event.id == event_id:
                return account, event
    raise HttpError(404, f"No such event: '{event_id}'")


TABLE = {
    ("GET", "webhooks"): show,
    ("POST", "webhooks"): register,
    ("DELETE", "webhooks"): remove,
    ("DELETE", "webhooks/*"): remove,
    ("POST", "webhooks/hold"): hold,
    ("POST", "webhooks/release"): release,
    ("POST", "webhooks/forget"): drop_held,
    ("POST", "webhooks/resend"): resend,
}
