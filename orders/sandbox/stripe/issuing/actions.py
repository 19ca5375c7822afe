"""Control actions for Issuing."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from ...state import derived_secret
from ..accounts import Account
from ..calls import Call
from . import authorizations, cardholders
from .real_time import DELIVERIES, responded, timed_out

ADDRESS = {
    "line1": "1 Market Street",
    "city": "San Francisco",
    "state": "CA",
    "postal_code": "94105",
    "country": "US",
}
SETTINGS = ("url", "secret", "on_timeout", "timeout_ms", "delivery")


def cardholder(account: Account, name: str = "Ada Lovelace") -> dict[str, str]:
    form = {"name": name, "billing": {"address": ADDRESS}}
    return {"cardholder": cardholders.create(Call(account, form=form))["id"]}


def configure_issuing(account: Account, **changes: Any) -> dict[str, Any]:
    """Change the named real-time authorization settings, and return all of them."""
    if changes.keys() - set(SETTINGS):
        raise ValueError(f"the settings are {', '.join(SETTINGS)}")
    settings = replace(account.issuing, **changes)
    settings.url = settings.url or None
    settings.secret = settings.secret or f"whsec_{derived_secret(account.key, 'authorizations')}"
    if settings.url and not str(settings.url).startswith(("http://", "https://")):
        raise ValueError("url must start with http:// or https://")
    if not isinstance(settings.secret, str):
        raise TypeError("secret must be a string")
    if settings.on_timeout not in ("approve", "decline"):
        raise ValueError("on_timeout must be approve or decline")
    if type(settings.timeout_ms) is not int or settings.timeout_ms <= 0:
        raise ValueError("timeout_ms must be a positive integer")
    if settings.delivery not in DELIVERIES:
        raise ValueError(f"delivery must be one of {', '.join(DELIVERIES)}")
    account.save(settings)
    return {name: getattr(settings, name) for name in SETTINGS}


def decide_authorization(
    account: Account, authorization: str, approved: bool | None = None
) -> dict[str, Any]:
    """End a request that was delivered manually. Without `approved` it times out."""
    record = account.authorizations.require("issuing authorization", authorization)
    if record.pending_request is None or account.issuing.delivery != "manual":
        raise ValueError(f"{authorization} is not waiting for a manual decision")
    decision = timed_out(account.issuing) if approved is None else responded(approved)
    authorizations.record_decision(account, record, decision)
    return account.render(record)


def revealed_cards(account: Account) -> dict[str, list[str]]:
    """List the cards whose `number` or `cvc` any request has expanded."""
    return {"cards": [card.id for card in account.cards if card.revealed]}


ACTIONS: tuple[Callable[..., Any], ...] = (
    cardholder,
    configure_issuing,
    decide_authorization,
    revealed_cards,
)
