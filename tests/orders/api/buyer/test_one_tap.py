"""A buyer with a budget of 20.00 USD approves larger orders with the saved method."""

import pytest
from django.utils import timezone

from orders.api.buyer.account.sessions import cookie_name, cookie_value, form_token
from orders.buyers.budgets import pause_budget, remove_saved_method
from orders.checkouts.approved_payment import is_approvable
from orders.core.spending import budget_pauses
from orders.erasure.erase_buyer import erase_buyer
from orders.erasure.selection import Selection
from orders.handlers.braintree.form import BraintreeForm
from orders.handlers.payment_forms import PaymentForm
from orders.models import CheckoutSession, Merchant, Order
from orders.reports.evidence_blocks import evidence_blocks
from orders.reports.purchase_evidence import purchase_evidence
from tests.orders.buyers.test_budgets import ELSEWHERE, charges, code_of, look_up_unknown
from tests.support.buyers.budgets import (
    Assistant,
    pay_at_paypal,
    pay_at_stripe,
    stocked,
    sync_consents,
)
from tests.support.buyers.buyer_accounts import a_buyer
from tests.support.database.threads import at_once
from tests.support.shops.shop import open_shop
from tests.support.spending.mandates import new_mandate, set_limits, spent_and_held

pytestmark = pytest.mark.slow


@pytest.fixture
def assistant(acme):
    return Assistant.of(stocked(acme))


@pytest.mark.sample("braintree")
@pytest.mark.parametrize("handler", ["stripe", "adyen", "braintree"])
def test_pays_outside_the_budget_and_records_the_approval(stripe, handler):
    shop = stocked(open_shop("acme", handlers=(handler,)))
    assistant = Assistant.of(shop)
    consent, cart = assistant.grant("20"), assistant.cart()
    if handler == "braintree":
        shop.provider().configure(three_d_secure=False)
    if handler == "adyen":
        shop.provider().configure(skips_cvc=True)
    assert "one tap" in assistant.pay_saved(cart)["next_step"]
    tab = assistant.tab(cart, saved=True)
    assert "can still spend this month. Available: 20.00 USD." in tab.text

    assert tab.pay() == tab.pay() == {"url": tab.link, "error": ""}

    assert charges(shop) == [1500, 3000]
    assert spent_and_held(shop, consent.mandate_id) == (0, 0)
    order = Order.objects.get(checkout=cart)
    evidence = purchase_evidence(order, now=timezone.now())
    assert evidence["consent"]["approval"]["ip_address"] == "127.0.0.1"
    assert "approved this purchase" in str(evidence_blocks(order, evidence))
    assert consent.token not in tab.text + str(evidence["consent"])


def test_needs_the_owners_session_and_the_order_as_shown(assistant):
    consent, cart, shop = assistant.grant("20"), assistant.cart(), assistant.shop
    link, own = assistant.tab(cart, signed_in=False), assistant.tab(cart, saved=True)
    tap, other = {"handler": "saved", "consent": consent.id}, a_buyer(shop, "bo@example.com")

    assert "Sign in to approve" in link.text
    assert not any(text in link.text for text in ("ending in", "Available", consent.id))
    rejected = [link.pay(**tap), link.pay(**tap, form_token=form_token(consent.connection.buyer))]
    link.client.cookies[cookie_name(shop.id)] = cookie_value(other)
    assert "ending in" not in link.go(link.url)
    rejected += [link.pay(**tap, form_token=form_token(other)), own.pay(form_token="guess")]
    assert all("signed in" in result["error"] for result in rejected)
    assert "no longer available" in own.pay(consent="cns_replaced")["error"]
    assistant.call("update_checkout", checkout_id=cart, shipping_address=ELSEWHERE)
    assert "Your order has changed" in own.go(own.pay()["url"])
    assert charges(shop) == [1500]


def test_approves_the_address_only_on_request(assistant):
    assistant.grant("100")
    for mugs, is_ticked in ((2, False), (3, True)):
        cart = assistant.new_cart(mugs, shipping_address=ELSEWHERE)
        assert code_of(assistant.pay_saved(cart)) == "buyer_required"
        tab = assistant.tab(cart, saved=True)
        assert "not approved this address" in tab.text
        assert "Paying approves" not in tab.text
        assert not tab.pay(default_address=False, approve_address=is_ticked)["error"]

    assert not code_of(assistant.pay_saved(assistant.new_cart(4, shipping_address=ELSEWHERE)))


def test_two_taps_and_the_assistant_charge_once(assistant):
    assistant.grant("100")
    cart = assistant.cart()
    first, second = (assistant.tab(cart, saved=True) for _ in range(2))
    assert 'id="why"' not in first.text

    at_once(first.pay, second.pay, lambda: assistant.pay_saved(cart))

    assert charges(assistant.shop) == [1500, 3000]


def test_follows_the_budget_until_the_charge_is_accepted(assistant, monkeypatch):
    consent, cart, now = assistant.grant("100"), assistant.cart(), timezone.now()
    budget = (assistant.connection.id, consent.mandate_id)
    set_limits(assistant.shop, consent.mandate_id, max_per_purchase=1000)
    assert "one purchase. Available: 10.00 USD" in assistant.tab(cart).text
    pause_budget(*budget, now=now)
    tab, merchant = assistant.tab(cart, saved=True), consent.mandate.merchant
    assert "budget is paused" in tab.text
    consent.livemode = True
    assert not is_approvable(consent, merchant)
    consent.livemode = False
    for pause in (budget_pauses.RESTORE, budget_pauses.DISPUTE_FOR_MERCHANT):
        consent.mandate.pauses = [budget_pauses.BUYER, pause]
        assert not is_approvable(consent, merchant)

    def revoke_meanwhile(form, method, token):
        remove_saved_method(*budget, now=now)
        return method.token

    monkeypatch.setattr(PaymentForm, "saved_token", revoke_meanwhile)

    assert "no longer available" in tab.pay()["error"]
    assert "budget has ended" in tab.go(tab.url)
    assert charges(assistant.shop) == [1500]


@pytest.mark.extended
def test_keeps_the_method_while_the_outcome_is_unknown(assistant):
    consent, shop = assistant.grant("20"), assistant.shop
    shop.provider().fault("drop_after", kind="charge")
    assistant.tab(assistant.cart(), saved=True).pay()
    remove_saved_method(assistant.connection.id, consent.mandate_id, now=timezone.now())

    sync_consents()
    assert not assistant.connection.consents.get().removed_at
    look_up_unknown(shop)
    sync_consents()

    assert assistant.connection.consents.get().removed_at
    assert len(shop.orders()) == 2


@pytest.mark.extended
def test_asks_for_a_challenge_under_an_enforced_mandate(assistant):
    assistant.grant("20")
    shop, stripe = assistant.shop, assistant.shop.provider()
    enforced = new_mandate(shop, agent=assistant.connection.agent, max_per_month=100, enforce=True)
    tab = assistant.tab(assistant.cart(), saved=True)

    url = tab.pay()["url"]
    [pending] = [payment for payment in stripe.payments() if payment.status == "pending"]
    stripe.sandbox.authenticate(pending.reference)

    assert "Order confirmed" in tab.go(f"{url}/return")
    assert spent_and_held(shop, enforced) == (0, 0)


def test_another_method_pays_after_a_decline(stripe):
    assistant = Assistant.of(stocked(open_shop("acme", handlers=("adyen",))))
    assistant.shop.provider().configure(skips_cvc=True)
    assistant.grant("20", "decline_later")
    cart = assistant.cart()

    assert "insufficient funds" in assistant.tab(cart, saved=True).pay()["error"]
    assert 'data-handler="saved"' in assistant.tab(cart, saved=True).text
    assert not assistant.buyer_pays(cart)["error"]
    assert charges(assistant.shop) == [1500, 3000]


@pytest.mark.extended
def test_a_saved_paypal_account_gets_paypals_button_and_pays_from_the_budget(stripe):
    shop = stocked(open_shop("acme", handlers=("paypal", "stripe")))
    assistant = Assistant.of(shop)
    first = assistant.tab(assistant.new_cart(1))
    first.go(f"{first.url}?method=paypal")
    pay_at_paypal(first, "succeed", budget="20")
    sync_consents()
    consent, cart = assistant.connection.consents.get(), assistant.cart()
    tab = assistant.tab(cart, saved=True)

    assert "Continue to PayPal" in tab.text
    assert "method=saved" not in tab.text
    assert "one tap" not in assistant.tab(cart, signed_in=False).text
    from_old_page = tab.pay(handler="saved", consent=consent.id)
    assert "One-tap approval is unavailable" in tab.go(from_old_page["url"])
    assert not pay_at_paypal(tab, "succeed")["error"]
    assert assistant.pay_saved(assistant.new_cart(1))["status"] == "completed"
    assert charges(shop) == [1500, 1500, 3000]
    assert spent_and_held(shop, consent.mandate_id) == (1500, 0)


def test_braintree_takes_only_the_saved_card_after_3d_secure(stripe):
    assistant = Assistant.of(stocked(open_shop("acme", handlers=("braintree",))))
    assistant.grant("20")
    tab = assistant.tab(assistant.cart(), saved=True)

    assert "not be verified" in tab.pay(assistant.shop.token("succeed"))["error"]
    assert tab.pay()["error"]
    assert charges(assistant.shop) == [1500]
    assert assistant.connection.consents.get().mandate.status == "active"


def test_a_nonce_that_expires_after_its_check_leaves_the_budget_active(stripe, monkeypatch):
    assistant = Assistant.of(stocked(open_shop("acme", handlers=("braintree",))))
    assistant.grant("20")
    monkeypatch.setattr(BraintreeForm, "saved_token", lambda *_: "tokencc_bh_expired")

    assert assistant.tab(assistant.cart(), saved=True).pay()["error"]

    assert assistant.connection.consents.get().mandate.status == "active"


def test_apple_pay_is_confirmed_in_the_wallet_again(assistant):
    consent = assistant.grant("100", "apple_pay")
    cart = assistant.cart(shipping_address=ELSEWHERE)
    tab = assistant.tab(cart, saved=True)

    assert 'data-handler="stripe"' in tab.text
    assert "not approved this address" in tab.text
    assert "one tap" not in assistant.tab(cart, signed_in=False).text
    assert "not sent" in tab.pay(handler="saved", consent=consent.id)["error"]
    assert not pay_at_stripe(tab, "apple_pay")["error"]


def test_a_refund_credits_no_budget_and_an_erasure_ends_the_offer(assistant):
    consent, cart, shop = assistant.grant("40"), assistant.cart(3), assistant.shop
    assistant.pay_saved(assistant.cart())
    assistant.tab(cart, saved=True).pay()
    order, tab = Order.objects.get(checkout=cart), assistant.tab(assistant.cart(4), saved=True)

    assert shop.order_action(order.id, "refund", {}).status == 200
    assert spent_and_held(shop, consent.mandate_id) == (3000, 0)
    selection = Selection(merchant_id=shop.id, email=assistant.connection.buyer.email)
    erase_buyer(selection, force=True, actor="system:test", now=timezone.now())
    tab.pay()

    assert len(shop.provider().payments()) == 3
    assert not purchase_evidence(order, now=timezone.now())["consent"]["approval"]["ip_address"]


@pytest.mark.extended
def test_a_consent_stores_the_words_that_were_shown(assistant):
    cart = assistant.cart()
    CheckoutSession.objects.filter(id=cart).update(locale="de")
    tab = assistant.tab(cart)
    shown = tab.text
    CheckoutSession.objects.filter(id=cart).update(locale="fr")
    Merchant.objects.filter(id=assistant.shop.id).update(name="Renamed")

    pay_at_stripe(tab, "succeed", budget="1.000")

    before, after = assistant.connection.consents.get().wording.split("1.000,00 USD")
    assert before.startswith("Diese Zahlungsmethode")
    assert all(text in shown for text in (before, after, 'value="100,00"'))
