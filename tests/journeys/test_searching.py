"""Purchase search in both UIs."""

from __future__ import annotations

import pytest

from orders.models import Order
from orders.sandbox.client import SandboxControl
from tests.journeys.browser import DESKTOP, PHONE, Visitor
from tests.journeys.conftest import Visit
from tests.journeys.goods import buy, fill
from tests.support.shops.shop import Shop, new_key
from tests.support.shops.users import member_of, staff_of


class TestTheSearchBox:
    @pytest.mark.extended
    @pytest.mark.parametrize("size", [DESKTOP, PHONE])
    def test_finds_purchases_only_for_authorised_users(
        self, acme: Shop, rival: Shop, stripe: SandboxControl, visit: Visit, size: object
    ) -> None:
        fill(acme, stripe)
        declined = acme.checkout(
            buyer={"name": "Åsa Lindqvist"}, metadata={"merchant_order_id": "W-1047"}
        )
        acme.complete(declined, new_key(), "pm_card_chargeDeclinedInsufficientFunds")
        visitor = visit(size=size)

        for name, user in (("merchant", member_of(acme, "viewer")), ("staff", staff_of("support"))):
            user.enter(visitor)
            visitor.search("asa lindqvist")
            visitor.see("W-1047")
            visitor.see("Declined")
            visitor.examine()
            visitor.show(f"search-{name}")
        visitor.act_as(member_of(rival, "manager"))
        visitor.go("/orders/search?q=asa+lindqvist")
        visitor.see("No results")
        visitor.examine()
        visitor.show("search-nothing")

    def test_opens_an_exact_match_directly(
        self, acme: Shop, manager: Visitor, stripe: SandboxControl
    ) -> None:
        order = Order.objects.get(id=buy(acme, metadata={"merchant_order_id": "W-1048"}).id)

        manager.go("/orders/totals")
        manager.search("W-1048")

        manager.page.wait_for_url(f"**/{order.id}")

    @pytest.mark.extended
    def test_show_more_loads_the_remaining_results(self, acme: Shop, manager: Visitor) -> None:
        for _ in range(52):
            acme.checkout()

        manager.go("/orders/search?q=35.00")
        manager.see("Showing 50 of 52 purchases.")
        manager.follow("Show more")

        manager.page.wait_for_url("**most=**")
        assert manager.page.locator("tbody tr").count() == 52
