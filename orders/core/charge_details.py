"""The details of a charge that are fixed when it is accepted, and stored with its operation."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from orders.accounting.fees import charged, fees_of
from orders.accounting.line_items import counted
from orders.base.geography.addresses import provider_address
from orders.handlers.payment_forms import Browser, OrderDetails
from orders.models import CheckoutSession

MAX_DESCRIPTION_LENGTH = 250
# In place of a handler's name: the method that the buyer has saved for the caller.
SAVED = "saved"


@dataclass(frozen=True, slots=True, kw_only=True)
class Payment:
    """A handler name and payment token. `return_url` allows a hand-off to the buyer."""

    handler: str
    token: str
    method: str = "card"
    return_url: str = ""
    browser: Browser | None = None  # only from the buyer's page
    # The buyer is signed in, or the provider confirmed an entry on that page. No mandate applies.
    is_buyer_verified: bool = False
    # The buyer who connected the link's assistant is signed in.
    is_signed_in: bool = False
    is_default_address: bool | None = None  # the buyer's choice, if the page asked
    # The consent under which this payment saves its method or, with `is_saved`, uses it.
    consent_id: str = ""
    customer: str = ""
    is_saved: bool = False

    @property
    def is_approved(self) -> bool:
        """Whether the signed-in buyer pays with the saved method, outside its budget."""
        return self.is_saved and self.is_signed_in

    @property
    def approves_address(self) -> bool:
        """With a saved method, the buyer has to ask for that."""
        return self.is_signed_in and not (self.is_saved and self.is_default_address is None)


def describe(checkout: CheckoutSession, order_id: str) -> str:
    """Return the payment's description for the provider's dashboard."""
    items = ", ".join(counted(checkout.line_items))
    description = " ".join(f"Order {checkout.merchant_order_id or order_id}: {items}".split())
    if len(description) <= MAX_DESCRIPTION_LENGTH:
        return description
    return f"{description[: MAX_DESCRIPTION_LENGTH - 1]}…"


def order_details(checkout: CheckoutSession, buyer: dict[str, Any], reference: str) -> OrderDetails:
    return OrderDetails(
        reference=reference,
        buyer={name: buyer[name] for name in ("email", "name", "phone") if buyer.get(name)},
        line_items=checkout.line_items,
        shipping_amount=checkout.shipping_amount,
        tax_amount=checkout.tax_amount,
        discount_amount=checkout.discount_amount,
        fee_amount=charged(fees_of(checkout)),
    )


def shipping_details(checkout: CheckoutSession, buyer: dict[str, Any]) -> dict[str, str] | None:
    """Return the shipping address, with the buyer's name and phone unless it has its own.

    An address without a street only sets the tax, and providers would reject it.
    """
    address = checkout.shipping_address
    recipient = {field: buyer[field] for field in ("name", "phone") if field in buyer}
    return recipient | provider_address(address) if address and address.get("line1") else None
