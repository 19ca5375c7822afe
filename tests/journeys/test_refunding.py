"""Money goes back once, whatever the hand does."""

from __future__ import annotations

import re

from orders.sandbox.client import SandboxControl
from tests.journeys.browser import Visitor
from tests.journeys.conftest import Visit
from tests.journeys.double_click import double_click_refund
from tests.journeys.goods import Bought
from tests.orders.admin.conftest import limit
from tests.people import member_of, staff_of
from tests.shop import Shop

REFUNDS = "/v1/refunds"


def refunds(stripe: SandboxControl, shop: Shop) -> int:
    """Return how many refunds the provider made."""
    return stripe.summary(shop.account).refunds


def fill_in_refund(someone: Visitor, order: Bought, amount: str) -> None:
    """Open the form and fill it in."""
    someone.go(f"/orders/{order.id}/refund")
    someone.fill("Amount in USD", amount)
    someone.fill("Reason (optional)", "Sleeve torn")


class TestRefunding:
    """Money goes back once, whatever the hand does."""

    def test_all_that_is_left_takes_three_keys(
        self, acme: Shop, order: Bought, stripe: SandboxControl, manager: Visitor
    ) -> None:
        manager.go(f"/orders/{order.id}")
        manager.page.get_by_role("link", name="Refund", exact=True).focus()

        manager.page.keyboard.press("Enter")
        manager.page.wait_for_url("**/refund?intent=*")
        # A browser applies autofocus when it first draws a page, which may be after it has loaded.
        manager.page.locator("form:focus").wait_for()
        manager.page.keyboard.press("Tab")
        manager.page.keyboard.press("Enter")

        manager.see("35.00 USD refunded.")
        assert refunds(stripe, acme) == 1

    def test_within_the_support_limit_takes_one_press(
        self, acme: Shop, order: Bought, stripe: SandboxControl, visitor: Visitor
    ) -> None:
        limit(acme, 2500)
        visitor.act_as(staff_of("support"))
        visitor.go(f"/admin/purchases/{order.id}/refund/")
        visitor.see("Ask finance to refund 35.00 USD")
        for typed, label in (("25", "Refund 25 USD"), ("25,01", "Ask finance to refund 25,01 USD")):
            visitor.fill("Amount in USD", typed)
            visitor.page.get_by_role("button", name=label, exact=True).wait_for()
        visitor.fill("Amount in USD", "20.00")
        visitor.fill("Reason", "Late")
        visitor.show("refund-within-limit")

        visitor.press("Refund 20.00 USD")

        visitor.see("20.00 USD refunded.")
        assert refunds(stripe, acme) == 1

    def test_by_a_double_click_sends_the_money_back_once(
        self, acme: Shop, order: Bought, stripe: SandboxControl, manager: Visitor
    ) -> None:
        fill_in_refund(manager, order, "12.50")
        manager.examine()
        form = manager.page.url

        sent = double_click_refund(manager, "Refund 12.50 USD", stripe, acme)
        manager.see("Payments and refunds")

        assert sent == [form, form]
        assert refunds(stripe, acme) == 1
        manager.see("12.50 USD refunded.")
        [movement] = acme.operations(order_id=order.id, status="succeeded")[:1]
        assert (movement["type"], movement["amount"]) == ("refund", 1250)

    def test_asks_once_more_where_no_script_keeps_the_button_true(
        self, acme: Shop, order: Bought, stripe: SandboxControl, visit: Visit
    ) -> None:
        someone = visit(scripts=False)
        someone.act_as(member_of(acme, "manager"))
        fill_in_refund(someone, order, "12.50")

        someone.press("Refund 35.00 USD")
        someone.see("Not done yet.")
        assert refunds(stripe, acme) == 0
        someone.press("Refund 12.50 USD")

        someone.see("12.50 USD refunded.")
        assert refunds(stripe, acme) == 1

    def test_offers_nothing_to_who_goes_back(
        self, acme: Shop, order: Bought, stripe: SandboxControl, manager: Visitor
    ) -> None:
        fill_in_refund(manager, order, "12.50")
        manager.press("Refund 12.50 USD")
        manager.see("12.50 USD refunded.")
        manager.page.go_back()
        manager.see("This form was already submitted.")
        assert manager.page.locator("main button").count() == 0
        assert refunds(stripe, acme) == 1

    def test_says_what_is_not_known(
        self, acme: Shop, order: Bought, stripe: SandboxControl, manager: Visitor
    ) -> None:
        fill_in_refund(manager, order, "35.00")
        stripe.fault("drop_after", account=acme.account, method="POST", path=REFUNDS)
        manager.press("Refund 35.00 USD")
        manager.see("35.00 USD may have been refunded; it is being checked.")
        assert not re.search("failed|declined|refused", manager.text)
        manager.page.go_back()
        manager.see("its outcome is being checked")
        assert refunds(stripe, acme) == 1

    def test_can_be_tried_again_when_nothing_was_sent(
        self, acme: Shop, order: Bought, stripe: SandboxControl, manager: Visitor
    ) -> None:
        fill_in_refund(manager, order, "35.00")
        stripe.fault("rate_limited", account=acme.account, method="POST", path=REFUNDS)
        manager.press("Refund 35.00 USD")
        manager.see("no money moved")
        manager.examine()
        manager.press("Refund 35.00 USD")
        manager.see("35.00 USD refunded.")
        assert refunds(stripe, acme) == 1

    def test_tells_who_is_late_that_the_money_has_moved(
        self, acme: Shop, order: Bought, stripe: SandboxControl, manager: Visitor, visit: Visit
    ) -> None:
        colleague = visit()
        colleague.act_as(member_of(acme, "manager"))
        fill_in_refund(manager, order, "10.00")
        fill_in_refund(colleague, order, "10.00")
        manager.press("Refund 10.00 USD")
        manager.see("10.00 USD refunded.")
        colleague.press("Refund 10.00 USD")
        colleague.see("Nothing was refunded by this request.")
        assert refunds(stripe, acme) == 1

    def test_takes_no_odd_amount(self, order: Bought, manager: Visitor) -> None:
        manager.go(f"/orders/{order.id}/refund")
        for text in ("0", "-5", "1e1", "", "٣"):
            manager.fill("Amount in USD", text)
            with manager.page.expect_navigation():
                manager.page.locator("main form button").click()
            field = manager.page.get_by_label("Amount in USD")
            manager.page.locator("main .errorlist").wait_for()
            assert field.get_attribute("aria-invalid") == "true"
            assert field.input_value() == text
