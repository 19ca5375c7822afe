"""The routes of the plugin's box. The order is 3 mugs at 16.50 and a tee at 22.00."""

from dataclasses import dataclass

import pytest

from orders.models import Order
from tests.orders.api.woocommerce.downloads import download, key_in
from tests.orders.ui.purchases.test_refunds_owed import fail
from tests.real_shop.sales import Sale, sell
from tests.real_shop.test_staff_changes import MUG, TEE, refund_mug
from tests.support.database.threads import at_once
from tests.support.shops.users import member_of

pytestmark = pytest.mark.slow

REFUNDS = {"path": "/v1/refunds", "method": "POST"}


@dataclass
class Box:
    sale: Sale
    key: str

    def post(self, route, **fields):
        sale = self.sale
        body = {"site": sale.staff.url, "environment": "production"}
        body |= {"stored_id": sale.row.stored_id, **fields}
        path = f"/woocommerce/orders/{sale.id}/{route}"
        return sale.merchant.call("POST", path, body, token=self.key).json()

    def load(self):
        self.post("status", refresh=True)
        self.sale.sync()
        return self.post("status", refresh=False)

    def send(self, offer, **fields):
        fields = {"key": offer["key"], "amount": offer["amount"], **fields}
        return self.post("send-owed", **fields)["status"]


def fail_refunds(sale, stripe):
    """Fail or bounce all of Sarvex's refunds."""
    refunds = Order.objects.get(id=sale.id).operations.filter(type="refund", reversed_at=None)
    for refund in refunds.exclude(status="failed"):
        fail(sale.merchant, stripe, refund.reference)


@pytest.fixture
def box(sale):
    return Box(sale, key_in(download(sale.merchant)))


@pytest.fixture
def paid(merchant, stripe):
    return lambda: stripe.summary(merchant.account).amount_refunded


@pytest.fixture(params=["manual", "bounced"])
def offer(request, sale, box, stripe):
    if request.param == "manual":
        refund_mug(sale)
    else:
        sale.act("refund", line_items=MUG, restock=True)
        fail_refunds(sale, stripe)
    return box.load()["offer"]


@pytest.mark.fast
def test_pays_only_the_amount_shown_and_only_once(sale, box, offer, paid):
    assert (box.send(offer, amount=1600), paid()) == ("rejected", 0)

    assert "refunded" in at_once(lambda: box.send(offer), lambda: box.send(offer))

    status = box.load()
    assert (status["amounts"], status["holds"]) == ({"refunded": "16.50 USD"}, [])
    assert (status["offer"], box.send(offer), paid()) == (None, "already_refunded", 1650)
    assert (len(sale.in_shop()["refunds"]), sale.staff.stock("MUG")) == (1, 8)


def test_a_manager_who_pays_at_the_same_time_pays_once(sale, box, offer, paid):
    page = "refund" if "failed" in box.load()["amounts"] else "store-refund"
    form = member_of(sale.merchant, "manager").opens(f"/orders/{sale.id}/{page}")

    at_once(form.send, lambda: box.send(offer))

    assert paid() == 1650


@pytest.mark.sample("bounced-cash")
@pytest.mark.parametrize("way", ["api", "dashboard", "cash"])
def test_a_stale_page_pays_nothing(sale, box, offer, stripe, paid, way):
    if way == "api":
        sale.merchant.order_action(sale.id, "refund", {"amount": 1650})
    elif way == "dashboard":
        sale.merchant.refund_in_dashboard(stripe, sale.id, 1650)
    else:
        page = "paid-another-way" if "failed" in box.load()["amounts"] else "store-refund-paid"
        member_of(sale.merchant, "manager").do(f"/orders/{sale.id}/{page}", note="Cash")

    assert (box.send(offer), paid()) == ("rejected", 0 if way == "cash" else 1650)
    assert box.load()["offer"] is None


@pytest.mark.sample("manual")
def test_an_unknown_outcome_is_shown_and_not_offered_again(sale, box, offer, stripe, paid):
    stripe.fault("drop_after", account=sale.merchant.account, **REFUNDS)
    assert box.send(offer) == "unknown"

    status = box.load()
    assert (status["amounts"], status["offer"]) == ({"pending": "16.50 USD"}, None)
    assert box.send(offer) in ("refunded", "already_refunded")
    assert paid() == 1650


@pytest.mark.extended("manual")
def test_an_unsent_refund_is_offered_again(sale, box, offer, stripe, paid):
    stripe.fault("rate_limited", account=sale.merchant.account, **REFUNDS)
    assert box.send(offer) == "rejected"

    assert box.send(box.load()["offer"]) == "refunded"
    box.send(offer)
    assert (paid(), box.load()["offer"], sale.row.state) == (1650, None, "synced")


@pytest.mark.sample("manual")
def test_a_bounce_needs_a_new_offer(sale, box, offer, stripe, paid):
    box.send(offer)
    fail_refunds(sale, stripe)

    assert (box.send(offer), paid()) == ("rejected", 0)
    assert (box.send(box.load()["offer"]), paid()) == ("refunded", 1650)
    assert (box.load()["offer"], sale.row.state) == (None, "synced")


@pytest.mark.parametrize("has_bounced", [False, True])
def test_a_deleted_manual_refund_is_not_paid(sale, box, stripe, paid, has_bounced):
    route = refund_mug(sale)
    if has_bounced:
        box.send(box.load()["offer"])
        fail_refunds(sale, stripe)
    offer = box.load()["offer"]
    sale.staff.rest("DELETE", route, force="true")

    assert box.send(offer) == "rejected"
    assert box.load()["offer"] is None
    assert (box.send(offer), paid()) == ("rejected", 0)


def test_several_debts_are_sent_one_at_a_time(sale, box, stripe, paid):
    for lines in (MUG, TEE):
        sale.act("refund", line_items=lines)
    fail_refunds(sale, stripe)
    sale.staff.rest("POST", f"{sale.route}/refunds", {"amount": "2.00", "api_refund": False})
    assert box.load()["amounts"] == {"failed": "38.50 USD", "unpaid": "2.00 USD"}

    for amount in (2200, 1650, 200):
        offer = box.load()["offer"]
        assert (offer["amount"], box.send(offer)) == (amount, "refunded")

    assert "in addition to the 38.50 USD" in offer["warnings"][0]
    assert (paid(), box.load()["offer"], sale.in_sarvex()["shipping_holds"]) == (4050, None, [])


@pytest.mark.extended
def test_equal_dashboard_refunds_that_bounce_are_each_sent(sale, box, stripe):
    refunds = [sale.merchant.refund_in_dashboard(stripe, sale.id, 500) for _ in range(2)]
    sale.merchant.post_events(stripe)

    for refund in refunds:
        fail(sale.merchant, stripe, refund["id"])
        assert box.send(box.load()["offer"]) == "refunded"


def test_a_failed_full_refund_holds_the_order(merchant, staff, stripe):
    box = Box(sell(merchant, staff, card="pm_card_pendingRefund"), key_in(download(merchant)))
    merchant.order_action(box.sale.id, "refund", {"amount": 7700})
    for _ in range(2):
        fail_refunds(box.sale, stripe)
        status = box.load()

        assert status["holds"] == ["A failed refund may be for items that have not shipped."]
        assert (status["offer"]["money"], box.send(status["offer"])) == ("77.00 USD", "pending")


def test_offers_nothing_until_it_has_read_the_shop(sale, box):
    refund_mug(sale)

    for refresh in (True, False):
        status = box.post("status", refresh=refresh)
        assert (status["is_syncing"], status["offer"]) == (True, None)


def test_a_copy_of_the_shop_sends_nothing(sale, box, paid):
    refund_mug(sale)
    offer = box.load()["offer"]
    Order.objects.filter(id=sale.id).update(livemode=True)

    for copy in ({"site": f"{sale.staff.url}/staging"}, {"environment": "staging"}):
        assert box.send(offer, **copy) == box.post("status", refresh=True, **copy)["status"] == 400
    Order.objects.filter(id=sale.id).update(livemode=False)
    assert paid() == 0
