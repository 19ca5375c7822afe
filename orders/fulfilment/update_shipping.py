"""Correct an order's shipping address, its email or one of its parcels."""

from __future__ import annotations

import json
from collections.abc import Collection, Mapping
from datetime import datetime
from hashlib import sha256
from typing import Any

from idempotency.claims import ClaimedKey
from idempotency.responses import ActionResponse, Claim
from idempotency.rows import Rows
from orders.accounting.order_units import parcels_of
from orders.accounting.shipping_holds import shipping_holds
from orders.base.erased import may_be_erased
from orders.core import audit_entries
from orders.core.api_objects.order_documents import order_document
from orders.core.audit_entries import Origin
from orders.core.buyers.address_books import correct_address, redirect_address
from orders.core.responses import success_response
from orders.core.rules.order_rules import InvalidTransition
from orders.errors import Invalid, ServiceError
from orders.fulfilment.corrections import (
    SHIPMENT_FIELDS,
    corrected_parcel,
    named_parcel,
    parcel_values,
    require_valid_address,
)
from orders.models import Order, OrderRequest, ShippingCorrection
from orders.payments.effects.shipping_corrections import (
    PARCEL_FIELDS,
    record_correction,
    set_email,
    set_parcel,
)
from orders.payments.modify import order_of
from orders.payments.retries import keys
from orders.payments.retries.keys import Change

FIELDS = (*PARCEL_FIELDS, "shipping_address")
NO_BUYER = "The order has no buyer details, or they were erased."


def update_shipping(
    *, claim: Claim, changes: Mapping[str, Any], expected_version: str = "", now: datetime
) -> ActionResponse:
    """Replace the `shipping_address`, `email` or a parcel's `SHIPMENT_FIELDS`; 200 with the order.

    `changes` can name the parcel with `shipment_id`. The default is the newest.

    `expected_version` is the `shipping_version` that a user saw. Values that the order already has
    write no audit entry and no event. The checkout keeps the addresses that the buyer gave.
    The `email` can change in any status, unless the buyer was erased.

    Raises:
        Invalid: `changes` has no value, a wrong one, or an unknown `shipment_id`.
        InvalidTransition: see `shipping_violations`; or the order has another version.
        NotFound, KeyReused
    """

    def update(key: ClaimedKey | None) -> Change:
        order = order_of(claim, with_checkout="email" in changes)
        if not changes.keys() - {"shipment_id"}:
            fields = ", ".join(SHIPMENT_FIELDS)
            message = f"Send at least one of {fields}, shipping_address and email."
            raise Invalid(message, errors={"body": [message]})
        parcel, values = named_parcel(order, changes), parcel_values(order, changes, now=now)
        corrected = parcel and corrected_parcel(parcel, values, order.shipping_address)
        old: dict[str, Any] = {**(parcel or {}), "shipping_address": order.shipping_address}
        new: dict[str, Any] = dict(corrected or values)
        new["shipping_address"] = changes.get("shipping_address") or None
        names = [name for name in (*SHIPMENT_FIELDS, "shipping_address") if name in changes]
        changed = {name: new[name] for name in names if new[name] != old.get(name)}
        if changed or "email" not in changes:
            _raise_violations(order, "status", shipping_violations(order, changed))
        if changed and expected_version not in ("", shipping_version(order)):
            _raise_violations(
                order, "shipping_as_expected", ["They changed after you opened this form."]
            )
        if "shipping_address" in changed:
            _set_address(order, changed["shipping_address"], now=now)
        previous = {name: old.get(name) for name in changed}
        if corrected and changed.keys() - {"shipping_address"}:
            set_parcel(order, corrected)
            if len(parcels_of(order)) > 1:
                previous["shipment_id"] = changed["shipment_id"] = corrected["id"]
        if "email" in changes and changes["email"] != order.buyer.get("email"):
            _raise_violations(order, "buyer_is_known", email_violations(order))
            # An erasure looks for personal data under `buyer`.
            previous["buyer"] = {"email": order.buyer.get("email", "")}
            changed["buyer"] = {"email": changes["email"]}
            set_email(order, changes["email"])
        origin = keys.origin(claim, key, now=now)
        rows = record_correction(order, previous, changed, origin=origin) if changed else []
        document = order_document(order, holds=shipping_holds(order))
        return Change(rows=rows, response=success_response(document), result_id=order.id)

    try:
        response = keys.change_once(claim, update, now=now)
    except ServiceError as error:
        _record_error(claim, error, now=now)
        raise
    return keys.finish(claim, response, now=now)


def change_address(request: OrderRequest, *, origin: Origin) -> Rows:
    """Give a locked order the requested address, and return the rows to write. Raises as above."""
    order, address = request.order, request.shipping_address or {}
    if address == order.shipping_address:
        return []
    _raise_violations(order, "status", shipping_violations(order))
    previous = {"shipping_address": order.shipping_address}
    require_valid_address(order, address)
    redirect_address(request, now=origin.now)
    order.shipping_address = address
    return record_correction(order, previous, {"shipping_address": address}, origin=origin)


def shipping_violations(order: Order, fields: Collection[str] = ()) -> list[str]:
    """Return why these fields cannot change. An order that is refunded after shipping can."""
    if parcels_of(order):
        return []
    if order.status not in Order.UNSHIPPED:
        return [f"The order is {order.status} and was never shipped."]
    if any(name in fields for name in SHIPMENT_FIELDS):
        return ["The order has not shipped. Give the carrier and tracking number when you ship it."]
    return []


def email_violations(order: Order) -> list[str]:
    return [NO_BUYER] if may_be_erased(order.buyer, order.shipping_address) else []


def shipping_version(order: Order) -> str:
    """Return a digest that changes with the order's shipping details."""
    values = [*(getattr(order, name) for name in FIELDS), *(order.parcels or ())]
    return sha256(json.dumps(values, sort_keys=True).encode()).hexdigest()[:32]


def _raise_violations(order: Order, precondition: str, violations: list[str]) -> None:
    if violations:
        raise InvalidTransition(
            f"The shipping details cannot be updated. {violations[0]}",
            order=order,
            preconditions=[{"name": precondition, "passed": False}],
            violations=violations,
        )


def _set_address(order: Order, address: dict[str, str] | None, *, now: datetime) -> None:
    require_valid_address(order, address or {})
    correct_address(order, address, now=now)
    order.shipping_address = address


def _record_error(claim: Claim, error: ServiceError, *, now: datetime) -> None:
    entry = None
    if isinstance(error, InvalidTransition):
        entry = audit_entries.rejected(
            claim,
            mutation_type=ShippingCorrection.MUTATION_TYPE,
            code=error.code,
            reason=error.detail,
            preconditions=error.preconditions,
            checkout_session_id=error.order.checkout_id,
            order_id=error.order.id,
            from_status=error.order.status,
            now=now,
        )
    keys.record_rejection(claim, error, entry, now=now)
