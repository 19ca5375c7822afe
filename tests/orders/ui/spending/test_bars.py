"""The geometry and legend of a limit's bar."""

from datetime import UTC, datetime

import pytest

from orders.core.spending.mandate_usage import Sums, Usage
from orders.models import Mandate
from orders.ui.spending.bars import bars_of, main_bar

NOW = datetime(2027, 1, 6, tzinfo=UTC)


@pytest.mark.parametrize(
    ("spent", "held", "shapes", "last"),
    [
        (0, 0, [(0, 0), (0, 0), (0, 100)], "100.00 USD left"),
        (2500, 5000, [(0, 25), (25, 50), (75, 25)], "25.00 USD left"),
        (1, 0, [(0, 1), (0.01, 0), (0.01, 99.99)], "99.99 USD left"),
        (10000, 0, [(0, 100), (100, 0), (100, 0)], "0.00 USD left"),
        (10001, 0, [(0, 100), (100, 0), (99, 1)], "0.01 USD over the limit"),
        (15000, 5000, [(0, 75), (75, 25), (50, 50)], "100.00 USD over the limit"),
    ],
)
def test_parts_fill_the_bar(spent, held, shapes, last):
    mandate = Mandate(currency="usd", max_total=10000)

    parts = main_bar(mandate, Usage(at=NOW, total=Sums(held, spent))).parts

    assert [(float(part.x[:-1]), float(part.width[:-1])) for part in parts] == shapes
    assert parts[-1].text == last


@pytest.mark.parametrize(
    ("limits", "title"),
    [
        ({"max_total": 9000, "max_per_day": 1000}, "1,000 JPY per day"),
        ({"max_total": 5500, "max_per_day": 1000}, "5,500 JPY in total"),
        ({"max_total": 3000, "max_per_day": 50}, "3,000 JPY in total"),
        ({"max_per_purchase": 1, "max_purchases": 1}, "No total or periodic limit"),
    ],
)
def test_the_main_bar_shows_the_tightest_limit(limits, title):
    usage = Usage(at=NOW, total=Sums(spent=5000), day=Sums(spent=100))

    assert main_bar(Mandate(currency="jpy", **limits), usage).title == title


def test_a_count_has_no_currency_and_a_revoked_mandate_has_nothing_left():
    mandate = Mandate(currency="usd", max_purchases=5, max_per_purchase=9, status="revoked")

    (bar,) = bars_of(mandate, Usage(at=NOW, purchases=2))

    assert (bar.title, [part.text for part in bar.parts]) == ("5 purchases", ["2 used", "3 unused"])
