"""Orders in each state that a platform can see."""

from django.utils import timezone

from orders.models import Order
from tests.support.shops.stores import add_download
from tests.support.shops.vat_shop import buy_items, units

ADDRESS = {
    "name": "Ada Byron",
    "line1": "12 Mill Lane",
    "city": "Portland",
    "state": "OR",
    "postal_code": "97204",
    "country": "US",
}


def order_states(shop, stripe):
    """Yield a name and an order each time that an order of 35.00 reaches another state."""

    def state(name):
        shop.catch_up()
        return name, Order.objects.get(id=order_id)

    def order_action(action, **body):
        response = shop.order_action(order_id, action, body)
        assert response.status in (200, 202), response.content
        return response.json()

    order_id = shop.bought(capture="manual", shipping_address=ADDRESS)
    yield state("authorised")
    order_action("capture", amount=3000)
    yield state("partly captured")
    order_action("ship", carrier="UPS", tracking_number="1Z9")
    yield state("shipped")
    payment = shop.order(order_id)["payment"]["reference"]
    stripe.dashboard_refund(payment, 200, account=shop.account)
    yield state("refunded elsewhere")
    dispute = stripe.dispute(payment, reason="inquiry", amount=1000, account=shop.account)
    yield state("inquiry")
    stripe.move_dispute(dispute["id"], "needs_response")
    yield state("disputed")
    stripe.move_dispute(dispute["id"], "won")
    yield state("dispute won")

    order_id = shop.bought(capture="manual", shipping_address=ADDRESS)
    order_action("void")
    yield state("voided")

    order_id = shop.bought("pm_card_pendingRefund")
    refund = order_action("refund", amount=500, reason="fraudulent")
    yield "refund pending", Order.objects.get(id=order_id)
    stripe.end_refund(refund["reference"], "failed")
    yield state("refund failed")

    order_id = shop.bought(tax_amount=100, discount_amount=100)
    order_action("refund")
    yield state("refunded")


def parcel_states(shop):
    """Yield an order of three mugs, a tee and a download: half shipped, refunded, and shipped."""

    def after(action, **body):
        response = shop.order_action(order_id, action, body)
        assert response.status == 200, response.content
        return Order.objects.get(id=order_id)

    add_download(shop)
    order_id = buy_items(shop, MUG=3, TEE=1, EBOOK=1)
    yield after("ship", line_items=units(2), carrier="UPS", tracking_number="1Z9")
    after("shipping", delivered_at=timezone.now().isoformat())
    mug, tee = units(1, 1)
    yield after("refund", line_items=[mug | {"quantity_returned": 1}, tee])
    yield after("ship", line_items=units(1), tracking_url="https://post.example/a|b")
