"""The simulated WooCommerce's orders and refunds, through `wc/v3`."""

from datetime import datetime, timedelta

import pytest
import requests

from orders.sandbox.client import SandboxError

BUYER = {"first_name": "Ada", "email": "ada@buyer.example", "country": "US", "state": "CA"}


@pytest.fixture
def mug(woo):
    return woo.add_product("MUG-1", "15.00", name="Blue mug", stock=10)


def create(woo, product, quantity=2, **fields):
    items = [{"product_id": product, "quantity": quantity}]
    body = {"created_via": "sarvex", "billing": BUYER, "line_items": items, **fields}
    return woo.request("POST", "wc/v3/orders", json=body).json()


def update(woo, order, **fields):
    return woo.request("PUT", f"wc/v3/orders/{order['id']}", json=fields).json()


def refund(woo, order, amount, **fields):
    body = {"amount": amount, "api_refund": False, **fields}
    return woo.request("POST", f"wc/v3/orders/{order['id']}/refunds", json=body)


def listed(woo, **params):
    return [order["id"] for order in woo.request("GET", "wc/v3/orders", params=params).json()]


class TestPayment:
    def test_takes_stock_and_sends_an_email_once_and_only_when_paid(self, woo, mug):
        order = create(woo, mug)
        assert (woo.stock("MUG-1"), woo.emails()) == (10, [])

        statuses = [update(woo, order, set_paid=True)["status"] for _ in range(2)]

        assert statuses == ["processing"] * 2
        assert (woo.stock("MUG-1"), len(woo.emails())) == (8, 1)

    @pytest.mark.parametrize("status", ["on-hold", "cancelled"])
    def test_set_paid_has_no_effect_on_a_held_or_cancelled_order(self, woo, mug, status):
        order = update(woo, create(woo, mug, status=status), set_paid=True)

        assert (order["status"], order["date_paid"]) == (status, None)

    def test_leaves_a_free_order_pending(self, woo):
        order = create(woo, woo.add_product("FREE", "0"))

        assert update(woo, order, set_paid=True)["status"] == "pending"

    def test_oversells_and_restocks_on_cancellation(self, woo, mug):
        order = create(woo, mug, 12, set_paid=True)
        assert woo.stock("MUG-1") == -2

        woo.cancel(order["id"])

        assert woo.stock("MUG-1") == 10

    def test_completes_an_order_with_nothing_to_pack(self, woo):
        order = create(woo, 0, line_items=[{"product_id": 999, "total": "5.00"}])

        assert update(woo, order, set_paid=True)["status"] == "completed"


class TestTotals:
    def test_accepts_an_unknown_product_at_a_price_of_zero(self, woo):
        order = create(woo, 999)

        assert (order["total"], order["line_items"][0]["product_id"]) == ("0.00", 0)

    def test_can_reject_an_unknown_product_and_take_a_custom_line(self, woo):
        woo.configure(rejects_unknown_products=True)

        assert create(woo, 999)["code"] == "woocommerce_rest_invalid_product_id"
        assert create(woo, 0, line_items=[{"name": "Tea", "total": "5"}])["total"] == "5.00"

    def test_adds_repeated_lines_again(self, woo, mug):
        order = update(woo, create(woo, mug), line_items=[{"product_id": mug, "quantity": 2}])

        assert (len(order["line_items"]), order["total"]) == (2, "60.00")

    def test_changes_and_removes_lines_by_id(self, woo, mug):
        order = create(woo, mug, fee_lines=[{"name": "Wrap", "total": "2.00"}])
        item = {"id": order["line_items"][0]["id"], "total": "20.00"}
        fee = {"id": order["fee_lines"][0]["id"], "name": None}

        order = update(woo, order, line_items=[item], fee_lines=[fee])

        assert (order["total"], order["discount_total"]) == ("20.00", "10.00")

    def test_keeps_line_totals_and_adds_its_own_tax(self, woo, mug):
        woo.add_tax_rate("10", country="US", state="CA")
        fields = {
            "line_items": [{"product_id": mug, "total": "28.00", "total_tax": "0.00"}],
            "shipping_lines": [{"method_id": "flat_rate", "total": "5.00"}],
            "total": "33.00",
        }
        exempt = [{"key": "is_vat_exempt", "value": "yes"}]

        assert create(woo, mug, **fields)["total"] == "36.30"
        assert create(woo, mug, **fields, shipping={"country": "FR"})["total"] == "33.00"
        assert create(woo, mug, **fields, meta_data=exempt)["total"] == "33.00"

    def test_rounds_to_its_own_decimals(self, woo, mug):
        order = create(woo, mug, currency="KWD", line_items=[{"product_id": mug, "total": "1.234"}])

        exact = woo.request("GET", f"wc/v3/orders/{order['id']}", params={"dp": 3}).json()

        assert (order["total"], exact["total"]) == ("1.23", "1.230")
        assert exact["line_items"][0]["total"] == "1.234"

    def test_taxes_a_negative_fee_that_is_not_taxable(self, woo, mug):
        woo.add_tax_rate("10")
        fee = {"name": "Discount", "total": "-10.00", "tax_status": "none"}

        assert create(woo, mug, fee_lines=[fee])["total"] == "22.00"

    def test_taxes_shipping_like_the_items_or_else_at_the_standard_rate(self, woo):
        woo.add_tax_rate("20")
        woo.add_tax_rate("5", tax_class="reduced-rate")
        book = woo.add_product("BOOK", "10.00", tax_class="reduced-rate")
        shipping = [{"method_id": "flat_rate", "total": "10.00"}]

        assert create(woo, book, shipping_lines=shipping)["shipping_tax"] == "0.50"
        assert create(woo, book, shipping_lines=shipping, line_items=[])["shipping_tax"] == "2.00"

    def test_prices_a_product_without_its_included_tax(self, woo):
        woo.configure(prices_include_tax=True)
        woo.add_tax_rate("20")

        order = create(woo, woo.add_product("TEA", "9.99"), 1)

        assert (order["total"], order["total_tax"]) == ("9.99", "1.66")

    def test_replaces_the_sent_total_when_it_applies_a_coupon(self, woo, mug):
        woo.add_coupon("save", "10", usage_limit=1)
        fields = {
            "line_items": [{"product_id": mug, "subtotal": "30.00", "total": "20.00"}],
            "coupon_lines": [{"code": "SAVE"}],
        }

        first, second = create(woo, mug, **fields), create(woo, mug, **fields)

        assert first["total"] == "27.00"
        assert second["code"] == "woocommerce_rest_invalid_coupon"
        assert listed(woo) == [first["id"]]
        assert listed(woo, status="checkout-draft") == [second["data"]["new_draft_order_id"]]

    @pytest.mark.parametrize(
        ("fields", "code"),
        [
            ({"billing": {"email": ""}}, "rest_invalid_param"),
            ({"currency": "usd"}, "rest_invalid_param"),
            ({"line_items": [{"product_id": 10, "total": 5}]}, "rest_invalid_param"),
            ({"line_items": [{"name": "Tea"}]}, "woocommerce_rest_required_product_reference"),
            ({"shipping_lines": [{"total": "5"}]}, "woocommerce_rest_invalid_shipping_item"),
        ],
    )
    def test_refuses_a_malformed_order(self, woo, mug, fields, code):
        assert create(woo, mug, **fields)["code"] == code
        assert woo.orders() == []


class TestRefunds:
    def test_a_repeated_request_creates_a_second_refund(self, woo, mug):
        order = create(woo, mug, set_paid=True)

        statuses = [refund(woo, order, "15.00", reason="op_1").status_code for _ in range(3)]

        assert statuses == [201, 201, 500]
        assert woo.order(order["id"])["status"] == "refunded"
        assert update(woo, order, status="processing")["status"] == "processing"

    def test_refunds_through_its_gateway_by_default(self, woo, mug):
        woo.configure(gateways=["stripe"])
        order = create(woo, mug, set_paid=True, payment_method="stripe")

        refund(woo, order, "1.00")
        woo.request("POST", f"wc/v3/orders/{order['id']}/refunds", json={"amount": "1.00"})

        assert (len(woo.refunds()), woo.gateway_refunds()) == (2, 1)

    def test_refunds_the_remainder_when_the_status_is_set(self, woo, mug):
        order = create(woo, mug, set_paid=True)
        woo.refund(order["id"], "5.00")

        order = update(woo, order, status="refunded")

        assert [entry["total"] for entry in order["refunds"]] == ["-25.00", "-5.00"]


class TestLists:
    def test_pages_newest_first_and_hides_the_trash(self, woo, mug):
        first, second, trashed = (create(woo, mug)["id"] for _ in range(3))
        woo.create_order()
        woo.trash(trashed)

        assert listed(woo, created_via="sarvex") == [second, first]
        assert listed(woo, created_via="sarvex", per_page=1, page=2) == [first]
        assert listed(woo, status="trash") == [trashed]
        assert woo.request("GET", "wc/v3/orders", params={"per_page": 101}).status_code == 400

    def test_deleting_an_order_deletes_its_refunds(self, woo, mug):
        order = create(woo, mug)
        woo.refund(order["id"], "1.00")

        woo.delete(order["id"])

        assert woo.request("GET", f"wc/v3/orders/{order['id']}").status_code == 404
        assert woo.refunds() == []

    def test_never_finds_an_order_by_its_meta_data(self, woo, mug):
        meta = [{"key": "_sarvex_order", "value": "ordqqq"}]
        order = create(woo, mug, transaction_id="pi_abc", meta_data=meta)["id"]
        other = woo.create_order()["id"]

        for text in (order, "ada@", "blue mug", "pi_abc"):
            assert listed(woo, search=text) == [order]
        assert listed(woo, search="ordqqq") == []
        assert listed(woo, meta_key="_sarvex_order", meta_value="ordqqq") == [other, order]

    @pytest.mark.parametrize("name", ["after", "modified_after"])
    def test_date_bounds_are_exclusive_and_shifted_by_a_time_zone_suffix(self, woo, mug, name):
        woo.configure(timezone="Asia/Tokyo")
        created = create(woo, mug)["date_created_gmt"]
        earlier = (datetime.fromisoformat(created) - timedelta(seconds=1)).isoformat()

        def count(bound, **params):
            return len(listed(woo, **{name: bound}, **params))

        assert [count(bound, dates_are_gmt=True) for bound in (earlier, created)] == [1, 0]
        assert count(f"{earlier}Z", dates_are_gmt=True) == 0
        assert (count(f"{earlier}Z"), count(created)) == (1, 1)

    def test_lists_an_order_that_staff_changed_later(self, woo, mug):
        changed, untouched = create(woo, mug), create(woo, mug)
        woo.configure(clock_offset=60)

        woo.complete(changed["id"])

        assert listed(woo, modified_after=untouched["date_modified"]) == [changed["id"]]


class TestProducts:
    def test_finds_variations_only_by_sku_or_below_their_parent(self, woo, mug):
        tee = woo.add_product("TEE", "", name="Black tee")
        medium = woo.add_product("TEE-M", "20.00", parent=tee, attributes={"Size": "M"})

        def names(route="", **params):
            response = woo.request("GET", f"wc/v3/products{route}", params=params)
            return {product["id"]: product["name"] for product in response.json()}

        assert names(search="tee black") == {tee: "Black tee"}
        assert names(sku="tee-m,MUG-1") == {medium: "Black tee - M", mug: "Blue mug"}
        assert names(f"/{tee}/variations") == {medium: "M"}


class TestStaff:
    def test_complete_an_order_in_the_dashboard(self, woo, mug):
        items = [{"product_id": mug, "name": "<Mug>"}]
        order = create(woo, mug, line_items=items, set_paid=True)["id"]
        url = f"{woo.url}/wp-admin/"
        assert "1 x &lt;Mug&gt;" in requests.get(url, timeout=60).text

        page = requests.post(url, {"order": order}, timeout=60)

        assert woo.order(order)["status"] == "completed"
        assert (page.status_code, "<button" in page.text) == (200, False)

    @pytest.mark.parametrize(
        ("call", "message"),
        [
            (lambda woo: woo.add_product("A", 15), "price must be of type str"),
            (lambda woo: woo.add_product("A", "1,50"), "decimal string"),
            (lambda woo: woo.add_product("mug-1", "1"), "SKU mug-1 exists"),
            (lambda woo: woo.add_coupon("a", "1", kind="x"), "unknown field kind"),
            (lambda woo: woo.configure(timezone="Mars"), "timezone must be"),
            (lambda woo: woo.complete(999), "invalid_id"),
        ],
    )
    def test_get_an_error_message_for_invalid_input(self, woo, mug, call, message):
        with pytest.raises(SandboxError, match=f"400 .*{message}"):
            call(woo)
