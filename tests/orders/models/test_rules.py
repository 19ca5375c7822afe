"""Database constraints and triggers. Each violation is tried with its rule and without it."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

import pytest

from tests.audit.rules import Violation, rejected_by, rejected_without, rules_of
from tests.orders.models.rows import a_checkout, advance_to, an_operation, an_order, move
from tests.orders.models.violations import NOW, VIOLATIONS

pytestmark = pytest.mark.slow

# The rules that enforce each payment invariant. Invariants that the database cannot enforce (no
# provider call inside a transaction, Redis may be empty) are tested elsewhere.
INVARIANTS = {
    1: {
        "one_order_per_key_and_generation",
        "one_live_order_per_checkout",
        "one_live_charge_per_checkout",
        "one_live_operation_per_handler_key",
    },
    2: {"sent_operations_say_when", "operations_move_forward_only"},
    3: {"ended_operations_say_when"},
    4: {"operations_move_forward_only", "indeterminate_operations_are_looked_up"},
    5: {
        "refunds_never_exceed_what_was_captured",
        "one_live_charge_per_checkout",
        "one_live_capture_or_void_per_order",
    },
    6: {
        "orders_move_forward_only",
        "operations_move_forward_only",
        "checkouts_move_forward_only",
    },
}

# These reject nothing; see test_provider_credentials.py, tests/orders/mandates,
# tests/orders/journal and the searches of tests/orders/stores/catalogue.
COPYING_TRIGGERS = {
    "create_order_sequence",
    "number_order",
    "reservations_are_summed",
    "lost_spends_are_summed",
    "reservations_say_when_spent",
    "new_products_are_searchable",
    "changed_products_are_searchable",
    "new_products_add_their_words",
    "queue_new_order",
    "queue_changed_order",
}


class TestDatabaseRules:
    @pytest.mark.fast
    @pytest.mark.parametrize("violation", VIOLATIONS, ids=str)
    def test_reject_each_violation(self, violation: Violation) -> None:
        assert rejected_by(violation.violate) == (violation.reported_rule or violation.rule)

    @pytest.mark.extended
    @pytest.mark.parametrize("violation", VIOLATIONS, ids=str)
    def test_violation_succeeds_without_its_rule(self, violation: Violation) -> None:
        assert rejected_without(violation) == ""

    @pytest.mark.fast
    def test_are_all_covered(self) -> None:
        assert {violation.rule for violation in VIOLATIONS} == rules_of("orders") - COPYING_TRIGGERS

    @pytest.mark.parametrize("number", INVARIANTS)
    def test_exist_for_each_invariant(self, number: int) -> None:
        assert INVARIANTS[number] <= rules_of("orders")


def is_rejected(write: Callable[[], object]) -> bool:
    """Whether a constraint or trigger rejects the write, which is always rolled back."""
    return bool(rejected_by(write))


class TestCheckout:
    @pytest.mark.parametrize("status", ["failed", "cancelled"])
    def test_may_be_charged_again_after_a_failed_or_cancelled_charge(self, status: str) -> None:
        def insert_both() -> None:
            first = advance_to(an_operation(), status)
            an_operation(checkout=first.checkout)

        assert not is_rejected(insert_both)

    @pytest.mark.parametrize("kind", ["refund", "capture", "void"])
    def test_may_have_other_operations_beside_its_charge(self, kind: str) -> None:
        def insert_both() -> None:
            first = advance_to(an_operation(), "succeeded")
            an_operation(checkout=first.checkout, type=kind)

        assert not is_rejected(insert_both)

    def test_may_be_charged_again_once_its_charge_is_released(self) -> None:
        def insert_both() -> None:
            first = advance_to(an_operation(), "succeeded")
            first.released_at = NOW
            first.save(update_fields=["released_at"])
            an_operation(checkout=first.checkout)

        assert not is_rejected(insert_both)

    def test_may_have_a_new_order_once_its_order_is_cancelled(self) -> None:
        def insert_both() -> None:
            first = advance_to(an_order(amount_captured=0), "cancelled")
            an_order(checkout=first.checkout)

        assert not is_rejected(insert_both)

    @pytest.mark.parametrize("total", [1, 99_999_999])
    def test_accepts_small_and_large_totals(self, total: int) -> None:
        assert not is_rejected(partial(a_checkout, amount_subtotal=total, amount_total=total))


class TestOperation:
    def test_may_be_retried_under_its_handler_key_after_a_failure(self) -> None:
        def insert_both() -> None:
            first = advance_to(an_operation(), "failed")
            an_operation(checkout=first.checkout, handler_key=first.handler_key, retry_count=1)

        assert not is_rejected(insert_both)

    def test_may_share_its_handler_key_with_another_merchants(self) -> None:
        def insert_both() -> None:
            an_operation(handler_key="key")
            an_operation(handler_key="key")

        assert not is_rejected(insert_both)

    def test_may_share_its_reference_with_an_operation_of_another_type(self) -> None:
        def charge_and_capture() -> None:
            checkout = a_checkout()
            for kind in ("charge", "capture"):
                operation = an_operation(checkout=checkout, type=kind, reference="pi_1")
                advance_to(operation, "succeeded")

        assert not is_rejected(charge_and_capture)


class TestOrder:
    def test_may_share_its_key_and_payment_with_another_merchants(self) -> None:
        def insert_both() -> None:
            for _ in range(2):
                an_order(idempotency_key="key", payment_reference="pi_1")

        assert not is_rejected(insert_both)

    def test_may_share_its_key_with_an_order_of_an_earlier_generation(self) -> None:
        def insert_both() -> None:
            first = an_order()
            an_order(
                checkout=a_checkout(merchant=first.merchant),
                idempotency_key=first.idempotency_key,
                generation=1,
            )

        assert not is_rejected(insert_both)

    def test_may_be_shipped_after_a_refund(self) -> None:
        def ship() -> None:
            order = advance_to(an_order(amount_refunded=3000, amount_refund_pending=500), "created")
            move(order, "confirmed")
            move(order, "shipped")

        assert not is_rejected(ship)
