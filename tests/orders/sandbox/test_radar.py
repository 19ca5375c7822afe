"""Reviews and early fraud warnings."""

from __future__ import annotations


def test_review_is_listed_until_it_closes(stripe_account, control):
    intent = stripe_account.pay()
    review = control.open_review(intent.id)

    assert stripe_account.get(f"payment_intents/{intent.id}", expand=["review"])["review"] == review
    assert stripe_account.charge_of(intent).review == review["id"]
    assert stripe_account.get("reviews")["data"] == [review]

    control.close_review(review["id"])

    assert stripe_account.get(f"reviews/{review['id']}")["closed_reason"] == "approved"
    assert stripe_account.get("reviews")["data"] == []
    assert stripe_account.event_types()[-2:] == ["review.opened", "review.closed"]


def test_warnings_are_listed_by_payment(stripe_account, control):
    warning = control.early_fraud_warning(stripe_account.pay().id)
    stripe_account.pay(payment_method="pm_card_createIssuerFraudRecord")

    listed = stripe_account.get(
        "radar/early_fraud_warnings", payment_intent=warning["payment_intent"]
    )

    assert listed["data"] == [warning]
    assert stripe_account.event_types().count("radar.early_fraud_warning.created") == 2


def test_full_refund_ends_review_and_warning(stripe_account, control):
    intent = stripe_account.pay(payment_method="pm_card_riskLevelElevated")
    warning = f"radar/early_fraud_warnings/{control.early_fraud_warning(intent.id)['id']}"

    stripe_account.refund(intent, 500)
    assert stripe_account.get(warning)["actionable"]
    stripe_account.refund(intent)

    assert not stripe_account.get(warning)["actionable"]
    assert stripe_account.get(f"reviews/{intent.review}")["closed_reason"] == "refunded"
