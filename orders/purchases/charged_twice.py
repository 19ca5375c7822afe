"""Combine the checkout and buyer verdicts into a purchase's double-charge check."""

from __future__ import annotations

from dataclasses import dataclass

from orders.anomalies import double_charge_rules as rules
from orders.core.error_charges import ErrorCharge, error_charges_among
from orders.core.purchase_status.labels import FREE_ORDER, NO_MONEY_TAKEN
from orders.currencies import format_amount
from orders.models import Order
from orders.purchases.purchase_facts import pending_elsewhere
from orders.purchases.purchases import Purchase
from orders.purchases.verdicts import (
    INCONCLUSIVE,
    LIKELY_DUPLICATES,
    BuyerVerdict,
    Verdict,
    buyer_verdict,
    checkout_verdict,
)

TONES = {
    LIKELY_DUPLICATES: "warn",
    rules.IN_PROGRESS: "warn",
    rules.NOT_KNOWN: "warn",
    rules.MORE_THAN_ONCE: "bad",
}
# Severity by verdict; the highest is shown first. Unlisted verdicts need no attention.
SEVERITY = {LIKELY_DUPLICATES: 1, **rules.SEVERITY}


@dataclass(frozen=True, slots=True, kw_only=True)
class DoubleChargeResult:
    """The result of the check, with its details and evidence.

    `tone` is good, warn or bad. `similar` are the same buyer's orders of the same goods at the same
    price, within a day. `is_incomplete` means that the buyer's other orders could not be compared.
    """

    tone: str
    sentence: str
    more_details: str
    similar: list[Order]
    is_incomplete: bool = False

    @property
    def has_finding(self) -> bool:
        """Whether the check found a problem or a similar order."""
        return self.tone != "good" or bool(self.similar) or not self.sentence.startswith("No. ")


def was_charged_twice(purchase: Purchase) -> DoubleChargeResult:
    """Return whether the buyer paid twice: for this purchase, or for a likely duplicate."""
    verdict = checkout_verdict(purchase.checkout)
    buyer_result = buyer_verdict(purchase.order) if purchase.order else None
    summary = _sentence(verdict, purchase.order)
    most_severe = _most_severe(verdict, buyer_result)
    if buyer_result is None:
        sentences = [summary]
    elif most_severe == buyer_result.verdict or (buyer_result.is_reversed and not most_severe):
        own = summary.removeprefix("No. ")
        sentences = [buyer_result.sentence, buyer_result.detail, f"This order: {own}"]
    elif most_severe and buyer_result.verdict != LIKELY_DUPLICATES:
        sentences = [summary]  # omit the buyer's less severe verdict
    else:
        sentences = [summary, buyer_result.sentence]
    return DoubleChargeResult(
        tone=TONES.get(most_severe, "good"),
        sentence=sentences[0],
        more_details=" ".join(filter(None, sentences[1:])),
        similar=buyer_result.similar if buyer_result else [],
        is_incomplete=buyer_result is not None and buyer_result.verdict == INCONCLUSIVE,
    )


def _most_severe(verdict: Verdict, buyer_result: BuyerVerdict | None) -> str:
    """Return the more severe verdict, or "" if neither needs attention."""
    verdicts = [verdict.verdict, *([buyer_result.verdict] if buyer_result else [])]
    most_severe = max(verdicts, key=lambda each: SEVERITY.get(each, 0))
    return most_severe if most_severe in SEVERITY else ""


def _sentence(verdict: Verdict, order: Order | None) -> str:
    """Describe the purchase's own charges in a sentence suitable for the customer."""
    in_error = error_charges_among(verdict.operations)
    if verdict.verdict == rules.MORE_THAN_ONCE:
        return f"Yes. {verdict.sentence}"
    if verdict.verdict == rules.NOT_AT_ALL:
        was_returned = in_error or any(
            operation.contradicted_by for operation in verdict.operations
        )
        return f"No. {verdict.sentence if was_returned else NO_MONEY_TAKEN}"
    if verdict.verdict == rules.NO_MONEY:
        return (
            f"No. {FREE_ORDER}"
            if order and order.is_free
            else "No. There has been no payment attempt."
        )
    if verdict.verdict != rules.ONCE or order is None or order.provider_differs:
        return verdict.sentence
    if not in_error:
        return f"No. {_charged_once(order)}"
    return f"{_describe_returned_charges(order, in_error)} For the order, {_charged_once(order)}"


def _describe_returned_charges(order: Order, in_error: list[ErrorCharge]) -> str:
    """Describe the checkout's other payments, which have all been returned."""
    charged = [charge for charge in in_error if charge.was_charged]
    opening = "Yes" if len(charged) + bool(order.amount_captured) > 1 else "No"
    parts = []
    for charge in in_error:
        noun = "charge" if charge.was_charged else "authorisation"
        is_same = (charge.amount, charge.currency) == (order.amount_total, order.currency)
        name = f"the second {noun}" if is_same else f"the incorrect {noun} of {charge.money}"
        parts.append(f"{name} was {charge.outcome}")
    return f"{opening}; {', and '.join(parts)}."


def _charged_once(order: Order) -> str:
    if not order.amount_captured:
        return f"{format_amount(order.amount_total, order.currency)} was authorised once."
    parts = [f"{format_amount(order.amount_captured, order.currency)} was charged once"]
    pending = pending_elsewhere([order]).get(order.id, 0)
    if refunded := order.amount_refunded - pending:
        parts.append(f"{format_amount(refunded, order.currency)} of it was refunded")
    if pending:
        parts.append(f"a refund of {format_amount(pending, order.currency)} is pending")
    if order.amount_disputed:
        money = format_amount(order.amount_disputed, order.currency)
        parts.append(f"{money} of it was withdrawn in a dispute")
    return f"{', and '.join(parts)}."
