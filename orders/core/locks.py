"""Row locks, always taken in the order mandate, key, subject, operation, order, stock.

The key is the idempotency record. An operation's subject is its checkout, card, beneficiary or
payout.

The locks are `FOR NO KEY UPDATE`. Writing a row that references a locked row (an operation
references its checkout) takes a `KEY SHARE` lock, which does not conflict with them. With `FOR
UPDATE`, that write would wait for a lock out of order.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import timedelta
from itertools import islice
from typing import Any

import orjson
from django.db import connection
from django.db.models import Exists, F, FilteredRelation, Q, QuerySet
from django.db.models.expressions import RawSQL

from idempotency.models import IdempotencyRecord
from idempotency.rows import track_changes
from orders.models import (
    CheckoutSession,
    Mandate,
    Merchant,
    Operation,
    Order,
    OrphanCharge,
    ProviderCredential,
    RefundRequest,
)
from orders.models.compiled import next_object, one_row

# Placeholders in the compiled statements, replaced with ids at execution.
CHECKOUT, MERCHANT, OPERATION, PLANNED_ORDER = ":checkout", ":merchant", ":operation", ":order"
HANDLER, MANDATE = ":handler", ":mandate"


def set_lock_timeout(timeout: timedelta | None) -> None:
    """Set `lock_timeout` for the current transaction. None leaves it unchanged."""
    if timeout is None:
        return
    with connection.cursor() as cursor:
        milliseconds = str(timeout // timedelta(milliseconds=1))
        cursor.execute("SELECT set_config('lock_timeout', %s, true)", [milliseconds])


def mandate(*, merchant_id: str, mandate_id: str) -> Mandate | None:
    """Lock a merchant's mandate; None when there is no such mandate. An empty id costs no query."""
    if not mandate_id:
        return None
    values = one_row(_mandate_query, mandate=mandate_id, merchant=merchant_id)
    return None if values is None else next_object(Mandate, values)


def merchant(merchant_id: str) -> Merchant | None:
    """Lock a merchant's settings and keys; None when there is no such merchant.

    This does not block writes to rows that only reference the merchant, such as its orders.
    """
    rows = Merchant.objects.select_for_update(of=("self",), no_key=True)
    locked = rows.filter(id=merchant_id).first()
    return track_changes(locked) if locked else None


def order_payments(merchant_id: str) -> str:
    """Read a merchant's `order_payments` setting under a shared lock.

    A change to the setting waits for this transaction and then sees its writes. Charges do not
    block one another. Call this after locking the checkout.
    """
    with connection.cursor() as cursor:
        cursor.execute(
            "SELECT order_payments FROM orders_merchant WHERE id = %s FOR SHARE", [merchant_id]
        )
        (payments,) = cursor.fetchone()
    return str(payments)


@dataclass(frozen=True, slots=True, kw_only=True)
class CheckoutToPay:
    """A locked checkout, with two facts read by the locking statement.

    `is_order_id_taken` is true if an order already has the planned id. `merchant_has_orphans` is
    true if the merchant has charges whose orders were lost.
    """

    checkout: CheckoutSession
    is_order_id_taken: bool
    merchant_has_orphans: bool


def checkout_to_pay(
    *, merchant_id: str, checkout_id: str, planned_order_id: str = "", handler: str = ""
) -> CheckoutToPay | None:
    """Lock a merchant's checkout that is about to be paid for; None when there is none.

    The same statement reads the merchant's credentials for `handler`.
    """
    ids = {"order": planned_order_id, "checkout": checkout_id, "merchant": merchant_id}
    values = one_row(_checkout_query, handler=handler, **ids)
    if values is None:
        return None
    locked = next_object(CheckoutSession, values)
    is_taken, has_orphans, credential_id, encrypted_json, is_disabled, version = islice(values, 6)
    locked.merchant = next_object(Merchant, values, version=version)
    if handler:
        secrets = orjson.loads(encrypted_json or "{}")
        ProviderCredential(
            id=credential_id, handler=handler, sealed=secrets, is_disabled=bool(is_disabled)
        ).pin_to(locked.merchant)
    return CheckoutToPay(
        checkout=locked, is_order_id_taken=is_taken, merchant_has_orphans=has_orphans
    )


def checkout(*, merchant_id: str, checkout_id: str) -> CheckoutSession | None:
    """Lock a merchant's checkout; None when there is no such checkout."""
    locked = checkout_to_pay(merchant_id=merchant_id, checkout_id=checkout_id)
    return locked.checkout if locked else None


def operation(operation_id: str) -> Operation:
    """Lock an operation's key, its subject and the operation, in that order.

    With a checkout that takes one statement: PostgreSQL locks the rows of one result row in the
    order in which `FOR NO KEY UPDATE OF` names the tables. Raises `Operation.DoesNotExist`.
    """
    values = one_row(_operation_query, operation=operation_id)
    if values is None:
        return _operation_without_checkout(operation_id)
    locked = next_object(Operation, values)
    # The ORM selects related rows in the order of the model's fields.
    locked.merchant = next_object(Merchant, values)
    locked.checkout = next_object(CheckoutSession, values)
    locked.record = next_object(IdempotencyRecord, values)
    return locked


def _operation_without_checkout(operation_id: str) -> Operation:
    subject = Operation.objects.only("type").get(id=operation_id).subject_field
    rows = Operation.objects.select_for_update(of=("record", subject, "self"), no_key=True)
    rows = rows.select_related("record", subject, "merchant")
    locked = rows.get(id=operation_id, **{f"{subject}__status__isnull": False})
    track_changes(locked.record)
    track_changes(getattr(locked, subject))
    return track_changes(locked)


def order(order_id: str) -> Order:
    """Lock an order, and read its merchant and checkout. Raises `Order.DoesNotExist`."""
    rows = Order.objects.select_for_update(of=("self",), no_key=True)
    return track_changes(rows.select_related("merchant", "checkout__merchant").get(id=order_id))


def refund_request(request_id: str) -> RefundRequest:
    """Lock a refund request, after its order. Raises `RefundRequest.DoesNotExist`."""
    rows = RefundRequest.objects.select_for_update(of=("self",), no_key=True)
    return track_changes(rows.select_related("order").get(id=request_id))


def order_and_checkout(order_id: str) -> Order:
    """Lock an order's checkout and then the order. Raises `Order.DoesNotExist`."""
    checkout_id = Order.objects.values_list("checkout_id", flat=True).get(id=order_id)
    checkout = (
        CheckoutSession.objects.select_for_update(of=("self",), no_key=True)
        .select_related("merchant")
        .get(id=checkout_id)
    )
    locked = order(order_id)
    locked.checkout = track_changes(checkout)
    return locked


def _checkout_query() -> QuerySet[Any, Any]:
    return (
        CheckoutSession.objects.select_for_update(of=("self",), no_key=True)
        .select_related("merchant")
        .annotate(
            order_id_taken=Exists(Order.objects.filter(id=PLANNED_ORDER)),
            merchant_has_orphans=Exists(OrphanCharge.objects.filter(merchant_id=MERCHANT)),
            credential=FilteredRelation(
                "merchant__provider_credentials",
                condition=Q(merchant__provider_credentials__handler=HANDLER),
            ),
            credential_id=F("credential__id"),
            sealed=F("credential__sealed"),
            is_disabled=F("credential__is_disabled"),
            merchant_version=RawSQL("orders_merchant.xmin::text", []),
        )
        .filter(merchant_id=MERCHANT, id=CHECKOUT)
    )


def _mandate_query() -> QuerySet[Any, Any]:
    rows = Mandate.objects.select_for_update(no_key=True)
    return rows.filter(merchant_id=MERCHANT, id=MANDATE)


def _operation_query() -> QuerySet[Any, Any]:
    return (
        Operation.objects.select_for_update(of=("record", "checkout", "self"), no_key=True)
        .select_related("record", "checkout", "merchant")
        .filter(id=OPERATION, checkout__status__isnull=False)  # an outer join cannot be locked
    )


def named(name: str) -> None:
    """Take an advisory lock on a name until the transaction ends."""
    with connection.cursor() as cursor:
        cursor.execute("SELECT pg_advisory_xact_lock(hashtextextended(%s, 0))", [name])
