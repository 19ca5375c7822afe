"""An order from `recorded_orders.json`, bought again in a simulated shop."""

from decimal import Decimal

from django.core.management import call_command
from django.db.models.functions import Now
from django.utils import timezone

from orders.models import RefundRequest, Store, StoreOrder
from orders.stores import poll
from orders.stores.connect import set_store
from orders.stores.sender import sync_due
from tests.conformance.woocommerce_cases import load, set_up
from tests.support.shops.shop import new_key
from tests.support.shops.stores import open_cart

STOCK = 100
SAVE15 = {"save15": {"discount_type": "percent", "amount": "15"}}
# The recording gives these only in a description.
GERMAN_PRICES = {
    "woo-polo": {"regular_price": "19.99"},
    "woo-tshirt": {"regular_price": "9.99", "tax_class": "reduced-rate"},
}
MAIL_TYPES = {
    "has been received!": "processing",
    "is on its way!": "completed",
    "has been partially refunded": "partially_refunded",
    "has been refunded": "refunded",
}


def histories():
    return load("recorded_orders.json")["order_life"]


def set_up_history(woo, case):
    prices = GERMAN_PRICES if case["store"] == "de" else {}
    # Only the German shop's T-shirt had no stock count.
    products = prices | {
        sku: prices.get(sku, {}) | {"stock_quantity": STOCK} for sku in ("woo-polo", "woo-cap")
    }
    set_up(woo, {"store_changes": {"products": products, "coupons": SAVE15}} | case)
    woo.configure(fulfillments=case["store"] == "de")


def cents(amount):
    return abs(round(Decimal(str(amount)) * 100))


class History:
    def __init__(self, merchant, woo, case):
        self.merchant, self.woo, self.case = merchant, woo, case
        set_up_history(woo, case)
        options, now = woo.credentials(), timezone.now()
        set_store(
            merchant_id=merchant.id, kind="woocommerce", options=options, actor="system:t", now=now
        )
        checkout_id = open_cart(merchant, **case["checkout"])
        self.id = merchant.complete(checkout_id, new_key()).json()["order_id"]
        self.catch_up()
        self.number = woo.orders()[0]["id"]

    def catch_up(self):
        """Do the background work. Only a poll tells Sarvex what staff did."""
        Store.objects.filter(merchant=self.merchant.id).update(poll_due_at=Now())
        for store, now in poll.claim_due(limit=1, merchant_id=self.merchant.id):
            poll.poll(store, now, lambda work: work())
        for _ in range(2):
            call_command("deliver_outbox", "--once")
            sync_due()

    def act(self, action, **body):
        response = self.merchant.order_action(self.id, action, body)
        assert response.status == 200, response.content
        self.catch_up()

    @property
    def in_sarvex(self):
        return self.merchant.order(self.id)

    @property
    def in_shop(self):
        return self.woo.order(self.number)

    @property
    def message(self):
        return self.merchant.get(f"{{m}}/purchases/{self.id}").json()["status_message"]

    @property
    def parcels(self):
        return [
            (sum(line["quantity"] for line in parcel["line_items"]), parcel["tracking_number"])
            for parcel in self.in_sarvex["shipments"]
        ]

    @property
    def notes(self):
        notes = self.woo.request("GET", f"wc/v3/orders/{self.number}/notes").json()
        return "\n".join(note["note"] for note in notes)

    @property
    def requests(self):
        return RefundRequest.objects.filter(order=self.id, status="waiting")

    @property
    def refunded(self):
        [payment] = self.merchant.provider().payments()
        return payment.refunded

    @property
    def sold(self):
        return [STOCK - self.woo.stock(sku) for sku in ("woo-polo", "woo-cap")]

    @property
    def mails(self):
        return [mail["type"] for mail in self.woo.emails()]

    def assert_settled(self):
        """The shop nets what the provider kept, and nothing is left to decide."""
        row, [payment] = StoreOrder.objects.get(order=self.id), self.merchant.provider().payments()
        net = cents(self.in_shop["total"]) - sum(cents(r["amount"]) for r in self.woo.refunds())
        assert (row.state, row.detail, list(self.requests)) == ("synced", "", [])
        assert (net, self.woo.gateway_refunds()) == (payment.captured - payment.refunded, 0)

    def assert_shop_as_recorded(self, *later_mails):
        recorded, order = self.case["observed"][-1]["shop"], self.in_shop
        refunded = [sum(cents(r[key]) for r in order["refunds"]) for key in ("total", "total_tax")]
        assert order["status"] == recorded["status"]
        assert "|".join(order["shipping"].values()) == recorded["to"]
        assert [cents(order["total"]), cents(order["total_tax"]), *refunded] == [
            cents(value)
            for value in (recorded["total"], recorded["tax"], *recorded["refunded"][:2])
        ]
        assert self.mails == [
            kind
            for subject in self.case["observed"][-1]["shop_mails"]
            for ending, kind in MAIL_TYPES.items()
            if subject.endswith(ending)
        ] + list(later_mails)
        self.assert_settled()
