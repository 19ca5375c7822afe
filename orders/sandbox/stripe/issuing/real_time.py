"""Decide an authorization request: Stripe's own checks first, then the account's endpoint.

https://docs.stripe.com/issuing/controls/real-time-authorizations
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import UTC, datetime

import aiohttp
import orjson

from ...webhooks import SEND_ERRORS
from ...world import World
from ..accounts import Account
from ..signatures import signature, webhook_headers
from . import spending_controls
from .records import REQUEST_EVENT, Authorization, IssuingSettings

DELIVERIES = (
    "normal",
    "late",  # the endpoint gets the request, and its response counts as too late
    "lost",  # the endpoint gets no request, which then times out
    "network_fallback",  # the card network approves without asking Stripe
    "manual",  # the request is only listed as an event, and waits for `decide_authorization`
)


@dataclass(frozen=True, slots=True)
class Decision:
    approved: bool
    reason: str
    message: str | None = None
    amount: int | None = None  # of a partial approval


async def decide(world: World, account: Account, authorization: Authorization) -> Decision | None:
    """Decide the `pending_request`, unless delivery is manual. Other requests run meanwhile."""
    settings, request = account.issuing, authorization.pending_request
    assert request is not None
    if settings.delivery == "network_fallback":
        return Decision(True, "network_fallback")
    if reason := _decline_reason(account, authorization, request["amount"]):
        return Decision(False, reason)
    if settings.delivery == "manual":
        _announce(account, authorization)
        return None
    if settings.url is None:
        return Decision(True, "card_active")
    if settings.delivery == "lost":
        return timed_out(settings)
    body = _announce(account, authorization)
    world.commit(account)
    headers = webhook_headers(signature(body, settings.secret, account.clock.now()))
    timeout = aiohttp.ClientTimeout(total=settings.timeout_ms / 1000)
    try:
        # A session of its own, so that no request waits for a pooled connection.
        async with (
            aiohttp.ClientSession(timeout=timeout) as session,
            session.post(
                settings.url, data=body, headers=headers, allow_redirects=False
            ) as response,
        ):
            decision = _parse(response, await response.read())
    except TimeoutError:
        return timed_out(settings)
    except SEND_ERRORS as error:
        return Decision(settings.on_timeout == "approve", "webhook_error", str(error))
    return timed_out(settings) if settings.delivery == "late" else decision


def _announce(account: Account, authorization: Authorization) -> bytes:
    """Make the undecided authorization readable, and return the body of its request event."""
    account.save(authorization)
    account.emit(REQUEST_EVENT, authorization)
    return account.new_events[-1].body


def responded(approved: bool, amount: int | None = None) -> Decision:
    return Decision(approved, "webhook_approved" if approved else "webhook_declined", amount=amount)


def timed_out(settings: IssuingSettings) -> Decision:
    return Decision(settings.on_timeout == "approve", "webhook_timeout")


def _decline_reason(account: Account, authorization: Authorization, amount: int) -> str | None:
    card, today = (
        account.cards[authorization.card],
        datetime.fromtimestamp(account.clock.now(), UTC),
    )
    if card.status != "active":
        return f"card_{card.status}"
    if (today.year, today.month) > (card.exp_year, card.exp_month):
        return "card_expired"
    if account.cardholders[card.cardholder].status != "active":
        return "cardholder_inactive"
    if account.options.insufficient_balance:
        return "insufficient_funds"
    if not spending_controls.permit(account, card, authorization, amount):
        return "spending_controls"
    return None


def _parse(response: aiohttp.ClientResponse, body: bytes) -> Decision:
    """Raises: ValueError for a response that Stripe does not accept."""
    if response.status != 200:
        raise ValueError(f"The endpoint responded with HTTP {response.status}.")
    if not response.headers.get("Stripe-Version"):
        raise ValueError("The response has no Stripe-Version header.")
    document = orjson.loads(body)
    approved = document.get("approved") if isinstance(document, dict) else None
    if not isinstance(approved, bool):
        raise ValueError("The response needs `approved`, true or false.")  # noqa: TRY004
    amount = document.get("amount")
    if amount is not None and (type(amount) is not int or amount <= 0):
        raise ValueError("`amount` must be a positive integer.")
    return responded(approved, amount)
