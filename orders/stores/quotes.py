"""A cart and its price at a store. Amounts are integers in Sarvex's minor units."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any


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
    `stock` is the store's count, which may be below `quantity`; None means unlimited.
    """

    sku: str
    name: str
    quantity: int
    unit_amount: int
    subtotal: int
    discount: int = 0
    tax: int = 0
    stock: int | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class ShippingRate:
    """A shipping option for a cart. `amount` excludes tax."""

    id: str
    name: str
    amount: int
    description: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class AppliedDiscount:
    code: str
    amount: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Message:
    """A problem with the cart. An `error` prevents completion, and a `warning` does not."""

    type: str
    code: str
    field: str
    message: str


def address_required() -> Message:
    message = "Add a shipping address, so that the store can calculate shipping and tax."
    return Message(type="error", code="address_required", field="shipping_address", message=message)


def address_undeliverable(message: str = "The store does not ship to this address.") -> Message:
    code = "address_undeliverable"
    return Message(type="error", code=code, field="shipping_address", message=message)


def shipping_option_unavailable(option: str) -> Message:
    message = f"The shipping option {option!r} is not available. Choose one of shipping_options."
    code = "shipping_option_unavailable"
    return Message(type="error", code=code, field="shipping_option", message=message)


def item_unavailable(message: str) -> Message:
    """The store will not sell the items as chosen, for a reason other than `QuotedLine.stock`."""
    return Message(type="error", code="item_unavailable", field="line_items", message=message)


def discount_code_invalid(code: str, reason: str) -> Message:
    message = f"The discount code {code!r} was not applied. {reason}"
    return Message(
        type="warning", code="discount_code_invalid", field="discount_codes", message=message
    )


@dataclass(frozen=True, slots=True, kw_only=True)
class Quote:
    """A store's price for a cart, with one line for each item in the cart's order.

    `shipping_option` is the id of the rate that `shipping_amount` is for, or empty. `tax_amount`
    covers items and shipping. `reference` is JSON that the connector needs to write the order.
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

    @property
    def subtotal(self) -> int:
        return sum(line.subtotal for line in self.lines)

    @property
    def total(self) -> int:
        return self.subtotal + self.shipping_amount + self.tax_amount - self.discount_amount

    @classmethod
    def load(cls, stored: dict[str, Any]) -> Quote:
        """Rebuild a quote from its `dataclasses.asdict`."""
        nested: dict[str, Any] = {
            name: tuple(kind(**values) for values in stored[name])
            for name, kind in (
                ("lines", QuotedLine),
                ("shipping_options", ShippingRate),
                ("discounts", AppliedDiscount),
                ("messages", Message),
            )
        }
        return cls(**(stored | nested))


@dataclass(frozen=True, slots=True, kw_only=True)
class ListedProduct:
    """A product that can be bought. `stock` is None if it is unlimited."""

    sku: str
    name: str
    currency: str
    unit_amount: int
    stock: int | None
    description: str = ""
    image_url: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class ProductPage:
    products: tuple[ListedProduct, ...]
    next_cursor: str | None = None
