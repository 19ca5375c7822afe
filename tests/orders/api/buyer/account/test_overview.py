"""A buyer sees what their assistants have spent, and stops them."""

import re
from datetime import timedelta

import pytest
from django.db.models import F
from django.utils import timezone

from orders.api import authentication
from orders.api.buyer.account import order_list, sessions
from orders.api.mcp.budgets import PAY
from orders.models import Consent, Mandate, Operation, ProviderCredential
from orders.payments.look_up import look_up
from tests.orders.mails.test_budget_notices import manually_captured_cart
from tests.support.buyers.budgets import Assistant, sync_consents
from tests.support.buyers.buyer_accounts import a_buyer, sign_in
from tests.support.buyers.sign_in import BuyerBrowser

pytestmark = pytest.mark.slow


def account_of(assistant):
    browser = BuyerBrowser(assistant.shop)
    sign_in(browser.client, assistant.connection.buyer)
    browser.go(browser.home)
    return browser


def double_click(browser, button, **fields):
    page = browser.response
    browser.submit(button, **fields)
    browser.response = page
    return browser.submit(button, **fields)


def link_to(browser, text):
    return re.search(f'href="([^"#]*)[^"]*">{text}', browser.response.text)[1]


def error_of(result):
    return result.get("error", {}).get("code")


@pytest.mark.sample("True")
@pytest.mark.parametrize("livemode", [False, True, None])
def test_the_page_the_advice_and_the_charge_agree_on_a_saved_methods_mode(assistant, livemode):
    Consent.objects.filter(id=assistant.grant().id).update(livemode=livemode)
    cart = assistant.cart()

    is_shown = "cannot use this method" not in account_of(assistant).response.text
    is_advised = PAY in assistant.call("get_checkout", checkout_id=cart)["next_step"]
    is_paid = "order_id" in assistant.pay_saved(cart)

    assert is_shown == is_advised == is_paid == (livemode is False)


def test_a_budget_is_unavailable_while_its_provider_is_disabled(acme, assistant):
    assistant.grant()

    for is_disabled in (True, False):
        ProviderCredential.objects.filter(merchant=acme.id).update(is_disabled=is_disabled)
        assert ("Unavailable" in account_of(assistant).text) == is_disabled


class TestTheAccountPage:
    def test_shows_the_budget_and_the_orders(self, acme, assistant, monkeypatch):
        monkeypatch.setattr(order_list, "PAGE_SIZE", 1)
        assistant.grant("100")
        assistant.pay_saved(assistant.new_cart(3))
        order_id = assistant.pay_saved(assistant.cart(2))["order_id"]
        acme.order_action(order_id, "refund", {})
        ada = BuyerBrowser(acme)
        assert "Sign in to Acme" in ada.go(ada.home)

        page = ada.sign_in()

        for text in (
            "Helper assistant.example",
            "55.00 USD left of 100.00 USD a month Active",
            "Spent this month 45.00 USD",
            "Visa ending in 4242",
            "Ada Buyer, 1 Main Street",
            "2 × The mug 30.00 USD",
            "Order refunded",
        ):
            assert text in page
        assert "3 × The novelty" not in page
        assert "2 × The mug" not in ada.go(link_to(ada, "Older orders"))
        assert "Your order" in ada.go(link_to(ada, "3 × The novelty"))
        assert link_to(ada, "Manage your assistants") == ada.home
        assert "2 × The mug" in ada.go(f"{ada.home}?after=nonsense")

    def test_lowers_pauses_resumes_removes_and_disconnects(self, assistant):
        budget = assistant.grant("2000").mandate
        ada = account_of(assistant)

        for value in ("", "abc", "-5", "0", "2000.01", "10 EUR", "1.2345"):
            assert "The limit was not changed" in ada.submit("Lower limit", limit=value)
            assert f'value="{value}" aria-invalid' in ada.response.text
        assert "of 1,234.50 USD" in double_click(ada, "Lower limit", limit=" $1.234,5 ")
        assert "of 999.50 USD" in ada.submit("Lower limit", limit="９９９．５")

        assert "Paused" in double_click(ada, "Pause budget")
        assert error_of(assistant.pay_saved(assistant.cart())) == "mandate_suspended"
        paused = ada.response
        assert "Active" in double_click(ada, "Resume budget")
        assert assistant.pay_saved(assistant.cart())["status"] == "completed"

        page = double_click(ada, "Remove")
        assert "It has no budget" in page
        assert "A payment of 30.00 USD started before the budget was stopped" in page
        assert "Visa ending in 4242 is no longer used" in page
        sync_consents()
        ada.response = paused
        assert "already ended" in ada.submit("Resume budget")
        assert "4242" not in ada.text
        assert Mandate.objects.get(id=budget.id).status == "revoked"

        page = double_click(ada, "Disconnect")
        assert "Disconnected" in page
        assert "30.00 USD in total" in page
        assert "2 × The mug" in page
        authentication.clear_cache()  # a process trusts a token for five seconds
        assert assistant.send("list_orders").status == 401

    def test_reports_payments_started_before_a_disconnect(self, acme, assistant, stripe):
        assistant.grant()
        assistant.pay_saved(manually_captured_cart(assistant))
        fault = stripe.fault("drop_after", account=acme.account, method="POST", times=None)
        assistant.pay_saved(unknown := assistant.cart(2))
        stripe.clear_faults(fault)
        ada = account_of(assistant)
        assert "55.00 USD left" in ada.text
        assert "Held 45.00 USD" in ada.text

        page = ada.submit("Disconnect")

        assert "A payment of 30.00 USD was already under way, and may still go through" in page
        assert "15.00 USD is reserved for an earlier order" in page
        look_up(Operation.objects.get(checkout=unknown).id, actor="system:test", now=timezone.now())
        assert "30.00 USD started before the budget was stopped, and went" in ada.go(ada.home)

    def test_shows_pending_and_failed_attempts_to_save_a_method(self, acme, assistant):
        assistant.buyer_pays(assistant.cart(), "decline", budget="70")
        assert "70.00" not in account_of(assistant).text

        assistant.buyer_pays(assistant.cart(), budget="80")
        assert "not saved yet. The budget of 80.00 USD" in account_of(assistant).text

        consents = Consent.objects.filter(connection=assistant.connection)
        consents.update(ended_at=F("given_at") + timedelta(days=3), next_sync_at=None)
        assert "80.00 USD a month did not start" in account_of(assistant).text

        assistant.grant("90")
        consents.update(payment_method={"type": "paypal"})
        page = account_of(assistant).text
        assert "80.00" not in page
        assert "Payment method PayPal" in page

    @pytest.mark.fast
    def test_signs_out_every_browser(self, assistant):
        ada, phone = account_of(assistant), account_of(assistant)

        assert "Email me a code" in double_click(ada, "Sign out")

        assert "Nothing was changed" in phone.submit("Disconnect")
        assert assistant.send("list_orders").status == 200


class TestABuyer:
    def test_sees_and_changes_only_their_own(self, acme, assistant):
        budget = assistant.grant().mandate
        own = {"assistant": assistant.connection.id, "budget": budget.id}
        bo = account_of(Assistant.of(acme, "bo@example.com", name="<b>Other</b>"))
        assert "<b>Other</b>" in bo.text
        assert "Helper" not in bo.text
        assert "mug" not in bo.text

        for action in ("lower", "pause", "resume", "remove", "disconnect"):
            bo.submit("Disconnect", action=action, limit="1", **own)
            assert bo.status == 404
        for fields in ({"budget": budget.id}, {"budget": "\0"}, {"assistant": "\0"}, {}):
            bo.submit("Disconnect", action="remove", **fields)
            assert bo.status == 404
        ada = account_of(assistant)
        ada.submit("Remove", form_token=sessions.form_token(a_buyer(acme, "bo@example.com")))
        assert ada.status == 403
        ada.submit("Remove", headers={"Sec-Fetch-Site": "cross-site"})

        assert ada.status == 403
        assert "100.00 USD a month Active" in ada.go(ada.home)

    def test_session_is_not_valid_elsewhere(self, acme, rival, assistant):
        Assistant.of(rival)
        ada, cookie = account_of(assistant), sessions.cookie_value(assistant.connection.buyer)
        for name in (sessions.cookie_name(rival.id), "sessionid"):
            ada.client.cookies[name] = cookie

        for path in ("/orders/", "/orders/settings", "/admin/", f"/account/{rival.id}"):
            assert re.search("sign-in|login", ada.client.get(path)["Location"])
