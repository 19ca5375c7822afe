"""The model, the rules and the SQL agree with the declared terms and periods."""

from dataclasses import asdict
from datetime import UTC, datetime, timedelta

import pytest
from django.db import IntegrityError, connection
from hypothesis import given, settings
from hypothesis import strategies as st

from orders.base.mandate_terms import (
    CHANGEABLE,
    FIXED,
    LIMITS,
    PERIODIC_LIMITS,
    TERMS,
    Terms,
    terms_in,
)
from orders.core.rules.mandate_rules import MandateScopeMismatch, Spend, check_mandate_scope
from orders.core.spending.mandate_usage import PER_PURCHASE, limits_of, read_usage, usage_within
from orders.models import LimitChange, Mandate, MandateDay
from tests.orders.models.mandates import NOW, a_mandate

SAMPLES = {
    "amount": 1,
    "count": 1,
    "flag": True,
    "names": ["x"],
    "choices": ["x"],
    "time": NOW,
    "time_zone": "Asia/Tokyo",
}
# For each scope term: a spend, a value that allows it, and a value that does not.
SCOPE_CASES = {
    "skus": (Spend(skus=["MUG"]), ["MUG"], ["TEE"]),
    "handlers": (Spend(), ["stripe"], ["paypal"]),
    "beneficiaries": (Spend(beneficiary="ben_1"), ["ben_1"], ["ben_2"]),
}


def test_the_model_stores_every_term_with_the_same_default():
    defaults = asdict(Terms(agent="bot", currency="usd"))

    assert Mandate.objects.values(*defaults).get(id=a_mandate().id) == defaults


def test_the_limit_history_fits_every_name():
    assert max(map(len, CHANGEABLE)) <= LimitChange._meta.get_field("type").max_length


# `enforce` is cleared when the merchant lifts the requirement.
@pytest.mark.parametrize("name", [name for name in FIXED if name != "enforce"])
def test_the_database_rejects_changing_a_fixed_term(name):
    mandates = Mandate.objects.filter(id=a_mandate().id)

    with pytest.raises(IntegrityError, match="mandates_keep_their_terms"):
        mandates.update(**{name: SAMPLES[TERMS[name].kind]})


@pytest.mark.parametrize("name", terms_in("scope"))
def test_every_scope_term_is_enforced(name):
    spend, *values = SCOPE_CASES[name]
    allowing, denying = (Mandate(currency="usd", **{name: value}) for value in values)

    check_mandate_scope(allowing, spend, currency="usd", handler="stripe")
    with pytest.raises(MandateScopeMismatch):
        check_mandate_scope(denying, spend, currency="usd", handler="stripe")


@pytest.mark.parametrize("name", PERIODIC_LIMITS)
def test_periods_have_the_same_bounds_in_sql(name):
    period = PERIODIC_LIMITS[name]
    with connection.cursor() as cursor:
        cursor.execute(
            "SELECT array_agg(day::date), min(day)::date, max(day)::date + 1"
            " FROM generate_series('2026-01-01'::timestamp, '2030-01-01', '1 day') AS day"
            " GROUP BY date_trunc(%s, day) ORDER BY 2",
            [period.unit],
        )
        whole_periods = cursor.fetchall()[1:-1]

    assert whole_periods
    for days, start, end in whole_periods:
        assert {period.bounds(day) for day in days} == {(start, end)}


@pytest.mark.extended
@settings(max_examples=40)
@given(
    minutes=st.integers(0, 2 * 366 * 24 * 60),
    time_zone=st.sampled_from(["UTC", "Pacific/Kiritimati", "Etc/GMT+12", "Europe/London"]),
    random=st.randoms(use_true_random=True),
)
def test_the_sql_guard_sums_every_limit_as_python_does(minutes, time_zone, random):
    now = datetime(2027, 1, 1, tzinfo=UTC) + timedelta(minutes=minutes)
    predecessor, unrelated = a_mandate(), a_mandate()
    predecessors = random.choice([[], [predecessor.id]])
    mandate = a_mandate(time_zone=time_zone, predecessors=predecessors, **dict.fromkeys(LIMITS, 1))
    edges = {edge for period in PERIODIC_LIMITS.values() for edge in period.bounds(now.date())}
    days = sorted({edge + timedelta(offset) for edge in edges for offset in (-40, -2, -1, 0, 1)})
    MandateDay.objects.bulk_create(
        MandateDay(
            mandate=owner,
            day=day,
            held=random.randrange(10**10),
            spent=random.randrange(10**10),
            purchases=random.randrange(5),
        )
        for owner in (mandate, predecessor, unrelated)
        for day in random.sample(days, random.randint(0, len(days)))
    )

    limits = limits_of(mandate, read_usage(mandate.id, now=now))
    used = {limit.type: limit.held + limit.spent for limit in limits}

    assert usage_within(mandate, used, now=now).run()
    for name in set(LIMITS) - {PER_PURCHASE}:
        assert not usage_within(mandate, used | {name: used[name] - 1}, now=now).run(), name
