"""Create, read, update and cancel a checkout for an agent protocol.

`fields` and `changes` are the native API's, and its validation errors name native fields. The
protocol's response is stored in the transaction of the change, so a replay has the same bytes.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import Any

import orjson

from idempotency.responses import ActionResponse
from orders.api.capacity import slow_request
from orders.api.lost import lost_in_restore
from orders.api.protocols.calls import Call
from orders.api.protocols.sessions import Session, Status
from orders.api.validation.cart_inputs import CheckoutUpdateInput, StoreCheckoutInput
from orders.api.validation.inputs import validated
from orders.checkouts.cancel_checkout import cancel_checkout
from orders.checkouts.seen_totals import record_seen, seen_by
from orders.checkouts.store_checkout import create_store_checkout, update_checkout
from orders.core import access
from orders.core.rules.checkout_rules import CheckoutCanceled
from orders.core.rules.restore_rules import reject_if_may_be_paid
from orders.errors import NotFound
from orders.models import CheckoutSession, Operation


def create(call: Call, fields: dict[str, Any], *, client_data: dict[str, Any]) -> ActionResponse:
    """Open a checkout at the store's prices; 201. Raises as `create_store_checkout` does."""
    fields = validated(StoreCheckoutInput, fields) | {"client_data": client_data}
    with slow_request(call.principal.merchant_id):
        response = create_store_checkout(
            claim=call.claim("create_checkout"),
            fields=fields,
            respond=lambda checkout: call.respond(call.session(checkout), status=201),
            by_agent=True,
            now=call.now,
        )
    return translate_late_replay(call, response)


def update(
    call: Call, checkout_id: str, changes: dict[str, Any], *, client_data: dict[str, Any]
) -> ActionResponse:
    """Replace the given fields and all `client_data`. Raises as `update_checkout` does."""
    changes = validated_changes(changes, client_data=client_data)
    return revise(call, checkout_id, lambda _: changes)


def validated_changes(changes: dict[str, Any], *, client_data: dict[str, Any]) -> dict[str, Any]:
    return validated(CheckoutUpdateInput, changes) | {"client_data": client_data}


def revise(
    call: Call, checkout_id: str, changes: Callable[[CheckoutSession], dict[str, Any]]
) -> ActionResponse:
    """Update with the `validated_changes` that a function derives from the locked checkout."""
    with unless_lost(call, checkout_id), slow_request(call.principal.merchant_id):
        response = update_checkout(
            claim=call.claim("update_checkout", checkout_id),
            changes=changes,
            respond=lambda checkout: call.respond(call.session(checkout)),
            now=call.now,
        )
    return translate_late_replay(call, response)


def cancel(call: Call, checkout_id: str) -> ActionResponse:
    """Raises as `cancel_checkout` does, and `CheckoutCanceled` if it was canceled before."""
    with unless_lost(call, checkout_id):
        response = cancel_checkout(
            claim=call.claim("cancel_checkout", checkout_id),
            respond=lambda checkout: call.respond(call.session(checkout)),
            now=call.now,
        )
    if not response.replayed and _native_checkout_id(response):
        raise CheckoutCanceled("The checkout is already canceled.")
    return translate_late_replay(call, response)


def show(call: Call, checkout_id: str) -> ActionResponse:
    """Respond with the current session, and let the caller pay its total. Raises as `read` does."""
    session = _current_session(call, checkout_id)
    response = call.respond(session)
    if call.request.method != "HEAD":
        record_seen(session.checkout, call.principal, now=call.now)
    return response


def read(call: Call, checkout_id: str) -> Session:
    """Return the current session for an error or a replay, with the caller's payment and order.

    It counts only as the first total that the caller sees. Otherwise, a retry of the same request
    would pay a new total after a lost response.

    Raises:
        NotFound, and the errors of `lost_in_restore`.
    """
    session = _current_session(call, checkout_id)
    if seen_by(session.checkout, call.principal.actor) is None:
        record_seen(session.checkout, call.principal, now=call.now)
    return session


def _current_session(call: Call, checkout_id: str) -> Session:
    with unless_lost(call, checkout_id):
        checkout = access.checkout(call.principal, checkout_id)
    session = call.session(checkout)
    charges = Operation.ranked_charges(checkout)
    if checkout.status == Status.COMPLETED:
        orders = access.orders(call.principal).filter(checkout=checkout)
        if checkout.amount_total:  # not an earlier order whose authorisation has lapsed
            orders = orders.filter(id__in=charges.values("order_id")[:1])
        fields = "status", "buyer", "merchant_order_id", "serial", "merchant__store"
        if order := orders.select_related("merchant").only(*fields).first():
            return replace(
                session,
                order_id=order.id,
                order_status=order.status,
                order_number=order.public_number,
                buyer=order.buyer,
            )
        return session
    if checkout.status == Status.OPEN:
        reject_if_may_be_paid(checkout)
    charge = charges.first()
    if charge is None or charge.actor != call.principal.actor:
        return session
    if checkout.status == Status.COMPLETING:
        awaits_buyer = charge.is_waiting and charge.waiting_for == Operation.WaitingFor.BUYER
        return replace(session, awaits_buyer=awaits_buyer)
    if charge.contradicted_by:
        return replace(session, has_late_payment=has_late_payment(call, checkout_id))
    is_current = charge.handler_request.get("checkout_version", 0) == checkout.version
    has_failed = charge.status == Operation.Status.FAILED
    if session.status == Status.OPEN and is_current and has_failed:
        return replace(session, payment_error=charge.error_message)
    return session


def has_late_payment(call: Call, checkout_id: str) -> bool:
    """Whether the caller's failed charge was made after all, and has no order or refund yet."""
    late_charges = Operation.late_charges().filter(checkout_id=checkout_id)
    return late_charges.filter(actor=call.principal.actor).exists()


def translate_late_replay(call: Call, response: ActionResponse) -> ActionResponse:
    """Render a replay after its window, for which the core returns the native document."""
    if response.replayed and (checkout_id := _native_checkout_id(response)):
        return replace(response, body=call.respond(read(call, checkout_id)).body)
    return response


@contextmanager
def unless_lost(call: Call, resource_id: str) -> Iterator[None]:
    """Do not report a resource as not found if a database restore may have lost it."""
    try:
        yield
    except NotFound as error:
        if lost := lost_in_restore(call.principal.merchant_id, [resource_id]):
            raise lost from error
        raise


def _native_checkout_id(response: ActionResponse) -> str:
    document = orjson.loads(response.body)
    return document["id"] if document.get("object") == "checkout_session" else ""
