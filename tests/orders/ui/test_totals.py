"""The totals page in both UIs."""

from __future__ import annotations

import re

import pytest

from orders.sandbox.client import SandboxControl
from tests.orders.api.payments import payment_of
from tests.orders.ui.test_exports import csv_rows
from tests.support.shops.shop import Shop
from tests.support.shops.users import member_of, staff_of

FIGURE = re.compile(r"<dt>([^<]+)</dt><dd>([^<]+)</dd>")


def totals_page(role: str, shop: Shop) -> str:
    if role == "support":
        return staff_of(role).see(f"/admin/purchases/totals/?merchant={shop.id}")
    return member_of(shop, role).see("/orders/totals")


@pytest.mark.parametrize("role", ["viewer", "support"])
class TestTotals:
    @pytest.mark.extended
    def test_separate_authorised_and_disputed_amounts(
        self, acme: Shop, stripe: SandboxControl, role: str
    ) -> None:
        acme.bought(capture="manual")
        refunded, disputed = acme.bought(), acme.bought()
        assert acme.order_action(refunded, "refund", {"amount": 500}).status == 200
        stripe.dispute(payment_of(acme, disputed), account=acme.account)
        acme.post_events(stripe)

        page = totals_page(role, acme)

        assert dict(FIGURE.findall(page)) == {
            "Gross": "70.00 USD",
            "Refunds": "5.00 USD",
            "Disputes": "35.00 USD",
            "Fees": "Not reported",
            "Net": "30.00 USD",
            "Bank payouts": "Not reported",
            "Payments": "2",
            "Authorised, not captured": "35.00 USD",
        }
        assert page.count("<svg") == page.count('class="chart"') + 1  # plus the logo

    def test_have_no_chart_for_a_currency_without_sales(
        self, acme: Shop, stripe: SandboxControl, role: str
    ) -> None:
        acme.bought()
        acme.bought(capture="manual", currency="eur")

        page = totals_page(role, acme)

        assert "35.00 EUR" in page
        assert re.findall(r'aria-label="Gross, in (\w+)', page) == ["USD"]
        assert ", in EUR" not in page


def test_the_export_button_sends_the_days_shown(acme: Shop, stripe: SandboxControl) -> None:
    order_id = acme.bought()
    viewer = member_of(acme, "viewer")
    page = viewer.see("/orders/totals?since=2020-01-01&until=2999-01-01")
    fields = dict(re.findall(r'type="hidden" name="(\w+)" value="([^"]*)"', page))

    [row] = csv_rows(viewer.client.post("/orders/exports", fields))

    assert row["order_id"] == order_id
    page = viewer.see("/orders/totals?since=2020-01-01&until=2999-01-01")
    assert dict(FIGURE.findall(page))["Net"] == f"{row['net']} USD"


def test_a_wrong_date_range_is_explained(acme: Shop) -> None:
    viewer = member_of(acme, "viewer")

    assert "before the start date" in viewer.see("/orders/totals?since=2026-02-02&until=2026-02-01")
    assert "Enter a valid date" in viewer.see("/orders/totals?since=yesterday")
    assert "No payments" in viewer.see("/orders/totals?until=2000-01-01")


class TestStaff:
    def test_see_an_error_for_an_unknown_merchant(self) -> None:
        page = staff_of("support").see("/admin/purchases/totals/?merchant=nobody")

        assert "There is no merchant with this id." in page
