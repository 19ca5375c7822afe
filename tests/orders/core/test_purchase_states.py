"""The label, headline and advice shown for each purchase status flag."""

from __future__ import annotations

from dataclasses import replace
from datetime import UTC, datetime
from itertools import combinations
from zoneinfo import ZoneInfo

import pytest

from orders.core.purchase_status.flags import PurchaseFacts, Sign
from orders.core.purchase_status.states import STATES, state_of

PAID = PurchaseFacts(
    signs=frozenset({Sign.TO_SHIP}),
    currency="usd",
    amount_total=3500,
    amount_captured=3500,
    amount_refunded=500,
    amount_refund_pending=700,
    amount_disputed=3500,
    amount_refund_failed=900,
    amount_to_approve=1100,
    amount_unknown=1300,
    unknown_verb="charge",
    is_unshipped=True,
    disputed_at=datetime(2026, 12, 3, 12, tzinfo=UTC),
    answer_due_at=datetime(2026, 12, 17, 23, 30, tzinfo=UTC),
    differs="captured 10.00 USD",
    refusal="The card has insufficient funds.",
)
# For each flag: the label, and fragments of the headline and the advice.
EXPECTED_TEXT = {
    Sign.CHARGED_TWICE: ("Charged twice", "13.00 USD was paid a second time", "Refund the extra"),
    Sign.CHARGED_WITHOUT_ORDER: ("Charged, no order", "13.00 USD was taken", "Create the order"),
    Sign.DISPUTED: ("Disputed: do not ship", "since 3 December", "dashboard by 17 December"),
    Sign.DISPUTE_LOST: ("Dispute lost: do not ship", "returned 35.00 USD", "Do not ship"),
    Sign.BEING_CHECKED: ("Being checked", "13.00 USD may have been taken", "Do not ship"),
    Sign.DIFFERS_AT_PROVIDER: ("Check at the provider", "captured 10.00 USD", "Check the"),
    Sign.REFUND_FAILED: ("Refund failed", "9.00 USD has not reached the buyer", "Refund it again"),
    Sign.RESTORING: ("Reconciling: do not ship", "database was restored", "Do not ship"),
    Sign.REFUND_TO_APPROVE: ("Refund to approve", "11.00 USD is awaiting approval", "Do not ship"),
    Sign.INQUIRY: ("Bank inquiry", "No money was withdrawn", "by 17 December"),
    Sign.WAITING_FOR_BUYER: ("Waiting for the buyer", "to authenticate", "is cancelled"),
    Sign.WAITING_FOR_PROVIDER: ("Waiting for the provider", "charge of 13.00 USD", "Do not ship"),
    Sign.FRAUD_WARNING: ("Fraud warning: do not ship", "The order is on hold.", "Do not ship"),
    Sign.RELEASED_UNCONFIRMED: ("Not confirmed", "may still take 35.00", "charged twice"),
    Sign.UNDER_WAY: ("In progress", "a charge of 13.00 USD is being sent", ""),
    Sign.REFUND_PENDING: ("Refund pending: do not ship", "7.00 USD", "Do not ship the order."),
    Sign.REFUNDED: ("Refunded", "Refunded: 5.00 USD. Banks usually take 5 to 10 days.", ""),
    Sign.CANCELLED: ("Cancelled", "no money was taken", ""),
    Sign.AUTHORISED: ("Authorised", "35.00 USD is on hold", "Capture the payment"),
    Sign.OUT_OF_STOCK: ("Out of stock", "The items are out of stock", "or refund it"),
    Sign.TO_CONFIRM: ("To confirm", "Paid: 35.00 USD.", "Confirm the order"),
    Sign.TO_SHIP: ("To ship", "5.00 USD was refunded. A refund of 7.00 USD is pending", "Ship"),
    Sign.ITEMS_REFUNDED: ("Refund pending", "No further items will be sent.", "Do not ship"),
    Sign.NOT_CHARGED: ("Not paid", "a manual check found no charge", "pay again"),
    Sign.PARTIALLY_REFUNDED: ("Partially refunded", "5.00 USD was refunded", ""),
    Sign.SHIPPED: ("Shipped", "Paid: 35.00 USD.", ""),
    Sign.LAPSED: ("Authorisation released", "No money was taken.", "pay again"),
    Sign.REFUSED: ("Declined", "the card has insufficient funds. No money was taken.", ""),
    Sign.NOT_SENT: ("Not paid", "did not reach the payment provider", "can be sent again"),
    Sign.CANCELED: ("Checkout cancelled", "No money was taken.", ""),
    Sign.EXPIRED: ("Expired", "No money was taken.", ""),
    Sign.UNPAID: ("Not paid yet", "No money was taken.", ""),
}


class TestPurchaseState:
    @pytest.mark.parametrize("flag", Sign)
    def test_has_a_label_headline_and_advice(self, flag: Sign) -> None:
        label, headline, advice = EXPECTED_TEXT[flag]

        state = state_of(replace(PAID, signs=frozenset({flag})))

        assert (state.code, state.word) == (flag.value, label)
        assert headline.casefold() in state.headline.casefold()
        assert advice in state.advice
        assert bool(advice) == bool(state.advice)

    def test_uses_the_most_severe_flag(self) -> None:
        for more_severe, other in combinations(Sign, 2):
            assert (
                state_of(replace(PAID, signs=frozenset({other, more_severe}))).code == more_severe
            )

    def test_is_defined_for_every_flag(self) -> None:
        assert list(STATES) == list(Sign)

    def test_shows_dates_in_the_readers_time_zone(self) -> None:
        disputed = replace(PAID, signs=frozenset({Sign.DISPUTED}))

        assert "by 18 December" in state_of(disputed, zone=ZoneInfo("Asia/Tokyo")).advice

    @pytest.mark.parametrize(
        "flag", [Sign.DISPUTED, Sign.DISPUTE_LOST, Sign.REFUND_PENDING, Sign.BEING_CHECKED]
    )
    def test_omits_the_shipping_warning_once_shipped(self, flag: Sign) -> None:
        shipped = replace(PAID, signs=frozenset({flag}), is_unshipped=False)

        state = state_of(shipped)

        assert "do not ship" not in state.word
        assert "ship" not in state.advice
