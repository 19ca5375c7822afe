"""Parcels, statuses and addresses that a WooCommerce shop's staff enter."""

import pytest
from django.db.models.functions import Now

from orders.core.request_results import RequestResult
from orders.models import Order, OrderRequest, ShippingCorrection, Store, StoreOrder
from orders.reconciliation.reconcile_store import reconcile_store
from orders.stores.sender import sync_due
from tests.orders.erasure.scans import erase
from tests.orders.pages.store.rows import form_of
from tests.orders.stores.test_following import MOVED, ONE, buy, do, parcels, shop, sync  # noqa: F401
from tests.orders.stores.woocommerce.samples import ADDRESS, BUYER
from tests.support.buyers.order_requests import current, decide, requested
from tests.support.shops.users import member_of

pytestmark = pytest.mark.slow

REFUSAL = {"status": 400, "code": "woocommerce_rest_invalid_order_refund", "times": None}


@pytest.fixture
def row(shop):  # noqa: F811
    """A synced order of three mugs and a shirt."""
    return sync(buy(shop))


def poll(row):
    Store.objects.filter(id=row.store_id).update(poll_due_at=Now())
    sync_due(), sync_due()
    return Order.objects.get(id=row.order_id)


def swap_shirt(woo, row):
    shirt = woo.order(row.stored_id)["line_items"][1]["id"]
    edits = [{"id": shirt, "quantity": 0}, {"sku": "CAP", "quantity": 1}]
    woo.edit_order(row.stored_id, status="on-hold", line_items=edits)


def count_writes(woo):
    return sum(request["method"] != "GET" for request in woo.requests())


@pytest.mark.extended
@pytest.mark.parametrize("edit", ["refund", "remove"])
def test_a_short_shipment_leaves_out_the_unit(acme, woo, row, edit):
    shirt = woo.order(row.stored_id)["line_items"][1]["id"]
    if edit == "refund":
        line = {"id": shirt, "quantity": 1, "refund_total": 19.99}
        woo.refund(row.stored_id, "19.99", line_items=[line])
    else:
        woo.edit_order(row.stored_id, line_items=[{"id": shirt, "quantity": 0}])
    woo.complete(row.stored_id)

    assert poll(row).status == "confirmed"
    assert acme.order_action(row.order_id, "ship").status == 409
    do(acme, row.order_id, "refund", line_items=[{"index": 1, "quantity": 1}])
    assert (poll(row).status, parcels(acme, row.order_id)) == ("shipped", [([3], None)])
    assert not any("fulfillments" in request["path"] for request in woo.requests())


class TestFulfilments:
    def test_become_parcels_and_follow_their_edits(self, acme, woo, row):
        writes, link = count_writes(woo), "https://post.example/A"
        first = woo.fulfil(
            row.stored_id, {0: 2}, shipment_provider="dhl", tracking_number="A", tracking_url=link
        )
        draft = woo.fulfil(row.stored_id, {0: 1, 1: 1}, draft=True)
        [parcel] = poll(row).parcels
        assert (parcel["carrier"], parcel["tracking_url"]) == ("DHL", link)

        woo.fulfil(row.stored_id, {0: 2}, replacing=first, tracking_number="B", tracking_url="js:1")
        assert poll(row).parcels[0]["tracking_url"] is None
        woo.fulfil(row.stored_id, {0: 1, 1: 1}, replacing=draft, tracking_number="C")
        assert (poll(row).status, count_writes(woo)) == ("shipped", writes)

        do(acme, row.order_id, "shipping", tracking_number="D")
        woo.complete(row.stored_id)
        poll(row)
        assert parcels(acme, row.order_id) == [([2], "B"), ([1, 1], "D")]
        assert "stored_id" not in acme.order(row.order_id)["shipments"][0]

    def test_of_an_authorised_order_stop_a_cancellation_from_voiding_it(self, shop, woo):  # noqa: F811
        row = sync(buy(shop, capture="manual"))
        request = requested(shop, row.order_id)

        woo.fulfil(row.stored_id, {0: 3}, tracking_number="A")

        assert (poll(row).status, parcels(shop, row.order_id)) == ("created", [([3], "A")])
        assert "Capture" in decide(shop, request, "accept").json()["detail"]
        do(shop, row.order_id, "capture", line_items=[{"index": 0, "quantity": 3}])
        assert (poll(row).status, current(shop, request)["status"]) == ("shipped", "closed")

    def test_that_no_poll_has_seen_stop_a_cancellation(self, acme, woo, row):
        woo.fulfil(row.stored_id, {0: 1}, tracking_number="A")
        poll(row)
        request = requested(acme, row.order_id)
        woo.fulfil(row.stored_id, {0: 2}, tracking_number="B")

        assert decide(acme, request, "accept").status == 409

        poll(row)
        assert decide(acme, request, "accept").status == 200

    @pytest.mark.extended
    @pytest.mark.parametrize("is_swapped", [False, True])
    def test_are_checked_while_a_write_is_rejected(self, acme, woo, row, is_swapped):
        woo.add_product("CAP", "19.99")
        woo.fulfil(row.stored_id, tracking_number="A")
        woo.fault("error_before", route="orders/*/refunds", method="POST", **REFUSAL)
        do(acme, row.order_id, "refund", line_items=ONE)
        poll(row)
        assert StoreOrder.objects.get(order=row.order_id).state == "rejected"
        request = requested(acme, row.order_id, 0, 1)
        if is_swapped:
            swap_shirt(woo, row)

        assert decide(acme, request, "accept").status == (409 if is_swapped else 200)

    @pytest.mark.extended
    @pytest.mark.parametrize("number", ["A", ""])
    def test_of_a_swapped_item_replace_its_parcel(self, acme, woo, row, number):
        woo.add_product("CAP", "19.99")
        woo.fulfil(row.stored_id, tracking_number="A") if number else woo.complete(row.stored_id)
        poll(row)
        request = requested(acme, row.order_id, 0, 1)
        swap_shirt(woo, row)
        poll(row)

        woo.fulfil(row.stored_id, {1: 1}, tracking_number="B")
        woo.complete(row.stored_id)
        poll(row), sync(row.order_id)

        first, second = acme.order(row.order_id)["shipments"]
        assert (first["tracking_number"], second["tracking_number"]) == (number or None, "B")
        assert (second["replaces"], second["line_items"][0]["sku"]) == (first["id"], "CAP")
        assert not {"swapped_items", "is_reopened"} & {*first, *second}
        assert current(acme, request)["status"] == "closed"

    @pytest.mark.sample("contents1-were exchanged")
    @pytest.mark.parametrize(
        ("contents", "refusal"),
        [([{0: 3, 1: 1}], "has swapped"), ([{0: 3}, {1: 1}], "were exchanged")],
    )
    def test_a_swap_that_leaves_with_paid_items_is_not_refunded(
        self, acme, woo, row, contents, refusal
    ):
        woo.add_product("CAP", "19.99")
        woo.fulfil(row.stored_id, {1: 1}, tracking_number="A")
        poll(row)
        request = requested(acme, row.order_id, 0, 1)
        swap_shirt(woo, row)

        for number, quantities in zip("BC", contents, strict=False):
            woo.fulfil(row.stored_id, quantities, tracking_number=number)

        assert poll(row).status == "shipped"
        assert refusal in decide(acme, request, "accept").json()["detail"]
        assert RequestResult(OrderRequest.objects.get(id=request["id"])).items == ["1 × TEE"]

    def test_entered_twice_ship_once_and_sarvex_ships_the_rest(self, acme, woo, row):
        do(acme, row.order_id, "ship", line_items=ONE, tracking_number="A")
        woo.fulfil(row.stored_id, {0: 1}, tracking_number="A")
        mistyped = woo.fulfil(row.stored_id, {0: 1}, tracking_number="X")
        poll(row)
        woo.delete_fulfilment(row.stored_id, mistyped)
        woo.fulfil(row.stored_id, {0: 1}, tracking_number="B")
        poll(row)
        do(acme, row.order_id, "ship")
        sync(row.order_id)

        assert parcels(acme, row.order_id) == [([1], "A"), ([1], "B"), ([1, 1], None)]
        assert woo.order(row.stored_id)["status"] == "completed"

    def test_add_tracking_to_a_completed_order_even_if_no_poll_lists_it(self, acme, woo, row):
        woo.complete(row.stored_id)
        poll(row)
        woo.fulfil(row.stored_id, {0: 3}, tracking_number="A")
        woo.fulfil(row.stored_id, {1: 1}, tracking_number="B")
        list(reconcile_store(row.store))
        sync_due()

        assert parcels(acme, row.order_id) == [([3, 1], "A"), ([], "B")]

    @pytest.mark.sample("turn on-A")
    @pytest.mark.parametrize(("remedy", "number"), [("turn on", "A"), ("complete", None)])
    def test_are_reported_while_they_cannot_be_read(self, acme, woo, row, remedy, number):
        def reconcile():
            list(reconcile_store(row.store))
            sync_due()
            row.refresh_from_db()
            return row.state

        woo.fulfil(row.stored_id, {0: 3, 1: 1}, tracking_number="A")
        woo.configure(fulfillments=False)
        assert (poll(row).parcels, reconcile()) == (None, "differs")
        assert "fulfilments that Sarvex cannot read" in row.detail

        if remedy == "complete":
            woo.complete(row.stored_id)
        else:
            woo.configure(fulfillments=True)
        assert (reconcile(), parcels(acme, row.order_id)) == ("synced", [([3, 1], number)])
        woo.configure(fulfillments=False)
        assert sync(row.order_id).state == "synced"


class TestACustomStatus:
    @pytest.mark.extended
    def test_ships_the_order_only_if_it_says_so(self, woo, row):
        for status in ("ready-to-ship", "awaiting-shipment", "partially-shipped"):
            woo.set_status(row.stored_id, status)
            assert poll(row).parcels is None
        woo.set_status(row.stored_id, "shipped")
        assert poll(row).status == "shipped"

    def test_can_be_named_by_a_manager(self, acme, woo, row):
        woo.set_status(row.stored_id, "with-courier")
        manager, path = member_of(acme, "manager"), "/orders/store/statuses"
        assert "With courier" in manager.see(path)
        member_of(acme, "viewer").see(path, status=403)

        manager.do(path, statuses="with-courier")

        assert poll(row).status == "shipped"
        assert len(acme.mutations(mutation_type="set_shipped_statuses")) == 1

    def test_stays_named_if_an_older_form_is_saved(self, acme, woo, row):
        woo.set_status(row.stored_id, "with-courier")
        manager, path = member_of(acme, "manager"), "/orders/store/statuses"
        store = Store.objects.values_list("shipped_statuses", "captures_shipped")
        first, second = (form_of(manager.see(path)) for _ in range(2))

        manager.send(path, first | {"statuses": "with-courier"})
        manager.send(path, second | {"captures": "on"})
        assert store.get(id=row.store_id) == (["with-courier"], True)
        manager.send(path, form_of(manager.see(path)) | {"statuses": []})
        assert store.get(id=row.store_id) == ([], True)


class TestAnEditedAddress:
    @pytest.mark.extended
    def test_is_followed_and_not_written_back(self, acme, woo, row):
        writes, names = count_writes(woo), {"first_name": "Bo", "last_name": "van Dyke"}
        woo.edit_order(row.stored_id, shipping=names)
        assert poll(row).shipping_address == ADDRESS | {"name": "Bo van Dyke"}
        woo.edit_order(row.stored_id, shipping={"address_1": "77 Staff Ave"})
        assert poll(row).shipping_address["line1"] == "77 Staff Ave"
        sync(row.order_id)
        entries = acme.mutations(mutation_type="update_shipping")
        assert ([e["actor"] for e in entries], count_writes(woo)) == (["system:store"] * 2, writes)

        do(acme, row.order_id, "shipping", shipping_address=MOVED)
        sync(row.order_id)
        assert woo.order(row.stored_id)["shipping"]["address_1"] == MOVED["line1"]
        assert poll(row).shipping_address == MOVED

    @pytest.mark.extended
    @pytest.mark.parametrize("edit", [{"status": "completed"}, {"shipping": {"city": "Oakland"}}])
    def test_does_not_undo_an_unwritten_correction(self, acme, woo, row, edit):
        do(acme, row.order_id, "shipping", shipping_address=MOVED)
        woo.edit_order(row.stored_id, **edit)

        assert poll(row).shipping_address == MOVED

    def test_does_not_return_after_an_erasure(self, acme, woo, row):
        erase(acme.id, "--email", BUYER["email"], "--force", "--yes")
        woo.edit_order(row.stored_id, shipping={"address_1": "77 Staff Ave"})
        woo.fulfil(row.stored_id, tracking_url="https://post.example/94105")

        assert poll(row).parcels[0]["tracking_url"] is None
        assert not ShippingCorrection.objects.filter(order=row.order_id).exists()


@pytest.mark.extended
def test_reconciliation_does_not_sync_an_earlier_releases_order_again(row):
    rows = StoreOrder.objects.filter(pk=row.pk)
    rows.update(shipping_digest="")
    list(reconcile_store(row.store))

    assert rows.get().due_at is None
