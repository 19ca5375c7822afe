"""A mandate's limits, periods and scope."""

from collections import Counter
from datetime import UTC, datetime, timedelta
from functools import partial

import pytest

from idempotency import claims
from orders.api import authentication
from orders.checkouts import unlocked_checkout
from orders.clock import database_now
from orders.core.spending.mandate_usage import periods
from orders.models import ApiKey
from orders.payments import accept
from tests.orders.payments.test_guarded_statements import race as race
from tests.support.database.threads import at_once
from tests.support.shops.shop import TEE, new_key
from tests.support.spending.mandates import (
    change_mandate,
    new_mandate,
    purchase,
    read_mandate,
    spent_and_held,
)

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("stripe")]
FREE = {"line_items": [{**TEE, "unit_amount": 0}], "shipping_amount": 0}


def priced(amount, currency="usd"):
    items = [{**TEE, "quantity": 1, "unit_amount": amount}]
    return {"currency": currency, "line_items": items, "shipping_amount": 0}


def error_of(response):
    return response.status, response.json().get("code")


@pytest.fixture
def set_clock(monkeypatch):
    """Set the time that the database reports to accept, with locks or without."""
    statement, unlocked = claims._CLAIM, unlocked_checkout._READ_WITH_MANDATE

    def set_to(timestamp):
        fixed = statement.replace("SELECT true, statement_timestamp()", "SELECT true, {}")
        fixed = fixed.replace("SELECT false, statement_timestamp()", "SELECT false, {}")
        monkeypatch.setattr(
            claims, "_CLAIM", fixed.replace("e, {}", f"e, '{timestamp}'::timestamptz")
        )
        fixed = unlocked.replace("statement_timestamp()", f"'{timestamp}'::timestamptz")
        monkeypatch.setattr(unlocked_checkout, "_READ_WITH_MANDATE", fixed)

    return set_to


class TestLimits:
    @pytest.mark.fast
    @pytest.mark.parametrize("limit", ["max_per_day", "max_per_week", "max_per_month", "max_total"])
    def test_allow_the_exact_amount_and_no_more(self, acme, stripe, limit):
        mandate = new_mandate(acme, **{limit: 5000})
        assert purchase(acme, mandate).status == 200

        over = purchase(acme, mandate, **priced(1501))

        assert error_of(over) == (409, "mandate_limit_exceeded")
        assert [over.json()[name] for name in ("limit_type", "limit", "left")] == [
            limit,
            5000,
            1500,
        ]
        assert "Ask the person" in over.json()["detail"]
        assert purchase(acme, mandate, **priced(1500)).status == 200
        assert stripe.summary(acme.account).charges == 2

    def test_cap_each_purchase(self, acme):
        mandate = new_mandate(acme, max_per_purchase=3500)

        statuses = [purchase(acme, mandate, **priced(n)).status for n in (3500, 3501, 3500)]

        assert statuses == [200, 409, 200]

    @pytest.mark.fast
    def test_count_only_purchases_that_hold_or_spent_money(self, acme):
        mandate = new_mandate(acme, max_purchases=1)
        assert purchase(acme, mandate, pm="pm_card_visa_chargeDeclined").status == 402
        assert purchase(acme, mandate).status == 200

        assert purchase(acme, mandate).json()["limit_type"] == "max_purchases"
        assert read_mandate(acme, mandate).items() >= {"status": "exhausted", "left": 0}.items()

    @pytest.mark.fast
    def test_count_a_concurrent_purchase(self, acme, race):
        mandate = new_mandate(acme, max_purchases=1)
        results = race(accept, lambda _: purchase(acme, mandate))

        response = purchase(acme, mandate)

        assert (results, response.json().get("limit_type")) == (["lost"], "max_purchases")

    def test_report_the_tightest_one(self, acme):
        mandate = new_mandate(acme, max_per_purchase=3000, max_per_week=2000, max_total=2500)

        assert purchase(acme, mandate).json()["limit_type"] == "max_per_week"

    @pytest.mark.parametrize(
        ("currency", "left"), [("jpy", "1,500 JPY is left"), ("kwd", "1.500 KWD is left")]
    )
    def test_use_the_currencys_minor_unit(self, acme, currency, left):
        mandate = new_mandate(acme, currency=currency, max_total=5000)
        assert purchase(acme, mandate, currency=currency).status == 200

        over = purchase(acme, mandate, **priced(1510, currency)).json()

        assert (over["left"], left in over["detail"]) == (1500, True)
        assert purchase(acme, mandate, **priced(1500, currency)).status == 200

    def test_hold_for_simultaneous_purchases(self, acme, stripe):
        mandate = new_mandate(acme, max_total=3 * 3500)
        checkouts = [acme.checkout() for _ in range(12)]

        responses = at_once(
            *(partial(acme.complete, id_, new_key(), mandate=mandate) for id_ in checkouts)
        )

        assert Counter(response.status for response in responses) == {200: 3, 409: 9}
        assert stripe.summary(acme.account).charges == 3

    @pytest.mark.fast
    def test_leave_the_key_and_checkout_free_and_are_audited(self, acme):
        checkout, key, small = acme.checkout(), new_key(), new_mandate(acme, max_total=1)
        assert acme.complete(checkout, key, mandate=small).status == 409

        assert acme.complete(checkout, key, mandate=new_mandate(acme)).status == 200
        denied = acme.mutations(idempotency_key=key)[0]
        assert (denied["local_status"], denied["handler_response"]["mandate_id"]) == (
            "refused",
            small,
        )


class TestPeriods:
    @pytest.mark.fast
    @pytest.mark.parametrize(
        ("limit", "zone", "start", "end"),
        [
            ("max_per_day", "", "2027-03-28", "2027-03-29"),
            ("max_per_week", "", "2026-12-28", "2027-01-04"),
            ("max_per_month", "", "2028-02-01", "2028-03-01"),
            ("max_per_month", "America/Los_Angeles", "2026-12-01T08", "2027-01-01T08"),
            ("max_per_day", "America/Los_Angeles", "2027-11-07T07", "2027-11-08T08"),  # 25 hours
            ("max_per_day", "America/Santiago", "2024-09-07T04", "2024-09-08T04"),  # no midnight
            ("max_per_week", "Pacific/Auckland", "2026-12-27T11", "2027-01-03T11"),
        ],
    )
    def test_run_from_midnight_to_midnight(self, acme, set_clock, limit, zone, start, end):
        mandate = new_mandate(acme, **{limit: 3500}, **({"time_zone": zone} if zone else {}))
        start, end = (datetime.fromisoformat(day).replace(tzinfo=UTC) for day in (start, end))
        instant, responses = timedelta(microseconds=1), []

        for timestamp in (start - instant, start, end - instant, end):
            set_clock(timestamp)
            responses.append(purchase(acme, mandate))

        assert [response.status for response in responses] == [200, 200, 409, 200]
        assert datetime.fromisoformat(responses[2].json()["resets_at"]) == end

    @pytest.mark.fast
    def test_use_the_local_day_for_a_concurrent_purchase(self, acme, set_clock, race):
        mandate = new_mandate(acme, max_per_day=5000, time_zone="America/Los_Angeles")
        set_clock(datetime(2027, 3, 2, 4, tzinfo=UTC))  # still 1 March there
        results = race(accept, lambda _: purchase(acme, mandate))

        response = purchase(acme, mandate)

        assert (results, response.json().get("limit_type")) == (["lost"], "max_per_day")

    @pytest.mark.fast
    def test_are_not_reopened_by_a_clock_that_is_set_back(self, acme, set_clock):
        mandate = new_mandate(acme, max_per_day=3500)
        set_clock("2027-01-02T00:00:01Z")
        assert purchase(acme, mandate).status == 200

        set_clock("2027-01-01T23:59:59Z")

        assert purchase(acme, mandate).status == 409

    def test_ignore_the_offset_of_the_time(self):
        month = periods(datetime.fromisoformat("2027-02-01T00:30:00+01:00"))["max_per_month"]

        assert [str(day) for day in month] == ["2027-01-01", "2027-02-01"]

    @pytest.mark.fast
    def test_start_at_not_before_and_end_at_expires_at(self, acme, set_clock):
        start = database_now().replace(microsecond=0) + timedelta(days=1)
        end, instant, codes = start + timedelta(hours=1), timedelta(microseconds=1), []
        mandate = new_mandate(acme, not_before=start.isoformat(), expires_at=end.isoformat())

        for timestamp in (start - instant, start, end - instant, end):
            set_clock(timestamp)
            codes.append(purchase(acme, mandate).json().get("code"))

        assert codes == ["mandate_not_started", None, None, "mandate_expired"]
        assert read_mandate(acme, mandate)["status"] == "scheduled"


class TestScope:
    @pytest.mark.parametrize(
        ("terms", "basket"),
        [
            ({"currency": "eur"}, {}),
            ({"handlers": ["paypal"]}, {}),
            ({"skus": ["MUG"]}, {}),
            ({"skus": ["MUG"]}, FREE),
            ({"skus": ["TEE-M"]}, {"line_items": [TEE, {"quantity": 1, "unit_amount": 1}]}),
        ],
    )
    def test_excludes(self, acme, terms, basket):
        response = purchase(acme, new_mandate(acme, **terms), **basket)

        assert error_of(response) == (403, "mandate_scope_mismatch")

    def test_includes_listed_skus_and_handlers(self, acme):
        mandate = new_mandate(acme, skus=["MUG", "TEE-M"], handlers=["stripe"])

        assert purchase(acme, mandate).json()["mandate_id"] == mandate

    @pytest.mark.fast
    @pytest.mark.parametrize("basket", [{}, FREE])
    def test_is_one_agent(self, acme, basket):
        for mandate in (new_mandate(acme, agent="other"), "mnd_unknown"):
            assert error_of(purchase(acme, mandate, **basket)) == (403, "mandate_not_yours")


class TestRequiredMandate:
    def require(self, shop):
        ApiKey.objects.filter(merchant=shop.id, role="agent").update(requires_mandate=True)
        authentication.clear_cache()

    @pytest.mark.parametrize("basket", [{}, FREE])
    def test_binds_only_that_key(self, acme, basket):
        self.require(acme)
        checkout = acme.checkout(**basket)

        assert error_of(acme.complete(checkout, new_key())) == (403, "mandate_required")
        assert purchase(acme, new_mandate(acme), **basket).status == 200
        assert (
            acme.complete(checkout, new_key(), token=acme.another_key("agent", "b")).status == 200
        )

    def test_does_not_block_the_retry_of_an_earlier_purchase(self, acme, stripe):
        retry = partial(acme.complete, acme.checkout(), new_key())
        stripe.fault("drop_after", account=acme.account, method="POST")
        assert retry().status == 202

        self.require(acme)

        assert retry().status == 200


class TestRetry:
    @pytest.mark.parametrize("end", ["revoke", "suspend", "expire"])
    def test_returns_the_original_after_the_mandate_has_ended(self, acme, stripe, set_clock, end):
        mandate = new_mandate(acme, max_total=3500, expires_at="2099-01-01T00:00:00Z")
        retry = partial(acme.complete, acme.checkout(), new_key(), mandate=mandate)
        stripe.fault("drop_after", account=acme.account, method="POST")
        assert retry().status == 202

        if end == "expire":
            set_clock("2099-01-02T00:00:00Z")
        else:
            change_mandate(acme, mandate, end)

        assert purchase(acme, mandate).status == 403
        assert retry().status == 200
        assert (spent_and_held(acme, mandate), stripe.summary(acme.account).charges) == (
            (3500, 0),
            1,
        )
