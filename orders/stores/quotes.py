"""A cart and its price at a store. Amounts are integers in Sarvex's minor units."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

import orjson

from orders.accounting.fees import Fee, charged, fees_in
from orders.accounting.line_items import with_options
from orders.accounting.stored_quotes import ADDED, quote_rows
from orders.base.cart_texts import CodedText, cart_text, dump_text, load_text, with_code
from orders.currencies import format_amount

# Stored apart from their rows, because the API shows shipping options and discounts as stored.
_ADDED_FIELDS = {
    "lines": ("requires_shipping", "stock_sku", "subtotal_with_tax"),
    "shipping_options": ("is_pickup", "amount_with_tax"),
    "discounts": ("id", "uses_left", "buyer_uses_left"),
}
# The fields of a line that are stored as one list each, and only if some line has a value.
_LINE_LISTS = {"options": "line_options", "shop_sku": "shop_skus"}
# The format of `TaxLine.rate`.
PERCENTAGE = r"[0-9]{1,3}(\.[0-9]{1,6})?"


@dataclass(frozen=True, slots=True, kw_only=True)
class CartItem:
    sku: str
    quantity: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Cart:
    """The buyer's choices. SKUs are distinct, and `address` has the API's address fields.

    An empty `shipping_option` leaves the choice to the store.
    """

    items: tuple[CartItem, ...]
    address: dict[str, str] | None = None
    shipping_option: str = ""
    discount_codes: tuple[str, ...] = ()
    email: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class QuotedLine:
    """One priced item. `subtotal` is for the whole quantity, before discount and tax.

    It can differ from `quantity * unit_amount` by rounding where the store's prices include tax.
    `stock` is the store's count, which may be below `quantity`; None means unlimited. SKUs that
    share one count have the same `stock_sku`; empty means that the SKU has its own.
    `subtotal_with_tax` is the listed price of the whole quantity, where prices include tax.
    """

    sku: str
    name: str
    quantity: int
    unit_amount: int
    subtotal: int
    discount: int = 0
    tax: int = 0
    stock: int | None = None
    stock_sku: str = ""
    requires_shipping: bool = True
    subtotal_with_tax: int | None = None
    options: dict[str, str] = field(default_factory=dict, hash=False)
    shop_sku: str = ""  # the SKU that the merchant picks by, if it is another

    @property
    def title(self) -> str:
        """The display name, including the product's options."""
        return with_options(self.name or self.sku, self.options)

    @property
    def held_as(self) -> str:
        return self.stock_sku or self.sku


@dataclass(frozen=True, slots=True, kw_only=True)
class ShippingRate:
    """A shipping option for a cart. `amount` excludes tax. `amount_with_tax` is optional.

    `address` is that of a pickup, if the store says where it is collected and taxed.
    """

    id: str
    name: str
    amount: int
    description: str = ""
    is_pickup: bool = False
    amount_with_tax: int | None = None
    # Stored digests hash the `repr`.
    address: dict[str, str] | None = field(default=None, hash=False, repr=False)


@dataclass(frozen=True, slots=True, kw_only=True)
class AppliedDiscount:
    """A code that the store accepts. Sarvex holds its uses under `id`, if it has one.

    `uses_left` is the store's count for all buyers, and `buyer_uses_left` for the cart's email.
    Neither is reduced by Sarvex's holds. None means unlimited.
    """

    code: str
    amount: int
    id: str = ""
    uses_left: int | None = None
    buyer_uses_left: int | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class TaxLine:
    """The tax at one rate, as the store states it.

    `rate` is a percentage such as "7.25", and `base` the taxed amount without tax. They are empty
    and None if the store does not say.
    """

    name: str
    amount: int
    rate: str = ""
    base: int | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Message:
    """A problem with the cart. An `error` prevents completion, and a `warning` does not."""

    type: str
    code: str
    field: str
    message: str


def dump_codes(messages: Iterable[Message]) -> list[dict[str, Any]]:
    """Codes are stored beside the messages, whose own fields are the API's."""
    return [dump_text(each.message) for each in messages if isinstance(each.message, CodedText)]


def load_messages(stored: Mapping[str, Any] | None) -> list[Message]:
    """Return the messages of a checkout's `pricing`, with the codes of their texts."""
    stored = stored or {}
    coded = {each["message"]: load_text(each) for each in stored.get("message_codes", ())}
    return [
        Message(**fields | {"message": coded.get(fields["message"], fields["message"])})
        for fields in stored.get("messages", ())
    ]


def amount_text(amount: int, currency: str) -> CodedText:
    return with_code(format_amount(amount, currency), "amount", amount=amount, currency=currency)


def address_required() -> Message:
    message = cart_text("address_required")
    return Message(type="error", code="address_required", field="shipping_address", message=message)


def address_undeliverable(message: str = cart_text("undeliverable")) -> Message:
    code = "address_undeliverable"
    return Message(type="error", code=code, field="shipping_address", message=message)


def pickup_only() -> Message:
    return address_undeliverable(cart_text("pickup_only"))


def shipping_option_unavailable(option: str) -> Message:
    message = f"The shipping option {option!r} is not available. Choose one of shipping_options."
    code = "shipping_option_unavailable"
    return Message(type="error", code=code, field="shipping_option", message=message)


def item_unavailable(message: str) -> Message:
    """The store will not sell the items as chosen, for a reason other than `QuotedLine.stock`."""
    return Message(type="error", code="item_unavailable", field="line_items", message=message)


CODE_NEEDS_EMAIL = cart_text("code_needs_email")


def discount_code_invalid(code: str, reason: str) -> Message:
    message = cart_text("code_rejected", code=repr(code), reason=reason)
    return Message(
        type="warning", code="discount_code_invalid", field="discount_codes", message=message
    )


@dataclass(frozen=True, slots=True, kw_only=True)
class Quote:
    """A store's price for a cart, with one line for each item in the cart's order.

    `shipping_option` is the id of the rate that `shipping_amount` is for, or empty. `tax_amount`
    covers items and shipping. `reference` is JSON that the connector needs to write the order.
    `prices_include_tax` is how the store lists its prices, or None if it does not say.
    """

    currency: str
    lines: tuple[QuotedLine, ...]
    shipping_amount: int = 0
    tax_amount: int = 0
    discount_amount: int = 0
    shipping_option: str = ""
    shipping_options: tuple[ShippingRate, ...] = ()
    discounts: tuple[AppliedDiscount, ...] = ()
    messages: tuple[Message, ...] = ()
    reference: dict[str, Any] = field(default_factory=dict)
    prices_include_tax: bool | None = None
    tax_lines: tuple[TaxLine, ...] = ()
    # Of the buyer: email, name, phone. Of a parcel's address: line2, city, state, postal_code.
    required_fields: tuple[str, ...] = ()

    @property
    def subtotal(self) -> int:
        return sum(line.subtotal for line in self.lines)

    @property
    def total(self) -> int:
        return self.subtotal + self.shipping_amount + self.tax_amount - self.discount_amount

    @property
    def fees(self) -> list[Fee]:
        """They are part of `shipping_amount`, or of `discount_amount` if negative."""
        return fees_in(self.reference)

    @property
    def shipping_option_amount(self) -> int:
        return self.shipping_amount - charged(self.fees)

    @property
    def is_pickup(self) -> bool:
        """Whether the buyer collects the items."""
        options = self.shipping_options
        return any(rate.is_pickup for rate in options if rate.id == self.shipping_option)

    def dump(self) -> dict[str, Any]:
        """Return the quote as a checkout stores it."""
        stored: dict[str, Any] = orjson.loads(orjson.dumps(self))  # far faster than `asdict`
        stored["reference"][ADDED] = {
            name: [{key: values.pop(key) for key in keys} for values in stored[name]]
            for name, keys in _ADDED_FIELDS.items()
        } | {name: stored.pop(name) for name in ("prices_include_tax", "tax_lines")}
        if required := stored.pop("required_fields"):
            stored["reference"][ADDED]["required_fields"] = required
        if codes := dump_codes(self.messages):
            stored["reference"][ADDED]["message_codes"] = codes
        for key, name in _LINE_LISTS.items():
            if any(column := [line.pop(key) for line in stored["lines"]]):
                stored["reference"][ADDED][name] = column
        rates = stored["shipping_options"]
        if addresses := {rate["id"]: address for rate in rates if (address := rate.pop("address"))}:
            stored["reference"][ADDED]["pickup_addresses"] = addresses
        return stored

    @classmethod
    def load(cls, stored: dict[str, Any]) -> Quote:
        """Rebuild a quote from its `dump`, or from its `asdict`, as 0.3.0 stored it."""
        reference = dict(stored.get("reference", {}))
        added = reference.pop(ADDED, {})
        lines, rates, discounts = (quote_rows({"quote": stored}, name) for name in _ADDED_FIELDS)
        for key, name in _LINE_LISTS.items():
            for line, value in zip(lines, added.get(name, ()), strict=name in added):
                line[key] = value
        fields, addresses = stored | added, added.get("pickup_addresses", {})
        nested = {
            "lines": tuple(QuotedLine(**line) for line in lines),
            "shipping_options": tuple(
                ShippingRate(**{"address": addresses.get(rate["id"])} | rate) for rate in rates
            ),
            "discounts": tuple(AppliedDiscount(**discount) for discount in discounts),
            "messages": tuple(load_messages(fields)),
            "reference": reference,
            "prices_include_tax": fields.get("prices_include_tax"),
            "tax_lines": tuple(TaxLine(**values) for values in fields.get("tax_lines", ())),
            "required_fields": tuple(fields.get("required_fields", ())),
        }
        return cls(**(stored | nested))


@dataclass(frozen=True, slots=True, kw_only=True)
class ListedProduct:
    """A product that can be bought. `stock` and `stock_sku` are as in `QuotedLine`."""

    sku: str
    name: str
    currency: str
    unit_amount: int
    stock: int | None
    description: str = ""
    image_url: str = ""
    stock_sku: str = ""
    requires_shipping: bool = True
    taxable: bool = True
    group: str = ""
    options: dict[str, str] = field(default_factory=dict)
    category: str = ""
    url: str = ""
    brand: str = ""
    gtin: str = ""
    tax_class: str = ""
    regular_amount: int = 0  # the price outside a sale; it counts only above `unit_amount`
    group_title: str = ""  # the name of the product whose variant this is, if the store has one

    @property
    def held_as(self) -> str:
        return self.stock_sku or self.sku


@dataclass(frozen=True, slots=True, kw_only=True)
class ProductPage:
    """`near` means that nothing matched the query, and that these products only resemble it."""

    products: tuple[ListedProduct, ...]
    next_cursor: str | None = None
    near: bool = False
