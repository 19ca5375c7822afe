"""Read the plugin's requests, each about one of its shop's orders."""

from __future__ import annotations

import re
from typing import Any

from django.db.models import F
from rest_framework import serializers

from orders.api.validation.inputs import (
    Currency,
    Integer,
    Matching,
    StrictBooleanField,
    StrictSerializer,
    Text,
)
from orders.errors import Invalid, first_or_404
from orders.models import Order, StoreOrder
from orders.refunds.refund_from_store import StoreRefund
from orders.stores.snapshots import snapshot_of
from orders.stores.woocommerce.order_sync.lines import FEES, ITEMS, SHIPPING, TAX_FEE
from orders.stores.woocommerce.refunds.refund_lines import stored_line
from orders.stores.woocommerce.values import decimal, exact_minor, minor, plain_name

REFUND_MANUALLY = "Use Refund manually, and Sarvex will work out what is owed."
MAX_ID = 2**53 - 1


def _decimal() -> Matching:
    return Matching(r"-?[0-9]{1,12}(\.[0-9]{1,6})?", "Must be a decimal number.")


class LineInput(StrictSerializer):
    """A line of the shop's order, with the `quantity` and the `amount` with tax to refund."""

    id = Integer(min_value=1, max_value=MAX_ID)
    product_id = Integer(min_value=0, max_value=MAX_ID)
    variation_id = Integer(min_value=0, max_value=MAX_ID)
    sku = Text(allow_blank=True, max_length=5000)
    name = Text(allow_blank=True, max_length=5000)
    quantity = Integer(min_value=0, max_value=1_000_000)
    amount = _decimal()


class FeeInput(StrictSerializer):
    name = Text(allow_blank=True, max_length=5000)
    amount = _decimal()


class OrderInput(StrictSerializer):
    site = Text(max_length=2000)
    environment = Text()
    stored_id = Text()


class StatusInput(OrderInput):
    refresh = StrictBooleanField()


class OfferInput(OrderInput):
    """The offer that the page showed, in minor units."""

    key = Matching(r"sarvex:store:[a-z0-9_]{1,64}", "Must be the key of an offer.")
    amount = Integer(min_value=1, max_value=MAX_ID)


class FormInput(OrderInput):
    """WooCommerce's refund form, in major units."""

    currency = Currency()
    total = _decimal()
    refunded = _decimal()
    amount = _decimal()
    lines = LineInput(many=True, max_length=1000)  # type: ignore[call-arg]
    fees = FeeInput(many=True, max_length=1000)  # type: ignore[call-arg]
    shipping = _decimal()
    restock = StrictBooleanField()
    answers = serializers.ListField(child=Text(max_length=100), max_length=1000)
    reason = Text(allow_blank=True)


def find_order(merchant_id: str, order_id: str, fields: dict[str, Any]) -> Order:
    """Return an order of the current store. Raises `NotFound`, or `Invalid` for a cloned shop."""
    rows = StoreOrder.objects.select_related("store", "order__checkout").filter(
        order=order_id,
        order__merchant=merchant_id,
        store=F("order__merchant__store"),
        stored_id=fields["stored_id"],
    )
    row = first_or_404(rows, "Sarvex has no such order for the connected shop.")
    if _site(fields["site"]) != _site(row.store.public_url):
        raise Invalid(f"Sarvex is connected to {row.store.public_url}, not to this site.")
    if fields["environment"] != "production" and row.order.livemode is not False:
        raise Invalid("A staging or development site can only refund test payments.")
    return row.order


def read_refund(order: Order, fields: dict[str, Any]) -> StoreRefund:
    """Raises `Invalid`. A negative line, such as a discount, only lowers the form's amount."""
    currency = order.currency
    amount = exact_minor(fields["amount"], currency)
    total, refunded = minor(fields["total"], currency), minor(fields["refunded"], currency)
    if fields["currency"] != currency or amount is None:
        raise Invalid(f"Enter an amount that can be paid in {currency.upper()}.")
    if not 0 < amount <= total - refunded:
        raise Invalid("Enter an amount above zero, and at most the total available to refund.")
    lines = _own_lines(order, fields["lines"])
    fees = sum(decimal(fee["amount"]) for fee in fields["fees"] if fee["name"] != TAX_FEE)
    amounts = [*(line.get("amount", 0) for line in lines), decimal(fields["shipping"]) + fees]
    return StoreRefund(
        amount=amount,
        quantities={i: line["quantity"] for i, line in enumerate(lines) if line.get("quantity")},
        amounts=[max(minor(value, currency), 0) for value in amounts],
        fees={plain_name(fee["name"]): minor(fee["amount"], currency) for fee in fields["fees"]},
        restock=fields["restock"],
        reason=fields["reason"],
        answers=tuple(sorted(fields["answers"])),
        total=total,
        refunded=refunded,
    )


def _own_lines(order: Order, lines: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Return the form's line for each of the order's, as the sync matches them; {} if removed."""
    items = [{**line, "total": "0", "taxes": [], "meta_data": []} for line in lines]
    snapshot, record = snapshot_of(order), {ITEMS: items, SHIPPING: [], FEES: []}
    matches = [stored_line(snapshot, record, index) or {} for index in range(len(order.line_items))]
    for line in items:
        amount = decimal(line["amount"])
        if line not in matches and amount >= 0 and (line["quantity"] or amount):
            raise Invalid(f"{line['name']} was not paid through Sarvex. {REFUND_MANUALLY}")
    return matches


def _site(url: str) -> str:
    """A shop's API also responds with or without TLS and `www`."""
    return re.sub(r"^https?://(www\.)?|:(80|443)(?=/|$)|/+$", "", url.lower())
