"""Control routes that work alike for every simulator. Each takes `handler` and `account`."""

from __future__ import annotations

import inspect
import re
from typing import Any

from .control_requests import ControlRequest
from .simulator import TokenRequest

# The parameters of the standard actions.
TYPES = {
    "payment": str, "dispute": str, "refund": str, "amount": int,
    "inquiry": bool, "won": bool, "succeeded": bool,
    "connected_account": str, "onboarded": bool, "complete": bool,
    "authorization": str, "approved": bool,
}  # fmt: skip
TYPE_NAMES = {str: "a string", int: "an integer", bool: "true or false"}


async def show_credentials(command: ControlRequest) -> Any:
    return command.provider().credentials(command.provider_account())


async def create_token(command: ControlRequest) -> Any:
    provider, body = command.provider(), command.body
    if unknown := body.keys() - {"handler", "account", "amount", "currency", "behaviour", "method"}:
        raise ValueError(f"unknown field: {', '.join(sorted(unknown))}")
    amount, currency = body.get("amount"), body.get("currency")
    if type(amount) is not int or amount <= 0:
        raise ValueError("amount must be a positive integer, in minor units")
    if not isinstance(currency, str) or not re.fullmatch("[A-Za-z]{3}", currency):
        raise ValueError("currency must be a three-letter code, such as USD")
    behaviour = _choice(body, "behaviour", (*provider.behaviours, "drop_after"), "succeed")
    method = _choice(body, "method", provider.methods, "card")
    account = command.provider_account()
    token = provider.create_token(
        account, TokenRequest(amount, currency.upper(), behaviour, method)
    )
    provider.commit(account)
    return {"token": token}


def _choice(body: dict[str, Any], name: str, choices: tuple[str, ...], default: str) -> str:
    if name in body and body[name] not in choices:
        raise ValueError(f"{name} must be one of {', '.join(dict.fromkeys(choices))}")
    return str(body.get(name, default))


async def count_charges(command: ControlRequest) -> Any:
    return {"count": command.provider().summary(command.provider_accounts()).charges}


async def show_summary(command: ControlRequest) -> Any:
    return command.provider().summary(command.provider_accounts())


async def list_payments(command: ControlRequest) -> Any:
    provider, accounts = command.provider(), command.provider_accounts()
    return {"data": [payment for account in accounts for payment in provider.payments(account)]}


async def list_signed_events(command: ControlRequest) -> Any:
    """List events, oldest first, each with the body and headers of a delivery made now."""
    provider, events = command.provider(), []
    for account in command.provider_accounts():
        for event in provider.events(account):
            body, headers = provider.sign(account, event)
            events.append(
                {"id": event.id, "type": event.type, "body": body.decode(), "headers": headers}
            )
    return {"data": events}


async def run_action(command: ControlRequest) -> Any:
    provider, account = command.provider(), command.provider_account()
    actions = provider.actions()
    if command.id not in actions:
        raise ValueError(f"the actions of {provider.name} are {', '.join(sorted(actions))}")
    arguments = {
        name: value for name, value in command.body.items() if name not in ("handler", "account")
    }
    for name, value in arguments.items():
        if name in TYPES and value is not None and type(value) is not TYPES[name]:
            raise ValueError(f"{name} must be {TYPE_NAMES[TYPES[name]]}")
    if arguments.get("amount") is not None and arguments["amount"] <= 0:
        raise ValueError("amount must be positive")
    inspect.signature(actions[command.id]).bind(account, **arguments)
    try:
        return actions[command.id](account, **arguments) or {}
    finally:
        provider.commit(account)


TABLE = {
    ("GET", "credentials"): show_credentials,
    ("POST", "tokens"): create_token,
    ("GET", "charge-count"): count_charges,
    ("GET", "summary"): show_summary,
    ("GET", "events"): list_signed_events,
    ("GET", "payments"): list_payments,
}
