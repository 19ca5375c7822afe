"""The payment page updates in place: it loses no input, and pays only the order that it shows."""

import json
import re
from datetime import timedelta
from urllib.parse import urlsplit

import pytest
from django.utils import timezone
from playwright.sync_api import expect

from orders.api.buyer.account.sessions import cookie_name, cookie_value
from orders.api.buyer.payment.tickets import new_ticket
from orders.api.protocols import caches
from orders.core.buyers.buyer_links import BuyerLink, buyer_url
from orders.models import AgentSettings, Consent, Product
from tests.journeys.browser import PHONE
from tests.journeys.test_paying import CHALLENGED, GOOD, at_bank, charges, enter_card
from tests.journeys.test_paying import buyer as buyer
from tests.protocols.guests import Chat, open_to_guests
from tests.support.buyers.budgets import Assistant, sync_consents
from tests.support.buyers.buyer import EMAIL, add_public_keys
from tests.support.shops.german_shop import add, open_roastery
from tests.support.shops.shop import open_shop
from tests.support.shops.stores import items, open_cart

ORDER, CHANGED = "Order with obligation to pay", "Your order has changed"
BERLIN = {"Full name": "Eva Roth", "Address": "Ring 1", "City": "Berlin", "Postal code": "10115"}
STORED = {"name": "Eva Roth", "line1": "Ring 1", "city": "Berlin", "postal_code": "10115"}
STORED |= {"country": "DE"}


def roastery(buyer, *handlers):
    """Beans cost 15.00 EUR, DHL 4.80 and Express 9.00. The code TEN takes off 10 %."""
    shop = open_roastery(open_shop("acme", handlers=handlers or ("stripe",)))
    add(shop, "shipping-options", name="Express", amount=900, countries=["DE", "AT"])
    add_public_keys(shop)
    links = dict.fromkeys(("terms", "privacy", "withdrawal", "imprint"), "https://acme.example/")
    links["guarantee"] = f"{buyer.url}/static/sarvex/mark.svg"
    AgentSettings.objects.filter(merchant=shop.id).update(links=links)
    Product.objects.filter(merchant=shop.id).update(image_url=f"{buyer.url}/static/sarvex/mark.svg")
    caches.clear_all()
    return shop


def sign_in(buyer, assistant):
    account = assistant.connection.buyer
    cookie = {"name": cookie_name(account.merchant_id), "value": cookie_value(account)}
    buyer.page.context.add_cookies([cookie | {"url": buyer.url}])


def open_page(buyer, checkout_id, assistant=None):
    actor = assistant.connection.actor if assistant else "agent:default"
    if assistant:
        sign_in(buyer, assistant)
    buyer.page.goto(buyer_url(checkout_id, actor=actor, base_url=buyer.url))


def enter_address(buyer, email=EMAIL):
    """The last field keeps the focus."""
    buyer.fill("Email", email)
    buyer.page.select_option("#id_country", "DE")
    for label, value in BERLIN.items():
        buyer.page.locator("#address").get_by_label(label, exact=True).fill(value)


def see_total(buyer, total):
    expect(buyer.page.get_by_role("heading", level=1)).to_contain_text(total)
    expect(buyer.page.locator("#checkout")).not_to_have_attribute("aria-busy", "true")


def apply_code(buyer, code="TEN"):
    buyer.see("Add a discount code").click()
    buyer.fill("Discount code", code)
    buyer.press("Apply")


def card_number(buyer):
    return buyer.page.get_by_role("textbox", name="Card number").input_value()


@pytest.mark.sample("stripe")
@pytest.mark.parametrize("handler", ["stripe", "braintree", "adyen"])
def test_a_code_an_address_a_delivery_and_a_failed_challenge_lose_nothing(buyer, handler):
    shop, page = roastery(buyer, handler), buyer.page
    assistant = Assistant.of(shop)
    open_page(buyer, assistant.create(items(BEANS=2)), assistant)
    ticks = [page.get_by_role("checkbox", name=name) for name in ("budget", "default address")]
    enter_card(buyer, CHALLENGED)
    if handler == "braintree":
        page.get_by_role("textbox", name="Name on card").fill("Eva Roth")
    assert "without asking me" not in buyer.text
    for tick in ticks:
        tick.check()
    buyer.see("without asking me")
    buyer.fill("Monthly limit", "60,00")
    buyer.fill("Full name", "Eva")

    apply_code(buyer)
    see_total(buyer, "27.00")
    assert page.input_value("#id_name") == "Eva"
    enter_address(buyer)
    page.keyboard.press("Tab")
    buyer.press(re.compile("^Express"))
    see_total(buyer, "36.00")
    page.fill("#id_line1", "Ring 12")
    page.fill("#id_name", "Eva Rothe")
    assert card_number(buyer) == CHALLENGED
    buyer.examine()
    buyer.press(ORDER)
    at_bank(buyer, "Fail authentication")
    page.get_by_role("alert").filter(has_text="No money").wait_for()

    assert [tick.is_checked() for tick in ticks] == [True, True]
    assert page.input_value("#budget") == "60,00"
    if handler == "adyen":  # its challenge is a page of its own
        enter_card(buyer, CHALLENGED)
    assert card_number(buyer) == CHALLENGED
    see_total(buyer, "36.00")
    buyer.press(ORDER)
    at_bank(buyer)
    buyer.see("Order confirmed")
    [order] = shop.orders()
    assert charges(shop) == [3600]
    assert order["shipping_address"] == STORED | {"name": "Eva Rothe", "line1": "Ring 12"}
    assert order["buyer"]["name"] == "Eva Rothe"
    assert {consent.max_per_month for consent in Consent.objects.all()} == {6000}


def test_a_guest_pays_on_one_page_of_120_words(buyer):
    shop, page = roastery(buyer), buyer.page
    open_to_guests(shop)
    buyer.go(
        urlsplit(Chat(shop).call("create_checkout", line_items=items(BEANS=1))["buyer_url"]).path
    )
    loads = []
    page.on("load", lambda _: loads.append(page.url))
    enter_card(buyer, GOOD)
    buyer.examine()
    countries = page.locator("#id_country option").all_inner_texts()
    assert countries == ["Choose", "Austria", "Germany"]

    enter_address(buyer)
    assert page.get_by_label("State or region").is_hidden()
    page.keyboard.press("Tab")
    see_total(buyer, "19.80")
    assert len(buyer.words) <= 120, buyer.words
    assert loads == []
    buyer.press(ORDER)

    buyer.see("Order confirmed")
    assert charges(shop) == [1980]


def test_a_press_that_changes_the_total_pays_nothing(buyer):
    shop = roastery(buyer)
    open_page(buyer, open_cart(shop, items(BEANS=1)))
    enter_card(buyer, GOOD)
    enter_address(buyer)

    buyer.page.get_by_role("button", name=ORDER).hover()
    buyer.page.mouse.down()
    see_total(buyer, "19.80")
    buyer.page.get_by_role("button", name=ORDER).hover()
    buyer.page.mouse.up()
    buyer.see(CHANGED)
    assert shop.operations() == []

    buyer.press(ORDER)
    buyer.see("Order confirmed")
    assert charges(shop) == [1980]


def test_an_edit_that_is_not_saved_stops_the_payment(buyer):
    shop, page = roastery(buyer), buyer.page
    open_page(buyer, open_cart(shop, items(BEANS=1), shipping_address=STORED))
    enter_card(buyer, GOOD)
    buyer.fill("Email", EMAIL)
    buyer.see("Change").click()
    buyer.fill("Postal code", "1")

    buyer.press(ORDER)
    buyer.see("Check your postal code")
    page.reload()
    enter_card(buyer, GOOD)
    assert page.input_value("#id_postal_code") == "1"
    page.route(page.url, lambda route: route.fulfill(status=502))
    buyer.fill("Postal code", "10117")
    buyer.press(ORDER)
    buyer.see("Check your connection")
    assert shop.operations() == []

    page.unroute(page.url)
    buyer.press(ORDER)
    buyer.see("Order confirmed")
    assert shop.orders()[0]["shipping_address"]["postal_code"] == "10117"


def test_another_method_and_a_new_price_keep_the_card(buyer):
    shop = roastery(buyer, "stripe", "paypal")
    open_page(buyer, open_cart(shop, items(BEANS=1), shipping_address=STORED))
    enter_card(buyer, GOOD)
    buyer.fill("Email", EMAIL)
    buyer.follow("PayPal")
    buyer.see("You then pay with PayPal")
    buyer.follow("Card or bank")
    buyer.see("Card number")
    Product.objects.filter(merchant=shop.id).update(unit_amount=2000)

    buyer.press(ORDER)
    buyer.see(CHANGED)
    see_total(buyer, "24.80")
    buyer.press(ORDER)

    buyer.see("Order confirmed")
    assert charges(shop) == [2480]


@pytest.mark.extended
def test_a_page_that_has_expired_still_takes_its_address_and_card(buyer):
    shop = roastery(buyer)
    cart = open_cart(shop, items(BEANS=1))
    open_page(buyer, cart)
    enter_card(buyer, GOOD)
    expired = new_ticket(BuyerLink.of(cart, "agent:default"), now=timezone.now() - timedelta(1))
    buyer.page.evaluate(f"history.replaceState(null, '', {json.dumps(expired.path)})")

    enter_address(buyer)
    buyer.page.keyboard.press("Tab")
    see_total(buyer, "19.80")
    buyer.press(ORDER)

    buyer.see("Order confirmed")
    assert charges(shop) == [1980]


@pytest.mark.extended
def test_a_returning_buyer_sees_the_whole_order_and_the_button_on_a_phone(visit, stripe):
    buyer = visit(size=PHONE, locale="fr-FR")
    shop = roastery(buyer)
    assistant = Assistant.of(shop)
    first = assistant.create(items(MUG=1), shipping_address=STORED)
    assistant.buyer_pays(first, budget="20", default_address=True)
    sync_consents()

    open_page(buyer, assistant.create(items(BEANS=2, MUG=2), locale="fr"), assistant)

    expect(buyer.page.locator("#submit-payment")).to_be_enabled()
    buyer.show("buyer-returning")
    for text in ("Beans", "Mug", "52,80", "Ring 1", "Visa"):
        expect(buyer.see(text)).to_be_in_viewport(ratio=1)
    expect(buyer.page.locator("#submit-payment")).to_be_in_viewport(ratio=1)
    buyer.examine()
