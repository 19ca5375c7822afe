"""Violations of every constraint and trigger in the orders app."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

from django.contrib.auth import get_user_model
from django.utils import timezone

from orders.models import LostSpend, Member, ProbeRun
from tests.audit.rules import Violation
from tests.orders.models import (
    balances,
    buyer_accounts,
    cards,
    catalogue,
    client_keys,
    comments,
    findings,
    intended_repeats,
    invitations,
    lists,
    mails,
    mandates,
    offline_refunds,
    order_requests,
    orphan_charges,
    payouts,
    platforms,
    refund_requests,
    stores,
    webhooks,
)
from tests.orders.models.lifecycles import FORBIDDEN
from tests.orders.models.rows import (
    a_checkout,
    a_merchant,
    a_name,
    a_provider_comparison,
    a_provider_credential,
    a_provider_event,
    advance_to,
    an_api_key,
    an_external_movement,
    an_operation,
    an_order,
)
from tests.orders.models.wrong_amounts import AMOUNTS, WRONG_PAYMENT_STATUSES

ONE_CHARGE = "one_live_charge_per_checkout"
SETTLED_AT = "ended_operations_say_when"
NOW = timezone.now()


def duplicate(
    factory: Callable[..., Any], *shared_fields: str, **overrides: Any
) -> Callable[[], None]:
    """Return a function that inserts two rows with equal values in the named fields."""

    def violate() -> None:
        first = factory()
        factory(**{name: getattr(first, name) for name in shared_fields}, **overrides)

    return violate


def another_charge_while(status: str) -> Violation:
    """Return a violation that charges a checkout again while its first charge has `status`."""

    def violate() -> None:
        first = advance_to(an_operation(), status)
        an_operation(checkout=first.checkout)

    return Violation(ONE_CHARGE, f"another charge while one is {status}", violate)


def another_order_while(status: str) -> Violation:
    """Return a violation that adds an order to a checkout whose first order has `status`."""

    def violate() -> None:
        first = advance_to(an_order(), status)
        an_order(checkout=first.checkout)

    name = "one_live_order_per_checkout"
    return Violation(name, f"another order while one is {status}", violate)


def duplicate_attempt() -> None:
    first = advance_to(an_operation(), "failed")
    an_operation(checkout=first.checkout, handler_key=first.handler_key)


def retry_unresolved_attempt() -> None:
    first = advance_to(an_operation(type="refund"), "indeterminate")
    an_operation(
        type="refund",
        checkout=first.checkout,
        order=first.order,
        handler_key=first.handler_key,
        retry_count=1,
    )


def duplicate_refund_reference() -> None:
    order = an_order()
    for _ in range(2):
        refund = an_operation(type="refund", checkout=order.checkout, order=order, reference="re_1")
        advance_to(refund, "succeeded")


def second_capture_or_void(first: str, status: str, second: str) -> Violation:

    def violate() -> None:
        operation = advance_to(an_operation(type=first), status)
        an_operation(type=second, checkout=operation.checkout, order=operation.order)

    name = "one_live_capture_or_void_per_order"
    return Violation(name, f"a {second} while a {first} is {status}", violate)


def mark_operation(kind: str, status: str, **timestamps: Any) -> None:
    """Insert an operation, then set its `released_at` or `reversed_at`."""
    operation = advance_to(an_operation(type=kind), status)
    for name, value in timestamps.items():
        setattr(operation, name, value)
    operation.save(update_fields=[*timestamps])


def cancel_without_voiding() -> None:
    order = an_order(amount_captured=0)
    order.cancel()
    order.save(update_fields=["status"])


def submit_without_timestamp() -> None:
    an_operation(status="submitting", submitted_at=None)


def fail_without_timestamp() -> None:
    operation = advance_to(an_operation(), "submitting")
    operation.fail()
    operation.save(update_fields=["status"])


def indeterminate_without_look_up() -> None:
    operation = advance_to(an_operation(), "submitting")
    operation.mark_indeterminate()
    operation.save(update_fields=["status"])


def two_probe_runs() -> None:
    fields = {"merchant": a_merchant(), "handler": "stripe", "amount": 1000, "currency": "usd"}
    for _ in range(2):
        ProbeRun.objects.create(**fields, is_simulated=True, started_at=NOW)


def a_lost_payment_counted_twice() -> None:
    fields = {"operation_name": a_name("op"), "reference": "pi_1", "day": NOW.date(), "amount": 1}
    for _ in range(2):
        LostSpend.objects.create(mandate=mandates.a_mandate(), **fields)


def a_member_of_an_unknown_role() -> None:
    user = get_user_model()(username=a_name("ann"))
    user.save(force_insert=True)
    Member(user=user, merchant=a_merchant(), role="owner").save(force_insert=True)


INVALID_VALUES = [
    Violation("checkout_capture_is_known", "later", partial(a_checkout, capture="later")),
    Violation("merchant_ids_are_plain", "capitals", partial(a_merchant, id=a_name("Acme"))),
    Violation("merchant_ids_are_plain", "a colon", partial(a_merchant, id=a_name("a:b"))),
    Violation("merchant_confirm_is_known", "never", partial(a_merchant, confirm="never")),
    Violation("merchant_idempotency_is_known", "off", partial(a_merchant, idempotency="off")),
    Violation(
        "merchant_order_payments_are_known", "few", partial(a_merchant, order_payments="few")
    ),
    Violation(
        "one_paid_checkout_per_merchant_order",
        "two paid checkouts for one merchant order",
        duplicate(
            partial(a_checkout, pays_merchant_order="A-2"), "merchant", "pays_merchant_order"
        ),
    ),
    Violation("api_key_role_is_known", "root", partial(an_api_key, role="root")),
    Violation("member_role_is_known", "owner", a_member_of_an_unknown_role),
]
VIOLATIONS = [
    *(
        another_charge_while(status)
        for status in ("accepted", "submitting", "indeterminate", "succeeded")
    ),
    *(another_order_while(status) for status in ("created", "confirmed", "shipped", "refunded")),
    Violation(
        "one_live_charge_per_exclusive_token",
        "one token for two checkouts",
        duplicate(partial(an_operation, token_digest="digest")),
    ),
    Violation(
        "one_credential_per_merchant_and_handler",
        "two rows for one handler",
        duplicate(a_provider_credential, "merchant"),
    ),
    Violation("lost_spends_count_once", "one payment twice", a_lost_payment_counted_twice),
    Violation("one_probe_run_per_merchant_and_handler", "two runs for one handler", two_probe_runs),
    Violation("one_operation_per_handler_key_and_try", "a duplicate attempt", duplicate_attempt),
    Violation(
        "one_live_operation_per_handler_key",
        "a retry of an unresolved attempt",
        retry_unresolved_attempt,
    ),
    Violation(
        "one_operation_per_provider_reference", "a duplicate reference", duplicate_refund_reference
    ),
    *(
        second_capture_or_void(first, status, second)
        for first, second in (("capture", "void"), ("void", "capture"), ("capture", "capture"))
        for status in ("accepted", "submitting", "indeterminate", "succeeded")
    ),
    *(
        Violation(
            "captures_voids_and_refunds_have_an_order",
            f"a {kind} without an order",
            partial(an_operation, type=kind, order=None),
        )
        for kind in ("capture", "void", "refund")
    ),
    *(
        Violation(
            "only_made_charges_are_released",
            f"a {status} {kind} that is released",
            partial(mark_operation, kind, status, released_at=NOW),
        )
        for kind, status in (
            ("charge", "failed"),
            ("charge", "indeterminate"),
            ("void", "succeeded"),
        )
    ),
    *(
        Violation(
            "only_made_refunds_are_reversed",
            f"a {status} {kind} that is reversed",
            partial(mark_operation, kind, status, reversed_at=NOW),
        )
        for kind, status in (("refund", "failed"), ("charge", "succeeded"))
    ),
    *(
        Violation(
            "payment_status_says_what_the_amounts_say",
            f"{status} with {amounts}",
            partial(an_order, payment_status=status, **amounts),
        )
        for status, amounts in WRONG_PAYMENT_STATUSES
    ),
    Violation(
        "cancelled_orders_are_voided",
        "a cancelled order that is still authorised",
        cancel_without_voiding,
    ),
    Violation(
        "one_row_per_movement_of_an_order",
        "a duplicate reference",
        duplicate(an_external_movement, "order", "reference"),
    ),
    *(
        Violation(
            "external_movements_end_as_their_kind_does",
            f"a {kind} that is {status}",
            partial(an_external_movement, kind=kind, status=status),
        )
        for kind, status in (("refund", "lost"), ("refund", "open"), ("dispute", "succeeded"))
    ),
    Violation("sent_operations_say_when", "no submitted_at", submit_without_timestamp),
    Violation(SETTLED_AT, "failed without settled_at", fail_without_timestamp),
    Violation(SETTLED_AT, "accepted with settled_at", partial(an_operation, settled_at=NOW)),
    Violation(
        "indeterminate_operations_are_looked_up", "no next_look_at", indeterminate_without_look_up
    ),
    Violation(
        "one_order_per_key_and_generation",
        "a second order with the same key",
        lambda: an_order(
            checkout=a_checkout(merchant=(first := an_order()).merchant),
            idempotency_key=first.idempotency_key,
        ),
    ),
    Violation(
        "one_order_per_payment",
        "two orders for one payment",
        lambda: an_order(
            checkout=a_checkout(merchant=(first := an_order()).merchant),
            payment_reference=first.payment_reference,
        ),
    ),
    Violation("one_api_key_per_prefix", "a second key", duplicate(an_api_key, "prefix")),
    Violation("one_api_key_per_secret", "a second key", duplicate(an_api_key, "hash")),
    Violation(
        "one_row_per_provider_event",
        "a duplicate event",
        duplicate(a_provider_event, "merchant", "event_id"),
    ),
    Violation(
        "one_comparison_per_merchant_and_provider",
        "a second reconciliation cursor",
        duplicate(a_provider_comparison, "merchant"),
    ),
    *(
        Violation(rule, label, partial(factory, **amounts))
        for rule, label, factory, amounts in AMOUNTS
    ),
    Violation(
        "confirmed_orders_are_captured",
        "an order confirmed before capture",
        partial(an_order, status="confirmed", amount_captured=0),
    ),
    *INVALID_VALUES,
    *FORBIDDEN,
    *refund_requests.VIOLATIONS,
    *order_requests.VIOLATIONS,
    *orphan_charges.VIOLATIONS,
    *webhooks.VIOLATIONS,
    *comments.VIOLATIONS,
    *findings.VIOLATIONS,
    *intended_repeats.VIOLATIONS,
    *offline_refunds.VIOLATIONS,
    *invitations.VIOLATIONS,
    *lists.VIOLATIONS,
    *client_keys.VIOLATIONS,
    *mails.VIOLATIONS,
    *mandates.VIOLATIONS,
    *cards.VIOLATIONS,
    *catalogue.VIOLATIONS,
    *payouts.VIOLATIONS,
    *balances.VIOLATIONS,
    *stores.VIOLATIONS,
    *platforms.VIOLATIONS,
    *buyer_accounts.VIOLATIONS,
]
