"""Creating, paying, cancelling and refunding an order."""

from dataclasses import replace

import pytest

from orders.stores.base import StoreUnavailable, WriteRejected, WriteUnconfirmed
from orders.stores.records import Refund, StoredStatus
from tests.orders.stores.woocommerce.samples import (
    ADDRESS,
    BUYER,
    HOUR,
    merchant_order,
    meta_of,
    quoted_order,
    write_paid,
)

pytestmark = pytest.mark.slow

UNKNOWN_ITEMS = (
    {"sku": "GONE", "quantity": 1, "unit_amount": 700},
    {"name": "Gift wrap", "quantity": 3, "unit_amount": 100},
    {"quantity": 1, "unit_amount": 50},
)


class TestCreate:
    def test_writes_a_pending_order_that_takes_no_stock(self, woo, store):
        woo.configure(order_number_prefix="WC-")
        rate = woo.add_shipping("Standard", "5.00")
        order = quoted_order(store, address=ADDRESS | {"state": "California", "name": "Bo"})

        stored = store.create_order(order)

        [record] = woo.orders()
        assert (stored.id, stored.number) == (str(record["id"]), f"WC-{record['id']}")
        assert (stored.status, stored.is_paid, stored.total) == (StoredStatus.OPEN, False, 3500)
        assert (record["status"], record["created_via"]) == ("pending", "sarvex")
        assert meta_of(record) == {
            "_sarvex_order": order.order_id,
            "_wc_order_attribution_source_type": "utm",
            "_wc_order_attribution_utm_source": "Sarvex",
        }
        billing, shipping = record["billing"], record["shipping"]
        assert (billing["first_name"], billing["last_name"]) == ("Ada King", "Lovelace")
        assert (billing["email"], billing["phone"]) == (BUYER["email"], BUYER["phone"])
        assert (shipping["first_name"], shipping["state"]) == ("Bo", "CA")
        [method] = record["shipping_lines"]
        assert f"{method['method_id']}:{method['instance_id']}" == rate
        assert (woo.stock("MUG"), woo.emails()) == (10, [])

    def test_links_a_variation(self, woo, store):
        parent = woo.add_product("TEE", "")
        variation = woo.add_product("M", "20.00", parent=parent, attributes={"Size": "M"}, stock=5)

        write_paid(store, quoted_order(store, {"M": 1}))
        write_paid(store, merchant_order({"sku": "M", "quantity": 2, "unit_amount": 100}))

        lines = [order["line_items"][0] for order in woo.orders()]
        assert {(line["product_id"], line["variation_id"]) for line in lines} == {
            (parent, variation)
        }
        assert woo.stock("M") == 2

    def test_names_the_chosen_size_whoever_set_the_price(self, woo, store):
        woo.add_attribute("Size", {"Small": "s", "Large": "l"})
        parent = woo.add_product("TEE", "", options={"Size": ["Small", "Large"]})
        woo.add_product("RED", "20.00", parent=parent, attributes={"Colour": "Red"})

        write_paid(store, quoted_order(store, {"RED:large": 1}))
        write_paid(store, merchant_order({"sku": "RED:large", "quantity": 1, "unit_amount": 100}))

        assert [meta_of(order["line_items"][0]) for order in woo.orders()] == [
            {"colour": "Red", "pa_size": "l"}
        ] * 2

    def test_takes_a_quote_that_release_0_3_0_stored(self, woo, store):
        woo.add_shipping("Standard", "5.00")
        order = quoted_order(store)
        del order.quote.reference["shipping"][0]["meta_data"]

        assert write_paid(store, order).total == 3500

    @pytest.mark.parametrize("rejects_unknown_products", [False, True])
    def test_keeps_items_that_the_store_does_not_have(self, woo, store, rejects_unknown_products):
        woo.configure(rejects_unknown_products=rejects_unknown_products)

        assert store.create_order(merchant_order(*UNKNOWN_ITEMS)).total == 1050

        lines = woo.orders()[0]["line_items"]
        assert [line["name"] for line in lines] == ["GONE", "Gift wrap", "Item"]
        assert meta_of(lines[0]) == {"SKU": "GONE"}

    def test_omits_a_deleted_product_if_the_store_rejects_its_id(self, woo, proxy, proxied):
        order = quoted_order(proxied)
        woo.edit_product("MUG", status="trash")
        sent = []

        def reject(exchange):
            sent.append(exchange.sent["line_items"][0])
            exchange.fail(400, "woocommerce_rest_invalid_product_id")

        proxy.before(reject, "orders")

        with pytest.raises(WriteRejected):
            proxied.create_order(order)
        assert ["product_id" in line for line in sent] == [True, False]
        assert (sent[1]["name"], sent[1]["total"]) == ("Blue mug", "30.00")

    def test_moves_an_email_that_wordpress_rejects_to_a_custom_field(self, woo, store):
        write_paid(store, merchant_order(buyer={"email": "ada@localhost"}, shipping_address=None))

        [record] = woo.orders()
        assert (record["status"], meta_of(record)["Email"]) == ("processing", "ada@localhost")

    def test_sends_no_second_order_after_a_lost_response(self, woo, store):
        woo.fault("drop_after", route="orders", method="POST")
        order = merchant_order()

        with pytest.raises(WriteUnconfirmed):
            store.create_order(order)

        assert len(store.find_orders(order.order_id, within=HOUR)) == len(woo.orders()) == 1

    def test_returns_the_order_if_only_its_correction_failed(self, woo, store):
        woo.add_coupon("save10", "10")
        order = quoted_order(store, discount_codes=("save10",), is_paid=False)
        woo.fault("error_before", route="orders/*", status=429, html=True)

        stored = store.create_order(order)

        assert (stored.total, stored.problems) == (2700, ())


class TestPayment:
    def test_takes_stock_and_sends_the_email_once(self, woo, store):
        order = quoted_order(store)
        created = store.create_order(order)

        first, retry = (store.record_payment(order, created) for _ in range(2))

        assert first == retry == replace(created, is_paid=True)
        [record] = woo.orders()
        assert (record["status"], record["transaction_id"]) == ("processing", "pi_123")
        assert (woo.stock("MUG"), len(woo.emails())) == (8, 1)

    @pytest.mark.parametrize(
        ("item", "status"),
        [
            ({"sku": "MUG", "unit_amount": 0}, StoredStatus.OPEN),
            ({"sku": "GONE", "unit_amount": 500}, StoredStatus.OPEN),
            ({"sku": "PDF", "unit_amount": 500}, StoredStatus.SHIPPED),
            ({"sku": "PDF", "unit_amount": 0}, StoredStatus.SHIPPED),
        ],
    )
    def test_completes_only_an_order_of_downloads(self, woo, store, item, status):
        woo.add_product("PDF", "5.00", virtual=True, downloadable=True)
        order = merchant_order({"quantity": 1, **item})
        created = store.create_order(order)

        paid = store.record_payment(order, created)

        assert (created.is_paid, paid.is_paid, paid.status) == (False, True, status)
        woo.edit_order(paid.id, status="on-hold")
        assert store.read_order(order.order_id, paid.id).is_paid

    @pytest.mark.parametrize("status", ["on-hold", "cancelled"])
    @pytest.mark.parametrize("price", [0, 500])
    def test_leaves_the_staffs_status_and_reports_it(self, woo, store, status, price):
        order = merchant_order({"sku": "MUG", "quantity": 1, "unit_amount": price})
        created = store.create_order(order)
        woo.edit_order(created.id, status=status)

        assert not store.record_payment(order, created).is_paid
        assert woo.order(created.id)["status"] == status

    def test_does_not_touch_another_order_with_the_same_id(self, woo, store):
        stored = store.create_order(merchant_order())

        with pytest.raises(StoreUnavailable, match="no longer"):
            store.record_payment(merchant_order(), stored)
        assert woo.order(stored.id)["status"] == "pending"


class TestCancellation:
    def test_can_be_repeated(self, store):
        order = merchant_order(is_paid=False)
        created = store.create_order(order)

        for _ in range(2):
            assert store.record_cancellation(order, created).status == StoredStatus.CANCELLED

    def test_leaves_an_order_that_has_shipped(self, woo, store):
        order = merchant_order(is_paid=False)
        created = store.create_order(order)
        woo.complete(created.id)

        assert store.record_cancellation(order, created).status == StoredStatus.SHIPPED


class TestRefund:
    def test_is_recognised_and_moves_no_money(self, woo, store):
        woo.configure(gateways=["sarvex"])
        order = merchant_order()
        stored = write_paid(store, order)
        sarvex_refund = Refund(reference="op_1", amount=500, reason="Chipped [twice]")

        store.record_refund(order, stored, sarvex_refund)
        woo.refund(stored.id, "23.00", reason="By hand")

        copy = store.read_order(order.order_id, stored.id)
        assert copy.refunds == (sarvex_refund, Refund(reference="", amount=2300, reason="By hand"))
        assert (copy.status, copy.total) == (StoredStatus.REFUNDED, 2800)
        assert (woo.gateway_refunds(), woo.stock("MUG")) == (0, 8)

    def test_of_too_much_is_rejected_despite_its_status_of_500(self, store):
        order = merchant_order()
        stored = write_paid(store, order)

        with pytest.raises(WriteRejected, match="Invalid refund amount"):
            store.record_refund(order, stored, Refund(reference="op_1", amount=2801))


class TestRead:
    def test_returns_the_latest_tracking_number(self, woo, store):
        order = merchant_order()
        stored = write_paid(store, order)
        shipments = [
            {"tracking_provider": "ups", "tracking_number": "1Z1"},
            {"tracking_provider": "", "custom_tracking_provider": "Bike", "tracking_number": "B2"},
        ]
        meta = [{"key": "_wc_shipment_tracking_items", "value": shipments}]
        woo.edit_order(stored.id, status="completed", meta_data=meta)

        copy = store.read_order(order.order_id, stored.id)

        assert (copy.status, copy.carrier, copy.tracking_number) == ("shipped", "Bike", "B2")

    def test_reports_a_trashed_order_as_deleted_and_an_erased_order_as_missing(self, woo, store):
        order = merchant_order()
        stored = store.create_order(order)

        assert store.read_order("ord_other", stored.id) is None
        woo.trash(stored.id)
        assert store.read_order(order.order_id, stored.id).status == StoredStatus.DELETED
        woo.delete(stored.id)
        assert store.read_order(order.order_id, stored.id) is None
