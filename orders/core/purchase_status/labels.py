"""The label, headline and advice for each purchase state.

`headline` can be read out to the buyer; `advice` is for the merchant's users.
"""

from __future__ import annotations

import re
from datetime import datetime
from typing import NamedTuple
from zoneinfo import ZoneInfo

from orders.base.verbs import VERBS
from orders.core.operation_messages import NOT_CHARGED
from orders.core.purchase_status.flags import PurchaseFacts, Release, Sign
from orders.core.purchase_status.progress import count_items
from orders.core.shipped_refunds import CHECK_PARCELS
from orders.currencies import format_amount
from orders.models.orders import CAPTURE_FAILED

BANKS_TAKE = "Banks usually take 5 to 10 days."
NO_MONEY_TAKEN = "No money was taken."
SETTLE_TO_RELEASE = "The buyer cannot pay again until the payment is resolved."
FREE_ORDER = "Free order: there is nothing to pay."
DECLINED = "Declined"
UNDER_REVIEW = "Under review"
NO_RESPONSE_NEEDED = "You do not need to respond now. Wait for the decision."
ON_HOLD = "On hold"
DO_NOT_SHIP = "Do not ship the order."
EXCLUDED = "Do not ship this test order. It is not included in your totals or work queues."


class Words(NamedTuple):
    """A state's display text: a label for lists (`word`), a headline and the next action."""

    word: str
    headline: str
    advice: str = ""


def _money(amount: int, facts: PurchaseFacts) -> str:
    return format_amount(amount, facts.currency)


def _day(moment: datetime, zone: ZoneInfo) -> str:
    local = moment.astimezone(zone)
    return f"{local.day} {local:%B}"


def _with_shipping_warning(facts: PurchaseFacts, label: str) -> str:
    """Append "do not ship" to the label if the order has not shipped."""
    return f"{label}: do not ship" if facts.is_unshipped else label


def charged_twice(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    return Words(
        "Charged twice",
        f"Charged twice: {_money(facts.amount_unknown, facts)} was paid a second time.",
        f"Refund the extra payment in the {facts.dashboard}.",
    )


def charged_without_order(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    return Words(
        "Charged, no order",
        f"Charged without an order: {_money(facts.amount_unknown, facts)} was taken, but no order"
        " was created.",
        f"Create the order, or refund the payment in the {facts.dashboard}.",
    )


def charged_in_error(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    charge = facts.error_charge
    assert charge is not None
    headline = (
        f"{charge.summary}. The checkout was for {_money(facts.amount_total, facts)}, and no order"
        " was created."
    )
    is_open = Sign.BEING_CHECKED in facts.signs
    if charge.is_returned:
        return Words(charge.label, headline, SETTLE_TO_RELEASE if is_open else "")
    action = "Refund it in full" if charge.was_charged else "Void it"
    advice = f"{action} in the {facts.dashboard}."
    return Words(charge.label, headline, f"{advice} {SETTLE_TO_RELEASE}" if is_open else advice)


def being_checked(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    if facts.other_amount:
        return Words(
            "Being checked",
            f"Being checked: {facts.other_amount[0].lower()}{facts.other_amount[1:]}",
            "Check the payment at the provider. Sarvex does not send it again.",
        )
    money = _money(facts.amount_unknown, facts)
    total = _money(facts.amount_total, facts)
    part = "" if money == total else f"{money} of "
    headlines = {
        "charge": f"Being checked: {money} may have been taken. The buyer is not charged again.",
        "capture": f"Being checked: {part}the authorised {total} may have been captured.",
        "void": f"Being checked: the authorisation of {money} may have been voided.",
        "refund": f"Being checked: a refund of {money} may have been sent. It is not sent again.",
    }
    advice = "Do not ship the order until the outcome is known." if facts.is_unshipped else ""
    return Words("Being checked", headlines[facts.unknown_verb], advice)


def disputed(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    since = f" since {_day(facts.disputed_at, zone)}" if facts.disputed_at else ""
    due = f" by {_day(facts.answer_due_at, zone)}" if facts.answer_due_at else ""
    held = f"the buyer's bank holds {_money(facts.amount_disputed, facts)}"
    shipping_advice = f"{DO_NOT_SHIP} " if facts.is_unshipped else ""
    if facts.is_under_review:
        return Words(
            _with_shipping_warning(facts, UNDER_REVIEW),
            f"Under review: {held} until the dispute is decided.",
            f"{shipping_advice}{NO_RESPONSE_NEEDED}",
        )
    return Words(
        _with_shipping_warning(facts, "Disputed"),
        f"Disputed{since}: {held} until the dispute is decided.",
        f"{shipping_advice}Respond to the dispute in the {facts.dashboard}{due}.",
    )


def dispute_lost(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    advice = DO_NOT_SHIP if facts.is_unshipped else ""
    money = _money(facts.amount_disputed, facts)
    refunded = (
        f" Refunded: {_money(facts.amount_refunded, facts)}." if facts.amount_refunded else ""
    )
    return Words(
        _with_shipping_warning(facts, "Dispute lost"),
        f"Dispute lost: the buyer's bank returned {money} to the buyer.{refunded}",
        advice,
    )


def inquiry(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    due = f" by {_day(facts.answer_due_at, zone)}" if facts.answer_due_at else ""
    headline = "The buyer's bank opened an inquiry about this payment. No money was withdrawn."
    if facts.is_under_review:
        return Words("Inquiry under review", f"Under review. {headline}", NO_RESPONSE_NEEDED)
    return Words(
        "Bank inquiry",
        headline,
        f"Respond to the inquiry in the {facts.dashboard}{due}, or it may become a dispute.",
    )


def differs(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    if facts.differs.startswith(CAPTURE_FAILED):
        return Words(
            "Capture failed",
            f"{facts.provider} failed the capture after reporting it as successful, so this order"
            " is not paid.",
            "Do not ship it. Check the payment there."
            if facts.is_unshipped
            else "Check the payment there, and ask the buyer to pay again.",
        )
    return Words(
        "Check at the provider",
        f"The payment provider's record of this payment differs: {facts.differs}.",
        f"Check the payment in the {facts.dashboard} before you act on this order.",
    )


def refund_failed(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    money = _money(facts.amount_refund_failed, facts)
    shipping_advice = f" {DO_NOT_SHIP}" if facts.holds else ""
    if Sign.TO_SHIP in facts.signs and facts.progress.to_ship and not facts.holds:
        shipping_advice = f" {to_ship(facts, zone).advice}"
    if facts.has_unconfirmed_refund:
        return Words(
            "Refund not confirmed",
            f"Refund not confirmed: {money} may not have reached the buyer.",
            f"A refund was marked as failed, but {facts.provider} may still complete it. If you"
            f" repeat it, the buyer may be refunded twice.{shipping_advice}",
        )
    remedy = "Refund it again, or pay the buyer directly and choose “Paid another way”."
    if facts.progress.has_shipped_despite_refund:
        remedy = CHECK_PARCELS
    advice = f"{facts.refund_failure} {remedy}".lstrip()
    if others := facts.amount_refunded + facts.amount_refund_pending:
        # The merchant may have repeated it before the provider reported the failure.
        advice += f" First check whether the other refunds ({_money(others, facts)}) replaced it."
    return Words(
        "Refund failed",
        f"Refund failed: {money} has not reached the buyer.",
        f"{advice}{shipping_advice}",
    )


def restoring(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    return Words(
        "Reconciling: do not ship",
        "The database was restored, and this payment is still being reconciled with the provider.",
        "Do not ship the order yet: it may have been refunded.",
    )


def to_approve(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    money = _money(facts.amount_to_approve, facts)
    return Words(
        "Refund to approve",
        _fulfilment(facts)
        if facts.store_notice
        else f"A refund of {money} is awaiting approval. It has not been sent yet.",
        "Do not ship the order until it is decided." if facts.is_unshipped else "",
    )


def waiting_for_buyer(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    deadline = facts.action_expires_at
    due = f" by {_day(deadline, zone)}, {deadline.astimezone(zone):%H:%M %Z}" if deadline else ""
    return Words(
        "Waiting for the buyer",
        f"Waiting for the buyer to authenticate the payment of {_money(facts.amount_total, facts)}"
        f" with their bank{due}.",
        "If they do not, the payment is cancelled automatically.",
    )


def waiting_for_provider(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    return Words(
        "Waiting for the provider",
        f"Waiting for the payment provider to process a {VERBS[facts.unknown_verb].noun} of"
        f" {_money(facts.amount_unknown, facts)}.",
        "Do not ship the order yet." if facts.is_unshipped else "",
    )


def under_way(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    return Words(
        "In progress",
        f"In progress: a {facts.unknown_verb} of {_money(facts.amount_unknown, facts)} is being"
        " sent to the payment provider.",
    )


def refund_pending(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    label, timing = "Refund pending", BANKS_TAKE
    if facts.amount_unfunded:
        label, timing = "Refund delayed", "It has not been sent to the bank yet."
    return Words(
        _with_shipping_warning(facts, label),
        f"{label}: {_money(facts.amount_unfunded or facts.amount_refund_pending, facts)}. {timing}",
        DO_NOT_SHIP if facts.is_unshipped else "",
    )


def refunded(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    parts = []
    if facts.amount_refunded or not facts.amount_refunded_offline:
        parts.append(f"{_money(facts.amount_refunded, facts)}. {BANKS_TAKE}")
    if facts.amount_refunded_offline:
        money = _money(facts.amount_refunded_offline, facts)
        parts.append(f"{money} was paid to the buyer another way.")
    return Words("Refunded", f"Refunded: {' '.join(parts)}")


def cancelled(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    if facts.release == Release.VOIDED:
        money = _money(facts.amount_total, facts)
        headline = f"Cancelled: the authorisation of {money} was voided. {NO_MONEY_TAKEN}"
        return Words("Cancelled", headline)
    text = lapsed(facts, zone)
    return text if facts.release == Release.EXPIRED else text._replace(word="Cancelled")


def fraud_warning(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    payment = _paid(facts) if facts.amount_captured else authorised(facts, zone).headline
    deadline = facts.capture_due_at
    due = f" The authorisation expires on {_day(deadline, zone)}." if deadline else ""
    return Words(
        _with_shipping_warning(facts, "Fraud warning"),
        f"{payment} The order is on hold.",
        f"Do not ship until you have checked the payment.{due}",
    )


def authorised(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    due = f" by {_day(facts.capture_due_at, zone)}" if facts.capture_due_at else ""
    stock = "" if facts.is_in_stock else "The items are out of stock. "
    return Words(
        "Authorised",
        f"Authorised: {_money(facts.amount_total, facts)} is on hold and has not been captured.",
        f"{stock}Capture the payment{due}, or void the order to release it.",
    )


def out_of_stock(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    return Words(
        "Out of stock",
        f"{_paid(facts)} The items are out of stock.",
        "Confirm the order when they are back in stock, or refund it.",
    )


def to_confirm(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    return Words("To confirm", _paid(facts), "Confirm the order when you can fulfil it.")


def to_ship(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    progress = facts.progress
    advice = "Ship the order."
    if (left := progress.to_ship - progress.owed) < progress.ordered:
        advice = f"Ship the remaining {count_items(left)}."
    if progress.is_pickup:
        advice = f"Choose “Mark collected” when the buyer has collected {count_items(left)}."
    return Words(
        progress.label or ("To collect" if progress.is_pickup else "To ship"),
        _fulfilment(facts),
        advice,
    )


def items_refunded(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    headline = f"{_fulfilment(facts)} No further items will be sent."
    if facts.amount_refund_pending:
        return Words("Refund pending", headline, "Do not ship the items that are being refunded.")
    return Words("Items refunded" if facts.amount_total else "Cancelled", headline)


def partially_refunded(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    is_pending = facts.amount_refund_pending and not (
        facts.amount_refunded or facts.amount_refunded_offline
    )
    return Words("Refund pending" if is_pending else "Partially refunded", _fulfilment(facts))


def shipped(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    return Words(facts.progress.label or "Shipped", _fulfilment(facts))


def _fulfilment(facts: PurchaseFacts) -> str:
    """Describe what was paid, shipped and refunded."""
    sentences = [_paid(facts), facts.progress.sentence]
    if returned := facts.amount_refunded + facts.amount_refunded_offline:
        units = facts.progress.refunded
        covering = f", covering {count_items(units)}" if units else ""
        sentences.append(f"{_money(returned, facts)} was refunded{covering}.")
    if facts.amount_refund_pending:
        sentences.append(f"A refund of {_money(facts.amount_refund_pending, facts)} is pending.")
    return " ".join(filter(None, sentences))


def _paid(facts: PurchaseFacts) -> str:
    """Describe the amount paid, and the order's total if it differs."""
    if not facts.amount_total:
        return FREE_ORDER
    if facts.amount_captured == facts.amount_total:
        return f"Paid: {_money(facts.amount_captured, facts)}."
    captured, total = (
        _money(amount, facts) for amount in (facts.amount_captured, facts.amount_total)
    )
    return f"Paid: {captured}, of an order of {total}."


def released_unconfirmed(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    return Words(
        "Not confirmed",
        f"Not confirmed: the payment provider may still take {_money(facts.amount_total, facts)}.",
        "The payment was marked as failed. If the buyer pays again, they may be charged twice.",
    )


def lapsed(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    money = _money(facts.amount_total, facts)
    advice = "To keep the sale, ask the buyer to pay again."
    if facts.release == Release.EXPIRED:
        return Words(
            "Authorisation expired",
            f"Authorisation expired: {money} was not captured in time. {NO_MONEY_TAKEN}",
            advice,
        )
    return Words(
        "Authorisation released",
        f"Not paid: the authorisation of {money} expired or was cancelled at the payment provider"
        f" before it was captured. {NO_MONEY_TAKEN}",
        advice,
    )


def not_charged(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    return Words(
        "Not paid",
        f"Not paid: {reason_of_refusal(NOT_CHARGED)} {NO_MONEY_TAKEN}",
        "To keep the sale, ask the buyer to pay again.",
    )


def refused(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    label = DECLINED if facts.is_decline else "Not paid"
    reason = reason_of_refusal(facts.refusal)
    return Words(label, f"{label}: {reason} {NO_MONEY_TAKEN}", facts.private_error)


def reason_of_refusal(message: str) -> str:
    """Rewrite a provider's decline message to follow "Declined:".

    Providers address the buyer ("Your card has insufficient funds."), but the reader here is not
    the cardholder, so "your" becomes "the".
    """
    if not message:
        return "the payment provider gave no reason."
    reason = re.sub(r"\b[Yy]our\b", "the", message.strip())
    return f"{reason[0].lower()}{reason[1:]}".rstrip(".") + "."


def not_sent(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    if facts.private_error:
        return refused(facts, zone)
    return Words(
        "Not paid",
        "Not paid: the payment did not reach the payment provider. No money was taken.",
        "The same request can be sent again.",
    )


def canceled(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    return Words("Checkout cancelled", "The checkout was cancelled. No money was taken.")


def expired(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    return Words("Expired", "The checkout expired. No money was taken.")


def unpaid(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    return Words("Not paid yet", "Not paid yet. No money was taken.")
