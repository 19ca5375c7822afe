"""Digits of any script, and the invisible characters that are pasted with them."""

from importlib import import_module
from types import SimpleNamespace
from urllib.parse import quote

import pytest
from django.contrib.auth.models import User
from django.db import connection
from django.test import Client
from django_otp.oath import totp
from django_otp.plugins.otp_totp.models import TOTPDevice

from idempotency.fingerprints import fingerprint
from idempotency.models import IdempotencyRecord
from orders.api.buyer.budgets.budget_limits import read_monthly_limit
from orders.base.geography.addresses import place_of, region_of, store_address
from orders.base.locales import use_locale
from orders.base.spreadsheets.spreadsheet_damage import restored_number
from orders.base.typed_text import plain_contact
from orders.currencies import InvalidAmount, read_amount
from orders.fulfilment.tracking_numbers import clean_tracking_number
from orders.models import CheckoutSession, Merchant, Order, Product, ShippingOption, TaxRate
from orders.search_words import vector
from orders.stores.catalogue.fields import clean
from orders.stores.catalogue.product_import import cells
from orders.stores.catalogue.product_import.preview import preview_import
from orders.ui.sign_in.second_factor import match_device
from tests.orders.order_requests.test_pages import link_of, requests_of
from tests.orders.pages.store.rows import BASE, submit
from tests.orders.search.test_search import found
from tests.orders.ui.purchases.test_shipment_lines import read
from tests.protocols import acp, ucp
from tests.protocols.mcp import Mcp
from tests.support.buyers.buyer import ADDRESS, EMAIL, Tab, add_public_keys
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_product, create_cart, items, open_cart
from tests.support.shops.users import filled_in, member_of


def in_script(text, zero="\N{ARABIC-INDIC DIGIT ZERO}"):
    return text.translate({ord("0") + value: ord(zero) + value for value in range(10)})


def spellings(text):
    """Arabic-Indic, Persian, Devanagari, Thai and full-width digits, and a pasted number."""
    scripts = [in_script(text, zero) for zero in "\u0660\u06f0\u0966\u0e50\uff10"]
    return [*scripts, f"\u202a{text[:2]}\u200b{text[2:]}\u202c"]


PHONE = "+34 612 345 678"
LAS_PALMAS = {"name": "Ada", "line1": "Triana 1", "city": "Las Palmas", "country": "ES"}
PLAIN = {"postal_code": "35001", "phone": PHONE}
TYPED = {"postal_code": in_script("35001"), "phone": f"\u200e{in_script(PHONE)}"}


@pytest.mark.parametrize(
    ("country", "postal_code", "region"),
    [("ES", "35001", "ES"), ("FR", "97400", "RE"), ("US", "00901", "PR"), ("EG", "11511", "EG")],
)
def test_a_stored_postal_code_is_read_in_any_script(country, postal_code, region):
    plain = {"line1": "Main 12", "country": country, "postal_code": postal_code}
    for spelling in spellings(postal_code):
        address = plain | {"postal_code": spelling}
        assert region_of(address) == region_of(plain)
        assert region_of(address).country == region
        assert store_address(address) == store_address(plain)
        assert place_of(address | {"line1": in_script("Main 12")}) == place_of(plain)


def by_rest(shop):
    return open_cart(shop, shipping_address=LAS_PALMAS | TYPED, buyer={"phone": TYPED["phone"]})


def by_mcp(shop):
    return Mcp(shop).create(shipping_address=LAS_PALMAS | TYPED, buyer={"phone": TYPED["phone"]})


def by_ucp(shop):
    phone = {"phone_number": TYPED["phone"]}
    address = {"street_address": "Triana 1", "address_locality": "Teror", "address_country": "ES"}
    body = ucp.cart(address=address | phone | {"postal_code": TYPED["postal_code"]})
    return ucp.Ucp.of(shop).open(body | {"buyer": phone})


def by_acp(shop):
    place = {"state": "", "country": "ES", "postal_code": TYPED["postal_code"]}
    contact = {"email": EMAIL, "phone_number": TYPED["phone"]}
    details = contact | {"address": acp.ADDRESS | place}
    session = acp.Acp(shop).create(fulfillment_details=details, buyer=contact).json()
    assert session["fulfillment_details"] == details
    return session["id"]


@pytest.fixture
def shop(acme):
    add_product(acme)
    TaxRate.objects.create(merchant_id=acme.id, country="ES", percentage=21)
    ShippingOption.objects.create(merchant_id=acme.id, name="Post", amount=500, countries=["ES"])
    return acme


@pytest.mark.parametrize(
    "create",
    [by_rest, *(pytest.param(f, marks=pytest.mark.slow) for f in (by_mcp, by_ucp, by_acp))],
)
def test_las_palmas_pays_no_vat_and_is_stored_in_plain_digits(shop, create):
    checkout = CheckoutSession.objects.get(id=create(shop))

    assert (checkout.tax_amount, checkout.buyer["phone"]) == (0, PHONE)
    assert checkout.shipping_address.items() >= PLAIN.items()


@pytest.mark.slow
class TestAddresses:
    def test_on_the_payment_page(self, shop):
        add_public_keys(shop)
        cart = open_cart(shop)
        tab = Tab(shop, cart, query="?address")

        tab.submit(**filled_in(tab.text) | LAS_PALMAS | TYPED | {"email": EMAIL})

        checkout = CheckoutSession.objects.get(id=cart)
        assert checkout.tax_amount == 0
        assert checkout.shipping_address.items() >= PLAIN.items()

    @pytest.mark.extended
    def test_in_a_buyers_request_and_a_merchants_correction(self, acme):
        order_id = acme.bought(shipping_address=ADDRESS, buyer={"email": EMAIL})
        form = filled_in(Client().get(link_of(order_id)).text) | ADDRESS | {"type": "address"}
        form = {name: value for name, value in form.items() if not name.startswith("quantity")}

        Client().post(f"{link_of(order_id)}/requests", form | {"postal_code": in_script("02135")})
        [request] = requests_of(acme, order_id)
        member_of(acme, "manager").do(
            f"/orders/{order_id}/shipping", postal_code=in_script("02136"), phone=TYPED["phone"]
        )

        assert request["shipping_address"]["postal_code"] == "02135"
        address = acme.order(order_id)["shipping_address"]
        assert (address["postal_code"], address["phone"]) == ("02136", PHONE)

    def test_keep_the_fingerprint_of_the_body_as_sent(self, shop):
        key, address = new_key(), LAS_PALMAS | TYPED
        create_cart(shop, key=key, shipping_address=address)

        record = IdempotencyRecord.objects.get(merchant=shop.id, key=key)
        body = {"line_items": items(MUG=2), "shipping_address": address}
        assert record.fingerprint == fingerprint(
            method="POST", route=record.route, path={}, actor=record.actor, body=body
        )

    def test_a_phone_in_another_script_is_the_same_buyer(self, acme):
        add_product(acme)
        first, second = (open_cart(acme, buyer={"phone": each}) for each in (PHONE, TYPED["phone"]))

        assert acme.complete(first, new_key()).status == 200
        assert acme.complete(second, new_key()).status == 409


@pytest.mark.slow
class TestSearch:
    @pytest.mark.extended
    def test_reads_both_the_query_and_the_order(self, acme):
        metadata = {"merchant_order_id": in_script("7042")}
        order = Order.objects.get(
            id=acme.bought(shipping_address=LAS_PALMAS | TYPED, metadata=metadata)
        )

        for text in ("35001", PHONE, "612345678", "7042", "35.00"):
            for query in (text, *spellings(text)):
                assert found(query, acme) == [order.checkout_id], query

    @pytest.mark.extended
    def test_reads_an_order_number(self, acme):
        order = Order.objects.get(id=acme.bought())

        for query in spellings("#1001"):
            assert found(query, acme) == [order.checkout_id], query

    def test_an_agent_names_its_order_by_number(self, acme):
        add_product(acme)
        agent = Mcp(acme)
        cart = agent.create(buyer={"email": EMAIL})
        order_id = acme.complete(cart, new_key(), role="agent").json()["order_id"]

        result = agent.call("get_order", order_id=in_script("#1001"), email=EMAIL)

        assert result["order_id"] == order_id

    @pytest.mark.extended
    def test_finds_what_an_earlier_release_indexed(self, acme):
        order, unpaid = Order.objects.get(id=acme.bought()), acme.checkout()
        terms = vector(merchant=acme.id, texts=[], ids=[], raw_terms=[])
        terms += in_script(" '35001' '<87654321643'")
        for model, pk in ((Order, order.id), (CheckoutSession, unpaid)):
            model.objects.filter(id=pk).update(search=terms, shipping_address=LAS_PALMAS | TYPED)

        migration = import_module("orders.migrations.0257_plain_digits_in_search")
        migration.add_plain_terms(None, SimpleNamespace(connection=connection))

        for query in ("35001", PHONE, *TYPED.values()):
            assert set(found(query, acme)) == {order.checkout_id, unpaid}, query
        assert TYPED["postal_code"] in member_of(acme, "viewer").see(f"/orders/{order.id}")


@pytest.mark.extended
def test_a_tracking_number_is_stored_as_its_carrier_reads_it(acme):
    order_id = acme.bought()
    body = {"carrier": "DHL", "tracking_number": in_script("JD0123456789")}

    [shipped] = acme.order_action(order_id, "ship", body).json()["shipments"]
    member_of(acme, "manager").do(f"/orders/{order_id}/shipping", tracking_number="JD\u200b9876543")

    assert shipped["tracking_number"] == "JD0123456789"
    assert "JD0123456789" in shipped["tracking_url"]
    assert acme.order(order_id)["shipments"][0]["tracking_number"] == "JD9876543"


@pytest.mark.slow
def test_a_pasted_one_time_code_signs_in(acme):
    user = User.objects.get(username=member_of(acme, "viewer").username)
    device = TOTPDevice.objects.create(user=user)

    assert match_device(user, f"\u200e{in_script(f'{totp(device.bin_key):06}')}") == device


@pytest.mark.slow
def test_a_full_width_price_that_may_have_decimals_needs_a_confirmation(acme):
    price = in_script("1.250", "\uff10")

    submit(member_of(acme, "manager"), f"{BASE}/products/new", sku="A", name="A", unit_amount=price)

    assert not Product.objects.filter(merchant=acme.id).exists()


class TestCells:
    def test_are_read_in_any_script(self):
        def price(text):
            return cells.read_price(text, currency="usd", mark="")

        assert set(map(price, spellings("12.5000"))) == {1250}
        assert {cells.decimal_mark([text]) for text in spellings("12,50")} == {","}
        assert {cells.read_stock(text, mark="") for text in spellings("120")} == {120}
        assert {clean("gtin", text, "usd") for text in spellings("96385074")} == {"96385074"}
        assert set(map(restored_number, spellings("1001"))) == {"1001"}
        for text in spellings("JD0123456789"):
            assert read(f"1001,{text}")[0].tracking_number == "JD0123456789"

    @pytest.mark.parametrize("text", [*spellings("1.250"), "1\uff0e250", "12\u00b2", "\u00bd"])
    def test_are_refused_rather_than_misread(self, text):
        with pytest.raises(ValueError, match=r"could separate|in digits"):
            cells.read_price(text, currency="usd", mark="")

    def test_an_exponent_is_no_digit_of_an_order_number(self):
        assert restored_number("100\u00b2") == "100\u00b2"


@pytest.mark.parametrize("spelling", spellings("12.50"))
def test_an_amount_is_read_in_any_script(spelling):
    assert read_amount(spelling, "usd") == read_monthly_limit(spelling, "usd") == 1250


def test_a_full_width_limit_is_not_read_as_a_thousand_times_more():
    with use_locale("de"), pytest.raises(InvalidAmount):
        read_monthly_limit("100\uff0c000", "eur")


def test_marks_leave_no_spaces_behind():
    assert clean_tracking_number("\u200e JD0123456789 \u200f") == "JD0123456789"
    assert plain_contact({"postal_code": "\u200e 35001"}) == {"postal_code": "35001"}


@pytest.mark.slow
def test_a_sale_date_is_read_in_any_script(acme):
    merchant, ends = Merchant.objects.get(id=acme.id), f"2099-05-12\u200f {in_script('10:30')}"
    content = f"sku,name,price,sale_price,sale_ends\nMUG,Mug,10,8,{ends}\n".encode()

    [write] = preview_import(merchant=merchant, content=content).writes

    assert write["sale_ends_at"].startswith("2099-05-12T10:30")


@pytest.mark.slow
def test_products_are_found_by_numbers_in_any_script(acme):
    charger = f"Charger {in_script('20')}"
    for sku, name in (("4711", "Zinc 25 mg"), ("B", "Zinc 50 mg"), ("C", charger)):
        Product.objects.create(merchant_id=acme.id, sku=sku, name=name, unit_amount=1)

    for query, sku in (("zinc 25 mg", "4711"), ("4711", "4711"), ("charger 20", "C")):
        page = acme.get(f"{{m}}/products?q={quote(in_script(query))}").json()
        assert ([each["sku"] for each in page["data"]], page["near"]) == ([sku], False)


def test_a_number_never_grows_past_the_length_that_was_checked(acme):
    parcel = {"tracking_number": "\N{FULLWIDTH MACRON}" * 200}

    assert acme.order_action(acme.bought(), "ship", parcel).status == 200
