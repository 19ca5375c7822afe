"""A merchant with a shop at the Shop Pay simulator."""

from __future__ import annotations

import json

from orders.clock import database_now
from orders.handlers.registry import handler_for
from orders.merchants.credentials import save_credentials
from orders.models import Merchant
from orders.payments.look_up import look_up
from tests.support.shops.shop import new_key


def usd(amount):
    return {"amount": amount, "currencyCode": "USD"}


def line(label, quantity, price, total, **fields):
    prices = {"finalItemPrice": usd(price), "finalLinePrice": usd(total)}
    return {"label": label, "quantity": quantity, **prices, **fields}


# The parts of a payment request for 35.00 USD.
BASKET = {
    "lineItems": [line("Mug", 2, 10, 20, sku="MUG"), line("Pen", 3, 3.33, 10)],
    "discounts": [{"label": "TWO", "amount": usd(2)}],
    "totalShippingPrice": {"finalTotal": usd(4.5)},
    "totalTax": usd(2.5),
}


def handler_of(shop):
    return handler_for("shop_pay", Merchant.objects.get(id=shop.id))


def set_credentials(shop, **changes):
    values = {**shop.provider().credentials(), **changes}
    save_credentials(merchant_id=shop.id, handler="shop_pay", values=values)


def capture_manually(shop):
    shop.provider().configure(capture_mode="manual")
    set_credentials(shop)


def pay(shop, token=None, **checkout):
    return shop.complete(shop.checkout(**checkout), new_key(), token or shop.token())


def authorize(shop):
    """Return the ids of a new authorised order and of its payment."""
    capture_manually(shop)
    order_id = pay(shop, capture="manual").json()["order_id"]
    return order_id, shop.order(order_id)["payment"]["reference"]


def edited(token, /, **changes):
    return json.dumps({**json.loads(token), **changes})


def with_request(token, **changes):
    return edited(token, paymentRequest={**json.loads(token)["paymentRequest"], **changes})


def confirm_again(shop, token, behaviour="succeed"):
    """Return the token of another payment method in the same session."""
    session = json.loads(token)["token"]
    return shop.provider().act("confirm", session=session, behaviour=behaviour)["token"]


def look_up_newest(shop):
    """Look up the newest operation, long after it was sent, and return it."""
    shop.let_time_pass(3600)
    look_up(shop.operations()[0]["id"], actor="system:tests", now=database_now())
    return shop.operations()[0]


def sent(shop, kind):
    """Return the variables of the requests of one kind."""
    requests = shop.provider().requests(kind=kind)
    return [json.loads(request["body"])["variables"] for request in requests]
