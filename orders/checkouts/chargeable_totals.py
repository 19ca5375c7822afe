"""Report a cart whose total some or all of the merchant's providers cannot charge."""

from __future__ import annotations

from orders.currencies import format_amount
from orders.handlers.amounts import AmountRules
from orders.handlers.modes import offered_handlers
from orders.handlers.registry import amounts_of, known_handlers, label_of
from orders.models import Merchant
from orders.stores.quotes import Message, Quote

NOT_CHARGEABLE = "total_not_chargeable"


def total_message(merchant_id: str, quote: Quote) -> Message | None:
    """Return an error, or a warning if another provider can charge the total.

    Only a total outside a provider's limits costs a query.
    """
    total, currency = quote.total, quote.currency

    def refuses(rules: AmountRules) -> bool:
        return rules.refusal(total, currency, charge=True) is not None

    if not total or not any(map(refuses, _rules(known_handlers(), currency).values())):
        return None
    if any(m.type == "error" and m.field.startswith("shipping_") for m in quote.messages):
        return None  # shipping and tax are still to be added
    handlers = offered_handlers(Merchant.objects.get(id=merchant_id))
    offered = _rules(handlers, currency)
    unable = [label_of(name) for name, rules in offered.items() if refuses(rules)]
    able = [label_of(name) for name, rules in offered.items() if not refuses(rules)]
    if not handlers or (able and not unable):
        return None
    reason = (
        f"is outside the limits of {', '.join(unable)}. Pay with {' or '.join(able)}, or change it."
        if able
        else _reason(list(offered.values()), quote)
    )
    return Message(
        type="warning" if able else "error",
        code=NOT_CHARGEABLE,
        field="amount_total",
        message=f"The total of {format_amount(total, currency)} {reason}",
    )


def _rules(handlers: list[str], currency: str) -> dict[str, AmountRules]:
    """Return the rules of the handlers that support the currency."""
    return {
        name: rules
        for name in handlers
        if (rules := amounts_of(name)).currencies is None or currency in rules.currencies
    }


def _reason(offered: list[AmountRules], quote: Quote) -> str:
    currency = quote.currency
    if not offered:
        return "is in a currency that the shop cannot charge. Contact the shop."
    or_code = ", or remove a discount code" if quote.discounts else ""
    minimum = min(max(rules.minimums.get(currency, 1), rules.step(currency)) for rules in offered)
    if quote.total < minimum:
        smallest = format_amount(minimum, currency)
        return f"is below the smallest possible payment, {smallest}. Add an item{or_code}."
    if all(quote.total % rules.step(currency) for rules in offered):
        step = format_amount(min(rules.step(currency) for rules in offered), currency)
        return f"must be a multiple of {step} to be charged. Change the items{or_code}."
    return "is above the largest possible payment. Order fewer items at a time."
