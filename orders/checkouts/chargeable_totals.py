"""Report a cart whose total some or all of the merchant's providers cannot charge."""

from __future__ import annotations

from orders.base.cart_texts import cart_text, with_code
from orders.handlers.amounts import AmountRules
from orders.handlers.modes import offered_handlers
from orders.handlers.registry import amounts_of, known_handlers, label_of
from orders.models import Merchant
from orders.stores.quotes import Message, Quote, amount_text

NOT_CHARGEABLE = "total_not_chargeable"


def total_message(merchant_id: str, quote: Quote) -> Message | None:
    """Return an error, or a warning if another provider can charge the total.

    Only a total outside a provider's limits costs a query.
    """
    total, currency = quote.total, quote.currency

    def refuses(rules: AmountRules) -> bool:
        return rules.limit_error(total, currency, charge=True) is not None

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
    if not able:
        text = _reason(list(offered.values()), quote)
        return Message(type="error", code=NOT_CHARGEABLE, field="amount_total", message=text)
    text = cart_text(
        "total_outside_limits",
        total=amount_text(total, currency),
        providers=", ".join(unable),
        others=with_code(" or ".join(able), "alternatives", names=able),
    )
    return Message(type="warning", code=NOT_CHARGEABLE, field="amount_total", message=text)


def _rules(handlers: list[str], currency: str) -> dict[str, AmountRules]:
    """Return the rules of the handlers that support the currency."""
    return {
        name: rules
        for name in handlers
        if (rules := amounts_of(name)).currencies is None or currency in rules.currencies
    }


def _reason(offered: list[AmountRules], quote: Quote) -> str:
    currency, total = quote.currency, amount_text(quote.total, quote.currency)
    if not offered:
        return cart_text("total_currency", total=total)
    minimum = min(max(rules.minimums.get(currency, 1), rules.step(currency)) for rules in offered)
    if quote.total < minimum:
        smallest = amount_text(minimum, currency)
        advice = cart_text("add_item_or_remove_code" if quote.discounts else "add_item")
        return cart_text("total_too_small", total=total, amount=smallest, advice=advice)
    if all(quote.total % rules.step(currency) for rules in offered):
        step = amount_text(min(rules.step(currency) for rules in offered), currency)
        advice = cart_text("change_items_or_remove_code" if quote.discounts else "change_items")
        return cart_text("total_not_multiple", total=total, amount=step, advice=advice)
    return cart_text("total_too_large", total=total)
