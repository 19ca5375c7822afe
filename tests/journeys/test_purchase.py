"""A purchase's page at a real browser: ids are copied, and everything is there without a script."""

from __future__ import annotations

from tests.journeys.conftest import Visit
from tests.journeys.goods import Bought
from tests.people import member_of
from tests.shop import Shop


class TestAnId:
    def test_is_copied_by_a_button(self, acme: Shop, order: Bought, visit: Visit) -> None:
        someone = visit()
        someone.page.context.grant_permissions(["clipboard-read", "clipboard-write"])
        someone.act_as(member_of(acme, "viewer"))
        someone.go(f"/orders/{order.id}")
        technical = (order.id, order.checkout, order.key, order.payment, "Signed archive")
        assert not any(text in someone.text for text in technical)

        someone.see("IDs and evidence").click()
        assert all(text in someone.text for text in technical)
        someone.examine()
        someone.press("Copy the checkout id")

        someone.see("Copied")
        assert someone.page.evaluate("navigator.clipboard.readText()") == order.checkout

    def test_is_selected_whole_by_one_click_without_a_script(
        self, acme: Shop, order: Bought, visit: Visit
    ) -> None:
        someone = visit(scripts=False)
        someone.act_as(member_of(acme, "viewer"))
        someone.go(f"/orders/{order.id}")

        someone.see("IDs and evidence").click()
        shown = someone.page.get_by_text(order.checkout, exact=True)

        assert someone.page.get_by_role("button", name="Copy the checkout id").count() == 0
        assert shown.evaluate("element => getComputedStyle(element).userSelect") == "all"
