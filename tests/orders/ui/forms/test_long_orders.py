"""Every form works for the longest order, when it is sent with all its fields as a browser does."""

import re
from html.parser import HTMLParser
from urllib.parse import urlencode, urljoin

import pytest
from django.test import Client

from orders.accounting.order_account import account_of
from orders.checkouts.create_checkout import MAX_ITEMS
from orders.models import Order, OrderRequest, Product
from tests.support.buyers.buyer import Tab
from tests.support.buyers.order_requests import requested
from tests.support.shops.shop import new_key
from tests.support.shops.stores import create_cart
from tests.support.shops.users import member_of, staff_of

pytestmark = pytest.mark.slow

LINES = 500
ADDRESS = {"line1": "Hauptstr. 1", "city": "Berlin", "postal_code": "10115", "country": "DE"}
SKUS = [f"{index:03}".ljust(100, "茶") for index in range(MAX_ITEMS)]


class Forms(HTMLParser):
    """The fields that each form of a page sends. `says` is the label of its button."""

    def __init__(self, page):
        super().__init__()
        self.forms, self.select = [], None
        self.feed(page)

    def handle_starttag(self, tag, attrs):
        attributes = dict(attrs)
        name, value = attributes.get("name"), attributes.get("value") or ""
        if tag == "form":
            self.forms.append((attributes, {}))
        elif tag == "select":
            self.select = name
        elif tag == "option" and self.select:
            if "selected" in attributes or self.select not in self.forms[-1][1]:
                self.forms[-1][1][self.select] = value
        elif attributes.get("type") == "checkbox":
            if name and "checked" in attributes:
                self.forms[-1][1][name] = "on"
        elif name and (tag in ("input", "textarea") or name in ("says", "type")) and self.forms:
            self.forms[-1][1][name] = value


def submit(client, path, prefix, value=None, **typed):
    """Send the form that has fields with this prefix, and confirm it if the page asks."""
    page = client.get(path, follow=True)
    url = page.redirect_chain[-1][0] if page.redirect_chain else path
    for _ in range(2):
        forms = Forms(page.text).forms
        form, fields = next(f for f in forms if any(name.startswith(prefix) for name in f[1]))
        if value is not None:
            fields |= {name: value for name in fields if name.startswith(prefix)}
        fields |= {name: text for name, text in typed.items() if name in fields}
        target = urljoin(url, form.get("action", ""))
        page = client.post(target, urlencode(fields), "application/x-www-form-urlencoded")
        if page.status_code != 200:
            break
    assert page.status_code in (302, 303), re.findall("(?:error|notice).*", page.text)[:5]
    assert client.get(page["Location"]).status_code == 200


def buy(shop, **fields):
    line = {"name": "N" * 200, "quantity": 2, "unit_amount": 100}
    lines = [line | {"sku": f"{index:03}".ljust(100, "S")} for index in range(LINES)]
    buyer = {"name": "Ada", "email": "ada@example.com"}
    return shop.bought(line_items=lines, shipping_address=ADDRESS, buyer=buyer, **fields)


def ship_half(shop, order_id):
    """A line with shipped and unshipped units has the most fields."""
    lines = [{"index": index, "quantity": 1} for index in range(LINES)]
    assert shop.order_action(order_id, "ship", {"line_items": lines}).status == 200


@pytest.fixture(params=["pages", "admin"])
def send(request, acme):
    is_admin = request.param == "admin"
    user = staff_of("finance") if is_admin else member_of(acme, "manager")
    pattern = "/admin/purchases/{}/" if is_admin else "/orders/{}"
    return lambda path, *args, **typed: submit(user.client, pattern.format(path), *args, **typed)


@pytest.mark.extended
def test_refund(acme, send):
    ship_half(acme, order_id := buy(acme))

    send(f"{order_id}/refund", ("unshipped_", "returned_"), "1", reason="Damaged")

    assert acme.order(order_id)["amount_refunded"] == LINES * 200


@pytest.mark.extended
def test_capture_and_ship(acme, send):
    order_id = buy(acme, capture="manual")

    send(f"{order_id}/capture-items", "unshipped_", "1")
    send(f"{order_id}/ship", "quantity_")

    order = acme.order(order_id)
    assert (order["amount_captured"], order["status"]) == (LINES * 100 + 500, "shipped")


@pytest.mark.extended
def test_send_again(acme, send):
    ship_half(acme, order_id := buy(acme))

    send(f"{order_id}/parcels/1/resend", "quantity_", "1")

    assert [len(parcel["line_items"]) for parcel in Order.objects.get(id=order_id).parcels] == [
        LINES
    ] * 2


@pytest.mark.extended
def test_assign(acme, send):
    ship_half(acme, order_id := buy(acme))
    acme.order_action(order_id, "refund", {"amount": LINES * 100})

    send(f"{order_id}/assign", "unshipped_", "1")

    assert account_of(Order.objects.get(id=order_id)).amount_unassigned == 0


@pytest.mark.extended
def test_close_and_restock(acme, send):
    ship_half(acme, order_id := buy(acme))
    acme.order_action(order_id, "refund", {"amount": LINES * 100})

    send(f"{order_id}/restock", "unshipped_", "1")

    assert acme.order(order_id)["status"] == "shipped"


@pytest.mark.extended
def test_accept_a_return(acme, send):
    ship_half(acme, order_id := buy(acme))
    request = requested(acme, order_id, *[1] * LINES)

    send(f"{order_id}/requests/{request['id']}/accept", "returned_")

    assert acme.order(order_id)["amount_refunded"] == LINES * 100


@pytest.mark.extended
@pytest.mark.parametrize("form", ["cancel", "return", "withdrawal"])
def test_a_buyers_request(acme, form):
    order_id = buy(acme)
    if form == "return":
        acme.order_action(order_id, "ship")
    path = Tab(acme, Order.objects.get(id=order_id).checkout_id).link

    submit(Client(), f"{path}/withdrawal" if form == "withdrawal" else path, "quantity_", "1")

    assert len(OrderRequest.objects.get(order=order_id).line_items) == LINES


@pytest.mark.sample("admin")
def test_exchange_every_line_of_a_catalogue_order(acme, send):
    Product.objects.bulk_create(
        Product(merchant_id=acme.id, sku=sku, name="Tea", unit_amount=100 + index // 2)
        for index, sku in enumerate(SKUS)
    )
    lines = [{"sku": sku, "quantity": 1} for sku in SKUS]
    cart = create_cart(acme, lines, shipping_address=ADDRESS).json()
    order_id = acme.complete(cart["id"], new_key()).json()["order_id"]
    acme.order_action(order_id, "ship")
    others = {f"sku_{index}": SKUS[index ^ 1] for index in range(MAX_ITEMS)}

    send(f"{order_id}/parcels/1/resend", "quantity_", "1", **others)

    assert len(Order.objects.get(id=order_id).parcels) == 2
