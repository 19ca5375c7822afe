"""Limits on declined payments, against card testing.

A checkout's count is a column of its row. It has one live charge at a time, so the count is exact.
An agent's count is a shared counter, and payments in flight can take it past its limit.

Guests count together. At their limit, only networks with several declines are stopped, so that a
few guests cannot block the others. At twice the limit, all guests are.
"""

from __future__ import annotations

from datetime import datetime
from functools import partial
from math import ceil

from django.conf import settings
from django.db import transaction

from orders.base.actor_names import GUESTS, is_guest
from orders.base.client_address import SITE_PREFIX, subscriber_network
from orders.core.buyers.connection_buyers import buyer_id_of
from orders.core.messages.operation_messages import CAUSES
from orders.core.rate_counters import RATE_LIMITED, Limit, RateCounter
from orders.errors import RateLimited
from orders.handlers.base import AUTHORIZATION_GONE, KEY_SPENT, SETTLED_MANUALLY, Outcome, Result
from orders.models import CheckoutSession, Operation

# Final failures in which no bank or fraud check judged the payment method.
NOT_DECLINES = frozenset(CAUSES) | {
    AUTHORIZATION_GONE,
    SETTLED_MANUALLY,
    KEY_SPENT,
    "invalid_input",
    "invalid_request",
    "payment_canceled",
}

# On the buyer's page, one IP address can have as many declines as this many checkouts.
CHECKOUTS_PER_IP = 3

agent_declines = RateCounter("agent_declines")
address_declines = RateCounter("address_declines")


def is_decline(outcome: Outcome | None) -> bool:
    return bool(outcome and outcome.result is Result.DECLINED and outcome.code not in NOT_DECLINES)


def count_decline(charge: Operation, outcome: Outcome | None, *, now: datetime) -> None:
    """Count a failed charge if it was declined. The caller writes its locked checkout."""
    # A processor's decline can cost a fee, even if the setup caused it. A missing method cannot.
    is_missing = charge.misconfigured and charge.decline_code == "payment_method_removed"
    if is_missing or not is_decline(outcome):
        return
    checkout = charge.purchase
    checkout.declines, checkout.declined_at = checkout.declines + 1, now
    if counter := _agent_counter(charge.merchant_id, charge.actor):
        transaction.on_commit(partial(agent_declines.add, *counter), robust=True)
    ip_address = charge.handler_request.get("browser", {}).get("ip_address", "")
    if counter := _ip_counter(charge.merchant_id, ip_address):
        transaction.on_commit(partial(address_declines.add, *counter), robust=True)
    if is_guest(charge.actor):
        for counter in _guest_counters(charge.merchant_id, ip_address):
            transaction.on_commit(partial(address_declines.add, *counter), robust=True)


def agent_wait(*, merchant_id: str, actor: str) -> float:
    """Return the seconds until an agent may try another payment; 0 if it may now.

    May call Redis, so call it outside a transaction.
    """
    counter = _agent_counter(merchant_id, actor)
    return agent_declines.wait(*counter) if counter else 0.0


def check_decline_limits(checkout: CheckoutSession, *, agent_wait: float, now: datetime) -> None:
    """Raise `RateLimited` for a new attempt to pay. Never call it for a retry."""
    checkout_wait = _checkout_wait(checkout, now)
    wait = ceil(max(checkout_wait, agent_wait))
    if not wait:
        return
    by_checkout = checkout_wait >= agent_wait
    RATE_LIMITED.labels("checkout_declines" if by_checkout else agent_declines.name).inc()
    source = "for this checkout" if by_checkout else "by this agent"
    expires_first = (checkout.expires_at - now).total_seconds() <= wait
    raise RateLimited(
        f"Too many payments {source} were declined, so this one was not attempted. The limit"
        f" allows another in {wait} seconds"
        + (", but the checkout expires before then." if expires_first else "."),
        retry_after=wait,
    )


def check_ip_decline_limit(merchant_id: str, ip_address: str) -> None:
    """Raise `RateLimited` for a card tester with many links. Call it outside a transaction."""
    own, guests = (
        _ip_counter(merchant_id, ip_address),
        _guest_counters(merchant_id, ip_address),
    )
    is_share_used = guests and all(address_declines.wait(*counter) for counter in guests)
    if is_share_used or (own and address_declines.wait(*own)):
        RATE_LIMITED.labels(address_declines.name).inc()
        raise RateLimited("Too many payments from this IP address were declined.")


def _ip_counter(merchant_id: str, ip_address: str) -> tuple[str, Limit] | None:
    amount = settings.SARVEX_CHECKOUT_DECLINE_LIMIT * CHECKOUTS_PER_IP
    if not (amount and ip_address):
        return None
    return f"{merchant_id}/{subscriber_network(ip_address)}", _per_window(amount)


def _guest_counters(merchant_id: str, ip_address: str) -> list[tuple[str, Limit]]:
    """Return the counters of all guests, and of the guests in this address's network."""
    if not (amount := settings.SARVEX_AGENT_DECLINE_LIMIT):
        return []
    guests, network = f"{merchant_id}/{GUESTS}", subscriber_network(ip_address, SITE_PREFIX)
    return [(guests, _per_window(amount)), (f"{guests}/{network}", _buyer_limit().reduced)]


def _checkout_wait(checkout: CheckoutSession, now: datetime) -> float:
    """Once the limit is reached, each decline blocks the checkout for one window."""
    limit, window = settings.SARVEX_CHECKOUT_DECLINE_LIMIT, settings.SARVEX_DECLINE_WINDOW
    if checkout.declined_at is None or not 0 < limit <= checkout.declines:
        return 0.0
    # `now` is when the request arrived, which can be before the decline that it waited for.
    return max(min(checkout.declined_at + window - now, window).total_seconds(), 0.0)


def _agent_counter(merchant_id: str, actor: str) -> tuple[str, Limit] | None:
    """A new cart or OAuth client is a new actor, so count all guests, or the buyer."""
    amount = settings.SARVEX_AGENT_DECLINE_LIMIT
    if not amount or not actor.startswith("agent:"):
        return None
    if buyer_id := buyer_id_of(actor):
        return f"{merchant_id}/{buyer_id}", _buyer_limit()
    if is_guest(actor):
        return f"{merchant_id}/{GUESTS}", _per_window(2 * amount)
    return f"{merchant_id}/{actor}", _per_window(amount)


def _buyer_limit() -> Limit:
    per_agent = settings.SARVEX_AGENT_DECLINE_LIMIT
    per_ip = settings.SARVEX_CHECKOUT_DECLINE_LIMIT * CHECKOUTS_PER_IP
    return _per_window(min(per_agent, per_ip or per_agent))


def _per_window(amount: int) -> Limit:
    return Limit(amount, ceil(settings.SARVEX_DECLINE_WINDOW.total_seconds()))
