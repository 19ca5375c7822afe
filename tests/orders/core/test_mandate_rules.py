from datetime import UTC, datetime, timedelta

import pytest

from orders.core.rules import mandate_rules as rules
from orders.core.rules.mandate_rules import Spend
from orders.core.spending.mandate_usage import Sums, Usage, periods
from orders.models import Mandate
from tests.orders.core.unsaved import result_of

NOW, INSTANT = datetime(2027, 3, 1, 4, tzinfo=UTC), timedelta(microseconds=1)  # a Monday
USAGE = Usage(
    at=NOW, day=Sums(1, 10), week=Sums(2, 20), month=Sums(3, 30), total=Sums(4, 40), purchases=2
)
EXCEEDED = "mandate_limit_exceeded"


def a_mandate(**fields):
    return Mandate(agent="shopper", currency="usd", **fields)


@pytest.mark.parametrize(
    ("fields", "actor", "code"),
    [
        ({"not_before": NOW, "expires_at": NOW + INSTANT}, "agent:shopper", None),
        ({"not_before": NOW + INSTANT}, "agent:shopper", "mandate_not_started"),
        ({"expires_at": NOW}, "agent:shopper", "mandate_expired"),
        ({"status": "suspended"}, "agent:shopper", "mandate_suspended"),
        ({"status": "revoked"}, "agent:shopper", "mandate_revoked"),
        ({}, "agent:other", "mandate_not_yours"),
        ({}, "merchant:default", None),
        ({"owner_id": "a buyer"}, "merchant:default", "mandate_not_yours"),
    ],
)
def test_who_can_use_a_mandate_and_when(fields, actor, code):
    mandate = a_mandate(**fields)

    assert result_of(rules.usable_mandate, mandate, actor=actor, now=NOW) == (code or mandate)


@pytest.mark.parametrize(
    ("fields", "spend", "currency", "is_allowed"),
    [
        ({}, Spend(), "eur", False),
        ({"handlers": ["paypal"]}, Spend(), "usd", False),
        ({"handlers": ["stripe"], "skus": ["MUG", "TEE"]}, Spend(skus=["MUG"]), "usd", True),
        ({"skus": ["MUG"]}, Spend(skus=["MUG", "TEE"]), "usd", False),
        ({"skus": ["MUG"]}, Spend(), "usd", False),
        ({}, Spend(beneficiary="ben_1"), "usd", False),
        ({"beneficiaries": ["ben_1"], "skus": ["MUG"]}, Spend(beneficiary="ben_1"), "usd", True),
    ],
)
def test_scope(fields, spend, currency, is_allowed):
    mandate = a_mandate(**fields)

    code = result_of(rules.check_mandate_scope, mandate, spend, currency=currency, handler="stripe")

    assert code == (None if is_allowed else "mandate_scope_mismatch")


@pytest.mark.parametrize(
    ("limit", "increases", "left"),
    [
        ("max_per_purchase", 0, 100),
        ("max_per_purchase", 7, 93),
        ("max_per_day", 7, 89),
        ("max_per_week", 0, 78),
        ("max_per_month", 0, 67),
        ("max_total", 0, 56),
    ],
)
def test_a_limit_counts_held_and_spent_money_exactly(limit, increases, left):
    arguments = a_mandate(**{limit: 100}), USAGE, Spend(increases=increases)

    assert rules.remaining_after(*arguments, amount=left) == {limit: 0}
    assert result_of(rules.check_mandate_limits, *arguments, amount=left) is None
    assert result_of(rules.check_mandate_limits, *arguments, amount=left + 1) == EXCEEDED


@pytest.mark.parametrize(
    ("allowed", "increases", "code"), [(3, 0, None), (2, 0, EXCEEDED), (2, 7, None)]
)
def test_an_increase_is_not_another_purchase(allowed, increases, code):
    arguments = a_mandate(max_purchases=allowed), USAGE, Spend(increases=increases)

    assert result_of(rules.check_mandate_limits, *arguments, amount=5) == code


@pytest.mark.parametrize(
    ("zone", "day_week_month"),
    [
        ("UTC", ["03-01 03-02", "03-01 03-08", "03-01 04-01"]),
        ("America/Los_Angeles", ["02-28 03-01", "02-22 03-01", "02-01 03-01"]),
    ],
)
def test_periods_follow_the_time_zone(zone, day_week_month):
    found = [f"{start:%m-%d} {end:%m-%d}" for start, end in periods(NOW, zone).values()]

    assert found == day_week_month
