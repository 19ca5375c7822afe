"""The month-end report deducts the tax of refunds that were paid another way."""

import pytest

from tests.orders.reports.test_month_end import downloaded, page_text
from tests.support.shops.german_shop import buy, open_roastery
from tests.support.shops.months import end_month, month
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import units

pytestmark = pytest.mark.slow
MUGS = {"line_items": units(0, 2)}


@pytest.fixture
def shop(acme, stripe):
    return open_roastery(acme)


def pay_another_way(shop, stripe, order, refund):
    stripe.end_refund(shop.order_action(order.id, "refund", refund).json()["reference"], "failed")
    shop.deliver_events()
    member_of(shop, "manager").do(f"/orders/{order.id}/paid-another-way", note="Bank transfer")


def figures(shop, *names):
    rows = (row for row in downloaded(shop) if row["type"] in ("total", "tax_rate"))
    return {row["tax_rate"] or row["type"]: [row[name] for name in names] for row in rows}


@pytest.mark.fast
def test_an_offline_refund_uses_its_items_rate_and_changes_no_provider_totals(shop, stripe):
    pay_another_way(shop, stripe, buy(shop), MUGS)

    assert figures(
        shop, "refunds", "tax", "tax_refunded_offline", "tax_to_report", "net_sales"
    ) == {
        "total": ["0.00", "5.32", "2.87", "2.45", ""],
        "19": ["", "3.16", "2.87", "0.29", "1.51"],
        "7": ["", "2.16", "0.00", "2.16", "30.84"],
    }


@pytest.mark.sample("refunds0")
@pytest.mark.parametrize("refunds", [[{}], [MUGS], [{"amount": 333}, {"amount": 500}]])
def test_no_tax_is_left_after_a_full_refund(shop, stripe, refunds):
    order = buy(shop)
    for refund in refunds:
        pay_another_way(shop, stripe, order, refund)

    shop.order_action(order.id, "refund")

    assert figures(shop, "tax_to_report") == {name: ["0.00"] for name in ("total", "19", "7")}


def test_an_offline_refund_counts_in_its_own_month_even_without_a_sale(shop, stripe):
    order = buy(shop)
    end_month(shop)

    pay_another_way(shop, stripe, order, MUGS)

    assert "Tax to report -2.87 EUR" in page_text(shop, f"?month={month()}").replace("−", "-")
    assert "Tax to report" not in page_text(shop, f"?month={month(1)}")
