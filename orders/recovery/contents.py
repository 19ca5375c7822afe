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
from orders.checkouts.sealed_carts import unseal
from orders.erasure.redaction import Redactor, identifying_values
from orders.handlers.registry import handler_for, label_of
from orders.models import CheckoutSession, Merchant, OrphanCharge
from orders.models.orphan_charges import MAX_CLOCK_SKEW
from orders.recovery.catalogue_quotes import matching_quote
from orders.stores.base import Connector, LostOrders
from orders.stores.quotes import Cart, Quote
from orders.stores.records import StoredOrder, StoredStatus
from orders.stores.registry import connector_for

BUYER_FIELDS = {"email": 254, "name": 200, "phone": 40}
ADDRESS_FIELDS = {
    **dict.fromkeys(("name", "company", "line1", "line2"), 200),
    **dict.fromkeys(("city", "state"), 100),
    "postal_code": 20,
    "country": 2,
    "phone": 40,
}
MAX_SUMMARY_LENGTH = 198  # a line's name, without its brackets
PERSONAL_FIELDS = ("buyer", "shipping_address", "metadata", "pricing", "note")
# As `charge_details.describe` writes it.
DESCRIPTION = re.compile(r"Order (.+?): (\d+ × .+)")
ITEM = re.compile(r"(\d{1,7}) × (.+?)(?:, (?=\d+ × )|$)")
UNKNOWN_PRICES = "the prices, shipping and tax (reports count the total as sales without tax)"
INFERRED = (
    "Its delivery option, discount and tax are inferred: at your catalogue's current prices, they"
    " give the amount paid."
)
UNVERIFIED_EMAIL = (
    "{provider} shows an email address for the card or wallet. It is unverified and may be another"
    " person's, so Sarvex does not use it."
)
FROM_BACKUP = "Recovered from its checkout, which the backup has."
NOT_WRITTEN = "It is not written to your store, which may have it under your own number."


@dataclass(frozen=True, slots=True, kw_only=True)
class Contents:
    """A checkout's `fields`. For the merchant, `notes` say where they came from."""

    fields: dict[str, Any]
    notes: list[str]
    unknown: list[str] = field(default_factory=list)
    may_be_in_shop: bool = False  # under the merchant's own number, which is lost
    is_whole: bool = False  # a missing address or email was never given


class StoreCopies:
    """The copies in a merchant's store since its oldest held orphan. Raises `StoreError`."""

    def __init__(self, merchant: Merchant, *, now: datetime) -> None:
        self._merchant, self._now = merchant, now

    @cached_property
    def _connector(self) -> Connector | None:
        return connector_for(self._merchant.store) if self._merchant.store else None

    def find(self, orphan: OrphanCharge) -> StoredOrder | None:
        """An order's id ends with its request's digest, which every provider has."""
        return self._copies.get(orphan.planned_order_id[8:] or orphan.request_digits)

    def read(self, orphan: OrphanCharge) -> tuple[OrderRecord, Quote | None]:
        """Return the copy's details, with its prices unless staff have changed them."""
        connector, copy = self._connector, self.find(orphan)
        if connector and copy and isinstance(connector, LostOrders):
            record, quote = connector.read_lost_order(copy)
            is_paid_price = (quote.total, quote.currency) == (orphan.amount, orphan.currency)
            return record, quote if is_paid_price and quote.lines else None
        return OrderRecord(), None

    @cached_property
    def _copies(self) -> dict[str, StoredOrder]:
        oldest = self._merchant.orphan_charges.filter(operation=None, released_at=None)
        within = self._now - min(row.made_at for row in oldest) + MAX_CLOCK_SKEW
        listed = self._connector.list_orders(within=within) if self._connector else ()
        live_last = sorted(listed, key=lambda copy: copy.status != StoredStatus.DELETED)
        return {copy.order_id[8:]: copy for copy in live_last}


def kept_contents(orphan: OrphanCharge, checkout: CheckoutSession) -> Contents:
    """Return the contents of a checkout that the backup has. Raises `ProviderUnreadable`."""
    paid = _record_of(orphan)
    # The payment request may have named another buyer than the checkout does.
    sealed, recorded = unseal(paid.sealed_cart, checkout.id), _contact(paid)["buyer"]
    email = {"email": recorded["email"]} if "email" in recorded else {}
    buyer = sealed["buyer"] if sealed else recorded | checkout.buyer | email
    is_email_old = "email" in buyer and not (sealed or email)
    fields = {"buyer": buyer, "shipping_address": None, "note": sealed.get("note", checkout.note)}
    fields = _without_erased_buyer(orphan, fields)
    is_unproven = checkout.pricing is not None and not orphan.shop_order_digits
    return Contents(
        fields=fields | {"shipping_address": checkout.shipping_address},
        notes=[FROM_BACKUP, *_flag(orphan, paid, fields["buyer"])],
        unknown=["whether the cart or its address changed after the backup"] * is_unproven
        + ["any change of the buyer's email address"] * is_email_old,
    )


def read_contents(
    orphan: OrphanCharge, copies: StoreCopies, *, owner: str, now: datetime
) -> Contents:
    """Raises `ProviderUnreadable` and `StoreError`, so that an outage leaves nothing unknown."""
    (copy, quote), paid, merchant = copies.read(orphan), _record_of(orphan), orphan.merchant
    sealed = unseal(paid.sealed_cart, orphan.checkout_session_id)
    if not quote and sealed.get("amount_total") == orphan.amount:
        note = f"Recovered from the copy of its checkout that {label_of(orphan.handler)} kept."
        notes = [note, *_flag(orphan, paid, sealed["buyer"])]
        return Contents(fields=_without_erased_buyer(orphan, sealed), notes=notes, is_whole=True)
    described = DESCRIPTION.fullmatch(storable.text(paid.description))
    reference, summary = described.groups() if described else (paid.reference, "")
    fields = _contact(copy, OrderRecord(buyer=sealed.get("buyer", {})), paid)
    fields["metadata"] = _metadata(orphan, storable.text(reference))
    if "note" in sealed or copy.note:
        fields["note"] = sealed.get("note", copy.note)
    # A checkout has no digest if the merchant priced it without a number, or if Adyen took it.
    is_plain = bool(orphan.planned_order_id) and not orphan.shop_order_digits
    source = "the store's copy" if quote else f"{label_of(orphan.handler)}'s record"
    notes, unknown = [f"Recovered from {source}.", *_flag(orphan, paid, fields["buyer"])], []
    if not (is_plain or merchant.store_id):
        address = fields["shipping_address"]
        quote = matching_quote(orphan, paid.line_items, address) or matching_quote(
            orphan, _named_items(summary) or _unrounded(paid.line_items), address
        )
        notes += [INFERRED] if quote else []
    if quote:
        fields |= pricing.priced_fields(quote)
        fields["pricing"] = None if is_plain else _pricing(orphan, quote, owner=owner, now=now)
    elif amounts := _recorded_amounts(orphan, paid):
        fields |= amounts
    else:
        summary = summary or ", ".join(f"{i['quantity']} × {line_name(i)}" for i in paid.line_items)
        if len(summary) > MAX_SUMMARY_LENGTH:
            summary = f"{summary[: MAX_SUMMARY_LENGTH - 1]}…"
        name = f"({summary})" if summary else "Unknown items"  # pages put a quantity before it
        line = {"name": name, "quantity": 1, "unit_amount": orphan.amount}
        fields |= _amounts(OrderRecord(line_items=[line]))
        if not summary or summary.endswith("…"):
            unknown.append("the last items" if summary else "the items")
        unknown.append(UNKNOWN_PRICES)
    is_unnumbered = is_plain or (bool(reference) and reference == orphan.planned_order_id)
    may_be_in_shop = bool(merchant.store_id) and not (is_unnumbered or copies.find(orphan))
    return Contents(
        fields=_without_erased_buyer(orphan, fields),
        notes=[*notes, NOT_WRITTEN] if may_be_in_shop else notes,
        unknown=unknown,
        may_be_in_shop=may_be_in_shop,
    )


def _record_of(orphan: OrphanCharge) -> OrderRecord:
    return handler_for(orphan.handler, orphan.merchant).read_order_record(orphan.reference)


def _flag(orphan: OrphanCharge, paid: OrderRecord, buyer: dict[str, Any]) -> list[str]:
    is_unused = paid.has_payer_email and not buyer.get("email")
    return [UNVERIFIED_EMAIL.format(provider=label_of(orphan.handler))] if is_unused else []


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
    if not orphan.is_buyer_erased():
        return fields
    contact = {name: fields[name] for name in fields.keys() & PERSONAL_FIELDS}
    redactor = Redactor(identifying_values(contact))
    return fields | dict(redactor.text(redactor.document(contact)))
