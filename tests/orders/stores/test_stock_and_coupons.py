"""Stock and coupon uses that change in WooCommerce without a payment or a refund."""

import pytest

from orders.models import StoreOrder
from tests.orders.stores.test_following import buy, do, notes, shop, sync  # noqa: F401
from tests.orders.stores.test_item_updates import assign, take_amount
from tests.orders.stores.woocommerce.samples import BUYER
from tests.support.shops.stores import items
from tests.support.shops.vat_shop import units

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("shop")]

LOST = pytest.mark.parametrize("fault", ["drop_before", "drop_after"])
COUNTED_BY = pytest.mark.parametrize("owner", ["SHIRT", "M", None])


def add_variation(woo, owner):
    stock = {owner: 10}
    parent = woo.add_product("SHIRT", "", type="variable", stock=stock.get("SHIRT"))
    woo.add_product("M", "20.00", parent=parent, attributes={"Size": "M"}, stock=stock.get("M"))


def counts(woo):
    return {sku: stock for sku in ("SHIRT", "M") if (stock := woo.stock(sku)) is not None}


def is_noted(woo, text):
    return any(text in note for note in notes(woo))


class TestReplacement:
    def resend(self, merchant, line_items=None):
        order_id = buy(merchant, line_items)
        do(merchant, order_id, "ship")
        sync(order_id)
        do(merchant, order_id, "ship", replaces=f"shp_{order_id}_1")
        return order_id

    def test_is_deducted_once_for_each_parcel_and_is_no_sale(self, acme, woo):
        order_id = self.resend(acme)
        [before], emails = woo.orders(), woo.emails()

        sync(order_id)
        do(acme, order_id, "ship", replaces=f"shp_{order_id}_2", line_items=units(1))
        sync(order_id)

        [after] = woo.orders()
        assert (woo.stock("MUG"), woo.stock("TEE")) == (3, 8)
        assert (after["line_items"], woo.emails()) == (before["line_items"], emails)
        assert not is_noted(woo, "Count")

    @pytest.mark.sample("None")
    @COUNTED_BY
    def test_of_a_variation_changes_the_count_that_it_uses(self, acme, woo, owner):
        add_variation(woo, owner)

        sync(self.resend(acme, items(M=2)))

        assert counts(woo) == ({owner: 6} if owner else {})
        assert not is_noted(woo, "Count")

    @pytest.mark.sample(
        "drop_after-settings0-4", "drop_before-settings1-7", "error_before-settings2-4"
    )
    @pytest.mark.parametrize(
        ("fault", "settings", "stock"),
        [
            ("drop_after", {"route": "products/*"}, 4),
            ("drop_before", {"route": "products/*"}, 7),
            ("error_before", {"route": "products/*", "status": 429}, 4),
            ("drop_after", {"route": "orders/*", "nth": 2}, 7),
            ("drop_before", {"route": "orders/*", "nth": 3}, 4),
        ],
    )
    def test_is_deducted_or_reported_after_a_failure(self, acme, woo, fault, settings, stock):
        order_id = self.resend(acme)
        woo.fault(fault, method="PUT", **settings)

        sync(order_id)
        sync(order_id)

        assert (woo.stock("MUG"), woo.stock("TEE")) == (stock, 8)
        assert is_noted(woo, "could not confirm that 3 × Mug left the stock") == (stock == 7)


class TestRemovedUnits:
    @pytest.mark.sample("drop_before")
    @LOST
    def test_are_restocked_once_after_a_lost_request(self, acme, woo, fault):
        order_id = take_amount(acme, "refund")
        sync(order_id)
        woo.fault(fault, route="orders/*/refunds", method="POST")

        assign(acme, order_id)
        sync(order_id)

        assert (woo.stock("TEE"), len(woo.refunds())) == (10, 2)

    @pytest.mark.extended
    @COUNTED_BY
    def test_leave_the_remaining_units_to_a_later_restock(self, acme, woo, owner):
        add_variation(woo, owner)
        order_id = buy(acme, items(MUG=1, M=3))
        do(acme, order_id, "refund", amount=2000)
        assign(acme, order_id)
        do(
            acme,
            order_id,
            "refund",
            line_items=units(0, 1),
            restock=True,
            expected_amount_refunded=2000,
        )
        do(acme, order_id, "refund")

        sync(order_id)

        assert counts(woo) == ({owner: 9} if owner else {})

    @pytest.mark.sample("True")
    @pytest.mark.parametrize("is_cancelled_first", [True, False])
    def test_are_restocked_once_if_staff_cancel(self, acme, woo, is_cancelled_first):
        order_id = take_amount(acme, "refund")
        stored_id = sync(order_id).stored_id
        assign(acme, order_id)
        if not is_cancelled_first:
            sync(order_id)

        woo.cancel(stored_id)
        sync(order_id, "differs")

        assert (woo.stock("TEE"), is_noted(woo, "by hand")) == (10, False)

    def test_are_restocked_once_if_staff_delete_the_record(self, acme, woo):
        woo.add_product("SAMPLE", "0", stock=10)
        order_id = buy(acme, items(MUG=1, SAMPLE=3))
        do(acme, order_id, "refund", line_items=units(0, 1), restock=True)
        route = f"wc/v3/orders/{sync(order_id).stored_id}/refunds/{woo.refunds()[0]['id']}"

        woo.request("DELETE", route, params={"force": "true"}).raise_for_status()
        sync(order_id)

        assert (woo.stock("SAMPLE"), len(woo.refunds())) == (8, 1)

    def test_are_left_to_staff_who_entered_the_refund(self, acme, woo):
        order_id = buy(acme)
        woo.refund(sync(order_id).stored_id, "19.99")
        do(acme, order_id, "refund", amount=1999)

        assign(acme, order_id)
        sync(order_id)

        assert (woo.stock("TEE"), is_noted(woo, "by hand")) == (9, True)

    def test_are_left_to_staff_after_a_rejection(self, acme, woo):
        order_id = take_amount(acme, "refund")
        sync(order_id)
        code = "woocommerce_rest_cannot_create_order_refund"
        woo.fault("error_before", route="orders/*/refunds", method="POST", status=500, code=code)

        assign(acme, order_id)
        sync(order_id)
        sync(order_id)

        assert (woo.stock("TEE"), is_noted(woo, "by hand")) == (9, True)


class TestCoupon:
    @pytest.fixture
    def order_id(self, acme, woo):
        woo.add_coupon("once", "10", usage_limit=1, usage_limit_per_user=1)
        order_id = buy(acme, discount_codes=["once"])
        sync(order_id)
        return order_id

    def users(self, woo):
        [coupon] = woo.request("GET", "wc/v3/coupons").json()
        assert coupon["usage_count"] == len(coupon["used_by"])
        return coupon["used_by"]

    def test_works_once_more_after_a_cancellation(self, acme, woo, order_id):
        emails = len(woo.emails())

        do(acme, order_id, "refund")
        stored_id = sync(order_id).stored_id

        assert (self.users(woo), woo.order(stored_id)["status"]) == ([], "refunded")
        assert (woo.stock("MUG"), len(woo.refunds()), len(woo.emails())) == (7, 1, emails + 1)
        sync(buy(acme, discount_codes=["once"]))
        woo.cancel(stored_id)
        sync(order_id)
        assert (self.users(woo), woo.stock("MUG")) == ([BUYER["email"]], 7)
        assert woo.order(stored_id)["status"] == "cancelled"

    @pytest.mark.extended
    @LOST
    @pytest.mark.parametrize("nth", [1, 2])
    def test_is_returned_after_a_lost_request(self, acme, woo, order_id, fault, nth):
        woo.fault(fault, route="orders/*", method="PUT", nth=nth)

        do(acme, order_id, "refund")
        copy = woo.order(sync(order_id).stored_id)

        assert (self.users(woo), copy["status"], woo.stock("MUG")) == ([], "refunded", 7)

    @pytest.mark.parametrize("restock", [True, False])
    def test_is_returned_for_a_free_order(self, acme, woo, restock):
        woo.add_coupon("gift", "100", usage_limit=1)
        option = woo.add_shipping("Free", "0")
        order_id = buy(acme, discount_codes=["gift"], shipping_option=option)

        for part in (units(1), units(2, 1)):
            do(acme, order_id, "refund", line_items=part, restock=restock)
            sync(order_id)

        assert (self.users(woo), woo.stock("MUG")) == ([], 10 if restock else 7)

    @pytest.mark.extended
    def test_is_returned_only_after_a_full_refund(self, acme, woo, order_id):
        do(acme, order_id, "refund", line_items=units(3, 1), restock=True)
        sync(order_id)
        assert is_noted(woo, "still counts its use of once")

        do(acme, order_id, "refund")
        sync(order_id)

        assert (self.users(woo), woo.stock("MUG"), len(woo.refunds())) == ([], 10, 2)

    def test_stays_used_if_the_shop_has_shipped(self, acme, woo, order_id):
        woo.complete(woo.orders()[0]["id"])

        do(acme, order_id, "refund")
        sync(order_id)

        assert (self.users(woo), notes(woo)) == ([BUYER["email"]], [])

    @pytest.mark.extended
    def test_stays_used_if_an_earlier_release_cancelled(self, acme, woo, order_id):
        do(acme, order_id, "refund")
        StoreOrder.objects.filter(order_id=order_id).update(returns_codes=False)

        sync(order_id)

        assert (self.users(woo), notes(woo)) == ([BUYER["email"]], [])

    def test_is_left_to_staff_if_the_shop_has_added_an_empty_refund(self, acme, woo, order_id):
        woo.refund(woo.orders()[0]["id"], "0")

        do(acme, order_id, "refund")
        sync(order_id)

        assert (self.users(woo), is_noted(woo, "still counts")) == ([BUYER["email"]], True)
