"""A signed-in buyer's addresses, as the account page and the payment page show them."""

from __future__ import annotations

from typing import Any, NamedTuple

from orders.api.buyer.payment.open_purchases import OpenPurchase
from orders.base.geography.addresses import address_lines
from orders.core.buyers.address_books import read_book
from orders.models import Buyer


class SavedAddress(NamedTuple):
    id: str
    fields: dict[str, str]
    text: str
    is_default: bool


def saved_addresses(buyer: Buyer) -> list[SavedAddress]:
    """Return the default, and then the others in alphabetical order."""
    book = read_book(buyer.id)
    addresses = (
        SavedAddress(key, entry["address"], _text(entry["address"]), key == book.default_id)
        for key, entry in book.entries.items()
    )
    return sorted(addresses, key=lambda address: (not address.is_default, address.text))


def address_context(purchase: OpenPurchase) -> dict[str, Any]:
    """An assistant holds the link too, so only the buyer's session shows any address."""
    if not (purchase.buyer and purchase.account_id):
        return {}
    buyer, checkout = purchase.buyer, purchase.checkout
    addresses, current = saved_addresses(buyer), _text(checkout.shipping_address)
    return {
        "saved_addresses": addresses,
        "delivery_email": checkout.buyer.get("email") or buyer.email,
        "is_default_address": any(row.is_default and row.text == current for row in addresses),
    }


def _text(address: dict[str, str] | None) -> str:
    return ", ".join(address_lines(address))
