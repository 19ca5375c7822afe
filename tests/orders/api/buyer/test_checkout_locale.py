"""A checkout's locale, from the API to the payment page."""

import pytest

from orders.api.buyer.payment.delivery import AddressForm
from orders.base.locales import active_locale, use_locale
from orders.mails.write import buyer_language
from orders.models import Buyer, CheckoutSession, Merchant, Order
from tests.protocols.acp import Acp
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.buyers.buyer import ADDRESS, Tab, add_public_keys
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_product, change_cart, create_cart, open_cart

pytestmark = pytest.mark.slow


@pytest.fixture
def shop(acme):
    add_product(acme)
    add_public_keys(acme)
    return acme


def stored(checkout_id):
    return CheckoutSession.objects.values_list("locale", "version").get(id=checkout_id)


@pytest.mark.extended
def test_rest_and_acp_keep_a_language_and_accept_any_other_text(shop):
    for tag, locale in (("de_at", "de-AT"), ("ja-JP", "ja"), ("?" * 99, ""), ("", "")):
        key, acp = new_key(), Acp(shop).create(locale=tag).json()
        cart = create_cart(shop, locale=tag, key=key)

        assert create_cart(shop, locale=tag, key=key).content == cart.content
        assert cart.json().get("locale", "") == locale
        assert stored(shop.checkout(locale=tag))[0] == stored(acp["id"])[0] == locale


def test_changing_the_locale_keeps_the_version(shop):
    cart = open_cart(shop, locale="de")

    for changes, locale in (({}, "de"), ({"locale": "fr"}, "fr"), ({"locale": None}, "")):
        change_cart(shop, cart, **changes)

        assert stored(cart) == (locale, 1)


@pytest.mark.extended
@pytest.mark.parametrize(
    ("checkout", "browser", "locale", "declined"),
    [
        ("de", "fr", "de", "abgelehnt"),
        ("ja", "fr-BE", "fr-BE", "refusée"),
        ("", "ja", "en", "declined"),
        ("pl-PL", "", "en", "declined"),
        ("", "*", "nl", "geweigerd"),
    ],
)
def test_paying_stores_the_pages_locale(shop, checkout, browser, locale, declined):
    Merchant.objects.filter(id=shop.id).update(locale="nl")
    cart = open_cart(shop, shipping_address=ADDRESS, locale=checkout)
    tab = Tab(shop, cart)
    tab.client.defaults["HTTP_ACCEPT_LANGUAGE"] = browser

    assert declined in tab.pay(tab.card("decline"))["error"]
    assert declined in tab.go(tab.link)
    assert not tab.pay(tab.card())["error"]

    assert stored(cart) == (locale, 1)


def test_the_address_form_follows_the_language():
    with use_locale("de"):
        form = str(AddressForm({"country": "DE", "postal_code": "1"}))

    assert form.index("Oman") < form.index("Österreich") < form.index("Pakistan")
    for text in ("Vor- und Nachname", "Prüfen Sie Ihre Postleitzahl", "Dieses Feld", "Hausnummer"):
        assert text in form


@pytest.mark.extended
def test_an_untranslated_locale_leaves_the_accounts_language_to_its_emails(acme):
    assistant = Assistant.of(stocked(acme))
    assistant.grant()
    Buyer.objects.filter(id=assistant.connection.buyer_id).update(locale="de")

    order = assistant.pay_saved(assistant.cart(locale="pl-PL"))

    with buyer_language(Order.objects.get(id=order["order_id"])):
        assert active_locale() == "de"
