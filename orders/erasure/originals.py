"""Erase the buyer from checkouts, payment attempts and orders."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from orders.base.emails import is_same_email
from orders.erasure.purchases import Purchases, locked, rewrite
from orders.erasure.redaction import Redactor, without_digits
from orders.erasure.search_terms import terms_builder
from orders.models import (
    CheckoutSession,
    Operation,
    Order,
    OrderRequest,
    ProviderEvent,
    ShippingCorrection,
)
from orders.models.stock import BUYER_PREFIX, StockHold
from orders.payments.effects.payment_details import without_payer
from orders.search.merchant_scope import is_among

ORDER_FIELDS = ("buyer", "shipping_address", "metadata")
REQUEST_FIELDS = ("shipping_address", "withdrawal")
CHECKOUT_FIELDS = (*ORDER_FIELDS, "provider_customers", "success_url", "note")
# All other client data is erased, so a field that a protocol adds later is erased too.
KEPT_CLIENT_DATA = ("line_ids", "seller", "unused", "uses_discounts")


def documents_of(purchases: Purchases) -> Iterator[Any]:
    """Yield the JSON in which the purchases' own rows name their buyer."""
    for checkout in purchases.checkouts:
        yield [_fields(checkout, CHECKOUT_FIELDS), checkout.client_data]
    yield [_fields(order, ORDER_FIELDS) for order in purchases.orders]
    yield [operation.handler_request for operation in purchases.operations]
    of_orders = is_among("order", purchases.order_ids)
    yield list(ShippingCorrection.objects.filter(of_orders).values("previous", "corrected"))
    yield list(OrderRequest.objects.filter(of_orders).values(*REQUEST_FIELDS))


def erase_originals(purchases: Purchases, redactor: Redactor) -> Iterator[tuple[str, int]]:
    """Yield each kind of row with the number that changed."""
    customers = {id_ for row in purchases.checkouts for id_ in row.provider_customers.values()}
    # First, because an attempt without a buyer of its own has the checkout's.
    operations = rewrite(purchases.operations, lambda row: _operation(row, redactor))
    terms = terms_builder(purchases)
    yield "checkouts", rewrite(purchases.checkouts, lambda row: _checkout(row, redactor), terms)
    yield "operations", operations
    yield "orders", rewrite(purchases.orders, lambda row: _order(row, redactor), terms)
    corrections = locked(ShippingCorrection.objects.filter(is_among("order", purchases.order_ids)))
    yield "shipping corrections", rewrite(corrections, lambda row: _correction(row, redactor))
    requests = locked(OrderRequest.objects.filter(is_among("order", purchases.order_ids)))
    count = rewrite(requests, lambda row: redactor.document(_fields(row, REQUEST_FIELDS)))
    yield "requested addresses", count
    # Their names contain a hash of the buyer's email.
    holds = StockHold.objects.filter(
        is_among("checkout", purchases.checkout_ids), sku__startswith=BUYER_PREFIX
    )
    yield "coupon holds", 0 if redactor.only_email else holds.delete()[0]
    references = {operation.reference for operation in purchases.operations} - {""}
    condition = is_among("payment", references) | is_among("reference", references | customers)
    events = locked(ProviderEvent.objects.filter(condition, merchant=purchases.merchant_id))
    yield "provider events", rewrite(events, lambda row: _provider_event(row, redactor))


def _fields(
    row: CheckoutSession | Order | OrderRequest | ShippingCorrection, names: tuple[str, ...]
) -> dict[str, Any]:
    return {name: getattr(row, name) for name in names}


def _order(order: Order, redactor: Redactor) -> dict[str, Any]:
    fields: dict[str, Any] = redactor.document(_fields(order, ORDER_FIELDS))
    if order.parcels:
        fields["parcels"] = [_without_link(dict(parcel), redactor) for parcel in order.parcels]
    return fields


def _correction(correction: ShippingCorrection, redactor: Redactor) -> dict[str, Any]:
    fields = redactor.document(_fields(correction, ("previous", "corrected")))
    return {name: _without_link(values, redactor) for name, values in fields.items()}


def _without_link(parcel: dict[str, Any], redactor: Redactor) -> dict[str, Any]:
    """A tracking link can contain a postcode. A known carrier's is built again when it is read."""
    is_erased = "tracking_url" in parcel and not redactor.only_email
    return parcel | {"tracking_url": None} if is_erased else parcel


def _checkout(checkout: CheckoutSession, redactor: Redactor) -> dict[str, Any]:
    fields: dict[str, Any] = redactor.document(_fields(checkout, CHECKOUT_FIELDS))
    if pricing := redactor.document(checkout.pricing):
        # A connector's own data has no known fields.
        pricing["quote"]["reference"] = redactor.text(pricing["quote"]["reference"])
        if codes := pricing.get("message_codes"):
            pricing["message_codes"] = redactor.text(codes)
        fields["pricing"] = pricing
    if redactor.only_email:
        fields["client_data"] = redactor.document(checkout.client_data)
    elif checkout.client_data:
        fields["client_data"] = {
            protocol: {name: kept[name] for name in KEPT_CLIENT_DATA if name in kept}
            for protocol, kept in checkout.client_data.items()
        }
    return fields


def _operation(operation: Operation, redactor: Redactor) -> dict[str, Any]:
    # In another person's purchase, the card is the buyer's if the attempt or its token names them.
    is_own_card = (
        not redactor.only_email
        or is_same_email(operation.buyer.get("email"), redactor.only_email)
        or redactor.is_quoted_in(operation.handler_request.get("token"))
    )
    request = without_payer(operation) if is_own_card else dict(operation.handler_request)
    personal = {name: request.pop(name) for name in ("buyer", "reason") if name in request}
    if "message" in request:
        request["message"] = redactor.note(request["message"])
    if "return_url" in request:
        request["return_url"] = redactor.url(request["return_url"])
    erased = redactor.document(personal)
    card = operation.payment_method
    return {
        "handler_request": request | erased,
        "payment_method": without_digits(card) if is_own_card else card,
        "error_message": redactor.text(operation.error_message),
    }


def _provider_event(event: ProviderEvent, redactor: Redactor) -> dict[str, Any]:
    evidence = event.evidence if redactor.only_email else without_digits(event.evidence)
    return {"reference": redactor.text(event.reference), "evidence": redactor.text(evidence)}
