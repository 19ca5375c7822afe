"""Copying IDs from the purchase page, with and without JavaScript."""

from __future__ import annotations

from tests.journeys.conftest import Visit
from tests.journeys.goods import SampleOrder
from tests.support.shops.shop import Shop
from tests.support.shops.users import member_of


class TestAnId:
    def test_is_copied_by_a_button(self, acme: Shop, order: SampleOrder, visit: Visit) -> None:
        visitor = visit()
        visitor.page.context.grant_permissions(["clipboard-read", "clipboard-write"])
        visitor.act_as(member_of(acme, "viewer"))
        visitor.go(f"/orders/{order.id}")
        technical = (order.id, order.checkout, order.key, order.payment, "Signed archive")
        assert not any(text in visitor.text for text in technical)

        visitor.see("IDs and evidence").click()
        assert all(text in visitor.text for text in technical)
        visitor.examine()
        visitor.press("Copy the checkout id")

        visitor.see("Copied")
        assert visitor.page.evaluate("navigator.clipboard.readText()") == order.checkout

    def test_is_selected_by_one_click_without_javascript(
        self, acme: Shop, order: SampleOrder, visit: Visit
    ) -> None:
        visitor = visit(scripts=False)
        visitor.act_as(member_of(acme, "viewer"))
        visitor.go(f"/orders/{order.id}")

        visitor.see("IDs and evidence").click()
        element = visitor.page.get_by_text(order.checkout, exact=True)

        assert visitor.page.get_by_role("button", name="Copy the checkout id").count() == 0
        assert element.evaluate("element => getComputedStyle(element).userSelect") == "all"
