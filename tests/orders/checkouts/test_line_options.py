"""Product options in quotes, orders, pages and documents."""

import pytest

from orders.accounting.line_items import line_name
from orders.api.protocols.orders import placed_order
from orders.models import CheckoutSession, Product
from tests.support.buyers.buyer import Tab
from tests.support.shops.http_store import http_store  # noqa: F401
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_product, create_cart, open_cart
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import ADDRESS, BUYER

LARGE, TITLE = {"Size": "Large"}, "The mug (Size: Large)"


@pytest.mark.parametrize(
    ("name", "options", "added"),
    [
        ("Tee", {}, ""),
        ("Tee", {"Size": "M", "Colour": "Red"}, " (Colour: Red, Size: M)"),
        ("Tee - M / Red", {"Size": "M", "Colour": "Red"}, ""),
        ("Tee (large)", LARGE, ""),
        ("Red tee", {"Size": "M", "Colour": "Red"}, " (Size: M)"),
        ("Men's T-shirt", {"Size": "S"}, " (Size: S)"),
        ("Tee, X-Large", LARGE, " (Size: Large)"),
        ("Jeans - 32, 32", {"Waist": "32", "Leg": "32"}, ""),
        ("Navy blue cap", {"Peak": "Blue", "Cap": "Navy Blue"}, " (Peak: Blue)"),
    ],
)
def test_a_name_gains_only_the_options_that_it_lacks(name, options, added):
    assert line_name({"name": name, "options": options}) == name + added


@pytest.fixture
def checkout_id(acme):
    Product.objects.filter(id=add_product(acme).id).update(options=LARGE)
    return open_cart(acme, buyer=BUYER, shipping_address=ADDRESS)


def test_the_order_keeps_the_options_that_were_bought(acme, checkout_id):
    order_id = acme.complete(checkout_id, new_key()).json()["order_id"]
    Product.objects.filter(merchant_id=acme.id).update(options={"Size": "Small"})

    [line] = acme.order(order_id)["line_items"]

    assert (line["name"], line["options"]) == ("The mug", LARGE)
    assert placed_order(order_id, base_url="").quote.lines[0].title == TITLE


@pytest.mark.extended
def test_pages_documents_and_forms_show_them(acme, checkout_id):
    tab = Tab(acme, checkout_id)
    assert TITLE.encode() in tab.send("GET", tab.link).content
    order_id = acme.complete(checkout_id, new_key()).json()["order_id"]
    manager = member_of(acme, "manager")

    assert TITLE in manager.see("/orders/")
    for page in ("", "/packing-slip", "/print-receipt", "/ship", "/refund"):
        assert TITLE in manager.see(f"/orders/{order_id}{page}"), page


@pytest.mark.slow
def test_an_orders_lines_can_be_sent_again(acme, checkout_id):
    lines = acme.complete(checkout_id, new_key()).json()["line_items"]

    assert acme.order(acme.bought(line_items=lines))["line_items"][0]["options"] == LARGE


@pytest.mark.slow
def test_a_stored_quotes_lines_have_no_field_that_earlier_releases_reject(checkout_id):
    quote = CheckoutSession.objects.get(id=checkout_id).pricing["quote"]

    assert "options" not in quote["lines"][0] | quote["reference"]["_added"]["lines"][0]


@pytest.mark.slow
@pytest.mark.parametrize(("sent", "kept"), [(LARGE, LARGE), (["Large"], None), ({"": "L"}, None)])
def test_an_http_store_quotes_them(acme, http_store, sent, kept):  # noqa: F811
    http_store.connect(acme)
    http_store.edit("", lambda body: body["line_items"][0].update(options=sent))

    assert create_cart(acme).json()["line_items"][0].get("options") == kept
