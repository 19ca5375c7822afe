import html
from io import StringIO

from django.contrib.auth.models import User
from django.core.management import call_command

from orders.models import Mail, OrphanCharge
from tests.support.shops.users import member_of

BOUGHT = (
    "line_items",
    "shipping_address",
    "amount_total",
    "amount_captured",
    "amount_refunded",
    "checkout_session_id",
    "merchant_order_id",
)


def manager_of(shop):
    manager = member_of(shop, "manager")
    User.objects.filter(username=manager.username).update(email="mia@example.com")
    return manager


def new_mails(before=()):
    """Deliver the outbox, and return the emails that are not among those `before`."""
    for _ in range(2):
        call_command("deliver_outbox", "--once", stdout=StringIO())
    return [mail for mail in Mail.objects.order_by("created_at") if mail not in before]


def contents(shop, order_id):
    order = shop.order(order_id)
    checkout = shop.get(f"/checkout/{order['checkout_session_id']}").json()
    parts = {name: checkout[name] for name in ("tax_amount", "shipping_amount", "discount_amount")}
    return {name: order[name] for name in BOUGHT} | parts | {"paid": order["payment"]["reference"]}


def holds(shop, order_id):
    return [hold["code"] for hold in shop.order(order_id)["shipping_holds"]]


def note_of(order_id):
    return OrphanCharge.objects.get(operation__order=order_id).note


def page_of(shop):
    return f"/orders/restore/{shop.id}"


def text_of(user, path):
    return html.unescape(user.see(path))
