"""The label, headline and advice shown for each purchase status flag."""

from __future__ import annotations

from dataclasses import replace
from datetime import UTC, datetime
from itertools import combinations
from zoneinfo import ZoneInfo

import pytest

from orders.core.purchase_status.flags import PurchaseFacts, StatusFlag
from orders.core.purchase_status.states import STATES, state_of

PAID = PurchaseFacts(
    flags=frozenset({StatusFlag.TO_SHIP}),
    currency="usd",
    amount_total=3500,
    amount_captured=3500,
    amount_refunded=500,
    amount_refund_pending=700,
    amount_disputed=3500,
    amount_refund_failed=900,
    amount_to_approve=1100,
    amount_unknown=1300,
    unknown_operation_type="charge",
    is_unshipped=True,
    disputed_at=datetime(2026, 12, 3, 12, tzinfo=UTC),
    answer_due_at=datetime(2026, 12, 17, 23, 30, tzinfo=UTC),
    differs="captured 10.00 USD",
    decline_reason="The card has insufficient funds.",
)
# For each flag: the label, and fragments of the headline and the advice.
EXPECTED_TEXT = {
    StatusFlag.CHARGED_TWICE: (
        "Charged twice",
        "13.00 USD was paid a second time",
        "Refund the extra",
    ),
    StatusFlag.CHARGED_WITHOUT_ORDER: (
        "Charged, no order",
        "13.00 USD was taken",
        "Create the order",
    ),
    StatusFlag.DISPUTED: ("Disputed: do not ship", "since 3 December", "dashboard by 17 December"),
    StatusFlag.DISPUTE_LOST: ("Dispute lost: do not ship", "returned 35.00 USD", "Do not ship"),
    StatusFlag.BEING_CHECKED: ("Being checked", "13.00 USD may have been taken", "Do not ship"),
    StatusFlag.DIFFERS_AT_PROVIDER: ("Check at the provider", "captured 10.00 USD", "Check the"),
    StatusFlag.REFUND_FAILED: (
        "Refund failed",
        "9.00 USD has not reached the buyer",
        "Refund it again",
    ),
    StatusFlag.RESTORING: ("Reconciling: do not ship", "database was restored", "Do not ship"),
    StatusFlag.REFUND_TO_APPROVE: (
        "Refund to approve",
        "11.00 USD is awaiting approval",
        "Do not ship",
    ),
    StatusFlag.INQUIRY: ("Bank inquiry", "No money was withdrawn", "by 17 December"),
    StatusFlag.WAITING_FOR_BUYER: ("Waiting for the buyer", "to authenticate", "is cancelled"),
    StatusFlag.WAITING_FOR_PROVIDER: (
        "Waiting for the provider",
        "charge of 13.00 USD",
        "Do not ship",
    ),
    StatusFlag.FRAUD_WARNING: (
        "Fraud warning: do not ship",
        "The order is on hold.",
        "Do not ship",
    ),
    StatusFlag.RELEASED_UNCONFIRMED: ("Not confirmed", "may still take 35.00", "charged twice"),
    StatusFlag.UNDER_WAY: ("In progress", "a charge of 13.00 USD is being sent", ""),
    StatusFlag.REFUND_PENDING: (
        "Refund pending: do not ship",
        "7.00 USD",
        "Do not ship the order.",
    ),
    StatusFlag.REFUNDED: ("Refunded", "Refunded: 5.00 USD. Banks usually take 5 to 10 days.", ""),
    StatusFlag.CANCELLED: ("Cancelled", "no money was taken", ""),
    StatusFlag.AUTHORISED: ("Authorised", "35.00 USD is on hold", "Capture the payment"),
    StatusFlag.OUT_OF_STOCK: ("Out of stock", "The items are out of stock", "or refund it"),
    StatusFlag.TO_CONFIRM: ("To confirm", "Paid: 35.00 USD.", "Confirm the order"),
    StatusFlag.TO_SHIP: (
        "To ship",
        "5.00 USD was refunded. A refund of 7.00 USD is pending",
        "Ship",
    ),
    StatusFlag.ITEMS_REFUNDED: ("Refund pending", "No further items will be sent.", "Do not ship"),
    StatusFlag.NOT_CHARGED: ("Not paid", "a manual check found no charge", "pay again"),
    StatusFlag.PARTIALLY_REFUNDED: ("Partially refunded", "5.00 USD was refunded", ""),
    StatusFlag.SHIPPED: ("Shipped", "Paid: 35.00 USD.", ""),
    StatusFlag.LAPSED: ("Authorisation released", "No money was taken.", "pay again"),
    StatusFlag.REFUSED: ("Declined", "the card has insufficient funds. No money was taken.", ""),
    StatusFlag.NOT_SENT: ("Not paid", "did not reach the payment provider", "can be sent again"),
    StatusFlag.CANCELED: ("Checkout cancelled", "No money was taken.", ""),
    StatusFlag.EXPIRED: ("Expired", "No money was taken.", ""),
    StatusFlag.UNPAID: ("Not paid yet", "No money was taken.", ""),
}


class TestPurchaseState:
    @pytest.mark.parametrize("flag", StatusFlag)
    def test_has_a_label_headline_and_advice(self, flag: StatusFlag) -> None:
        label, headline, advice = EXPECTED_TEXT[flag]

        state = state_of(replace(PAID, flags=frozenset({flag})))

        assert (state.code, state.label) == (flag.value, label)
        assert headline.casefold() in state.headline.casefold()
        assert advice in state.advice
        assert bool(advice) == bool(state.advice)

    def test_uses_the_most_severe_flag(self) -> None:
        for more_severe, other in combinations(StatusFlag, 2):
            assert (
                state_of(replace(PAID, flags=frozenset({other, more_severe}))).code == more_severe
            )

    def test_is_defined_for_every_flag(self) -> None:
        assert list(STATES) == list(StatusFlag)

    def test_shows_dates_in_the_readers_time_zone(self) -> None:
        disputed = replace(PAID, flags=frozenset({StatusFlag.DISPUTED}))

        assert "by 18 December" in state_of(disputed, zone=ZoneInfo("Asia/Tokyo")).advice

    @pytest.mark.parametrize(
        "flag",
        [
            StatusFlag.DISPUTED,
            StatusFlag.DISPUTE_LOST,
            StatusFlag.REFUND_PENDING,
            StatusFlag.BEING_CHECKED,
        ],
    )
    def test_omits_the_shipping_warning_once_shipped(self, flag: StatusFlag) -> None:
        shipped = replace(PAID, flags=frozenset({flag}), is_unshipped=False)

        state = state_of(shipped)

        assert "do not ship" not in state.label
        assert "ship" not in state.advice
