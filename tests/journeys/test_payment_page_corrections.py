"""The buyer changes their mind, or corrects their assistant, on a phone."""

import re
from urllib.parse import urlsplit

import pytest
from playwright.sync_api import expect

from orders.api.protocols import caches
from orders.core.buyers.address_books import read_book
from orders.core.buyers.buyer_links import buyer_url
from orders.models import AgentSettings, CheckoutSession, Merchant, Product, Store
from tests.journeys.browser import PHONE
from tests.journeys.test_paying import CHALLENGED, DECLINED, GOOD, at_bank, charges, enter_card
from tests.journeys.test_paying import buyer as buyer
from tests.journeys.test_payment_page import (
    CHANGED,
    ORDER,
    STORED,
    enter_address,
    open_page,
    roastery,
    see_total,
    sign_in,
)
from tests.journeys.test_payment_page_updates import open_addressed, order_of
from tests.orders.stores.woocommerce.test_required_fields import connect
from tests.protocols.guests import Chat, open_to_guests
from tests.support.buyers.budgets import Assistant
from tests.support.buyers.buyer import ADDRESS, EMAIL, add_public_keys
from tests.support.shops.german_shop import add
from tests.support.shops.stores import add_pickup, change_cart, items, open_cart, stop_calling
from tests.support.shops.users import member_of

APPROVES = "Paying approves this address"


def type_code(buyer, code):
    buyer.see("Add a discount code").click()
    buyer.fill("Discount code", code)


def move_to_vienna(buyer):
    buyer.see("Change").click()
    buyer.page.select_option("#id_country", "AT")
    buyer.fill("City", "Wien")
    buyer.fill("Postal code", "1010")


def highlighted(buyer):
    return buyer.page.locator("#options [aria-pressed=true]")


def see_method(buyer, label):
    expect(buyer.page.locator("#methods [aria-current]")).to_have_text(label)


class TestCodeWithoutApply:
    def test_is_applied_and_paid_by_the_next_press(self, buyer):
        shop = roastery(buyer)
        open_addressed(buyer, shop)
        type_code(buyer, "TEN")
        enter_card(buyer, GOOD)

        buyer.press(ORDER)

        expect(buyer.page.locator("#error")).to_contain_text("18.30 EUR")
        expect(buyer.page.locator("#error")).to_be_in_viewport()
        assert shop.operations() == []
        buyer.examine()
        order_of(buyer, shop)
        assert charges(shop) == [1830]

    def test_stops_one_press_if_it_is_rejected(self, buyer):
        shop = roastery(buyer)
        open_addressed(buyer, shop)
        type_code(buyer, "TWENTY")
        enter_card(buyer, GOOD)

        buyer.press(ORDER)

        expect(buyer.page.locator("#code-error")).to_be_in_viewport()
        assert shop.operations() == []
        order_of(buyer, shop)
        assert charges(shop) == [1980]


class TestAnotherEmail:
    @pytest.mark.sample("store")
    @pytest.mark.parametrize("priced_by", ["store", "merchant"])
    def test_asks_who_is_paying_before_the_payment(self, buyer, priced_by):
        shop = roastery(buyer)
        sign_in(buyer, assistant := Assistant.of(shop))
        if priced_by == "store":
            open_page(buyer, open_cart(shop, items(BEANS=1), shipping_address=STORED))
        else:
            cart = shop.checkout(shipping_address=STORED)
            buyer.page.goto(buyer_url(cart, actor="merchant:default", base_url=buyer.url))
        buyer.see(APPROVES)
        enter_card(buyer, GOOD)
        buyer.fill("Email", "bob@example.com")

        buyer.page.locator("#submit-payment").dispatch_event("click")  # the email keeps the focus

        expect(buyer.page.get_by_text("Who is paying?")).to_be_in_viewport()
        says = "will see this order" if priced_by == "store" else "as bob@example.com"
        assert says in buyer.text
        assert APPROVES not in buyer.text
        assert shop.operations() == []
        buyer.examine()
        assert order_of(buyer, shop)["buyer"]["email"] == "bob@example.com"
        assert not read_book(assistant.connection.buyer_id).entries

    def open_priced_by_merchant(self, buyer):
        shop = roastery(buyer, "stripe", "paypal")
        sign_in(buyer, Assistant.of(shop))
        cart = shop.checkout(shipping_address=STORED)
        buyer.page.goto(buyer_url(cart, actor="merchant:default", base_url=buyer.url))
        enter_card(buyer, GOOD)

    @pytest.mark.extended
    def test_still_asks_after_another_method_is_chosen(self, buyer):
        self.open_priced_by_merchant(buyer)
        buyer.fill("Email", "bob@example.com")
        buyer.page.keyboard.press("Tab")
        buyer.see("Who is paying?")

        buyer.follow("PayPal")

        see_method(buyer, "PayPal")
        buyer.see("Who is paying?")
        buyer.page.reload()
        buyer.see("Who is paying?")
        assert APPROVES not in buyer.text

    @pytest.mark.extended
    def test_the_accounts_own_email_pays_at_once(self, buyer):
        self.open_priced_by_merchant(buyer)
        buyer.fill("Email", EMAIL.capitalize())

        buyer.page.locator("#submit-payment").dispatch_event("click")

        buyer.see("Order confirmed")

    @pytest.mark.extended
    def test_a_free_order_does_not_claim_to_approve_its_address(self, buyer):
        shop = roastery(buyer)
        add(shop, "discount-codes", code="ALL", percent_off="100")
        add(shop, "shipping-options", name="Bike", amount=0, countries=["DE"])
        sign_in(buyer, assistant := Assistant.of(shop))
        details = {"shipping_address": STORED, "discount_codes": ["ALL"]}
        open_page(buyer, open_cart(shop, items(BEANS=1), **details))

        shown = buyer.see("Signed in as").inner_text()
        buyer.press("Place order")
        buyer.see("Order confirmed")

        assert not read_book(assistant.connection.buyer_id).entries
        assert APPROVES not in shown

    @pytest.mark.extended
    def test_asks_as_soon_as_the_buyer_leaves_the_field(self, buyer):
        shop = roastery(buyer)
        sign_in(buyer, Assistant.of(shop))
        open_page(buyer, open_cart(shop, items(BEANS=1), shipping_address=STORED))
        buyer.see("Card number")

        buyer.fill("Email", "bob@example.com")
        buyer.page.keyboard.press("Tab")

        buyer.see("Who is paying?")


class TestRemovedDelivery:
    def choose_courier(self, buyer, shop):
        add(shop, "shipping-options", name="Courier", amount=1200, countries=["DE"])
        open_addressed(buyer, shop)
        enter_card(buyer, GOOD)
        buyer.press(re.compile("^Courier"))
        see_total(buyer, "27.00")

    def test_gives_way_to_an_equal_one(self, buyer):
        shop = roastery(buyer)
        add(shop, "shipping-options", name="Courier", amount=1400, countries=["AT"])
        self.choose_courier(buyer, shop)

        move_to_vienna(buyer)
        buyer.press(ORDER)

        buyer.see(CHANGED)
        expect(highlighted(buyer)).to_contain_text("Courier")
        assert order_of(buyer, shop)["shipping_option"]["name"] == "Courier"

    @pytest.mark.extended
    @pytest.mark.parametrize("has_slow_namesake", [False, True])
    def test_is_explained_if_there_is_no_equal_one(self, buyer, has_slow_namesake):
        shop = roastery(buyer)
        if has_slow_namesake:
            terms = {"description": "In 15 days", "amount": 1200, "countries": ["AT"]}
            add(shop, "shipping-options", name="Courier", **terms)
        self.choose_courier(buyer, shop)

        move_to_vienna(buyer)
        buyer.press(ORDER)

        expect(buyer.see("is not available for this address")).to_be_in_viewport()
        expect(highlighted(buyer)).to_have_count(0)
        buyer.examine()


@pytest.mark.extended
class TestAtWooCommerce:
    @pytest.fixture
    def shop(self, acme, woo):
        woo.add_product("MUG", "15.00")
        woo.add_shipping("Standard", "5.00")
        add_public_keys(acme)
        yield acme
        stop_calling(Store.objects.filter(merchant=acme.id))

    def test_a_code_that_ends_free_shipping_leaves_no_option_highlighted(self, buyer, shop, woo):
        free = woo.add_shipping("Free", "0", method="free_shipping", min_amount="30")
        woo.add_coupon("TEN", "10")
        connect(shop, woo)
        details = {"shipping_address": ADDRESS, "buyer": {"email": EMAIL}, "shipping_option": free}
        open_page(buyer, open_cart(shop, **details))
        type_code(buyer, "TEN")
        enter_card(buyer, GOOD)

        buyer.press("Pay 30.00 USD")

        expect(buyer.see("is not available for this address")).to_be_in_viewport()
        expect(highlighted(buyer)).to_have_count(0)
        buyer.press(re.compile("^Standard"))
        buyer.press("Pay 32.00 USD")
        buyer.see("Order confirmed")

    def test_a_pickup_asks_for_the_details_that_the_store_requires(self, buyer, shop, woo):
        woo.configure(checkout_phone_field="required")
        pickup = woo.add_shipping("Workshop", "0", method="local_pickup")
        connect(shop, woo)
        open_to_guests(shop)
        region = {name: value for name, value in ADDRESS.items() if name != "name"}
        choices = {"shipping_option": pickup, "shipping_address": region}
        cart = Chat(shop).call("create_checkout", line_items=items(MUG=1), **choices)
        buyer.go(urlsplit(cart["buyer_url"]).path)
        enter_card(buyer, GOOD)
        details = {"email": EMAIL, "name": "Ada Buyer", "phone": "+14155550100"}

        for label, value in zip(("Email", "Full name", "Phone"), details.values(), strict=True):
            buyer.fill(label, value)
        buyer.press(re.compile("^Pay"))

        buyer.see("Order confirmed")
        assert shop.orders()[0]["buyer"] == details


class TestPickup:
    def open_with_pickup(self, buyer):
        shop = roastery(buyer)
        add_pickup(shop, address={"line1": "Markt 2", "postal_code": "53111", "country": "DE"})
        open_page(buyer, open_cart(shop, items(BEANS=1)))
        enter_card(buyer, GOOD)
        buyer.fill("Email", EMAIL)
        return shop

    @pytest.mark.extended
    @pytest.mark.parametrize("street", ["", "Ring 1"])
    def test_takes_a_name_that_was_typed_for_a_parcel(self, buyer, street):
        shop = self.open_with_pickup(buyer)
        buyer.fill("Full name", "Eva Roth")
        buyer.fill("Address", street)

        buyer.press(re.compile("^Workshop"))
        expect(highlighted(buyer)).to_contain_text("Workshop")
        buyer.examine()
        assert len(buyer.words) <= 120, buyer.words

        order = order_of(buyer, shop)
        assert order["buyer"] == {"name": "Eva Roth", "email": EMAIL}
        assert not order.get("shipping_address")

    @pytest.mark.extended
    def test_needs_a_name(self, buyer):
        shop = self.open_with_pickup(buyer)
        buyer.press(re.compile("^Workshop"))
        expect(highlighted(buyer)).to_contain_text("Workshop")

        buyer.press(ORDER)

        expect(buyer.page.get_by_label("Full name")).to_be_focused()
        assert shop.operations() == []
        buyer.fill("Full name", " ")
        buyer.press(ORDER)
        expect(buyer.page.get_by_label("Full name")).to_be_focused()
        assert shop.operations() == []
        buyer.fill("Full name", "Eva Roth")
        with buyer.page.expect_response(lambda response: response.request.method == "POST"):
            buyer.page.keyboard.press("Enter")
        assert order_of(buyer, shop)["buyer"]["name"] == "Eva Roth"

    def test_can_still_become_a_parcel(self, buyer):
        shop = self.open_with_pickup(buyer)
        buyer.press(re.compile("^Workshop"))
        expect(highlighted(buyer)).to_contain_text("Workshop")
        buyer.fill("Full name", "Eva Roth")

        buyer.see("Add an address").click()
        buyer.page.select_option("#id_country", "DE")
        for label, value in {"Address": "Ring 1", "City": "Berlin", "Postal code": "10115"}.items():
            buyer.fill(label, value)
        buyer.page.keyboard.press("Tab")
        buyer.press(re.compile("^DHL"))
        see_total(buyer, "19.80")

        assert order_of(buyer, shop)["shipping_address"] == STORED


class TestWrongName:
    def open_as(self, buyer, name, address):
        shop = roastery(buyer)
        details = {"buyer": {"name": name, "email": EMAIL}, "shipping_address": address}
        open_page(buyer, open_cart(shop, items(BEANS=1), **details))
        enter_card(buyer, GOOD)
        return shop

    def choose(self, buyer, name):
        buyer.see("Choose your own name")
        buyer.page.get_by_label("Name on the receipt").select_option(name)
        see_total(buyer, "19.80")

    def test_is_corrected_on_the_receipt(self, buyer):
        shop = self.open_as(buyer, "Eva Wrote", STORED | {"name": "Eva Wrote"})
        buyer.see("Change").click()
        buyer.fill("Full name", "Eva Roth")
        buyer.press(ORDER)
        buyer.see("Choose your own name")
        buyer.examine()
        self.choose(buyer, "Eva Roth")

        order_of(buyer, shop)
        buyer.follow("Print receipt")

        buyer.see("Eva Roth")
        assert "Wrote" not in buyer.text

    @pytest.mark.extended
    def test_is_corrected_with_a_first_address(self, buyer):
        shop = self.open_as(buyer, "Eva Wrote", None)

        enter_address(buyer)
        buyer.page.keyboard.press("Tab")
        self.choose(buyer, "Eva Roth")

        assert order_of(buyer, shop)["buyer"]["name"] == "Eva Roth"

    @pytest.mark.extended
    def test_is_corrected_together_with_the_street(self, buyer):
        shop = self.open_as(buyer, "Eva Wrote", STORED | {"name": "Eva Wrote"})
        buyer.see("Change").click()
        buyer.fill("Full name", "Eva Roth")
        buyer.fill("Address", "Ring 1a")
        buyer.press(ORDER)
        self.choose(buyer, "Eva Roth")

        assert order_of(buyer, shop)["buyer"]["name"] == "Eva Roth"

    @pytest.mark.sample("True")
    @pytest.mark.parametrize("has_address", [False, True])
    def test_a_gifts_recipient_never_becomes_the_buyer(self, buyer, has_address):
        address = STORED | {"name": "Tom Roth"} if has_address else None
        shop = self.open_as(buyer, "Tom Roth", address)
        if has_address:
            buyer.see("Change").click()
            buyer.fill("Full name", "Eva Roth")
            buyer.press(ORDER)
        else:
            enter_address(buyer)
            buyer.page.keyboard.press("Tab")
        self.choose(buyer, "Tom Roth")

        order = order_of(buyer, shop)
        assert (order["buyer"]["name"], order["shipping_address"]) == ("Tom Roth", STORED)

    @pytest.mark.extended
    def test_can_be_chosen_with_the_arrow_keys(self, buyer):
        shop = self.open_as(buyer, "Tom Roth", None)
        enter_address(buyer)
        buyer.page.keyboard.press("Tab")
        buyer.see("Choose your own name")

        buyer.page.get_by_label("Name on the receipt").focus()
        for key in ("ArrowDown", "ArrowDown", "Tab"):
            buyer.page.keyboard.press(key)
            buyer.page.wait_for_timeout(1000)  # a buyer reads each name

        see_total(buyer, "19.80")
        assert order_of(buyer, shop)["buyer"]["name"] == "Tom Roth"

    @pytest.mark.extended
    def test_has_its_own_field_once_the_order_is_a_gift(self, buyer):
        shop = self.open_as(buyer, "Eva Wrote", STORED | {"name": "Eva Wrote"})
        buyer.see("Change").click()
        buyer.fill("Full name", "Ida Lang")
        buyer.fill("Address", "Weg 9")
        buyer.press("Use this address")
        self.choose(buyer, "Eva Wrote")
        buyer.press("Use this address")

        buyer.see("Change").click()
        expect(buyer.page.get_by_label("Name on the receipt")).to_have_value("Eva Wrote")
        buyer.fill("Name on the receipt", "Eva Roth")
        buyer.examine()

        order = order_of(buyer, shop)
        assert order["buyer"]["name"] == "Eva Roth"
        assert order["shipping_address"] == STORED | {"name": "Ida Lang", "line1": "Weg 9"}


@pytest.mark.extended
def test_another_country_drops_the_state(buyer):
    shop = roastery(buyer)
    add(shop, "shipping-options", name="Air", amount=2000, countries=["US", "IE"])
    cart = open_cart(shop, items(BEANS=1), shipping_address=ADDRESS, buyer={"email": EMAIL})
    open_page(buyer, cart)
    enter_card(buyer, GOOD)
    buyer.see("Change").click()

    buyer.page.select_option("#id_country", "IE")
    buyer.fill("City", "Dublin")
    buyer.fill("Postal code", "D02 X285")
    buyer.press("Use this address")

    buyer.see("Dublin")
    assert "state" not in CheckoutSession.objects.get(id=cart).shipping_address


class TestChosenMethod:
    @pytest.mark.extended
    @pytest.mark.parametrize("choice", ["Cancel", "Approve with a declined card"])
    def test_stays_after_paypal(self, buyer, choice):
        open_addressed(buyer, roastery(buyer, "stripe", "paypal"))
        buyer.follow("PayPal")
        buyer.see("You then pay with PayPal")
        buyer.press(ORDER)

        buyer.press(re.compile(f"^{choice}"))

        see_method(buyer, "PayPal")

    @pytest.mark.extended
    @pytest.mark.parametrize("ending", ["failed", "cancelled"])
    def test_stays_after_a_challenge_on_its_own_page(self, buyer, ending):
        shop = roastery(buyer, "stripe", "adyen")
        cart = open_addressed(buyer, shop)
        buyer.see("Card number")
        with buyer.page.expect_event("load"):
            buyer.follow("Card (Adyen)")
        enter_card(buyer, CHALLENGED)
        buyer.press(ORDER)

        if ending == "failed":
            at_bank(buyer, "Fail authentication")
        else:
            buyer.see("Fail authentication")
            open_page(buyer, cart)
            buyer.press("Cancel this payment")
            buyer.see("Cancelling your payment")
            shop.deliver_events("adyen")

        buyer.see("No money was taken" if ending == "failed" else "The payment was cancelled")
        see_method(buyer, "Card (Adyen)")

    def test_stays_when_the_price_has_changed(self, buyer):
        shop = roastery(buyer, "stripe", "paypal")
        cart = open_addressed(buyer, shop)
        buyer.follow("PayPal")
        buyer.see("You then pay with PayPal")
        change_cart(shop, cart, line_items=items(BEANS=2))

        buyer.press(ORDER)

        buyer.see(CHANGED)
        see_method(buyer, "PayPal")


@pytest.mark.extended
def test_a_sold_out_link_says_how_to_reach_the_shop(buyer):
    shop = roastery(buyer)
    Merchant.objects.filter(id=shop.id).update(support_email="help@acme.example")
    AgentSettings.objects.filter(merchant=shop.id).update(texts={"contact": "Call 030 1234"})
    caches.clear_all()
    buyer.act_as(member_of(shop, "manager"))
    buyer.go("/orders/payment-links/new")
    buyer.fill("Quantity of Mug", "1")
    buyer.press("Create link")
    buyer.page.goto(buyer.page.get_by_role("link", name="Open", exact=True).get_attribute("href"))
    enter_card(buyer, GOOD)
    Product.objects.filter(merchant=shop.id).update(stock=0)

    enter_address(buyer)
    buyer.page.keyboard.press("Tab")

    buyer.see("Call 030 1234")
    assert "help@acme.example" in buyer.page.inner_text("#details")
    assert "the app" not in buyer.text
    buyer.examine()


def test_cancelling_the_purchase_needs_a_confirmation(buyer):
    cart = open_addressed(buyer, roastery(buyer))
    enter_card(buyer, DECLINED)
    buyer.press(ORDER)
    buyer.see("No money was taken")
    buyer.page.reload()

    buyer.see("Cancel this purchase").click()

    buyer.see("cannot be undone")
    assert CheckoutSession.objects.get(id=cart).status == "open"
    buyer.examine()
    buyer.press("Yes, cancel it")
    buyer.see("Checkout cancelled")


@pytest.mark.extended
@pytest.mark.parametrize("checkout_locale", ["pl-PL", ""])
def test_a_polish_buyer_reads_english_at_a_dutch_shop(buyer, visit, checkout_locale):
    shop, polish = roastery(buyer), visit(size=PHONE, locale="pl-PL")
    Merchant.objects.filter(id=shop.id).update(locale="nl")
    caches.clear_all()
    details = {"shipping_address": STORED, "buyer": {"email": EMAIL}, "locale": checkout_locale}

    open_page(polish, open_cart(shop, items(BEANS=1), **details))

    assert polish.page.get_attribute("html", "lang") == "en"
    enter_card(polish, GOOD)  # by the English labels of Stripe's fields
    order_of(polish, shop)
    buyer.errors += polish.errors  # whose fixture allows the simulators
    polish.errors.clear()
