"""Call the handler directly, and create orders as a browser does."""

from __future__ import annotations

from datetime import timedelta

from django.utils import timezone

from orders.handlers.base import ChargeRequest, ModificationRequest
from orders.handlers.look_up_request import LookUpRequest
from orders.handlers.payment_forms import OrderDetails, Visit
from orders.handlers.registry import handler_for
from orders.models import Merchant
from orders.models.operation_ids import new_operation_id
from tests.support.shops.shop import TEE, new_key

UNIT = {"amount": {"currency_code": "USD", "value": "35.00"}}
BUYER = {"email": "ada@example.com", "name": "Ada Lovelace"}
ADDRESS = {
    "line1": "1 Main St",
    "city": "San Jose",
    "state": "CA",
    "postal_code": "95131",
    "country": "US",
}
DETAILS = OrderDetails(reference="1042", buyer=BUYER, line_items=[TEE], shipping_amount=500)


def handler_of(shop):
    return handler_for("paypal", Merchant.objects.get(id=shop.id))


def approved_order(paypal, *units, intent="CAPTURE"):
    order_id = paypal.act("create_order", purchase_units=list(units), intent=intent)["payment"]
    paypal.act("approve", payment=order_id)
    return order_id


def order_at(shop, token):
    return handler_of(shop).client.call("orders.get_order", id=token).body


def visit(**changes):
    purchase = {"amount": 3500, "currency": "usd", "capture": True, "order": DETAILS}
    purchase |= {"shipping": {"name": "Ada Lovelace", **ADDRESS}, **changes}
    return Visit(id="0" * 32, opened_at=timezone.now(), merchant_name="Acme", **purchase)


def start(shop, **changes):
    urls = {"return_url": "http://127.0.0.1/return", "cancel_url": "http://127.0.0.1/cancel"}
    return handler_of(shop).payment_form({}).start(visit(**changes), **urls)


def reference_of(shop, order_id):
    return shop.order(order_id)["payment"]["reference"]


def _request(changes):
    return {
        "handler_key": new_key(),
        "amount": 3500,
        "currency": "usd",
        "metadata": {"sarvex_operation": new_operation_id()},
        "begin_within": timedelta(seconds=60),
        **changes,
    }


def charge_request(token, **changes):
    return ChargeRequest(token=token, **_request({"capture": True, **changes}))


def modification(payment, **changes):
    return ModificationRequest(payment=payment, **_request(changes))


def look_up_for(request, **changes):
    return LookUpRequest(
        **{
            "operation_id": request.metadata["sarvex_operation"],
            "reference": "",
            "amount": request.amount,
            "currency": request.currency,
            "token": getattr(request, "token", ""),
            "payment": getattr(request, "payment", ""),
            **changes,
        }
    )
