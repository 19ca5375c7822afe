"""Date ranges, their buckets, and the geometry of charts."""

from __future__ import annotations

from datetime import date

import pytest

from orders.ui.dashboard.charts import Point, axis_values, bar_chart, compact
from orders.ui.dashboard.periods import Period, PeriodForm

TODAY = date(2024, 2, 29)


def period(first, last):
    return Period(date.fromisoformat(first), date.fromisoformat(last))


class TestPeriodForm:
    @pytest.mark.parametrize(
        ("query", "first", "last"),
        [
            ({}, "2024-01-31", "2024-02-29"),
            ({"range": "today"}, "2024-02-29", "2024-02-29"),
            ({"range": "7d"}, "2024-02-23", "2024-02-29"),
            ({"range": "month"}, "2024-02-01", "2024-02-29"),
            ({"range": "last-month"}, "2024-01-01", "2024-01-31"),
            ({"range": "12m"}, "2023-03-01", "2024-02-29"),
            ({"since": "2023-12-24"}, "2023-12-24", "2024-02-29"),
            ({"until": "2023-12-30"}, "2023-12-01", "2023-12-30"),
            ({"since": "2024-02-01", "until": "9999-12-31"}, "2024-02-01", "2024-02-29"),
        ],
    )
    def test_reads_presets_and_dates(self, query, first, last):
        form = PeriodForm(query, today=TODAY)

        assert form.is_valid(), form.errors
        assert form.cleaned_data["period"] == period(first, last)

    @pytest.mark.parametrize(
        ("query", "field", "message"),
        [
            ({"since": "2024-02-02", "until": "2024-02-01"}, "until", "on or after the start"),
            ({"since": "2024-03-01"}, "since", "not be in the future"),
            ({"since": "2023-02-29"}, "since", "valid date"),
            ({"since": "01/02/2024"}, "since", "valid date"),
            ({"until": "0001-01-01"}, "until", "2000 or later"),
            ({"range": "always"}, "range", "listed date ranges"),
        ],
    )
    def test_explains_a_bad_range(self, query, field, message):
        assert message in PeriodForm(query, today=TODAY).errors[field][0]


class TestPeriod:
    @pytest.mark.parametrize(
        ("first", "last", "unit", "labels"),
        [
            ("2024-02-28", "2024-03-01", "day", ["28 Feb 2024", "29 Feb 2024"]),
            ("2023-12-29", "2024-03-01", "week", ["29 Dec – 31 Dec 2023", "1 Jan – 7 Jan 2024"]),
            ("2023-01-15", "2024-01-14", "month", ["15 Jan – 31 Jan 2023", "February 2023"]),
            ("2000-01-01", "2024-01-14", "year", ["1 Jan – 31 Dec 2000", "1 Jan – 31 Dec 2001"]),
        ],
    )
    def test_puts_each_day_in_one_bucket(self, first, last, unit, labels):
        whole = period(first, last)

        assert whole.unit == unit
        assert [bucket.label for bucket in whole.buckets()[:2]] == labels
        assert [day for bucket in whole.buckets() for day in bucket.days] == whole.days


class TestChart:
    @pytest.mark.parametrize(
        ("low", "high", "labels"),
        [
            (0, 0, "0 1"),
            (0, 0.4, "0 1"),
            (0, 100, "0 50 100"),
            (0, 1234.5, "0 500 1K 1.5K"),
            (-35, 0, "-40 -30 -20 -10 0"),
            (-1, 7_000_000, "-2M 0 2M 4M 6M 8M"),
        ],
    )
    def test_has_round_axis_values_that_include_zero(self, low, high, labels):
        assert " ".join(map(compact, axis_values(low, high))) == labels

    def test_draws_negative_values_below_the_zero_line(self):
        points = [Point(value=v, text="", period="", tick="", url="") for v in (30, None, -10)]

        bars = bar_chart(points).bars

        assert [(bar.y, bar.height) for bar in bars] == [("0.00%", "75.00%"), ("75.00%", "25.00%")]
