"""The texts of an order's card, from the same source as the buyer's page."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from django.conf import settings

from orders.accounting.store_changes import store_notice
from orders.accounting.store_lines import current_lines, goods_notice
from orders.base.locales import supported_locale, use_locale
from orders.core.messages.destinations import destinations
from orders.core.purchase_status.flags import PurchaseFacts
from orders.core.request_results import RequestResult
from orders.models import Order
from orders.printing.contents import Dates, parcel_rows
from orders.purchases.buyer_status import order_status


def order_meta(
    order: Order, facts: PurchaseFacts, requests: Sequence[RequestResult]
) -> dict[str, Any]:
    """Return a result's `_meta`. Without a locale, the card chooses among all languages."""
    locale, dates, texts = supported_locale(order.checkout.locale), Dates.of(order), {}
    pending = [result for result in requests if result.waiting_for]
    for tag in [locale] if locale else dict(settings.LANGUAGES):
        with use_locale(tag):
            status = order_status(replace(facts, store_notice=store_notice(order)), dates.zone)
            texts[tag.partition("-")[0]] = {
                "title": status.title,
                "tone": status.tone,
                "message": " ".join(
                    filter(None, [status.message, goods_notice(order), status.advice])
                ),
                **({"is_edited": True} if current_lines(order) else {}),
                "parcels": parcel_rows(order, dates),
                "destination": next(
                    iter(destinations(order.checkout.pricing, order.shipping_address).items()), None
                ),
                "requests": [
                    {"message": each.buyer_message, "items": each.items, "address": each.address}
                    for each in pending
                ],
            }
    return {"sarvex/order": {"locale": locale, "texts": texts}}
