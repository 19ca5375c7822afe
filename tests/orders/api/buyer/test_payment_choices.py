"""The page offers one "Card", and providers' forms follow the buyer's language."""

import re

import pytest
import requests

from orders.api.protocols import caches
from orders.handlers.adyen.card_form import AdyenCardForm
from orders.handlers.payment_forms import FormUnavailable
from orders.models import AgentSettings
from tests.support.buyers.budgets import stocked
from tests.support.buyers.buyer import Tab
from tests.support.providers.modes import go_live
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import open_shop
from tests.support.spending.mandates import new_mandate

pytestmark = pytest.mark.slow


@pytest.fixture
def shop(stripe):
    return stocked(open_shop("acme", handlers=("stripe", "adyen", "braintree", "paypal")))


def prefer(shop, handler):
    AgentSettings.objects.filter(merchant_id=shop.id).update(card_handler=handler)
    caches.clear_all()


def shown(tab, method=""):
    return re.search(r'data-handler="(\w+)"', tab.go(f"{tab.link}?method={method}"))[1]


def labels(tab):
    return re.findall(r'href="\?method=\w+"[^>]*>(.*?)<', tab.text)


@pytest.mark.extended
def test_the_preferred_provider_comes_first_if_it_can_take_the_purchase(shop):
    tab = Tab(shop, shop.checkout())
    for preferred, expected in (("", "stripe"), ("removed", "stripe"), ("adyen", "adyen")):
        prefer(shop, preferred)
        assert shown(tab) == expected
    assert labels(tab) == ["Card (Adyen)", "Card (Stripe)", "Card (Braintree)", "PayPal"]
    assert shown(tab, "braintree") == "braintree"

    new_mandate(shop, max_total=100, enforce=True)

    assert shown(tab) == "stripe"


def test_a_live_shop_has_one_card_and_falls_back_during_an_outage(shop, monkeypatch):
    def unavailable(*_):
        raise FormUnavailable

    for handler in ("adyen", "braintree", "paypal"):
        go_live(shop, handler)
    keys = {"adyen": {"publishable_key": "live_" + "a" * 32}}
    AgentSettings.objects.filter(merchant_id=shop.id).update(payment=keys)
    prefer(shop, "adyen")
    tab, token = Tab(shop, shop.checkout()), shop.provider("braintree").token(3500, "usd")

    assert (shown(tab, "braintree"), labels(tab)) == ("adyen", ["Card", "PayPal"])
    assert "was not sent" in tab.pay(token, handler="braintree")["error"]
    with monkeypatch.context() as outage:
        outage.setattr(AdyenCardForm, "fields", unavailable)
        assert (shown(tab), labels(tab)) == ("braintree", ["Card", "PayPal"])
    tab.pay(token)

    assert [operation["handler"] for operation in shop.operations()] == ["braintree"]


def test_forms_and_simulated_pages_use_the_checkouts_language(shop):
    tab = Tab(shop, shop.checkout(locale="de-AT"))
    for handler, texts in {
        "adyen": ('"locale": "de-DE"', '"name": "Deutschland"', "Rechnungsadresse"),
        "braintree": ('"label": "Kartennummer"',),
        "stripe": ('"locale": "de"', "Wird verarbeitet"),
        "paypal": (),
    }.items():
        shown(tab, handler)
        assert [text for text in texts if text not in tab.text] == []
    paypal = tab.pay()["url"]
    shown(tab, "stripe")
    bank = tab.send("GET", tab.pay(tab.card("challenge"))["url"]).headers["Location"]

    assert "Zahlen Sie <strong>35,00" in requests.get(paypal, timeout=TEST_TIMEOUT).text
    assert "Zahlung: pi_" in requests.get(bank, timeout=TEST_TIMEOUT).text
