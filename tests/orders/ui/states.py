"""Read a purchase's state and a merchant's findings through the API and the pages."""

from django.template.loader import render_to_string
from django.utils import timezone

from orders.admin.home import attention_items
from orders.mails.receipts import receipt
from orders.models import Operation, Order
from sarvex.metrics.installation import QUEUES
from tests.orders.ui.purchases.test_purchase_list import names
from tests.support.shops.shop import new_key
from tests.support.shops.users import member_of


def purchase(shop, purchase_id):
    return shop.get(f"{{m}}/purchases/{purchase_id}").json()


def findings(shop):
    return {row["kind"]: row["detail"] for row in shop.get("{m}/anomalies").json()["data"]}


def is_listed(shop, purchase_id, query):
    return purchase_id[-8:] in names(member_of(shop, "viewer").see(f"/orders/?{query}"))


def priced(amount):
    """Return the checkout fields for a total of `amount`."""
    item = {"sku": "COAT", "name": "Coat", "quantity": 1, "unit_amount": amount}
    return {"line_items": [item], "shipping_amount": 0}


def hand_off(shop, **checkout_fields):
    """Start a 3-D Secure payment, and return its checkout's id and its operation."""
    checkout = shop.checkout(**checkout_fields)
    payment = {
        "handler": "stripe",
        "token": "pm_card_authenticationRequired",
        "return_url": "https://agent.example/done",
    }
    response = shop.complete(checkout, new_key(), payment=payment)
    assert response.status == 202, response.content
    return checkout, response.json()


def concern_titles(shop):
    """Return a merchant's alerts on the back office's home page, except outbox delays."""
    titles = [concern.label for concern in attention_items(shop.id, now=timezone.now())]
    return [title for title in titles if not title.startswith("notifications")]


def metric_queues(shop):
    """Return the names of the metrics' queues that hold an operation of the merchant."""
    return [
        name
        for name, (rows, _) in QUEUES.items()
        if rows.model is Operation and rows.filter(merchant=shop.id).exists()
    ]


def receipt_text(order_id):
    return render_to_string("mails/receipt.txt", receipt(Order.objects.get(id=order_id)).context)
