"""Status transitions: allowed edges, preconditions and concurrent updates."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

import pytest
from django.db import transaction
from django_fsm import ConcurrentTransition, TransitionNotAllowed

from orders.core.rules.transitions import REACHED_FROM, can_transition, preconditions
from orders.models import CheckoutSession, Operation, Order
from tests.audit.rules import rejected_by, rolled_back
from tests.orders.models.lifecycles import (
    CHECKOUTS,
    EDGES,
    INITIAL_STATUSES,
    OPERATIONS,
    ORDERS,
    STATUSES,
    insert_with_status,
    transition,
)
from tests.orders.models.rows import Row, a_checkout, advance_to, an_operation, an_order

TransitionMethod = Callable[[Any], object]

# The amounts that order transitions require. Other models' transitions have no preconditions.
CAPTURED = {"amount_captured": 3500}
UNCAPTURED = {"amount_captured": 0}
FULLY_REFUNDED = {"amount_captured": 3500, "amount_refunded": 3500}

TRANSITIONS: dict[str, dict[str, tuple[TransitionMethod, str, dict[str, int]]]] = {
    ORDERS: {
        "confirm": (Order.confirm, "confirmed", CAPTURED),
        "ship": (lambda row: row.ship(carrier="post", tracking_number="1"), "shipped", CAPTURED),
        "cancel": (Order.cancel, "cancelled", UNCAPTURED),
        "refund": (Order.refund, "refunded", FULLY_REFUNDED),
    },
    OPERATIONS: {
        "begin": (Operation.begin, "submitting", {}),
        "succeed": (Operation.succeed, "succeeded", {}),
        "fail": (Operation.fail, "failed", {}),
        "mark_indeterminate": (Operation.mark_indeterminate, "indeterminate", {}),
        "cancel": (Operation.cancel, "cancelled", {}),
    },
    CHECKOUTS: {
        "begin": (CheckoutSession.begin, "completing", {}),
        "complete": (CheckoutSession.complete, "completed", {}),
        "reopen": (CheckoutSession.reopen, "open", {}),
        "cancel": (CheckoutSession.cancel, "canceled", {}),
    },
}
MODELS: dict[str, type[Row]] = {ORDERS: Order, OPERATIONS: Operation, CHECKOUTS: CheckoutSession}
CASES = [
    (rule, name, status)
    for rule, methods in TRANSITIONS.items()
    for name in methods
    for status in STATUSES[rule]
]


class TestTransitions:
    @pytest.mark.parametrize(("rule", "name", "status"), CASES)
    def test_follow_only_allowed_edges(self, rule: str, name: str, status: str) -> None:
        method, target, amounts = TRANSITIONS[rule][name]
        row = MODELS[rule](status=status, **amounts)

        if (status, target) in EDGES[rule]:
            method(row)
            assert row.status == target
        else:
            with pytest.raises(TransitionNotAllowed):
                method(row)
            assert row.status == status

    @pytest.mark.parametrize("rule", TRANSITIONS)
    def test_are_all_covered(self, rule: str) -> None:
        row = MODELS[rule]()

        assert {method.name for method in row.get_all_status_transitions()} == set(
            TRANSITIONS[rule]
        )
        assert [str(status) for status in MODELS[rule].Status] == STATUSES[rule]

    @pytest.mark.parametrize(
        ("rule", "old", "new"), [(rule, *edge) for rule in EDGES for edge in sorted(EDGES[rule])]
    )
    def test_trigger_accepts_allowed_edges(self, rule: str, old: str, new: str) -> None:
        assert rejected_by(partial(transition, rule, old, new)) == ""

    @pytest.mark.parametrize(
        ("rule", "status"),
        [(rule, status) for rule in INITIAL_STATUSES for status in sorted(INITIAL_STATUSES[rule])],
    )
    def test_trigger_accepts_initial_statuses(self, rule: str, status: str) -> None:
        assert rejected_by(partial(insert_with_status, rule, status)) == ""

    @pytest.mark.parametrize(
        ("rule", "status"), [(rule, status) for rule in EDGES for status in STATUSES[rule]]
    )
    def test_trigger_accepts_an_unchanged_status(self, rule: str, status: str) -> None:
        assert rejected_by(partial(transition, rule, status, status)) == ""


class TestRace:
    """When two copies of a row both change status, the second save fails."""

    @pytest.mark.parametrize(
        ("factory", "status", "first", "second"),
        [
            (an_order, "created", "confirm", "confirm"),
            (an_order, "confirmed", "ship", "ship"),
            (an_operation, "accepted", "begin", "cancel"),
            (an_operation, "accepted", "cancel", "begin"),
            (an_operation, "submitting", "succeed", "fail"),
            (an_operation, "submitting", "mark_indeterminate", "succeed"),
            (an_operation, "indeterminate", "fail", "succeed"),
            (a_checkout, "open", "begin", "begin"),
            (a_checkout, "open", "cancel", "begin"),
            (a_checkout, "completing", "complete", "reopen"),
        ],
    )
    def test_has_one_winner(
        self, factory: Callable[[], Row], status: str, first: str, second: str
    ) -> None:
        with rolled_back():
            row = advance_to(factory(), status)
            winner, loser = (type(row).objects.get(pk=row.pk) for _ in range(2))
            apply_transition(winner, first)
            with pytest.raises(ConcurrentTransition), transaction.atomic():
                apply_transition(loser, second)

            row.refresh_from_db()
            assert row.status == winner.status

    def test_does_not_affect_a_copy_loaded_after_the_first_save(self) -> None:
        with rolled_back():
            row = advance_to(an_operation(), "submitting")
            apply_transition(row, "mark_indeterminate")
            apply_transition(type(row).objects.get(pk=row.pk), "succeed")

            row.refresh_from_db()
            assert row.status == "succeeded"


def apply_transition(row: Row, name: str) -> None:
    """Apply a transition and save it, with the timestamps that the new status requires."""
    rule = next(rule for rule, model in MODELS.items() if isinstance(row, model))
    method, target, _ = TRANSITIONS[rule][name]
    method(row)
    changed = ["status"]
    if isinstance(row, Operation):
        row.submitted_at = row.created_at
        row.settled_at = row.created_at if target in {"succeeded", "failed", "cancelled"} else None
        row.next_look_at = row.created_at if target == "indeterminate" else None
        changed += ["submitted_at", "settled_at", "next_look_at"]
    row.save(update_fields=changed)


def an_unsaved_order(status: str, **fields: Any) -> Order:
    return Order(status=status, amount_total=3500, **fields)


class TestPreconditions:
    @pytest.mark.parametrize(
        ("method", "fields"),
        [
            ("confirm", {"amount_captured": 0}),
            ("confirm", {"amount_captured": 3500, "stock_available": False}),
            ("cancel", {"amount_captured": 1}),
            ("refund", {"amount_captured": 3500, "amount_refunded": 3499}),
            ("refund", {"amount_captured": 0, "amount_refunded": 0}),
            ("refund", {"amount_captured": 3500, "amount_refund_pending": 3500}),
        ],
    )
    def test_block_the_transition_when_unmet(self, method: str, fields: dict[str, Any]) -> None:
        order = an_unsaved_order("created", **fields)

        with pytest.raises(TransitionNotAllowed):
            getattr(order, method)()
        assert order.status == "created"

    def test_let_a_partly_captured_order_be_confirmed_and_refunded(self) -> None:
        order = an_unsaved_order("created", amount_captured=1000)
        order.confirm()
        order.amount_refunded = 1000
        order.refund()

        assert order.status == "refunded"

    def test_are_reported_by_name_with_their_result(self) -> None:
        order = an_unsaved_order("shipped", amount_captured=3500, stock_available=False)

        assert preconditions(order, "confirmed") == [
            {"name": "status", "passed": False},
            {"name": "captured", "passed": True},
            {"name": "stock", "passed": False},
        ]
        assert preconditions(order, "shipped") == [{"name": "status", "passed": False}]

    def test_shipping_stores_the_carrier_and_tracking_number(self) -> None:
        order = an_unsaved_order("confirmed", amount_captured=3500)
        order.ship(carrier="post", tracking_number="1")

        assert (order.carrier, order.tracking_number) == ("post", "1")


class TestCanTransition:
    @pytest.mark.parametrize("to", sorted(REACHED_FROM))
    @pytest.mark.parametrize("status", STATUSES[ORDERS])
    @pytest.mark.parametrize("fields", [CAPTURED, UNCAPTURED, FULLY_REFUNDED])
    def test_agrees_with_the_transition_methods(
        self, status: str, to: str, fields: dict[str, int]
    ) -> None:
        [method] = [method for method, target, _ in TRANSITIONS[ORDERS].values() if target == to]
        order = an_unsaved_order(status, **fields)
        violations = can_transition(order, to)

        try:
            method(order)
        except TransitionNotAllowed:
            assert violations != []
        else:
            assert violations == []

    def test_names_the_allowed_source_statuses(self) -> None:
        order = an_unsaved_order("shipped", **FULLY_REFUNDED)

        assert can_transition(order, "refunded") == [
            (
                "The order's status must be created or confirmed to change to refunded,"
                " but it is shipped."
            )
        ]

    @pytest.mark.parametrize(
        ("to", "fields", "reason"),
        [
            ("confirmed", UNCAPTURED, "the payment has not been captured"),
            (
                "confirmed",
                {**CAPTURED, "stock_available": False},
                "the merchant reported that the items are not in stock",
            ),
            ("cancelled", CAPTURED, "the payment has been captured; refund it instead"),
            ("refunded", CAPTURED, "the captured amount has not been fully refunded"),
        ],
    )
    def test_explains_an_unmet_precondition(
        self, to: str, fields: dict[str, Any], reason: str
    ) -> None:
        order = an_unsaved_order("created", **fields)

        assert can_transition(order, to) == [f"The order's status cannot change to {to}: {reason}."]

    def test_lists_every_unmet_precondition(self) -> None:
        order = an_unsaved_order("refunded", amount_captured=0, stock_available=False)

        assert len(can_transition(order, "confirmed")) == 3
