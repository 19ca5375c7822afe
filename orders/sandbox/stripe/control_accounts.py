"""Control routes that set up an account: options, restricted keys and payment methods."""

from __future__ import annotations

from typing import Any

from ..identifiers import new_id
from . import actions, payment_methods, shared_tokens
from .actions import OPTIONS
from .authentication import RESOURCES
from .calls import Call
from .cards import card_named
from .commands import Command
from .errors import invalid
from .forms import one_of, string
from .records import PaymentMethod, RestrictedKey, Token

WALLETS = ("google_pay", "apple_pay")


async def configure(command: Command) -> Any:
    """Change the options that the body names, and return all of them."""
    account = command.account(*OPTIONS, "payment_methods")
    changes: dict[str, Any] = {
        name: value for name in OPTIONS if (value := command.flag(name)) is not None
    }
    if "payment_methods" in command.body:
        changes["payment_methods"] = command.body["payment_methods"]
    options = actions.configure(account, **changes)
    command.world.commit(account)
    return options


async def restricted_key(command: Command) -> Any:
    """Create a key with every permission except those in `without`."""
    account = command.account("without")
    without = command.body.get("without", [])
    known = [f"{resource}:{access}" for resource in RESOURCES for access in ("read", "write")]
    if not isinstance(without, list) or any(permission not in known for permission in without):
        raise invalid(
            f"without is a list of RESOURCE:read or RESOURCE:write for {', '.join(RESOURCES)}"
        )
    key = RestrictedKey(new_id("rk_test"), account.clock.now(), without)
    account.save(key)
    command.world.commit(account)
    return {"key": key.id}


async def saved_card(command: Command) -> Any:
    """Create a customer with an attached `card`."""
    account, card = command.account("card"), _card(command)
    customer = payment_methods.create_customer(Call(account))["id"]
    method = payment_methods.attach(Call(account, card, {"customer": customer}))
    command.world.commit(account)
    return {"customer": customer, "token": method["id"]}


async def payment_method(command: Command) -> Any:
    """Create a single-use payment method of a `type`, which behaves like `card`."""
    account = command.account("card", "type")
    method_type = payment_methods.check_type(string(command.body, "type") or "card", param="type")
    method = PaymentMethod(new_id("pm"), account.clock.now(), _card(command), method_type)
    account.save(method)
    command.world.commit(account)
    return {"token": method.id}


async def wallet_token(command: Command) -> Any:
    account = command.account("card", "wallet")
    wallet = one_of(command.body, "wallet", WALLETS) or "google_pay"
    token = Token(new_id("tok"), account.clock.now(), _card(command), wallet)
    account.save(token)
    command.world.commit(account)
    return {"token": token.id}


async def shared_token(command: Command) -> Any:
    names = ("max_amount", "currency", "expires_at")
    account = command.account("card", *names)
    limits = {name: str(value) for name in names if (value := command.body.get(name)) is not None}
    form = {"payment_method": _card(command), "usage_limits": {"currency": "usd", **limits}}
    token = shared_tokens.create(Call(account, form=form))
    command.world.commit(account)
    return {"token": token["id"]}


async def revoke_shared_token(command: Command) -> Any:
    account, token = command.find("shared_tokens", command.id)
    document = shared_tokens.revoke(Call(account, token.id))
    command.world.commit(account)
    return document


def _card(command: Command) -> str:
    name = string(command.body, "card") or "pm_card_visa"
    if card_named(name) is None:
        raise invalid(f"card must be a test card such as pm_card_visa, not {name}")
    return name


TABLE = {
    ("POST", "account"): configure,
    ("POST", "restricted_keys"): restricted_key,
    ("POST", "saved_cards"): saved_card,
    ("POST", "payment_methods"): payment_method,
    ("POST", "wallet_tokens"): wallet_token,
    ("POST", "shared_tokens"): shared_token,
    ("POST", "shared_tokens/*/revoke"): revoke_shared_token,
}
