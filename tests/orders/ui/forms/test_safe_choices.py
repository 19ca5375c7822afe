"""A form that is sent as it opened, as a browser sends it, does the safe thing."""

import re
from html import unescape

import pytest

from orders.models import Merchant, Order, Product, RefundRequest
from tests.orders.api.intents import make_intent
from tests.orders.fulfilment.test_goods_in_and_out import replace
from tests.orders.ui.conftest import in_both_uis
from tests.orders.ui.forms.test_long_orders import Forms
from tests.orders.ui.purchases.test_purchase_page import primary
from tests.support.buyers.order_requests import requested
from tests.support.shops.bookshop import MUG, buy, line, sold
from tests.support.shops.users import Form, member_of, staff_of

SHIPPED = {"BOOK": 1, "MUG": 1, "TEE-M": 1}


@pytest.fixture
def manager(acme):
    return member_of(acme, "manager")


def opened(user, path, **typed):
    """Return the page's form with its ticked boxes. Typing "" clears one."""
    [fields] = (fields for _, fields in Forms(user.see(path)).forms if "intent" in fields)
    return Form(user, path, fields | typed)


def confirm(form):
    """Press the button, and again if the page shows a summary first. Return both pages."""
    first = form.send().text
    if "Not done yet." not in first:
        return "", unescape(first)
    [form.fields] = (fields for _, fields in Forms(first).forms if "intent" in fields)
    return unescape(first), unescape(form.send().text)


def half_shipped(shop):
    """Ship one of three mugs."""
    order_id = buy(shop, mugs=3)
    assert shop.order_action(order_id, "ship", {"line_items": line(MUG)}).status == 200
    return order_id


class TestRestock:
    @pytest.mark.extended
    @pytest.mark.parametrize(
        ("boxes", "restocked"),
        [
            ({}, 2),
            ({"restock": ""}, 0),
            ({"restock_returned": "on"}, 3),
            ({"restock": "", "restock_returned": "on"}, 1),
        ],
    )
    def test_follows_each_box(self, acme, manager, boxes, restocked):
        path = f"/orders/{half_shipped(acme)}/refund"

        summary, page = confirm(opened(manager, path, unshipped_1="2", returned_1="1", **boxes))

        assert "27.30 EUR refunded" in page
        assert sold(acme).get("MUG", 0) == 3 - restocked
        assert (f"restocks {restocked} × Mug." if restocked else "Nothing is restocked.") in summary

    def test_keeps_the_choice_until_finance_approves(self, acme):
        order_id = half_shipped(acme)
        typed = {"unshipped_1": "2", "returned_1": "1", "restock": "", "restock_returned": "on"}
        path = f"/admin/purchases/{order_id}/refund/"
        confirm(opened(staff_of("support"), path, reason="Chipped", **typed))

        request = RefundRequest.objects.get(order=order_id)
        staff_of("finance").do(f"/admin/orders/refundrequest/{request.id}/approve/")

        assert sold(acme)["MUG"] == 2

    @pytest.mark.extended
    @pytest.mark.parametrize(
        ("form", "typed"),
        [
            ("refund-all", {}),
            ("refund", {"extra": "62.90"}),
            ("paid-another-way", {"extra": "62.90", "note": "Cash", "says": ""}),
        ],
    )
    def test_of_everything_leaves_out_shipped_units(self, acme, manager, form, typed):
        _, page = confirm(opened(manager, f"/orders/{half_shipped(acme)}/{form}", **typed))

        assert re.search("62.90 EUR (refunded|marked)", page)
        assert sold(acme) == {"MUG": 1}

    @pytest.mark.extended
    def test_is_ticked_when_money_is_assigned(self, acme, manager):
        order_id = buy(acme)
        acme.order_action(order_id, "refund", {"amount": 910})

        confirm(opened(manager, f"/orders/{order_id}/assign", unshipped_1="1"))

        assert "MUG" not in sold(acme)

    @pytest.mark.extended("-False-2")
    @pytest.mark.parametrize(
        ("box", "came_back", "missing"), [("on", False, 1), ("", False, 2), ("on", True, 1)]
    )
    def test_is_obeyed_when_a_return_is_accepted_without_a_refund(
        self, acme, manager, box, came_back, missing
    ):
        order_id = buy(acme, ships=True)
        replace(acme, order_id, line(MUG), restock=came_back)
        path = f"/orders/{order_id}/requests/{requested(acme, order_id, 0, 1)['id']}/accept"

        summary, page = confirm(opened(manager, path, returned_1="", restock_returned=box))

        assert "The return is accepted." in page
        assert (sold(acme)["MUG"], acme.order(order_id)["amount_refunded"]) == (missing, 0)
        assert ("It restocks 1 × MUG." in summary) == bool(box and not came_back)

    @pytest.mark.extended
    def test_stays_cleared_after_an_error(self, acme, manager):
        order_id = buy(acme)
        form = opened(manager, f"/orders/{order_id}/refund", unshipped_1="1", says="")
        assert form.fields.pop("restock") == "on"
        acme.order_action(order_id, "refund", {"amount": 100})

        page = form.send()

        assert page.status_code == 409
        assert not any("restock" in fields for _, fields in Forms(page.text).forms)


class TestSendingAgain:
    def test_selects_nothing(self, acme, manager):
        order_id = buy(acme, ships=True)
        requested(acme, order_id, 0, 1)

        _, page = confirm(opened(manager, f"/orders/{order_id}/parcels/1/resend"))

        assert "Choose at least one item" in page
        assert "asked to return 1 × Mug" in page
        assert sold(acme) == SHIPPED

    @pytest.mark.extended
    def test_shows_a_summary_first(self, acme, manager):
        path = f"/orders/{buy(acme, ships=True)}/parcels/1/resend"

        summary, _ = confirm(opened(manager, path, quantity_1="1", quantity_2="1", sku_2="TEE-L"))

        assert "This sends 1 × Mug, 1 × Tee-L. It restocks 1 × TEE-M." in summary
        assert sold(acme) == {"BOOK": 1, "MUG": 2, "TEE-L": 1}

    def test_asks_before_it_takes_stock_below_zero(self, acme, manager):
        path = f"/orders/{buy(acme, ships=True)}/parcels/1/resend"
        form = opened(manager, path, quantity_2="1", sku_2="TEE-L")
        Product.objects.filter(merchant=acme.id, sku="TEE-L").update(stock=0)

        summary, page = confirm(form)

        assert all("The stock of TEE-L would go to -1." in each for each in (summary, page))
        assert "Tee-L (TEE-L, 0 in stock)" in page
        assert 'value="Send 1 item"' in page
        assert sold(acme) == SHIPPED | {"TEE-L": 10}
        form.fields["despite_stock"] = "on"
        assert "The replacement is shipped" in form.send().text
        assert sold(acme) == {"BOOK": 1, "MUG": 1, "TEE-L": 11}

    @pytest.mark.extended
    def test_counts_the_unit_that_came_back(self, acme, manager):
        path = f"/orders/{buy(acme, ships=True)}/parcels/1/resend"
        Product.objects.filter(merchant=acme.id, sku="MUG").update(stock=0)

        _, page = confirm(opened(manager, path, quantity_1="1", restock="on"))

        assert "The replacement is shipped" in page


class TestAnOrderThatWasChargedTwice:
    @pytest.mark.extended
    @in_both_uis
    def test_leads_to_the_extra_payment(self, acme, stripe, ui_user):
        order_id, user = buy(acme), ui_user.session
        extra = make_intent(stripe, acme, acme.operations()[0]["id"])
        acme.post_events(stripe)

        for path in ("refund", "refund-all", "cancel-order", "paid-another-way"):
            page = user.see(ui_user.path(order_id, path))
            assert f"The extra payment is {extra}" in page
            assert f'/payments/{extra}"' in page
        page = user.see(ui_user.path(order_id, "refund").replace("/refund", ""))
        assert primary(page) == ["Refund the extra payment in Stripe"]
        assert f"The extra payment is {extra}" in page

    @pytest.mark.extended
    def test_returns_its_own_payment_only_on_purpose(self, acme, stripe, manager):
        order_id = buy(acme)
        make_intent(stripe, acme, acme.operations()[0]["id"])
        acme.post_events(stripe)
        form = opened(manager, f"/orders/{order_id}/refund-all")

        assert "Refund the extra payment instead" in form.send().text
        assert (acme.order(order_id)["amount_refunded"], sold(acme)) == (0, SHIPPED)
        form.fields["despite_extra_payment"] = "on"
        assert "44.70 EUR refunded" in form.send().text

    def test_keeps_the_last_payment_for_shipped_goods(self, acme, stripe, manager):
        order_id = buy(acme, ships=True)
        make_intent(stripe, acme, acme.operations()[0]["id"])
        own = Order.objects.get(id=order_id).payment_reference
        stripe.dashboard_refund(own, None, account=acme.account)
        acme.post_events(stripe)

        page = manager.see(f"/orders/{order_id}")

        assert (primary(page), "only if the buyer keeps no goods" in page) == ([], True)

    def test_is_ordinary_once_the_extra_payment_is_back(self, acme, stripe, manager):
        order_id = acme.bought(capture="manual")
        extra = make_intent(stripe, acme, acme.operations()[0]["id"])
        acme.post_events(stripe)
        assert f"The extra payment is {extra}" in manager.see(f"/orders/{order_id}/void")

        stripe.dashboard_refund(extra, None, account=acme.account)
        acme.post_events(stripe)

        assert "extra payment" not in manager.see(f"/orders/{order_id}/void")

    @pytest.mark.extended("buyer")
    @pytest.mark.parametrize("same", ["buyer", "number"])
    def test_as_two_orders_leads_to_the_one_that_is_not_needed(self, acme, manager, same):
        Merchant.objects.filter(id=acme.id).update(order_payments="many")
        fields = {"buyer": {"email": "eva@example.com"}}
        if same == "number":
            fields = {"metadata": {"merchant_order_id": "W-7"}}
        first, second = (acme.bought(**fields) for _ in range(2))

        def leads(start, end):
            return f'href="/orders/{end}/refund-all"' in manager.see(f"/orders/{start}/refund")

        assert (leads(first, second), leads(second, first)) == (True, False)
        acme.ship_anyway(second)
        assert (leads(first, second), leads(second, first)) == (False, True)
        acme.ship_anyway(first)
        assert (leads(first, second), leads(second, first)) == (False, False)
