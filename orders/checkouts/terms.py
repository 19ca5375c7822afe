"""Decide which total, mandate and buyer apply to a completion, in every protocol."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from datetime import datetime

from django.db import InterfaceError, OperationalError, transaction
from django.db.models import Sum

from idempotency.responses import Claim
from idempotency.rows import write
from idempotency.statements import fetch_row
from orders.checkouts.completions import Completion
from orders.checkouts.saved_payment import read_saved_payment
from orders.checkouts.seen_totals import TotalSnapshot, seen_by
from orders.core import access
from orders.core.access import Principal
from orders.core.charge_details import SAVED
from orders.core.rules.checkout_rules import AmountChanged, check_expected_amount
from orders.core.spending.mandate_usage import EXHAUSTED, Usage, read_usages, status_of
from orders.currencies import format_amount
from orders.errors import NotFound, ServiceError, ServiceUnavailable
from orders.models import CheckoutSession, Mandate, Operation
from orders.models.mandates import UNENDED_SQL
from orders.payments.retries.keys import KeyReused, RequestInProgress

# The mandate of the caller's last attempt, which 0.3.0 kept only on the operation, and the caller's
# current mandates.
_MANDATES = f"""
SELECT (
    SELECT mandate_id FROM orders_operation
    WHERE checkout_id = $4 AND actor = $3 AND mandate_id IS NOT NULL
    ORDER BY created_at DESC LIMIT 1
), ARRAY(
    SELECT id::text FROM orders_mandate
    WHERE merchant_id = $1 AND agent = $2 AND currency = $5 AND {UNENDED_SQL % "$6"}
    AND (not_before IS NULL OR not_before <= $6)
)
"""  # noqa: S608 (a constant)


class TotalNotSeen(AmountChanged):
    """The checkout has changed since the caller was last given it."""


def decide_terms(
    request: Completion, claim: Claim, principal: Principal, defaults_from: CheckoutSession | None
) -> Completion:
    """Return the request with the terms that apply to it. Call it before any lock is taken.

    `defaults_from` is the checkout as the request first read it. With None, as released REST
    clients expect, a mandate must be named, and a merchant's key pays the current total.
    """
    if checkout := defaults_from:
        request = replace(
            request,
            last_seen=request.last_seen
            or seen_by(checkout, principal.actor)
            or TotalSnapshot.of(checkout),
            mandate_id=request.mandate_id or default_mandate(checkout, principal, now=request.now),
        )
    if request.payment and request.payment.handler == SAVED:
        checkout = checkout or access.checkout(principal, claim.subject)
        return _with_saved_method(request, checkout, actor=principal.actor)
    if request.payment and request.payment.is_buyer_verified:
        return replace(request, mandate_id="")
    return request


def _with_saved_method(request: Completion, checkout: CheckoutSession, *, actor: str) -> Completion:
    """A saved method pays only under its own mandate, whichever one the request names."""
    saved = read_saved_payment(checkout, actor)
    buyer = checkout.buyer | (request.buyer or {})
    if saved.email and not buyer.get("email"):
        request = replace(request, buyer=buyer | {"email": saved.email})
    if saved.approval:
        request = replace(request, purchaser=replace(request.purchaser, has_budget=True))
    return replace(request, payment=saved.payment, mandate_id=saved.mandate_id)


def default_mandate(checkout: CheckoutSession, principal: Principal, *, now: datetime) -> str:
    """Return the mandate for a caller that needs one and names none; "" if it must name one.

    An agent's mandates can be different people's budgets. So a checkout stays with the mandate of
    its last attempt, and Sarvex never chooses between several, even if one is suspended.
    """
    if not principal.requires_mandate:
        return ""
    if (named := (checkout.last_mandates or {}).get(principal.actor)) is not None:
        return named
    agent = principal.actor.partition(":")[2]
    caller = [principal.merchant_id, agent, principal.actor]
    earlier, current = fetch_row(
        _MANDATES, [*caller, checkout.id, checkout.currency, now.isoformat()]
    )
    if earlier:
        return str(earlier)
    if len(current) > 1:  # a sole exhausted mandate is kept, because its error names the limit
        usages = read_usages(current, now=now)
        mandates = Mandate.objects.filter(id__in=current)
        current = [row.id for row in mandates if not _is_used_up(row, usages[row.id])]
    return str(current[0]) if len(current) == 1 else ""


def _is_used_up(mandate: Mandate, usage: Usage) -> bool:
    """Whether the mandate is exhausted, and no payment in progress can fail and free it."""
    if status_of(mandate, usage) != EXHAUSTED:
        return False
    if not usage.total.held:
        return True
    authorised = mandate.reservations.filter(operation__status=Operation.Status.SUCCEEDED)
    return authorised.aggregate(total=Sum("held"))["total"] == usage.total.held


@contextmanager
def keep_mandate_on_error(claim: Claim, mandate_id: str) -> Iterator[None]:
    """Save the mandate that a rejected request named, so that a retry gets no other."""
    try:
        yield
    except NotFound, RequestInProgress:  # not a new attempt on this checkout
        raise
    except ServiceUnavailable, KeyReused:
        # A second database error must not hide the first, which says whether work began.
        with suppress(NotFound, OperationalError, InterfaceError):
            if mandate_id:
                _save_unprocessed_mandate(claim, mandate_id)
        raise
    except ServiceError:
        if mandate_id:
            with suppress(NotFound), transaction.atomic(durable=True):
                checkout = access.locked_checkout(claim)
                checkout.set_mandate(claim.actor, mandate_id)
                write([checkout])
        raise


@transaction.atomic(durable=True)
def _save_unprocessed_mandate(claim: Claim, mandate_id: str) -> None:
    """Save a request's mandate without waiting for a lock, because the server may be overloaded.

    The request may be an old retry. So if another mandate is saved, the next request must name one.
    """
    rows = CheckoutSession.objects.filter(merchant_id=claim.merchant, id=claim.subject)
    row = rows.select_for_update(no_key=True, skip_locked=True).first()
    saved = access.visible_checkout(row, actor=claim.actor).last_mandates or {}
    if saved.get(claim.actor) != mandate_id:
        rows.update(last_mandates=saved | {claim.actor: "" if claim.actor in saved else mandate_id})


def check_expected_total(
    checkout: CheckoutSession, *, actor: str, expected: int | None, seen: TotalSnapshot | None
) -> None:
    """Raise `AmountChanged` unless the caller names the total, was given it, or never saw one.

    With `seen`, any change counts, such as another item at the same price. Without it, only an
    agent is checked, and only its total.

    The error itself does not count as giving the total: its response can be lost, and the retry
    would then pay.
    """
    _reject_unread_buyer_change(checkout, seen or seen_by(checkout, actor))
    if expected is not None:
        check_expected_amount(checkout, expected)
        return
    if seen is not None:
        has_changed = seen != TotalSnapshot.of(checkout)
    else:
        seen = seen_by(checkout, actor) if actor.startswith("agent:") else None
        has_changed = seen is not None and seen.total != checkout.amount_total
    if has_changed:
        total = format_amount(checkout.amount_total, checkout.currency)
        raise TotalNotSeen(
            f"The checkout has changed since you last read it, and its total is now {total}."
            " Nothing was charged. To accept that total, read the checkout again or send"
            " `expected_amount_total`.",
            amount_total=checkout.amount_total,
        )


def _reject_unread_buyer_change(checkout: CheckoutSession, snapshot: TotalSnapshot | None) -> None:
    """Anyone with the link can change the address, so naming the total is not enough."""
    if snapshot and snapshot.version < (checkout.pricing or {}).get("buyer_version", 0):
        raise TotalNotSeen(
            "The checkout was changed on the buyer's page. Nothing was charged. Read it again, and"
            " check its address and total before you pay.",
            amount_total=checkout.amount_total,
        )
