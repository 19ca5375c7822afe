"""Create a checkout with fixed prices."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import Any

from django.conf import settings
from django.db import IntegrityError

from idempotency.claims import first_record, set_response, unused_key
from idempotency.responses import ActionResponse, Claim
from idempotency.rows import run_write, write_time
from idempotency.statements import fetch_row
from orders.base.locales import requested_locale
from orders.checkouts.repeats import with_repeat_warning
from orders.core import audit_entries
from orders.core.api_objects.checkout_documents import checkout_document
from orders.core.checkouts import with_buyer_url
from orders.core.responses import CheckoutResponder, created
from orders.currencies import amount_limit_error
from orders.errors import Invalid
from orders.handlers.registry import amounts_of, configured_handlers
from orders.models import CheckoutSession
from orders.models.checkouts import new_checkout_id
from orders.payments.retries import keys
from orders.payments.retries.keys import Change

DEFAULT_LIFETIME = 86_400  # seconds
MAX_LIFETIME = 30 * 86_400
MAX_ITEMS = 100

# Any generation counts, because the first may have been deleted.
KEY_IS_USED = (
    "EXISTS (SELECT FROM idempotency_idempotencyrecord WHERE merchant = {merchant} AND key = {key})"
)
_READ_KEY = "SELECT " + KEY_IS_USED.format(merchant="$1", key="$2")


class AmountNotChargeable(Invalid):
    """No handler can charge the basket's total in its currency."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Basket:
    """The contents of a new checkout. Amounts are integers in minor units of `currency`."""

    currency: str
    line_items: list[dict[str, Any]]
    shipping_amount: int = 0
    tax_amount: int = 0
    discount_amount: int = 0
    buyer: dict[str, Any] = field(default_factory=dict)
    shipping_address: dict[str, Any] | None = None
    capture: str = CheckoutSession.Capture.AUTOMATIC
    expires_in: timedelta = timedelta(seconds=DEFAULT_LIFETIME)
    metadata: dict[str, str] = field(default_factory=dict)
    provider_customers: dict[str, str] = field(default_factory=dict)
    note: str | None = None
    locale: str | None = None
    success_url: str = ""

    @property
    def subtotal(self) -> int:
        return sum(int(item["quantity"]) * int(item["unit_amount"]) for item in self.line_items)

    @property
    def total(self) -> int:
        extras = self.shipping_amount + self.tax_amount - self.discount_amount
        return self.subtotal + extras


def create_checkout(
    *, claim: Claim, basket: Basket, base_url: str = "", now: datetime
) -> ActionResponse:
    """Open a checkout with a fixed price; 201 with the session.

    A retry under the same key replays the first response. Without a key, no idempotency record is
    stored. `base_url` is the start of the response's `buyer_url`.

    Raises:
        AmountNotChargeable: the total is too large, or not a multiple of the currency's step.
        KeyReused: the key was used for a different request.
    """
    require_chargeable(claim.merchant, basket.total, basket.currency)
    if not (claim.key and fetch_row(_READ_KEY, [claim.merchant, claim.key])[0]):
        change = _open(claim, basket, base_url=base_url, now=now)
        if response := insert_unlocked(claim, change, now=now):
            return response
    return keys.respond_once(
        claim, lambda _: _open(claim, basket, base_url=base_url, now=now), now=now
    )


def insert_unlocked(claim: Claim, change: Change, *, now: datetime) -> ActionResponse | None:
    """Commit a new checkout, and the response of the claim's unused key, in one statement.

    Returns None if another request took the key first. `keys.respond_once` must then decide.
    """
    try:
        if not claim.key:
            run_write(change.rows)
            return change.response
        record = first_record(claim, unused_key(claim, operation_id="", now=now))
        record.first_seen_at = write_time()
        set_response(record, change.response, change.result_id, settings.SARVEX_REPLAY_WINDOW)
        run_write([record, *change.rows])
    except IntegrityError:
        return None
    return replace(change.response, final=True, expires_at=record.expires_at)


def _open(claim: Claim, basket: Basket, *, base_url: str, now: datetime) -> Change:
    checkout = CheckoutSession(
        merchant_id=claim.merchant,
        currency=basket.currency,
        capture=basket.capture,
        line_items=basket.line_items,
        amount_subtotal=basket.subtotal,
        shipping_amount=basket.shipping_amount,
        tax_amount=basket.tax_amount,
        discount_amount=basket.discount_amount,
        amount_total=basket.total,
        buyer=basket.buyer,
        shipping_address=basket.shipping_address,
        metadata=basket.metadata,
        note=basket.note or "",
        provider_customers=basket.provider_customers,
        locale=requested_locale(basket.locale or ""),
        success_url=basket.success_url,
        expires_at=now + basket.expires_in,
    )
    return open_checkout(claim, checkout, base_url=base_url, now=now)


def open_checkout(
    claim: Claim,
    checkout: CheckoutSession,
    *,
    respond: CheckoutResponder | None = None,
    base_url: str = "",
    now: datetime,
) -> Change:
    """Give a new, priced checkout its id, audit entry and response."""
    checkout.id, checkout.created_at = new_checkout_id(), now
    checkout.queue_for_indexing()
    checkout_claim = replace(claim, subject=checkout.id)
    entry = audit_entries.of_checkout(
        checkout_claim, mutation_type="create_checkout", to_status="open", now=now
    )
    if respond:
        response = respond(checkout)
    else:
        document = checkout_document(checkout, now=now, for_merchant=True)
        document = with_repeat_warning(document, checkout, actor=claim.actor, now=now)
        document = with_buyer_url(document, actor=claim.actor, base_url=base_url)
        response = created(document, location=f"/checkout/{checkout.id}")
    return Change(rows=[checkout, entry], response=response, result_id=checkout.id)


def require_chargeable(merchant_id: str, total: int, currency: str) -> None:
    """Raise `AmountNotChargeable` for a total outside the default and every handler's limits."""
    reason = amount_limit_error(total, currency) if total else None
    rules = map(amounts_of, configured_handlers(merchant_id) if reason else ())
    if reason and all(rule.limit_error(total, currency) for rule in rules):
        raise AmountNotChargeable(
            f"The total cannot be charged. {reason} The checkout's total is {total}.",
            errors={"amount_total": [reason]},
        )
