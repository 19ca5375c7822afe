"""Report a cart whose total none of the merchant's providers can charge."""

from __future__ import annotations

from orders.currencies import format_amount
from orders.handlers.amounts import AmountRules
from orders.handlers.modes import offered_handlers
from orders.handlers.registry import amounts_of, known_handlers
from orders.models import Merchant
from orders.stores.quotes import Message, Quote

NOT_CHARGEABLE = "total_not_chargeable"


def total_error(merchant_id: str, quote: Quote) -> Message | None:
    """Return the error, if any. Only a total outside a provider's limits costs a query."""
    total, currency = quote.total, quote.currency

    def refuses(rules: AmountRules) -> bool:
        return rules.refusal(total, currency, charge=True) is not None

    if not total or not any(map(refuses, _rules(known_handlers(), currency))):
        return None
    if any(m.type == "error" and m.field.startswith("shipping_") for m in quote.messages):
        return None  # shipping and tax are still to be added
    handlers = offered_handlers(Merchant.objects.get(id=merchant_id))
    offered = _rules(handlers, currency)
    if not handlers or not all(map(refuses, offered)):
        return None
    text = f"The total of {format_amount(total, currency)} {_reason(offered, quote)}"
    return Message(type="error", code=NOT_CHARGEABLE, field="amount_total", message=text)


def _rules(handlers: list[str], currency: str) -> list[AmountRules]:
    """Return the rules of the handlers that support the currency."""
    declared = map(amounts_of, handlers)
    return [rules for rules in declared if rules.currencies is None or currency in rules.currencies]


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
