"""Issued cards, their spending controls, and captures, reversals and refunds."""

from __future__ import annotations

from datetime import UTC, datetime

import pytest

from orders.sandbox.client import SandboxError
from tests.orders.sandbox.server import error_of, issue_card, outcome

APPROVED, OVER_LIMIT = (True, "card_active"), (False, "spending_controls")


def limit(amount, interval, **extra):
    return {"spending_limits": [{"amount": amount, "interval": interval, **extra}]}


class TestCards:
    def test_is_inactive_by_default_and_listed_by_cardholder(self, stripe_account, issuing):
        cardholder = issuing.create_cardholder()
        issue_card(issuing)
        card = stripe_account.post(
            "issuing/cards", cardholder=cardholder, currency="usd", type="virtual"
        )

        assert (card["status"], card["cardholder"]["id"]) == ("inactive", cardholder)
        assert stripe_account.get("issuing/cards", cardholder=cardholder)["data"] == [card]
        assert outcome(issuing.authorize(card["id"], 100)) == (False, "card_inactive")

    @pytest.mark.parametrize(
        ("changes", "param"),
        [
            ({"cardholder": "ich_made_up"}, "cardholder"),
            ({"type": "physical"}, "type"),
            ({"status": "canceled"}, "status"),
            (
                {"spending_controls": limit(1, "hourly")},
                "spending_controls[spending_limits][0][interval]",
            ),
        ],
    )
    def test_invalid_card_is_not_created(self, stripe_account, issuing, changes, param):
        params = {"cardholder": issuing.create_cardholder(), "currency": "usd", "type": "virtual"}
        assert (
            error_of(400, stripe_account.post, "issuing/cards", **{**params, **changes})["param"]
            == param
        )
        assert issuing.cards() == []

    def test_metadata_merges_and_cancellation_is_final(self, stripe_account, issuing):
        card = issue_card(issuing, metadata={"made": "op_1", "last": "op_1"})
        path = f"issuing/cards/{card}"
        stripe_account.post(path, status="canceled", metadata={"last": "op_2"})

        error_of(400, stripe_account.post, path, status="active", metadata={"last": "op_3"})

        assert stripe_account.get(path)["metadata"] == {"made": "op_1", "last": "op_2"}
        assert outcome(issuing.authorize(card, 100)) == (False, "card_canceled")

    def test_number_is_shown_only_when_expanded_and_that_is_recorded(self, stripe_account, issuing):
        card = issue_card(issuing)
        assert not {"number", "cvc"} & stripe_account.get(f"issuing/cards/{card}").keys()
        assert stripe_account.post("ephemeral_keys", issuing_card=card, nonce="n")["secret"]
        assert issuing.revealed_cards() == []

        shown = stripe_account.get(f"issuing/cards/{card}", expand=["number", "cvc"])

        assert (shown["number"][-4:], len(shown["cvc"])) == (shown["last4"], 3)
        assert issuing.revealed_cards() == [card]

    def test_single_use_card_is_canceled_by_its_first_payment(self, issuing):
        card = issue_card(issuing, lifecycle_controls={"cancel_after": {"payment_count": 1}})
        outcomes = [outcome(issuing.authorize(card, amount)) for amount in (10**6, 100, 100)]
        assert outcomes == [OVER_LIMIT, APPROVED, (False, "card_canceled")]

    def test_declines_without_funds_and_after_expiry(self, issuing, control):
        card = issue_card(issuing)
        issuing.configure(insufficient_balance=True)
        assert outcome(issuing.authorize(card, 100)) == (False, "insufficient_funds")
        control.shift_clock(4 * 365 * 86400)
        assert outcome(issuing.authorize(card, 100)) == (False, "card_expired")


class TestSpendingControls:
    @pytest.mark.parametrize(
        ("controls", "expected"),
        [
            (limit(1000, "per_authorization"), APPROVED),
            (limit(999, "per_authorization"), OVER_LIMIT),
            (limit(1, "all_time", categories=["bakeries"]), APPROVED),
            ({"allowed_categories": ["bakeries"]}, OVER_LIMIT),
            ({"allowed_merchant_countries": ["US"]}, APPROVED),
            ({"blocked_merchant_countries": ["US"]}, OVER_LIMIT),
            ({"blocked_card_presences": ["not_present"]}, OVER_LIMIT),
        ],
    )
    def test_are_enforced(self, issuing, controls, expected):
        card = issue_card(issuing, spending_controls=controls)
        assert outcome(issuing.authorize(card, 1000)) == expected

    @pytest.mark.parametrize(
        ("interval", "next_period"),
        [("daily", "12-02"), ("weekly", "12-03"), ("monthly", "12-01"), ("yearly", "01-01")],
    )
    def test_periods_start_at_midnight_utc(self, issuing, control, interval, next_period):
        midnight = datetime.fromisoformat(f"2028-{next_period}").replace(tzinfo=UTC).timestamp()
        control.shift_clock(midnight - 600 - control.shift_clock(0))
        card = issue_card(issuing, spending_controls=limit(1000, interval))
        assert [outcome(issuing.authorize(card, 600)) for _ in range(2)] == [APPROVED, OVER_LIMIT]
        control.shift_clock(601)
        assert outcome(issuing.authorize(card, 600)) == APPROVED

    def test_cannot_allow_more_than_ten_thousand_dollars_at_once(self, issuing):
        card = issue_card(issuing, spending_controls=limit(10**7, "all_time"))
        outcomes = [outcome(issuing.authorize(card, n)) for n in (1_000_000, 1_000_001)]
        assert outcomes == [APPROVED, OVER_LIMIT]

    def test_count_captures_and_holds_but_not_reversals(self, issuing):
        card = issue_card(issuing, spending_controls=limit(1000, "all_time"))
        issuing.reverse(issuing.authorize(card, 1000)["id"])
        issuing.capture(issuing.authorize(card, 1000)["id"], 400)
        assert [outcome(issuing.authorize(card, n)) for n in (600, 1)] == [APPROVED, OVER_LIMIT]


class TestAuthorizations:
    @pytest.fixture
    def held(self, issuing):
        return issuing.authorize(issue_card(issuing), 1000)["id"]

    def test_capture_closes_with_a_negative_transaction(self, stripe_account, issuing, held):
        captured = stripe_account.client.v1.test_helpers.issuing.authorizations.capture(held)

        assert (captured.status, [t.amount for t in captured.transactions]) == ("closed", [-1000])
        error_of(400, stripe_account.post, f"test_helpers/issuing/authorizations/{held}/capture")
        assert stripe_account.event_types()[2:] == [
            "issuing_authorization.created",
            "issuing_transaction.created",
            "issuing_authorization.updated",
        ]

    def test_capture_may_be_late_and_larger_on_a_canceled_card(self, issuing, held):
        expired = issuing.expire_authorization(held)
        assert (expired["status"], expired["amount"]) == ("expired", 1000)
        issuing.update_card(expired["card"]["id"], status="canceled")
        assert issuing.capture(held, 1200)["transactions"][0]["amount"] == -1200

    def test_reversal_lowers_the_amount(self, issuing, held):
        with pytest.raises(SandboxError, match="Only 1000"):
            issuing.reverse(held, 1001)
        reversals = [issuing.reverse(held, 300), issuing.reverse(held)]
        assert [(s["status"], s["amount"]) for s in reversals] == [
            ("pending", 700),
            ("reversed", 0),
        ]

    def test_reversing_the_remainder_of_a_partial_capture_closes(self, issuing, held):
        assert issuing.capture(held, 400, close=False)["status"] == "pending"
        closed = issuing.reverse(held)
        assert (closed["status"], closed["amount"]) == ("closed", 400)

    def test_declined_increment_keeps_the_authorization(self, issuing, held):
        issuing.increment(held, 500)
        after = issuing.increment(held, 10**6)

        assert (after["approved"], after["status"], after["amount"]) == (True, "pending", 1500)
        assert [request["approved"] for request in after["request_history"]] == [True, True, False]

    def test_refunds_and_forced_captures(self, stripe_account, issuing, held):
        [capture] = issuing.capture(held)["transactions"]
        issuing.refund(capture["id"], 400)
        with pytest.raises(SandboxError, match="Only 600"):
            issuing.refund(capture["id"], 601)
        issuing.force_capture(capture["card"], 70)
        issuing.unlinked_refund(capture["card"], 20)
        issuing.force_capture(issue_card(issuing), 5)

        listed = issuing.transactions(card=capture["card"])
        assert [(t["type"], t["amount"], t["authorization"]) for t in listed] == [
            ("capture", -1000, held),
            ("refund", 400, held),
            ("capture", -70, None),
            ("refund", 20, None),
        ]
        assert stripe_account.get(f"issuing/authorizations/{held}")["transactions"] == listed[:2]
