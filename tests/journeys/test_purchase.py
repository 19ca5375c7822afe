"""An order's page: its size, its menu and its IDs, with and without JavaScript."""

from __future__ import annotations

import pytest

from orders.models import Product
from tests.journeys.browser import PHONE, Visitor
from tests.journeys.conftest import Visit
from tests.journeys.goods import SampleOrder
from tests.support.shops.shop import Shop
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import buy_items


class TestAShippedOrder:
    def test_has_five_cards_and_120_words(self, acme: Shop, manager: Visitor) -> None:
        order_id = buy_items(acme, MUG=1)
        picture = f"{manager.url}/static/sarvex/demo/mug.svg"
        Product.objects.filter(merchant=acme.id).update(image_url=picture)
        acme.order_action(order_id, "ship", {"carrier": "UPS", "tracking_number": "1Z999AA101"})

        manager.go(f"/orders/{order_id}")

        assert manager.page.locator("main .card:visible").count() == 5
        assert len(manager.words) <= 120, " ".join(manager.words)
        assert manager.words.count("14.94") == 2
        assert manager.page.locator("main a.button").all_inner_texts() == ["Refund"]
        assert manager.page.locator(".product-picture").evaluate("img => img.decode()") is None
        manager.examine()
        manager.page.get_by_text("More actions").click()
        manager.examine()
        manager.page.keyboard.press("Escape")
        assert "Print receipt" not in manager.text

    def test_works_by_keyboard_on_a_phone_without_javascript(
        self, acme: Shop, visit: Visit
    ) -> None:
        order_id, phone = buy_items(acme, MUG=1), visit(size=PHONE, scripts=False)
        acme.order_action(order_id, "ship")
        phone.act_as(member_of(acme, "manager"))
        phone.go(f"/orders/{order_id}")

        phone.fill("Comment", "Leave it with the neighbour")
        phone.press("Add comment")
        phone.page.locator(".comment", has_text="Leave it with the neighbour").wait_for()
        phone.page.get_by_role("link", name="Refund", exact=True).focus()
        for key in ("Tab", "Enter", "Tab"):
            phone.page.keyboard.press(key)
        box = phone.page.locator(":focus").bounding_box()
        phone.page.keyboard.press("Enter")

        assert box is not None
        assert 0 <= box["x"] <= PHONE["width"] - box["width"]
        phone.page.wait_for_url("**/restock*")


@pytest.mark.extended
class TestAnId:
    def test_is_copied_by_a_button(self, acme: Shop, order: SampleOrder, visit: Visit) -> None:
        visitor = visit()
        visitor.page.context.grant_permissions(["clipboard-read", "clipboard-write"])
        visitor.act_as(member_of(acme, "viewer"))
        visitor.go(f"/orders/{order.id}")
        technical = (order.id, order.checkout, order.key, order.payment)
        assert not any(text in visitor.text for text in technical)

        visitor.page.get_by_text("IDs", exact=True).click()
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

        visitor.page.get_by_text("IDs", exact=True).click()
        element = visitor.page.get_by_text(order.checkout, exact=True).first

        assert visitor.page.get_by_role("button", name="Copy the checkout id").count() == 0
        assert element.evaluate("element => getComputedStyle(element).userSelect") == "all"
