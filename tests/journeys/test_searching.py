"""Finding the purchase by what the customer says, on both web faces."""

from __future__ import annotations

import pytest

from orders.models import Order
from orders.sandbox.client import SandboxControl
from tests.journeys.browser import DESKTOP, PHONE, Visitor
from tests.journeys.conftest import Visit
from tests.journeys.goods import buy, fill
from tests.people import member_of, staff_of
from tests.shop import Shop, new_key


class TestTheSearchBox:
    @pytest.mark.parametrize("size", [DESKTOP, PHONE])
    def test_finds_purchases_for_everybody_who_may_see_them(
        self, acme: Shop, rival: Shop, stripe: SandboxControl, visit: Visit, size: object
    ) -> None:
        fill(acme, stripe)
        refused = acme.checkout(
            buyer={"name": "Åsa Lindqvist"}, metadata={"merchant_order_id": "W-1047"}
        )
        acme.complete(refused, new_key(), "pm_card_chargeDeclinedInsufficientFunds")
        someone = visit(size=size)

        for name, user in (("merchant", member_of(acme, "viewer")), ("staff", staff_of("support"))):
            user.enter(someone)
            someone.search("asa lindqvist")
            someone.see("W-1047")
            someone.see("Declined")
            someone.examine()
            someone.show(f"search-{name}")
        someone.act_as(member_of(rival, "manager"))
        someone.go("/orders/search?q=asa+lindqvist")
        someone.see("No results")
        someone.examine()
        someone.show("search-nothing")

    def test_leads_straight_to_the_one_purchase_that_has_an_id(
        self, acme: Shop, manager: Visitor, stripe: SandboxControl
    ) -> None:
        order = Order.objects.get(id=buy(acme, metadata={"merchant_order_id": "W-1048"}).id)

        manager.go("/orders/totals")
        manager.search("W-1048")

        manager.page.wait_for_url(f"**/{order.id}")

    def test_shows_more_when_there_is_more(self, acme: Shop, manager: Visitor) -> None:
        for _ in range(52):
            acme.checkout()

        manager.go("/orders/search?q=35.00")
        manager.see("Showing 50 of 52 purchases.")
        manager.follow("Show more")

        manager.page.wait_for_url("**most=**")
        assert manager.page.locator("tbody tr").count() == 52
