"""Correct an order's carrier, tracking number or shipping address."""

from __future__ import annotations

import json
from collections.abc import Collection, Mapping
from datetime import datetime
from hashlib import sha256
from typing import Any

from idempotency.claims import ClaimedKey
from idempotency.responses import Answer, Claim
from idempotency.rows import Rows
from orders.core import audit_lines, events
from orders.core.api_objects.documents import order_document
from orders.core.audit_lines import Origin
from orders.core.responses import done
from orders.core.rules.order_rules import InvalidTransition
from orders.errors import Invalid, Refusal
from orders.fulfilment.tracking_numbers import refuse_damaged
from orders.models import Operation, Order, ShippingCorrection
from orders.payments.modify import order_of
from orders.payments.retries import keys
from orders.payments.retries.keys import Change
from orders.search.searchable_fields import order_search

PARCEL_FIELDS = ("carrier", "tracking_number")
FIELDS = (*PARCEL_FIELDS, "shipping_address")


def update_shipping(
    *, claim: Claim, changes: Mapping[str, Any], expected_version: str = "", now: datetime
) -> Answer:
    """Replace the given `FIELDS` of the claim's order; 200 with the order.

    `expected_version` is the `shipping_version` that a user saw. Values that the order already has
    write no audit entry and no event. The checkout keeps the address that the buyer gave.

    Raises:
        Invalid: `changes` is empty, or the tracking number is damaged.
        InvalidTransition: see `shipping_obstacles`; or the order has another version.
        NotFound, KeyReused
    """

    def update(key: ClaimedKey | None) -> Change:
        order = order_of(claim)
        if not changes:
            message = "Send at least one of carrier, tracking_number and shipping_address."
            raise Invalid(message, errors={"body": [message]})
        refuse_damaged(changes.get("tracking_number"))
        values = {name: changes[name] or None for name in FIELDS if name in changes}
        changed = {name: value for name, value in values.items() if value != getattr(order, name)}
        _refuse(order, "status", shipping_obstacles(order, changed))
        if changed and expected_version not in ("", shipping_version(order)):
            _refuse(order, "shipping_as_expected", ["They changed after you opened this form."])
        rows = _apply(order, changed, keys.origin(claim, key, now=now)) if changed else []
        return Change(rows=rows, answer=done(order_document(order)), result_id=order.id)

    try:
        response = keys.change_once(claim, update, now=now)
    except Refusal as error:
        _record_refusal(claim, error, now=now)
        raise
    return keys.finish(claim, response, now=now)


def shipping_obstacles(order: Order, fields: Collection[str] = ()) -> list[str]:
    """Return why these fields cannot change. An order that is refunded after shipping can."""
    if order.status == Order.Status.SHIPPED:
        return []
    if order.status not in Order.UNSHIPPED:
        return [f"The order is {order.status} and was never shipped."]
    if any(name in fields for name in PARCEL_FIELDS):
        return ["The order has not shipped. Give the carrier and tracking number when you ship it."]
    return []


def shipping_version(order: Order) -> str:
    """Return a digest that changes with the order's shipping details."""
    values = json.dumps([getattr(order, name) for name in FIELDS], sort_keys=True)
    return sha256(values.encode()).hexdigest()[:32]


def _refuse(order: Order, precondition: str, violations: list[str]) -> None:
    if violations:
        raise InvalidTransition(
            f"The shipping details cannot be updated. {violations[0]}",
            order=order,
            preconditions=[{"name": precondition, "passed": False}],
            violations=violations,
        )


def _apply(order: Order, changed: dict[str, Any], origin: Origin) -> Rows:
    previous = {name: getattr(order, name) for name in changed}
    for name, value in changed.items():
        setattr(order, name, value)
    charges = order.operations.filter(type=Operation.Type.CHARGE, status=Operation.Status.SUCCEEDED)
    order.search = order_search(order, charges.first())
    # Audit entries can never be edited, so they hold no addresses.
    facts = {
        "changed": list(changed),
        "previous": {name: previous[name] for name in PARCEL_FIELDS if name in changed},
        **{name: changed[name] for name in PARCEL_FIELDS if name in changed},
    }
    entry = audit_lines.of_order(
        order, ShippingCorrection.MUTATION_TYPE, origin=origin, handler_response=facts
    )
    correction = ShippingCorrection(
        order=order,
        mutation_id=entry.mutation_id,
        previous=previous,
        corrected=changed,
        actor=origin.actor,
        created_at=origin.now,
    )
    return [entry, correction, *events.order_updated(order, origin=origin)]


def _record_refusal(claim: Claim, error: Refusal, *, now: datetime) -> None:
    entry = None
    if isinstance(error, InvalidTransition):
        entry = audit_lines.refused(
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
    keys.note_refusal(claim, error, entry, now=now)
