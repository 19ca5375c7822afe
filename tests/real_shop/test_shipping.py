"""Staff complete orders, and enter addresses and tracking numbers."""

import re

import pytest
from django.test import Client
from django.utils import timezone
from django.utils.html import strip_tags

from orders.api.acp import orders as acp
from orders.core.audit_entries import Origin
from orders.core.buyers.buyer_links import buyer_url
from orders.models import Order
from orders.order_requests.confirm_address import confirm_address
from tests.orders.stores.woocommerce.samples import ADDRESS
from tests.real_shop.sales import sell
from tests.real_shop.test_edited_goods import subjects, tool
from tests.real_shop.test_staff_changes import MUG, assert_nets, manager, refund_mug  # noqa: F401
from tests.support.buyers import order_requests

# ruff: noqa: F811
pytestmark = pytest.mark.slow


class TestCompletingAnAuthorisedOrder:
    @pytest.fixture
    def sale(self, merchant, staff, manager):
        return sell(merchant, staff, capture="manual", role="merchant")

    def complete(self, sale):
        for city in ("Oakland", "Fresno"):  # a later change repeats nothing
            sale.edit_in_shop(status="completed", shipping={"city": city})
        sale.sync()

    @pytest.mark.extended
    def test_leaves_a_note_and_a_mail(self, sale):
        self.complete(sale)

        assert sum("payment is only authorised" in note for note in sale.notes()) == 1
        assert ["not captured" in subject for subject in subjects(sale, "payment_due")] == [True]
        assert sale.in_sarvex()["amount_captured"] == 0

    @pytest.mark.fast
    def test_shows_it_as_shipped_and_leads_to_the_capture(self, sale, manager):
        shop = sale.merchant
        cancellation = order_requests.requested(shop, sale.id)

        complete_with_tracking(sale, "A")

        shown = tool(sale, "get_order", order_id=sale.id)
        assert [parcel["tracking_number"] for parcel in shown["shipments"]] == ["A"]
        assert shown["status_message"].startswith("Shipped. Authorised: 77.00 USD is on hold")
        assert ("return" in shown["next_step"], "to cancel" in shown["next_step"]) == (True, False)
        order = Order.objects.get(id=sale.id)
        page = Client().get(buyer_url(order.checkout_id, actor=order.actor, base_url="")).text
        assert "Order shipped" in page
        assert ("Return items" in page, "Request cancellation" in page) == (True, False)
        assert acp.render_order(order, base_url="https://pay.example")["status"] == "shipped"
        assert order_requests.current(shop, cancellation)["status"] == "closed"
        assert order_requests.decide(shop, cancellation, "accept").status == 409
        page = manager.see(f"/orders/{sale.id}")
        assert ("Shipped, not captured" in page, "or void the order" in page) == (True, False)
        assert "not be paid for them" in manager.see(f"/orders/{sale.id}/void")

        request = order_requests.requested(shop, sale.id, 3, 1)
        page = manager.see(f"/orders/{sale.id}")
        assert re.search(r'primary[^>]*/capture"', page)
        assert "Correct it in the store" not in page
        assert "Capture it first" in order_requests.decide(shop, request, "accept").json()["detail"]
        sale.act("capture")

        order = sale.in_sarvex()
        assert (order["status"], len(order["shipments"])) == ("shipped", 1)
        assert order_requests.decide(shop, request, "accept").status == 200
        assert sale.in_sarvex()["amount_refunded"] == 7150

    @pytest.mark.extended
    def test_a_void_still_cancels_it(self, sale, manager):
        self.complete(sale)

        sale.act("void")

        assert (sale.in_sarvex()["status"], sale.staff.stock("MUG")) == ("cancelled", 7)
        assert "voided" in manager.see(f"/orders/{sale.id}")

    @pytest.mark.sample("2-6050")
    @pytest.mark.fast("2-6050")
    @pytest.mark.parametrize(("mugs", "captured"), [(3, 7700), (2, 6050), (4, 7700)])
    def test_captures_what_the_shop_shows_if_the_merchant_wants(
        self, sale, manager, mugs, captured
    ):
        manager.do("/orders/store/statuses", captures="on")
        sale.set_quantities(MUG=mugs)

        self.complete(sale)

        order = sale.in_sarvex()
        assert (order["amount_captured"], order["status"]) == (captured, "shipped")
        assert not [text for text in subjects(sale, "payment_due") if "not captured" in text]
        assert_nets(sale, 27.5 + 16.5 * mugs)

    @pytest.mark.extended
    @pytest.mark.parametrize("way", ["form", "api"])
    def test_a_manual_capture_releases_the_removed_item(self, sale, manager, way):
        sale.set_quantities(TEE=0)
        sale.edit_in_shop(status="completed")

        if way == "form":
            manager.do(f"/orders/{sale.id}/capture")
        else:
            sale.act("capture", amount=5500)
        sale.sync()

        order = sale.in_sarvex()
        assert (order["amount_captured"], order["status"]) == (5500, "shipped")
        assert_nets(sale, "55.00")

    @pytest.mark.extended
    def test_does_not_send_a_failed_capture_again(self, sale, manager, stripe):
        manager.do("/orders/store/statuses", captures="on")
        stripe.fault("error_before", account=sale.merchant.account, method="POST", status=429)

        self.complete(sale)

        assert (sale.in_sarvex()["amount_captured"], len(subjects(sale, "payment_due"))) == (0, 1)


def test_a_failed_refund_names_only_the_unit_to_leave_out(merchant, staff, stripe):
    sale = sell(merchant, staff, card="pm_card_pendingRefund")
    merchant.order_action(sale.id, "refund", {"line_items": MUG})
    refund = Order.objects.get(id=sale.id).operations.get(type="refund")
    stripe.end_refund(refund.reference, "failed")
    merchant.post_events(stripe, "refund.failed")
    sale.sync()

    assert strip_tags(sale.notes()[-1]).count("Leave out 1 × Blue mug of the 3 ordered.") == 1


@pytest.mark.extended
def test_notes_show_no_internal_ids(sale, manager):
    refund_mug(sale)
    sale.act("refund", line_items=MUG, restock=True)

    shown = " ".join(map(strip_tags, sale.notes()))
    assert "does not return any money" in shown
    assert not [name for name in (sale.id, "op_", "[Sarvex") if name in shown]


@pytest.mark.parametrize(
    ("street", "request_status", "shop_status"),
    [("7 wharf rd", "accepted", "processing"), ("9 Wharf Road", "pending", "on-hold")],
)
def test_entering_the_requested_address_ends_the_request(sale, street, request_status, shop_status):
    address = ADDRESS | {"line1": "7 Wharf Road"}
    request = order_requests.requested(
        sale.merchant, sale.id, type="address", shipping_address=address
    )
    sale.sync()
    assert "Wharf" not in " ".join(sale.notes())
    origin = Origin(actor="buyer:link", request_id="", traceparent="", now=timezone.now())
    confirm_address(order_id=sale.id, request_id=request["id"], is_confirmed=True, origin=origin)
    sale.sync()
    assert "7 Wharf Road" in sale.notes()[-1]

    sale.edit_in_shop(shipping={"address_1": street})
    sale.sync()

    assert order_requests.current(sale.merchant, request)["status"] == request_status
    assert sale.in_shop()["status"] == shop_status


def tracking(numbers):
    entries = [{"tracking_provider": "UPS", "tracking_number": number} for number in numbers]
    return {"key": "_wc_shipment_tracking_items", "value": entries}


def complete_with_tracking(sale, numbers):
    sale.edit_in_shop(status="completed", meta_data=[tracking(numbers)])


@pytest.mark.sample("saves3")
@pytest.mark.parametrize("saves", [["AB"], ["A", "AB"], ["", "AB"], ["XB", "BA"]])
def test_every_tracking_number_arrives(sale, saves):
    for numbers in saves:
        complete_with_tracking(sale, numbers)

    parcels = sale.in_sarvex()["shipments"]
    assert [(p["tracking_number"], len(p["line_items"])) for p in parcels] == [("A", 2), ("B", 0)]
