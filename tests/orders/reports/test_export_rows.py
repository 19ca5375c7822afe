"""Which rows an export has, in which order, and that a spreadsheet leaves their text alone."""

import pytest

from orders.reports.exports import safe_cell
from tests.orders.ui.test_exports import csv_rows
from tests.support.shops.users import member_of

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    "text", ["2/1", "10-12", "1.2.3", "2024-01", "123456789012", "1.10", "10:30", "MAR-1", "1 1/2"]
)
def test_text_that_looks_like_a_date_or_a_long_number_is_guarded(text):
    assert safe_cell(text) == f"'{text}"


@pytest.mark.parametrize("text", ["1001", "94107-1234", "00-950", "1Z999", "Marble 2", "2 x Mug"])
def test_other_text_stays_as_it_is(text):
    assert safe_cell(text) == text


def test_ticked_rows_limit_the_orders_export(acme, rival, stripe):
    first, _, third = (acme.bought() for _ in range(3))
    ticked = {"order": [first, third, rival.bought(), "\0"]}

    rows = csv_rows(member_of(acme, "manager").client.post("/orders/export", ticked))

    assert [row["order_id"] for row in rows] == [third, first]


@pytest.mark.extended
def test_the_journal_is_in_time_order(acme, stripe):
    first, second = acme.bought(), acme.bought()
    acme.order_action(first, "refund", {"amount": 100})
    form = {"file": "journal", "since": "2020-01-01", "until": "2100-01-01", "numbers": "point"}

    rows = csv_rows(member_of(acme, "manager").client.post("/orders/exports", form))

    assert [row["order_id"] for row in rows] == [first, second, first]
