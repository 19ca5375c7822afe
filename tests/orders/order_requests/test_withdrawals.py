"""A buyer withdraws from the contract on their page, and the merchant settles it."""

import re

import pytest
from django.test import Client

from idempotency.models import OutboxEvent
from orders.anomalies.current_holds import holds_of
from orders.core.buyers.eu_purchases import is_eu_purchase
from orders.models import AgentSettings, CheckoutSession, Mail, Merchant, Order, Product
from tests.orders.api.buyer.test_disconnected_links import browser_of, end
from tests.orders.erasure.scans import erase, everything, places
from tests.orders.mails.conftest import mails as mails
from tests.orders.mails.test_buyer_updates import new_mails
from tests.orders.order_requests.test_pages import decision_path, link_of, requests_of
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.buyers.buyer_accounts import a_buyer
from tests.support.buyers.order_requests import current, decide, requested, shipped_items
from tests.support.shops.shop import new_key
from tests.support.shops.stores import items, open_cart
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import ADDRESS, BUYER, buy_items, stock_shelves, units

pytestmark = pytest.mark.slow

GERMAN = {"Accept-Language": "de"}
PICKUP = {"quote": {"shipping_option": "a", "shipping_options": []}, "pickup_options": ["a"]}


@pytest.fixture
def shop(acme):
    AgentSettings.objects.update_or_create(merchant_id=acme.id, defaults={"sells_to_eu": True})
    return acme


def filled_in(page):
    return dict(re.findall(r'<input type="\w+" name="(\w+)" value="([^"]*)"', page))


def withdraw(shop, order_id, *quantities, **fields):
    """Send the form, by default as it is shown, and return the order's newest request."""
    path = f"{link_of(order_id)}/withdrawal"
    form = filled_in(Client().get(path).text) | fields
    form |= {f"quantity_{index}": count for index, count in enumerate(quantities)}
    assert Client().post(path, form).status_code == 303
    return requests_of(shop, order_id)[0]


def is_held(order_id):
    order = Order.objects.get(id=order_id)
    assert [hold.code for hold in holds_of(order)] == (order.noted_holds or [])
    return bool(order.noted_holds)


def refunded(shop, request, **options):
    decide(shop, request, "accept", **options)
    return shop.order(request["order_id"])["amount_refunded"]


@pytest.mark.parametrize(
    ("setting", "country", "fields", "expected"),
    [
        (None, "DE", {}, True),
        (None, "NO", {}, True),
        (None, "CH", {"currency": "eur", "locale": "de-DE"}, False),
        (None, "CH", {"currency": "eur", "pricing": PICKUP}, True),
        (None, "", {"currency": "eur"}, True),
        (None, "", {"locale": "fr-BE"}, True),
        (None, "", {"locale": "es-MX"}, False),
        (False, "DE", {}, False),
        (True, "US", {}, True),
    ],
)
def test_which_purchases_count(setting, country, fields, expected):
    address = {"country": country} if country else None
    checkout = CheckoutSession(shipping_address=address, **{"currency": "usd", **fields})

    assert is_eu_purchase(checkout, setting) is expected


def test_a_german_buyer_withdraws_and_is_refunded_once(shop, mails):
    Merchant.objects.filter(id=shop.id).update(sends_updates=False, time_zone="Europe/Berlin")
    order_id, buyer, manager = buy_items(shop), Client(headers=GERMAN), member_of(shop, "manager")
    path = f"{link_of(order_id)}/withdrawal"
    [receipt] = new_mails(shop, mails)
    assert f'{path}">Vertrag widerrufen' in buyer.get(link_of(order_id)).text
    form = filled_in(buyer.get(path).text)

    for _ in range(2):
        assert "zum Versand bereit" in buyer.get(buyer.post(path, form)["Location"]).text

    [mail], [request], page = new_mails(shop, mails), requests_of(shop, order_id), buyer.get(path)
    for text in ("Hiermit widerrufe ich", "3 × ", "Ada Lovelace", "Gesendet und eingegangen"):
        assert (text in mail, text in page.text) == (True, True)
    assert "wurde an ada@example.com gesendet" in page.text
    assert request["withdrawal"] == {"received_at": request["created_at"], "is_whole_order": True}
    assert (request["type"], is_held(order_id)) == ("cancel", True)
    events = OutboxEvent.objects.filter(merchant=shop.id).values_list("payload")
    assert "The merchant received the withdrawal" in str(list(events))
    assert "has withdrawn from this order" in manager.see(f"/orders/{order_id}")
    accept = manager.opens(decision_path(request, "accept"))
    assert "54.92 USD refunded" in accept.send().text
    assert refunded(shop, request) == 5492
    assert path in receipt


@pytest.mark.sample("options1-4997")
@pytest.mark.parametrize(("options", "amount"), [({}, 5492), ({"refund_shipping": False}, 4997)])
def test_it_outlasts_shipments(shop, options, amount):
    order_id = buy_items(shop)
    request = withdraw(shop, order_id)
    shipment = shop.order_action(order_id, "ship", {"despite_holds": ["cancellation_requested"]})

    assert (shipment.status, decide(shop, request, "approve").status) == (200, 200)
    assert refunded(shop, request, **options) == amount


def test_part_of_a_partly_shipped_order_is_held_and_refunded_once(shop):
    order_id = buy_items(shop)
    shop.order_action(order_id, "ship", {"line_items": units(2)})
    cancellation, request = requested(shop, order_id), withdraw(shop, order_id, 2, 0)
    decide(shop, cancellation, "decline")
    assert is_held(order_id)

    assert (refunded(shop, request), is_held(order_id)) == (1998, False)
    assert withdraw(shop, order_id, 2, 0, position=0)["id"] == request["id"]
    assert refunded(shop, withdraw(shop, order_id)) == 5492


def test_an_open_return_of_the_same_items_leaves_only_the_delivery(shop):
    order_id = shipped_items(shop)
    earlier, request = requested(shop, order_id, 3, 1), withdraw(shop, order_id)
    assert refunded(shop, earlier) == 4997

    form = member_of(shop, "manager").opens(decision_path(request, "accept"))

    assert "4.95 USD refunded" in form.send().text


def test_exempt_items_can_still_ship(shop):
    request = withdraw(shop, buy_items(shop))

    assert refunded(shop, request, line_items=units(0, 1)) == 2000
    assert not is_held(request["order_id"])


@pytest.mark.parametrize("captures", [True, False])
def test_an_authorisation_is_voided_only_if_the_buyer_keeps_nothing(shop, captures):
    stock_shelves(shop)
    cart = open_cart(
        shop, items(MUG=2), buyer=BUYER, shipping_address=ADDRESS, capture="manual", role="merchant"
    )
    order_id = shop.complete(cart, new_key()).json()["order_id"]
    part = withdraw(shop, order_id, 1)
    assert "Capture the items" in decide(shop, part, "accept").json()["detail"]

    if captures:
        assert shop.order_action(order_id, "capture", {"line_items": units(1)}).status == 200
    else:
        assert decide(shop, withdraw(shop, order_id), "accept").json()["type"] == "void"

    assert current(shop, part)["status"] == "closed"
    assert not holds_of(Order.objects.get(id=order_id))


def test_a_download_without_a_mail_server(shop, settings):
    settings.SENDS_MAIL = False
    stock_shelves(shop)
    Product.objects.filter(merchant=shop.id).update(requires_shipping=False)
    request = withdraw(shop, buy_items(shop, TEE=1))

    page = Client().get(f"{link_of(request['order_id'])}/withdrawal")

    assert "No acknowledgement could be sent" in page.text
    assert refunded(shop, request) == 2000


@pytest.mark.extended
def test_after_a_disconnection_only_the_buyer_can_withdraw(shop):
    assistant = Assistant.of(stocked(shop))
    path = assistant.buyer_pays(assistant.cart())["url"] + "/withdrawal"
    end(assistant)
    buyer = browser_of(a_buyer(shop))
    form = filled_in(buyer.get(path).text)

    assert path in buyer.get(f"/account/{shop.id}").text
    assert "sign-in" in Client().post(path, form)["Location"]
    assert "has received this withdrawal" in buyer.get(buyer.post(path, form)["Location"]).text


@pytest.mark.usefixtures("mails")
def test_other_addresses_get_few_emails_and_no_link(shop):
    order_id = buy_items(shop)
    for number in range(7):
        withdraw(shop, order_id, 1, 0, email=f"other{number}@example.com")

    others = Mail.objects.filter(merchant=shop.id, recipient__startswith="other")
    assert ["/buyer/" in mail.text for mail in others] == [False] * 5
    response = Client().post(f"{link_of(order_id)}/withdrawal", {"name": "https://a.example"})
    assert "Enter only your name." in response.text


@pytest.mark.sample("augusta@example.org")
@pytest.mark.usefixtures("alone", "mails")
@pytest.mark.parametrize("email", [BUYER["email"], "augusta@example.org"])
def test_either_address_erases_the_statement(shop, email):
    order_id = shipped_items(shop)
    request = withdraw(shop, order_id, name="Augusta King", email="augusta@example.org")
    decide(shop, request, "decline")

    erase(shop.id, "--email", email, "--yes")

    assert places(everything(), ["Augusta", "augusta"]) == set()
    assert Client().get(f"{link_of(order_id)}/withdrawal").status_code == 200


def test_a_refused_request_is_explained_in_german(acme):
    link, buyer = link_of(shipped_items(acme)), Client(headers=GERMAN)

    response = buyer.post(f"{link}/requests", {"type": "cancel", "position": 0})

    assert "Die Bestellung wurde versandt." in response.text
    assert buyer.get(f"{link}/withdrawal").status_code == 404
