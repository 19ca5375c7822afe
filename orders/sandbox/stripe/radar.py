"""Radar's reviews and card issuers' early fraud warnings."""

from __future__ import annotations

from ..identifiers import new_id
from . import lists
from .accounts import Account
from .calls import Call
from .errors import state_error
from .forms import only
from .records import Charge, FraudWarning, Review
from .rendering import Document, render

CLOSED_REASONS = (
    "approved", "acknowledged", "canceled", "disputed", "payment_never_settled", "redacted",
    "refunded", "refunded_as_fraud",
)  # fmt: skip


def open_review(account: Account, charge: Charge) -> Review:
    if charge.review is not None and account.reviews[charge.review].open:
        raise state_error(f"{charge.payment_intent} already has an open review")
    review = Review(new_id("prv"), account.clock.now(), charge.id, charge.payment_intent)
    intent = account.intents[charge.payment_intent]
    intent.review = charge.review = review.id
    for record in (review, charge, intent):
        account.save(record)
    account.emit("review.opened", review)
    return review


def close_review(account: Account, review: Review, reason: str) -> None:
    if not review.open:
        raise state_error(f"{review.id} is already closed")
    review.open, review.reason, review.closed_reason = False, reason, reason
    account.save(review)
    account.emit("review.closed", review)


def warn(account: Account, charge: Charge) -> FraudWarning:
    warning = FraudWarning(new_id("issfr"), account.clock.now(), charge.id, charge.payment_intent)
    warning.actionable = not charge.refunded and charge.dispute is None
    charge.fraud_warning = warning.id
    account.save(warning)
    account.save(charge)
    account.emit("radar.early_fraud_warning.created", warning)
    return warning


def resolve(account: Account, charge: Charge, reason: str) -> None:
    """End the review and warning of a charge that was canceled, disputed or fully refunded."""
    review = account.reviews.get(charge.review or "")
    if review is not None and review.open:
        close_review(account, review, reason)
    warning = account.fraud_warnings.get(charge.fraud_warning or "")
    if warning is not None and warning.actionable:
        warning.actionable = False
        account.save(warning)
        account.emit("radar.early_fraud_warning.updated", warning)


def list_reviews(call: Call) -> Document:
    """Return open reviews only, as Stripe does."""
    only(call.form, lists.COMMON)
    return lists.page(
        call.account.reviews,
        call.form,
        url="/v1/reviews",
        show=render,
        matches=lambda review: review.open,
    )


def list_warnings(call: Call) -> Document:
    return lists.page_of_payment(
        call.account.fraud_warnings, call.form, url="/v1/radar/early_fraud_warnings"
    )
