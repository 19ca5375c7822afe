"""The control routes that only Stripe's simulator has."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Any

from ..control_requests import ControlRequest, Route
from ..encoding import encoded
from ..webhooks import SEND_ERRORS, Endpoint
from . import control_accounts, control_money
from .accounts import event_document
from .commands import Command
from .errors import ApiError, invalid
from .rendering import render_event
from .signatures import signature, webhook_headers
from .summaries import summary


async def forge(command: Command) -> Any:
    """Send an unrecorded event of a `type` and `object`. `tampered` invalidates its signature."""
    options, now = command.body, command.world.clock.now()
    endpoint = _first_endpoint(command)
    event_type = options.get("type", "payment_intent.succeeded")
    event = event_document(event_type, options.get("object") or {}, now)
    body = encoded(event)
    headers = webhook_headers(signature(body, endpoint.secret, now))
    if options.get("tampered"):
        body += b" "
    try:
        status = await command.world.webhooks.post(endpoint.url, body, headers)
    except SEND_ERRORS as error:
        raise ApiError(502, f"the event could not be delivered: {error!r}") from None
    return {"status": status, "event": event["id"]}


def _first_endpoint(command: Command) -> Endpoint:
    account = command.body.get("account")
    for endpoint in command.world.webhooks.endpoints:
        if endpoint.handler == "stripe" and (
            account is None or endpoint.account in (None, account)
        ):
            return endpoint
    raise invalid("this account has no webhook endpoint")


async def show_events(command: Command) -> Any:
    """List an account's events, oldest first."""
    accounts = command.accounts.reported(command.query.get("account"))
    return {"data": [render_event(event) for account in accounts for event in account.events]}


async def show_summary(command: Command) -> Any:
    """Count and sum payments, filtered by `account` and `metadata[name]`."""
    metadata = {
        name[9:-1]: value for name, value in command.query.items() if name.startswith("metadata[")
    }
    return summary(command.accounts.reported(command.query.get("account")), metadata)


def _route(function: Callable[[Command], Awaitable[Any]]) -> Route:
    def call(request: ControlRequest) -> Awaitable[Any]:
        return function(Command(request.world, request.id, request.body, request.query))

    return call


TABLE = {
    ("GET", "events"): show_events,
    ("GET", "summary"): show_summary,
    ("POST", "webhooks/forge"): forge,
    **control_accounts.TABLE,
    **control_money.TABLE,
}
ROUTES = {key: _route(function) for key, function in TABLE.items()}
