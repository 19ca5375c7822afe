"""Syncing units that are removed from an order without an item refund."""

import pytest

from tests.orders.stores.test_following import buy, do, notes, shop, sync  # noqa: F401
from tests.orders.stores.woocommerce.samples import net_tax
from tests.support.shops.http_store import http_store  # noqa: F401
from tests.support.shops.stores import items
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import units

pytestmark = pytest.mark.slow

BY_AMOUNT = pytest.mark.parametrize("action", ["refund", "capture"])


def take_amount(merchant, action, line_items=None):
    """Buy, then refund or leave uncaptured the price of the second line, by amount."""
    order_id = buy(merchant, line_items, capture="manual" if action == "capture" else "automatic")
    total = merchant.order(order_id)["amount_total"]
    price = merchant.order(order_id)["line_items"][1]["amount_total"]
    do(merchant, order_id, action, amount=price if action == "refund" else total - price)
    return order_id


def assign(merchant, order_id):
    do(merchant, order_id, "assign", line_items=units(0, 1), restock=True)


@pytest.mark.usefixtures("shop")
class TestWooCommerce:
    @pytest.mark.extended
    def test_gets_the_units_that_a_capture_left_out(self, acme, woo):
        order_id = buy(acme, capture="manual")
        sync(order_id)

        do(acme, order_id, "capture", line_items=units(3), restock=True)
        sync(order_id)

        assert (woo.stock("MUG"), woo.stock("TEE"), notes(woo)) == (7, 10, [])

    @pytest.mark.sample("True-refund")
    @BY_AMOUNT
    @pytest.mark.parametrize("is_recorded", [True, False])
    def test_restocks_an_assignment_and_later_refunds(self, acme, woo, action, is_recorded):
        woo.edit_product("TEE", name="Tee")
        order_id = take_amount(acme, action)
        if is_recorded:
            sync(order_id)

        assign(acme, order_id)
        sync(order_id)
        assert "back in stock by hand" not in member_of(acme, "shipper").see(f"/orders/{order_id}")
        do(acme, order_id, "refund", line_items=units(3), restock=True)
        sync(order_id)
        do(acme, order_id, "refund")
        sync(order_id)

        [note] = [note for note in notes(woo) if "[Sarvex: holds" not in note]
        assert "Do not pack 1 × Tee. Enter no refund." in note
        assert (woo.stock("MUG"), woo.stock("TEE")) == (10, 10)
        assert net_tax(woo) == {"State": 0, "City": 0}

    @pytest.mark.extended
    def test_gets_a_note_with_the_tax_of_the_assigned_items(self, acme, woo):
        woo.edit_product("TEE", tax_status="none")
        order_id = take_amount(acme, "refund")
        sync(order_id)

        assign(acme, order_id)
        sync(order_id)

        assert "their tax is 0.00 USD" in notes(woo)[-1]

    @pytest.mark.extended
    def test_gets_a_note_not_to_pack_a_free_sample(self, acme, woo):
        woo.add_product("SAMPLE", "0", name="Sample")
        order_id = buy(acme, items(MUG=1, SAMPLE=1))
        sync(order_id)

        do(acme, order_id, "refund", line_items=units(0, 1))
        sync(order_id)

        [note] = notes(woo)
        assert "Do not pack 1 × Sample." in note
        assert "stock" not in note
        assert woo.refunds() == []


class TestHttpStore:
    @pytest.fixture
    def store(self, alone, acme, http_store):  # noqa: F811
        http_store.connect(acme)
        return http_store

    @pytest.mark.sample("refund")
    @BY_AMOUNT
    def test_restocks_assigned_units_once_and_gets_the_refund_by_item(self, acme, store, action):
        order_id = take_amount(acme, action, items(MUG=2, POSTER=1))
        sync(order_id)
        store.drop("order.update_items", after=True)

        assign(acme, order_id)
        sync(order_id)
        do(acme, order_id, "refund", line_items=units(2))
        sync(order_id)

        first, second = (request["items"] for request in store.received("order.update_items"))
        assert first["removals"] == second["removals"]
        assert first["removals"][0]["line_items"] == [
            {"index": 1, "sku": "POSTER", "quantity": 1, "unshipped": 1, "restock": 1}
        ]
        lines = [line for refund in second["refunds"] for line in refund["line_items"]]
        assert [(line["sku"], line["amount"]) for line in lines] == [("POSTER", 972), ("MUG", 2592)]
        assert store.stock("POSTER") == 3
        assert "back in stock by hand" not in member_of(acme, "shipper").see(f"/orders/{order_id}")

    def test_without_the_action_gets_refunds_that_fit_its_lines(self, acme, store):
        store.edit("order.", lambda body: body["order"].pop("items_reference", ""), times=100)
        order_id = take_amount(acme, "refund", items(MUG=2, POSTER=1))
        sync(order_id)

        assign(acme, order_id)
        do(acme, order_id, "refund", line_items=units(2))
        sync(order_id)

        refunds = [request["refund"] for request in store.received("order.refund")]
        assert sum(refund["line_items"][0]["amount"] for refund in refunds) == 2592
        assert store.received("order.update_items") == []
        assert "Do not pack 1 × Poster." in member_of(acme, "shipper").see(f"/orders/{order_id}")

    @pytest.mark.parametrize("is_shipped", [True, False])
    def test_gets_the_codes_of_an_order_that_ends_unshipped(self, acme, store, is_shipped):
        order_id = buy(acme, items(MUG=1), discount_codes=["WELCOME10"])
        if is_shipped:
            do(acme, order_id, "ship")

        do(acme, order_id, "refund")
        sync(order_id)
        sync(order_id)

        codes = [
            update["items"]["returned_codes"] for update in store.received("order.update_items")
        ]
        assert codes == ([] if is_shipped else [["WELCOME10"]])
