"""The shop's response is refused for its size before its items are parsed."""

import pytest

from orders.stores.base import StoreUnavailable, WriteUnconfirmed
from tests.orders.stores.woocommerce.samples import ADDRESS, cart, merchant_order

pytestmark = pytest.mark.slow

TOO_MANY = [{}] * 1001


def edit_cart(proxy, change):
    def edit(exchange):
        body = exchange.json()
        change(body["responses"][-1]["body"])
        exchange.respond(body, exchange.status)

    proxy.after(edit, "v1/batch")


def test_millions_of_values_are_not_parsed(proxy, proxied):
    proxy.after(lambda exchange: exchange.respond(b"[%s{}]" % (b"{}," * 5_000_000)), "products")

    with pytest.raises(StoreUnavailable, match="more than 2,000,000 JSON values"):
        proxied.find_products()


def test_a_page_is_limited(proxy, proxied):
    proxy.after(lambda exchange: exchange.respond(exchange.json() * 1001), "products")

    with pytest.raises(StoreUnavailable, match="more than 1,000 records"):
        proxied.find_products()


@pytest.mark.parametrize(
    "excess",
    [
        *({name: TOO_MANY} for name in ("items", "coupons", "fees", "errors", "shipping_rates")),
        {"shipping_rates": [{"shipping_rates": TOO_MANY}]},
        {"shipping_rates": [{"shipping_rates": [{"rate_id": "a", "meta_data": TOO_MANY}]}]},
        {"shipping_rates": [{"shipping_rates": [{"rate_id": "a" * 1001}]}]},
        {"totals": {"tax_lines": TOO_MANY}},
    ],
)
def test_each_array_of_a_cart_is_limited(proxy, proxied, excess):
    edit_cart(proxy, lambda contents: contents.update(excess, needs_shipping=True))

    with pytest.raises(StoreUnavailable, match="more than 1,000"):
        proxied.quote(cart(address=ADDRESS))


def test_a_listed_product_has_a_bounded_size(proxy, proxied):
    url = f"https://shop.example/{'x' * 100_000}"
    attributes = [{"name": n, "visible": True, "options": ["x"]} for n in range(1, 10_000)]
    excess = {"permalink": url, "images": [{"src": url}], "attributes": attributes}
    proxy.after(lambda e: e.respond([record | excess for record in e.json()]), "products")

    [product] = proxied.find_products().products

    assert (product.url, product.image_url, len(product.options)) == ("", "", 100)


def test_a_write_with_a_refused_response_may_have_happened(proxy, proxied):
    proxy.after(lambda e: e.respond(e.json() | {"x": [0] * 2_000_000}), "orders", "POST")

    with pytest.raises(WriteUnconfirmed, match="JSON values"):
        proxied.create_order(merchant_order())
