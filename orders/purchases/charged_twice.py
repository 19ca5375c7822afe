"""Was this customer charged twice? One answer about a purchase, made from all that is known."""

from __future__ import annotations

from dataclasses import dataclass

from orders.anomalies import double_charge_rules as rules
from orders.core.purchase_words import FREE_ORDER, NO_MONEY_TAKEN
from orders.core.request_log import Requests
from orders.currencies import format_amount
from orders.models import Order
from orders.purchases.purchases import Purchase
from orders.purchases.verdicts import (
    LIKELY_DUPLICATES,
    BuyerVerdict,
    Verdict,
    buyer_verdict,
    checkout_verdict,
)

TONES = {
    LIKELY_DUPLICATES: "warn",
    rules.UNDER_WAY: "warn",
    rules.NOT_KNOWN: "warn",
    rules.MORE_THAN_ONCE: "bad",
}
# What answers the question before anything else does; what is not here is no reason to worry.
GRAVITY = {LIKELY_DUPLICATES: 1, **rules.GRAVITY}


@dataclass(frozen=True, slots=True, kw_only=True)
class Answer:
    """The answer, what is to be known besides, and what it rests on.

    `tone` is good, warn or bad. `similar` are the same buyer's orders of the same goods at the same
    price, within a day.
    """

    tone: str
    sentence: str
    besides: str
    similar: list[Order]
    requests: Requests


def was_charged_twice(purchase: Purchase) -> Answer:
    """Return whether the buyer paid twice: for this purchase, or for another one just like it."""
    verdict = checkout_verdict(purchase.checkout)
    about_buyer = buyer_verdict(purchase.order) if purchase.order else None
    of_purchase = _sentence(verdict, purchase.order)
    sentences = [of_purchase, about_buyer.sentence if about_buyer else ""]
    grave = _gravest(verdict, about_buyer)
    if about_buyer is not None and grave == about_buyer.verdict:
        sentences = [about_buyer.sentence, f"Of this purchase: {of_purchase.removeprefix('No. ')}"]
    elif grave:
        sentences = sentences[:1]  # that all is well elsewhere is no news
    return Answer(
        tone=TONES.get(grave, "good"),
        sentence=sentences[0],
        besides=" ".join(sentences[1:]),
        similar=about_buyer.similar if about_buyer else [],
        requests=verdict.requests,
    )


def _gravest(verdict: Verdict, about_buyer: BuyerVerdict | None) -> str:
    """Return the verdict that matters most, or nothing where neither is a reason to worry."""
    verdicts = [verdict.verdict, *([about_buyer.verdict] if about_buyer else [])]
    gravest = max(verdicts, key=lambda each: GRAVITY.get(each, 0))
    return gravest if gravest in GRAVITY else ""


def _sentence(verdict: Verdict, order: Order | None) -> str:
    """Return what was charged for the purchase itself, as it can be read out."""
    if verdict.verdict == rules.MORE_THAN_ONCE:
        return f"Yes. {verdict.sentence}"
    if verdict.verdict == rules.NOT_AT_ALL:
        went_back = any(operation.contradicted_by for operation in verdict.operations)
        return f"No. {verdict.sentence if went_back else NO_MONEY_TAKEN}"
    if verdict.verdict == rules.NO_MONEY:
        return (
            f"No. {FREE_ORDER}" if order and order.is_free else "No. Nobody has tried to pay yet."
        )
    if verdict.verdict != rules.ONCE or order is None or order.provider_differs:
        return verdict.sentence
    return f"No. {_charged_once(order)}"


def _charged_once(order: Order) -> str:
    if not order.amount_captured:
        return f"{format_amount(order.amount_total, order.currency)} was authorised once."
    parts = [f"{format_amount(order.amount_captured, order.currency)} was charged once"]
    if order.amount_refunded:
        parts.append(f"{format_amount(order.amount_refunded, order.currency)} of it was refunded")
    if order.amount_disputed:
        money = format_amount(order.amount_disputed, order.currency)
        parts.append(f"the buyer's bank has taken {money} back in a dispute")
    return f"{', and '.join(parts)}."
