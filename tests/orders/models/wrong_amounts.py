"""Amounts that violate a database constraint."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from tests.orders.models.rows import a_checkout, an_operation, an_order

IN_RANGE = "order_amounts_are_in_range"
NO_OVER_REFUND = "refunds_never_exceed_what_was_captured"
CHARGEABLE = "checkout_total_is_chargeable"
SUM_OF_PARTS = "checkout_total_is_the_sum_of_its_parts"
NOT_NEGATIVE = "checkout_parts_are_not_negative"
AMOUNTS: list[tuple[str, str, Callable[..., object], dict[str, int]]] = [
    (IN_RANGE, "a negative total", an_order, {"amount_total": -1, "amount_captured": 0}),
    (
        IN_RANGE,
        "a negative refund",
        partial(an_order, payment_status="captured"),
        {"amount_refunded": -1},
    ),
    (IN_RANGE, "a negative pending refund", an_order, {"amount_refund_pending": -1}),
    (IN_RANGE, "a negative dispute", an_order, {"amount_disputed": -1}),
    (IN_RANGE, "a negative external refund", an_order, {"amount_refunded_externally": -1}),
    (IN_RANGE, "external refunds above all refunds", an_order, {"amount_refunded_externally": 1}),
    (
        IN_RANGE,
        "a negative capture",
        an_order,
        {"amount_captured": -1, "amount_refunded": -1},
    ),
    (
        NO_OVER_REFUND,
        "a pending refund one cent too large",
        an_order,
        {"amount_refunded": 3000, "amount_refund_pending": 501},
    ),
    (
        NO_OVER_REFUND,
        "a refund of an uncaptured payment",
        an_order,
        {"amount_captured": 0, "amount_refund_pending": 1},
    ),
    ("operations_move_something", "a zero amount", an_operation, {"amount": 0}),
    ("operations_move_something", "a negative amount", an_operation, {"amount": -3500}),
    (
        CHARGEABLE,
        "a negative total",
        a_checkout,
        {"amount_subtotal": 0, "discount_amount": 1, "amount_total": -1},
    ),
    (
        CHARGEABLE,
        "thirteen digits",
        a_checkout,
        {"amount_subtotal": 10**12, "amount_total": 10**12},
    ),
    (SUM_OF_PARTS, "another total", a_checkout, {"amount_total": 3499}),
    (SUM_OF_PARTS, "a forgotten discount", a_checkout, {"discount_amount": 1}),
    *(
        (
            NOT_NEGATIVE,
            f"a negative {part}",
            a_checkout,
            {part: -1, "amount_subtotal": 3501, "amount_total": 3500},
        )
        for part in ("shipping_amount", "tax_amount")
    ),
    (
        NOT_NEGATIVE,
        "a negative discount_amount",
        a_checkout,
        {"discount_amount": -1, "amount_subtotal": 3499},
    ),
    (
        NOT_NEGATIVE,
        "a negative amount_subtotal",
        a_checkout,
        {"amount_subtotal": -1, "shipping_amount": 3501},
    ),
]
WRONG_PAYMENT_STATUSES: list[tuple[str, dict[str, int]]] = [
    ("authorized", {}),
    ("voided", {}),
    ("captured", {"amount_captured": 0}),
    ("captured", {"amount_refunded": 1}),
    ("partially_refunded", {}),
    ("partially_refunded", {"amount_refunded": 3500}),
    ("refunded", {"amount_refunded": 3499}),
    ("refunded", {"amount_captured": 0}),
    ("paid", {}),
]
