"""Work out what a lost order contained, from its store's copy or its provider's record."""

from __future__ import annotations

import re
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import Any

from django.utils.functional import cached_property

from orders.accounting.line_items import line_name, line_subtotal
from orders.base import storable
from orders.base.lost_orders import OrderRecord
from orders.checkouts import pricing
from orders.checkouts.quoter import DatedQuote
from orders.core.revocation_log import Kind
from orders.erasure.redaction import Redactor
from orders.handlers.registry import handler_for, label_of
from orders.models import CheckoutSession, Merchant, OrphanCharge, Revocation
from orders.models.orphan_charges import MAX_CLOCK_SKEW
from orders.recovery.catalogue_quotes import matching_quotes
from orders.stores.base import LostOrders
from orders.stores.quotes import Cart, Quote
from orders.stores.records import StoredOrder, StoredStatus
from orders.stores.registry import connector_for

BUYER_FIELDS = {"email": 254, "name": 200, "phone": 40}
ADDRESS_FIELDS = {
    **dict.fromkeys(("name", "line1", "line2"), 200),
    **dict.fromkeys(("city", "state"), 100),
    "postal_code": 20,
    "country": 2,
    "phone": 40,
}
# As `charge_details.describe` writes it.
DESCRIPTION = re.compile(r"Order (.+?): (\d+ × .+)")
ITEM = re.compile(r"(\d{1,7}) × (.+?)(?:, (?=\d+ × )|$)")
UNKNOWN_PRICES = "the prices, shipping and tax (reports count the total as sales without tax)"


@dataclass(frozen=True, slots=True, kw_only=True)
class Contents:
    """A lost checkout's `fields`, and for the merchant their `source` and what is `unknown`."""

    fields: dict[str, Any]
    source: str
    unknown: list[str] = field(default_factory=list)


class StoreCopies:
    """The copies in a merchant's store since its oldest held orphan. They are listed once."""

    def __init__(self, merchant: Merchant, *, now: datetime) -> None:
        self._merchant, self._now = merchant, now
        self._connector = connector_for(merchant.store) if merchant.store else None

    def read(self, orphan: OrphanCharge) -> tuple[OrderRecord, Quote | None]:
        """Return the copy, with its prices unless staff have changed them. Raises `StoreError`."""
        connector = self._connector
        if isinstance(connector, LostOrders) and orphan.planned_order_id in self._copies:
            record, quote = connector.read_lost_order(self._copies[orphan.planned_order_id])
            is_paid_price = (quote.total, quote.currency) == (orphan.amount, orphan.currency)
            return record, quote if is_paid_price and quote.lines else None
        return OrderRecord(), None

    @cached_property
    def _copies(self) -> dict[str, StoredOrder]:
        assert self._connector, "only a merchant with a store has copies"
        oldest = OrphanCharge.held().filter(merchant=self._merchant).earliest("made_at")
        listed = self._connector.list_orders(within=self._now - oldest.made_at + MAX_CLOCK_SKEW)
        return {copy.order_id: copy for copy in listed if copy.status != StoredStatus.DELETED}


def read_contents(
    orphan: OrphanCharge, copies: StoreCopies, *, owner: str, now: datetime
) -> Contents:
    """Raises `ProviderUnreadable` and `StoreError`, so that an outage leaves nothing unknown."""
    copy, quote = copies.read(orphan)
    paid = handler_for(orphan.handler, orphan.merchant).read_order_record(orphan.reference)
    described = DESCRIPTION.fullmatch(storable.text(paid.description))
    reference, summary = described.groups() if described else (paid.reference, "")
    fields = _contact(copy, paid) | {"metadata": _metadata(orphan, storable.text(reference))}
    # A merchant-priced checkout has this digest only if it names the merchant's order.
    may_be_cart = bool(orphan.shop_order_digits)
    source, unknown = f"{label_of(orphan.handler)}'s record", []
    if quote:
        source = "the store's copy"
    elif may_be_cart and not orphan.merchant.store_id:
        address = fields["shipping_address"]
        quotes = matching_quotes(orphan, paid.line_items, address) or matching_quotes(
            orphan, _named_items(summary) or _unrounded(paid.line_items), address
        )
        if quote := next(iter(quotes), None):
            source += ". Your catalogue's current prices, shipping and tax give the amount paid"
            unknown += ["the delivery option or discount code"] * (len(quotes) > 1)
    if quote:
        fields |= pricing.priced_fields(quote)
        fields["pricing"] = _pricing(orphan, quote, owner=owner, now=now) if may_be_cart else None
    elif amounts := _recorded_amounts(orphan, paid):
        fields |= amounts
    else:
        summary = summary or ", ".join(f"{i['quantity']} × {line_name(i)}" for i in paid.line_items)
        line = {"name": summary or "Unknown items", "quantity": 1, "unit_amount": orphan.amount}
        fields |= _amounts(OrderRecord(line_items=[line]))
        if not summary or summary.endswith("…"):
            unknown.append("the last items" if summary else "the items")
        unknown.append(UNKNOWN_PRICES)
    return Contents(fields=_without_erased_buyer(orphan, fields), source=source, unknown=unknown)


def is_erased(orphan: OrphanCharge) -> bool:
    """Whether the revocation log has an erasure of the orphan's buyer."""
    entries = Revocation.objects.filter(kind=Kind.ERASE_BUYER, merchant_id=orphan.merchant_id)
    ids = [orphan.checkout_session_id]
    return any(entries.filter(details__contains={name: ids}).exists() for name in ("own", "shared"))


def _named_items(text: str) -> list[dict[str, Any]]:
    return [{"quantity": int(count), "name": name} for count, name in ITEM.findall(text)]


def _unrounded(lines: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """PayPal has a line whose total was rounded as one unit, with the quantity in its name."""
    return [
        _named_items(line["name"])[0]
        if line["quantity"] == 1 and ITEM.fullmatch(line["name"])
        else line
        for line in lines
    ]


def _contact(*records: OrderRecord) -> dict[str, Any]:
    """Take the buyer and the address from the first record that has them."""
    buyers = (_texts(record.buyer, BUYER_FIELDS) for record in records)
    addresses = (_texts(record.shipping, ADDRESS_FIELDS) for record in records)
    return {
        "buyer": next(filter(None, buyers), {}),
        "shipping_address": next((each for each in addresses if "country" in each), None),
    }


def _texts(values: dict[str, Any], max_lengths: dict[str, int]) -> dict[str, str]:
    return {
        name: text
        for name, max_length in max_lengths.items()
        if (text := storable.text(values.get(name), max_length=max_length).strip())
    }


def _metadata(orphan: OrphanCharge, reference: str) -> dict[str, str]:
    """Return the merchant's order id, if the payment's digest proves that `reference` is that."""
    metadata = {"merchant_order_id": reference}
    digest = CheckoutSession(merchant=orphan.merchant, metadata=metadata).merchant_order_digest
    return metadata if digest and digest == orphan.shop_order_digits else {}


def _pricing(orphan: OrphanCharge, quote: Quote, *, owner: str, now: datetime) -> dict[str, Any]:
    codes = tuple(discount.code for discount in quote.discounts)
    cart = Cart(items=(), shipping_option=quote.shipping_option, discount_codes=codes)
    dated = DatedQuote(quote=replace(quote, messages=()), quoted_at=now)
    store_id = orphan.merchant.store_id
    return pricing.pricing_of(cart, dated, store_id=store_id, agent=owner, available={})


def _recorded_amounts(orphan: OrphanCharge, record: OrderRecord) -> dict[str, Any] | None:
    amounts = _amounts(record)
    parts = (amounts["amount_subtotal"], record.shipping_amount, record.tax_amount)
    adds_up = amounts["amount_total"] == orphan.amount and min(*parts, record.discount_amount) >= 0
    return amounts if record.line_items and adds_up else None


def _amounts(record: OrderRecord) -> dict[str, Any]:
    subtotal = sum(map(line_subtotal, record.line_items))
    extras = record.shipping_amount + record.tax_amount - record.discount_amount
    return {
        "line_items": storable.document(record.line_items),
        "amount_subtotal": subtotal,
        "shipping_amount": record.shipping_amount,
        "tax_amount": record.tax_amount,
        "discount_amount": record.discount_amount,
        "amount_total": subtotal + extras,
        "pricing": None,
    }


def _without_erased_buyer(orphan: OrphanCharge, fields: dict[str, Any]) -> dict[str, Any]:
    if not is_erased(orphan):
        return fields
    contact = {name: fields[name] for name in ("buyer", "shipping_address")}
    return fields | dict(Redactor([]).document(contact))
