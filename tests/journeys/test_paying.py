"""An assistant without a token makes a cart, and its buyer pays for it on a phone."""

import asyncio
import re
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest
from playwright.sync_api import Error as BrowserError

from orders.models import Product, ShippingOption, TaxRate
from tests.protocols.mcp import official_client
from tests.support.buyers.buyer import ADDRESS, EMAIL, add_public_keys
from tests.support.runner.timeouts import eventually
from tests.support.shops.shop import open_shop
from tests.support.shops.stores import add_pickup, add_product, create_cart, items
from tests.support.spending.mandates import new_mandate

GOOD, DECLINED, CHALLENGED = "4242 4242 4242 4242", "4000 0000 0000 0002", "4000 0000 0000 3220"
AT_PAYPAL = {
    DECLINED: "Approve with a declined card",
    CHALLENGED: "Approve with a card that needs confirmation",
}


@pytest.fixture
def buyer(phone, stripe):
    """A phone that may also reach the simulators."""
    yield phone
    simulators = f"external request: {stripe.base_url}/"
    phone.errors[:] = [line for line in phone.errors if not line.startswith(simulators)]


def new_shop(url, *handlers):
    shop = open_shop("acme", handlers=handlers).at(url)
    add_public_keys(shop)
    add_product(shop)
    Product.objects.filter(merchant_id=shop.id).update(image_url=f"{url}/static/sarvex/mark.svg")
    return shop


def assistant(shop, tool, **arguments):
    async def call():
        headers = {"Authorization": f"Bearer {shop.keys['agent']}"}
        async with official_client(f"{shop.url}/mcp", headers, mode="auto") as client:
            return (await client.call_tool(tool, arguments)).structured_content

    with ThreadPoolExecutor(1) as thread:  # the browser's event loop runs in this one
        return thread.submit(asyncio.run, call()).result()


def enter_card(buyer, number):
    for label, value in (
        ("Card number", number),
        ("Expiry date", "1230"),
        ("Security code", "123"),
    ):
        buyer.page.get_by_role("textbox", name=label).fill(value)


def pay(buyer, handler, card):
    if handler == "paypal":
        buyer.press("Continue to PayPal")
        buyer.press(AT_PAYPAL[card])
    else:
        enter_card(buyer, card)
        buyer.press(re.compile("^Pay "))


def at_bank(buyer, button="Complete authentication"):
    """Press a button of the bank's challenge, which is a page, a frame or a dialogue."""

    shown = []

    def find():
        buyer.page.wait_for_timeout(10)
        with suppress(BrowserError):  # the page is changing
            buttons = [frame.get_by_role("button", name=button) for frame in buyer.page.frames]
            shown.extend(each for each in buttons if each.is_visible())
        return shown

    eventually(find)
    shown[0].click()


def charges(shop, handler=""):
    shop.provider(handler).settle()
    return [payment.captured for payment in shop.provider(handler).payments() if payment.captured]


@pytest.mark.parametrize("handler", ["stripe", "adyen", "braintree", "paypal"])
def test_a_cart_is_paid_after_a_decline_and_a_challenge(buyer, handler):
    shop = new_shop(buyer.url, handler)
    TaxRate.objects.create(merchant_id=shop.id, country="US", state="MA", percentage=10)
    for name, amount in (("Standard", 500), ("Express", 1200)):
        ShippingOption.objects.create(merchant_id=shop.id, name=name, amount=amount)
    cart = assistant(shop, "create_checkout", line_items=items(MUG=2))

    buyer.page.goto(cart["buyer_url"])
    assert buyer.page.locator("main img").evaluate("picture => picture.naturalWidth")
    delivery = buyer.page.locator("#delivery")
    delivery.get_by_label("Country").select_option("US")
    for label, value in {
        "Email": EMAIL,
        "Full name": "Ada Buyer",
        "Address": "1 Main Street",
        "City": "Boston",
        "State or region": "Massachusetts",
        "Postal code": "02134",
    }.items():
        delivery.get_by_label(label, exact=True).fill(value)
    if handler == "stripe":
        buyer.examine()
    buyer.page.keyboard.press("Tab")
    buyer.press(re.compile("^Express"))
    buyer.see("45.00 USD")
    if handler == "braintree":
        buyer.page.get_by_role("textbox", name="Name on card").fill("Ada Buyer")
    if handler == "stripe":
        buyer.see("Card number")
        buyer.show("buyer-pay")

    pay(buyer, handler, DECLINED)
    buyer.page.get_by_role("alert").filter(has_text="No money").wait_for()
    buyer.examine()
    pay(buyer, handler, CHALLENGED)
    at_bank(buyer)
    buyer.see("Order confirmed")

    order_id = assistant(shop, "get_checkout", checkout_id=cart["checkout_id"])["order_id"]
    buyer.see(shop.order(order_id)["number"])
    assert shop.order(order_id)["buyer"] == {"email": EMAIL, "name": "Ada Buyer"}
    assert charges(shop) == [4500]


def test_another_method_a_double_click_a_lost_response_and_the_back_button(buyer):
    shop, page, posted = new_shop(buyer.url, "stripe", "paypal"), buyer.page, []
    page.goto(create_cart(shop, shipping_address=ADDRESS).json()["buyer_url"])
    buyer.follow("PayPal")
    buyer.fill("Email", EMAIL)
    pay(buyer, "paypal", DECLINED)
    buyer.see("No money")
    with page.expect_event("load"):
        buyer.follow("Card")

    def lose_response(route):
        posted.append(route.request.post_data)
        route.fetch()
        route.fulfill(status=502)

    page.route("**/attempts", lose_response)
    buyer.fill("Email", EMAIL)
    enter_card(buyer, GOOD)
    page.get_by_role("button", name="Pay 30.00 USD").dblclick()
    buyer.see("It may have gone through")
    buyer.follow("Check your payment")
    buyer.see("Order confirmed")
    page.go_back()
    buyer.see("Order confirmed")

    assert (charges(shop), charges(shop, "paypal")) == ([3000], [])
    assert GOOD.replace(" ", "") not in "".join(posted).replace(" ", "")


@pytest.mark.extended
def test_a_pickup_is_offered_beside_the_address_and_costs_no_postage(buyer):
    shop = new_shop(buyer.url, "stripe")
    ShippingOption.objects.create(merchant_id=shop.id, name="Standard", amount=500)
    add_pickup(shop)

    buyer.page.goto(create_cart(shop).json()["buyer_url"])
    buyer.examine()
    buyer.show("buyer-pickup")
    buyer.fill("Email", EMAIL)
    buyer.press(re.compile("^Workshop"))
    buyer.see("Add an address")
    buyer.fill("Full name", "Ada Buyer")
    buyer.show("buyer-pickup-chosen")
    pay(buyer, "stripe", GOOD)

    buyer.see("Order confirmed")
    buyer.see("2 Dock Road")
    assert charges(shop) == [3000]


@pytest.mark.extended
def test_a_pickup_with_an_address_is_taxed_there(buyer):
    shop = new_shop(buyer.url, "stripe")
    TaxRate.objects.create(merchant_id=shop.id, country="DE", percentage=19)
    ShippingOption.objects.create(merchant_id=shop.id, name="Post", amount=500, countries=["DE"])
    bonn = {"line1": "Markt 2", "city": "Bonn", "postal_code": "53111", "country": "DE"}
    ShippingOption.objects.filter(id=add_pickup(shop)).update(address=bonn, description="9 to 5")

    buyer.page.goto(create_cart(shop).json()["buyer_url"])
    buyer.press(re.compile("^Workshop"))
    buyer.see("35.70")
    buyer.fill("Email", EMAIL)
    buyer.fill("Full name", "Ada Buyer")
    buyer.show("buyer-pickup-taxed")
    pay(buyer, "stripe", GOOD)

    buyer.see("Order confirmed")
    buyer.see("Markt 2, 53111 Bonn")
    assert charges(shop) == [3570]


def test_only_a_challenge_pays_above_the_agents_mandate(buyer):
    shop = new_shop(buyer.url, "stripe")
    new_mandate(shop, max_total=100, enforce=True)
    details = {"shipping_address": ADDRESS, "buyer": {"email": EMAIL}}
    cart = assistant(shop, "create_checkout", line_items=items(MUG=2), **details)
    buyer.page.goto(cart["buyer_url"])

    pay(buyer, "stripe", "4000000032200000")
    buyer.see("The bank reported no confirmation")
    buyer.examine()
    pay(buyer, "stripe", CHALLENGED)
    at_bank(buyer)

    buyer.see("Order confirmed")
    assert sorted(payment.captured for payment in shop.provider().payments()) == [0, 3000]
