"""What is said of a purchase in each of its states.

`headline` can be read out to the buyer; `advice` is for the merchant's people.
"""

from __future__ import annotations

import re
from datetime import datetime
from typing import NamedTuple
from zoneinfo import ZoneInfo

from orders.base.verbs import VERBS
from orders.core.purchase_signs import PurchaseFacts, Sign
from orders.currencies import format_amount
from orders.models.orders import CAPTURE_FAILED

BANKS_TAKE = "Banks usually take 5 to 10 days."
NO_MONEY_TAKEN = "No money was taken."
SETTLE_TO_RELEASE = "The buyer cannot pay again until Sarvex staff resolve the payment."
FREE_ORDER = "Free order: there is nothing to pay."
DECLINED = "Refused"


class Words(NamedTuple):
    """How a state is told: a word for lists, a headline, and what to do next."""

    word: str
    headline: str
    advice: str = ""


def _money(amount: int, facts: PurchaseFacts) -> str:
    return format_amount(amount, facts.currency)


def _day(moment: datetime, zone: ZoneInfo) -> str:
    local = moment.astimezone(zone)
    return f"{local.day} {local:%B}"


def _unless_shipped(facts: PurchaseFacts, word: str) -> str:
    """Return the word with what it means for the goods, where they are still there."""
    return f"{word}: do not ship" if facts.is_unshipped else word


def charged_twice(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    return Words(
        "Charged twice",
        f"Charged twice: {_money(facts.amount_unknown, facts)} was taken once more than was"
        " bought.",
        "Refund the payment that has no order, at the payment provider.",
    )


def charged_without_order(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    return Words(
        "Charged, no order",
        f"Charged, but not ordered: {_money(facts.amount_unknown, facts)} was taken, and there is"
        " no order for it.",
        "Make the order, or refund the payment at the payment provider.",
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
            "Look at the payment there. Nothing is sent again meanwhile.",
        )
    money = _money(facts.amount_unknown, facts)
    total = _money(facts.amount_total, facts)
    part = "" if money == total else f"{money} of "
    headlines = {
        "charge": f"Being checked: {money} may have been taken; nobody is charged again meanwhile.",
        "capture": f"Being checked: {part}the {total} that were authorised may have been captured.",
        "void": f"Being checked: the {money} that were authorised may have been released.",
        "refund": f"Being checked: a refund of {money} may have been sent; it is not sent again"
        " meanwhile.",
    }
    advice = "Do not send the goods before the outcome is known." if facts.is_unshipped else ""
    return Words("Being checked", headlines[facts.unknown_verb], advice)


def disputed(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    since = f" since {_day(facts.disputed_at, zone)}" if facts.disputed_at else ""
    due = f" by {_day(facts.answer_due_at, zone)}" if facts.answer_due_at else ""
    money = _money(facts.amount_disputed, facts)
    goods = "Do not send the goods. " if facts.is_unshipped else ""
    return Words(
        _unless_shipped(facts, "Disputed"),
        f"Disputed{since}: the buyer's bank holds {money} until the dispute is decided.",
        f"{goods}Answer the dispute at the payment provider{due}.",
    )


def dispute_lost(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    advice = "Do not send the goods." if facts.is_unshipped else ""
    money = _money(facts.amount_disputed, facts)
    refunded = (
        f" Refunded: {_money(facts.amount_refunded, facts)}." if facts.amount_refunded else ""
    )
    return Words(
        _unless_shipped(facts, "Dispute lost"),
        f"Dispute lost: the buyer's bank has given {money} back to the buyer.{refunded}",
        advice,
    )


def inquiry(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    due = f" by {_day(facts.answer_due_at, zone)}" if facts.answer_due_at else ""
    return Words(
        "Bank inquiry",
        "The buyer's bank asks about this payment. No money has been taken back.",
        f"Answer the inquiry at the payment provider{due}, or it may become a dispute.",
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
        f"The payment provider has another record of this payment: {facts.differs}.",
        "Look at the payment there before anything else is done.",
    )


def refund_failed(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    money = _money(facts.amount_refund_failed, facts)
    goods = " Do not send the goods." if facts.amount_disputed and facts.is_unshipped else ""
    if facts.has_unconfirmed_refund:
        return Words(
            "Refund not confirmed",
            f"Refund not confirmed: {money} may not have reached the buyer.",
            f"Staff released a refund that {facts.provider} may still complete. If you repeat it,"
            f" the buyer may be refunded twice.{goods}",
        )
    advice = "Refund it again, unless the buyer has had the money in another way."
    if others := facts.amount_refunded + facts.amount_refund_pending:
        # The merchant may have repeated it before the provider reported the failure.
        advice += f" First check whether the other refunds ({_money(others, facts)}) replaced it."
    return Words(
        "Refund failed",
        f"The refund came back: {money} has not reached the buyer.",
        f"{advice}{goods}",
    )


def restoring(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    return Words(
        "Being compared: do not ship",
        "The database was restored, and this payment is still being compared with the provider's.",
        "Do not send the goods before that is done: the money may have gone back.",
    )


def to_approve(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    money = _money(facts.amount_to_approve, facts)
    return Words(
        "Refund to approve",
        f"A refund of {money} waits for approval. Nothing has been sent back yet.",
        "Do not send the goods before it is decided." if facts.is_unshipped else "",
    )


def waiting_for_buyer(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    at = facts.action_expires_at
    due = f" by {_day(at, zone)}, {at.astimezone(zone):%H:%M %Z}" if at else ""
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
        "Do not send the goods yet." if facts.is_unshipped else "",
    )


def under_way(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    noun = {"void": "release"}.get(facts.unknown_verb, facts.unknown_verb)
    return Words(
        "In progress",
        f"In progress: a {noun} of {_money(facts.amount_unknown, facts)} is being sent to the"
        " payment provider.",
    )


def refund_pending(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    word, timing = "Refund on its way", BANKS_TAKE
    if facts.amount_unfunded:
        word, timing = "Refund delayed", "It has not been sent to the bank yet."
    return Words(
        _unless_shipped(facts, word),
        f"{word}: {_money(facts.amount_unfunded or facts.amount_refund_pending, facts)}. {timing}",
        "Do not send the goods." if facts.is_unshipped else "",
    )


def refunded(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    return Words("Refunded", f"Refunded: {_money(facts.amount_refunded, facts)}. {BANKS_TAKE}")


def cancelled(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    money = _money(facts.amount_total, facts)
    return Words("Cancelled", f"Cancelled: no money was taken; the {money} were released.")


def fraud_warning(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    payment = _paid(facts) if facts.amount_captured else authorised(facts, zone).headline
    at = facts.capture_due_at
    due = f" The authorisation expires on {_day(at, zone)}." if at else ""
    return Words(
        _unless_shipped(facts, "Fraud warning"),
        f"{payment} The order is on hold.",
        f"Do not ship until you have checked the payment.{due}",
    )


def authorised(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    due = f" by {_day(facts.capture_due_at, zone)}" if facts.capture_due_at else ""
    stock = "" if facts.is_in_stock else "The goods are not in stock. "
    return Words(
        "Authorised",
        f"Authorised: {_money(facts.amount_total, facts)} is reserved on the buyer's side, and not"
        " taken yet.",
        f"{stock}Capture the money{due}, or void the order to release it.",
    )


def out_of_stock(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    return Words(
        "Out of stock",
        f"{_paid(facts)} The goods are not in stock.",
        "Confirm the order when they are there, or refund it.",
    )


def to_confirm(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    return Words("To confirm", _paid(facts), "Confirm the order when you can deliver it.")


def to_ship(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    returned = facts.amount_refunded + facts.amount_refund_pending
    advice = "Send the goods."
    if 0 < facts.amount_captured < facts.amount_total:
        advice = "Send the goods that were paid for."
    if returned:
        verb = "is being" if facts.amount_unfunded else "was"
        advice = (
            f"{_money(returned, facts)} {verb} refunded: see which of the goods are still"
            " wanted, and send those."
        )
    return Words("To ship", _paid(facts), advice)


def partially_refunded(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    money = _money(facts.amount_refunded, facts)
    verb = "refunded"
    if facts.amount_unfunded:
        money = _money(facts.amount_refunded + facts.amount_refund_pending, facts)
        verb = "is being refunded"
    return Words("Partially refunded", f"{_paid(facts)} Shipped, and {money} of it {verb}.")


def shipped(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    return Words("Shipped", f"{_paid(facts)} Shipped.")


def _paid(facts: PurchaseFacts) -> str:
    """Return how much was paid, and of how much where that differs."""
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
        "Released unconfirmed",
        f"Not confirmed: the payment provider may still take {_money(facts.amount_total, facts)}.",
        "Staff released the checkout. If the buyer pays again, they may be charged twice.",
    )


def lapsed(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    return Words(
        "Authorisation lapsed",
        f"Not paid: the {_money(facts.amount_total, facts)} that were authorised were released"
        " again. No money was taken.",
    )


def refused(facts: PurchaseFacts, zone: ZoneInfo) -> Words:
    word = DECLINED if facts.is_decline else "Not paid"
    reason = reason_of_refusal(facts.refusal)
    return Words(word, f"{word}: {reason} {NO_MONEY_TAKEN}", facts.private_error)


def reason_of_refusal(message: str) -> str:
    """Return the rest of a sentence that begins with "Refused:".

    Providers write to the buyer: "Your card has insufficient funds." People read it out to others.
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
