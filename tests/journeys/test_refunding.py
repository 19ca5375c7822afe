"""The refund form in a browser. Double clicks, retries and the Back button refund only once."""

from __future__ import annotations

import re

import pytest

from orders.sandbox.client import SandboxControl
from tests.journeys.browser import DESKTOP, PHONE, Visitor
from tests.journeys.conftest import Visit
from tests.journeys.double_click import double_click_refund
from tests.journeys.goods import SampleOrder
from tests.orders.admin.conftest import set_support_limit
from tests.orders.api.intents import make_intent
from tests.support.buyers.order_requests import requested
from tests.support.shops import bookshop
from tests.support.shops.shop import Shop
from tests.support.shops.users import member_of, staff_of

REFUNDS = "/v1/refunds"


def refunds(stripe: SandboxControl, shop: Shop) -> int:
    """Return how many refunds the provider made."""
    return stripe.summary(shop.account).refunds


def fill_in_refund(visitor: Visitor, order: SampleOrder, amount: str) -> None:
    visitor.go(f"/orders/{order.id}/refund")
    visitor.fill("Extra amount in USD", amount)
    visitor.fill("Reason (optional)", "Sleeve torn")


class TestRefunding:
    def test_shows_the_total_and_its_tax_while_the_user_types(
        self, acme: Shop, stripe: SandboxControl, manager: Visitor
    ) -> None:
        manager.go(f"/orders/{bookshop.buy(acme, ships=True)}/refund")

        manager.page.get_by_role("group", name="Book").get_by_label("Money off").fill("5")

        manager.see("comes to 5.00 EUR, including 0.33 EUR of tax")
        manager.examine()
        assert refunds(stripe, acme) == 0
        manager.press("Refund 5.00 EUR")
        manager.see("5.00 EUR refunded.")

    @pytest.mark.extended
    @pytest.mark.parametrize("size", [DESKTOP, PHONE], ids=["desktop", "phone"])
    def test_forms_for_money_and_goods_are_accessible(self, acme, stripe, visit, size):
        order_id, manager = bookshop.buy(acme, ships=True), visit(size=size)
        manager.act_as(member_of(acme, "manager"))
        requested(acme, order_id, 0, 1)
        owed = acme.bought("pm_card_pendingRefund")
        stripe.end_refund(acme.order_action(owed, "refund").json()["reference"], "failed")
        acme.post_events(stripe)
        forms = ("refund", "paid-another-way", "restock", "parcels/1/resend")

        for path in (*(f"{order_id}/{form}" for form in forms), f"{owed}/waive-refund"):
            manager.go(f"/orders/{path}")

            assert manager.page.locator("input[name=intent]").count() == 1, path
            manager.examine()
            manager.show(f"form-{path.rpartition('/')[2]}")

    @pytest.mark.extended
    def test_full_refund_takes_three_keystrokes(
        self, acme: Shop, order: SampleOrder, stripe: SandboxControl, manager: Visitor
    ) -> None:
        manager.go(f"/orders/{order.id}")
        manager.page.get_by_text("More actions").press("Enter")
        manager.page.get_by_role("link", name="Cancel order", exact=True).focus()

        manager.page.keyboard.press("Enter")
        manager.page.wait_for_url("**/cancel-order?intent=*")
        # A browser applies autofocus when it first draws a page, which may be after it has loaded.
        manager.page.locator("form:focus").wait_for()
        manager.page.keyboard.press("Tab")
        manager.page.keyboard.press("Enter")

        manager.see("35.00 USD refunded.")
        assert refunds(stripe, acme) == 1

    def test_opens_at_the_extra_payment_of_a_double_charge(self, acme, stripe, visit):
        order_id, manager = bookshop.buy(acme), visit(size=PHONE)
        extra = make_intent(stripe, acme, acme.operations()[0]["id"])
        acme.post_events(stripe)
        manager.act_as(member_of(acme, "manager"))

        manager.go(f"/orders/{order_id}/refund-all")

        assert extra in manager.page.locator(".notice:focus").inner_text()
        manager.examine()

    def test_within_the_support_limit_takes_one_press(
        self, acme: Shop, order: SampleOrder, stripe: SandboxControl, visitor: Visitor
    ) -> None:
        set_support_limit(acme, 2500)
        visitor.act_as(staff_of("support"))
        visitor.go(f"/admin/purchases/{order.id}/refund/")
        for typed, label in (
            ("25", "Refund 25.00 USD"),
            ("25,01", "Ask finance to refund 25.01 USD"),
        ):
            visitor.fill("Extra amount in USD", typed)
            visitor.page.get_by_role("button", name=label, exact=True).wait_for()
        visitor.fill("Extra amount in USD", "20.00")
        visitor.fill("Reason", "Late")
        visitor.show("refund-within-limit")

        visitor.press("Refund 20.00 USD")

        visitor.see("20.00 USD refunded.")
        assert refunds(stripe, acme) == 1

    def test_double_click_refunds_once(
        self, acme: Shop, order: SampleOrder, stripe: SandboxControl, manager: Visitor
    ) -> None:
        fill_in_refund(manager, order, "12.50")
        manager.examine()
        form = manager.page.url

        sent = double_click_refund(manager, "Refund 12.50 USD", stripe, acme)
        manager.see("Timeline")

        assert sent == [form, form]
        assert refunds(stripe, acme) == 1
        manager.see("12.50 USD refunded.")
        [operation] = acme.operations(order_id=order.id, status="succeeded")[:1]
        assert (operation["type"], operation["amount"]) == ("refund", 1250)

    def test_changed_amount_needs_confirmation_without_javascript(
        self, acme: Shop, order: SampleOrder, stripe: SandboxControl, visit: Visit
    ) -> None:
        visitor = visit(scripts=False)
        visitor.act_as(member_of(acme, "manager"))
        fill_in_refund(visitor, order, "12.50")

        visitor.press("Calculate refund")
        visitor.see("Not done yet.")
        assert refunds(stripe, acme) == 0
        visitor.press("Refund 12.50 USD")

        visitor.see("12.50 USD refunded.")
        assert refunds(stripe, acme) == 1

    def test_back_button_does_not_allow_resubmission(
        self, acme: Shop, order: SampleOrder, stripe: SandboxControl, manager: Visitor
    ) -> None:
        fill_in_refund(manager, order, "12.50")
        manager.press("Refund 12.50 USD")
        manager.see("12.50 USD refunded.")
        manager.page.go_back()
        manager.see("This form was already submitted.")
        assert manager.page.locator("main button").count() == 0
        assert refunds(stripe, acme) == 1

    @pytest.mark.extended
    def test_reports_an_unknown_outcome(
        self, acme: Shop, order: SampleOrder, stripe: SandboxControl, manager: Visitor
    ) -> None:
        fill_in_refund(manager, order, "35.00")
        stripe.fault("drop_after", account=acme.account, method="POST", path=REFUNDS)
        manager.press("Refund 35.00 USD")
        manager.see("35.00 USD may have been refunded; it is being checked.")
        assert not re.search("failed|declined|refused", manager.text)
        manager.page.go_back()
        manager.see("its outcome is being checked")
        assert refunds(stripe, acme) == 1

    @pytest.mark.extended
    def test_unsent_refund_can_be_retried(
        self, acme: Shop, order: SampleOrder, stripe: SandboxControl, manager: Visitor
    ) -> None:
        fill_in_refund(manager, order, "35.00")
        stripe.fault("rate_limited", account=acme.account, method="POST", path=REFUNDS)
        manager.press("Refund 35.00 USD")
        manager.see("no money moved")
        manager.examine()
        manager.press("Refund 35.00 USD")
        manager.see("35.00 USD refunded.")
        assert refunds(stripe, acme) == 1

    def test_rejects_a_stale_form_after_another_refund(
        self, acme: Shop, order: SampleOrder, stripe: SandboxControl, manager: Visitor, visit: Visit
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

    @pytest.mark.extended
    def test_rejects_invalid_amounts(self, order: SampleOrder, manager: Visitor) -> None:
        manager.go(f"/orders/{order.id}/refund")
        for text in ("-5", "1e1", "十"):
            manager.fill("Extra amount in USD", text)
            with manager.page.expect_navigation():
                manager.page.locator("main form button").click()
            field = manager.page.get_by_label("Extra amount in USD")
            manager.page.locator("main .errorlist").wait_for()
            assert field.get_attribute("aria-invalid") == "true"
            assert field.input_value() == text
