"""HttpStore against the example store: signatures, idempotency keys and failed responses."""

from __future__ import annotations

import json
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

import pytest
import requests

from orders.errors import Invalid
from orders.models.webhooks import new_webhook_secret
from orders.stores.base import StoreUnavailable, WriteRejected, WriteUnconfirmed
from orders.stores.http import connector as connector_module
from orders.stores.http.client import signing_key
from orders.stores.http.connector import HttpStore
from orders.stores.records import Refund
from tests.orders.stores.http.samples import DAY, a_cart, a_snapshot
from tests.support.runner.timeouts import TEST_TIMEOUT

pytestmark = pytest.mark.slow

ORDER = a_snapshot()
REFUND = Refund(reference="op_1", amount=500, reason="Too small")
ERROR = {"error": {"code": "closed", "message": "We are\nclosed."}}


@pytest.fixture
def connector(http_store):
    return http_store.connector()


class TestSignature:
    def test_covers_the_action_and_its_parameters(self, http_store, connector):
        connector.find_orders("ord_1", within=DAY)
        [request], [sent] = http_store.requests, http_store.headers
        headers = {name: value for name, value in sent.items() if name.startswith("webhook-")}

        def status(**changes):
            body = json.dumps(request | changes, separators=(",", ":"))
            response = requests.post(http_store.url, body, headers=headers, timeout=TEST_TIMEOUT)
            return response.status_code

        assert status() == 200
        assert status(action="order.cancel") == status(order_id="ord_2") == 401

    def test_with_another_secret_changes_nothing(self, http_store):
        secrets = {"secret": new_webhook_secret()}
        other = HttpStore(merchant_id="acme", url=http_store.url, secrets=secrets)

        with pytest.raises(StoreUnavailable, match="Check its secret and its clock"):
            other.create_order(ORDER)
        assert http_store.orders() == []

    @pytest.mark.parametrize("secret", ["whsec_" + "A" * 43 + "=", "A" * 43, "whsec_" + "A" * 32])
    def test_takes_a_secret_with_or_without_prefix_and_padding(self, secret):
        assert set(signing_key(secret)) == {0}

    @pytest.mark.parametrize("secret", ["whsec_", "whsec_AAAA", "A" * 33, "my-secret-" * 5])
    def test_needs_a_long_base64_secret(self, secret):
        with pytest.raises(StoreUnavailable, match="at least 24 bytes in base64"):
            signing_key(secret)


class TestWrites:
    def test_carry_a_stable_key_in_the_body_and_a_header(self, http_store, connector):
        for _ in range(2):
            stored = connector.create_order(ORDER)
            connector.record_payment(ORDER, stored)
            connector.record_refund(ORDER, stored, replace(REFUND, reference="re 1:é"))
            connector.record_cancellation(ORDER, stored)

        keys = ["ord_1:create", "ord_1:pay", "ord_1:refund:re%201%3A%C3%A9", "ord_1:cancel"] * 2
        assert [request["idempotency_key"] for request in http_store.requests] == keys
        assert [headers["Idempotency-Key"] for headers in http_store.headers] == keys
        assert http_store.requests[:4] == http_store.requests[4:]

    def test_take_effect_once_when_they_arrive_together(self, http_store, connector):
        def write(_):
            stored = connector.record_payment(ORDER, connector.create_order(ORDER))
            connector.record_refund(ORDER, stored, REFUND)

        with ThreadPoolExecutor(6) as pool:
            list(pool.map(write, range(6)))

        [order] = http_store.orders()
        assert order["refunds"] == [{"reference": "op_1", "amount": 500}]
        assert http_store.stock("TEE-M") == 98

    def test_restore_an_order_from_the_trash(self, http_store, connector):
        first = connector.create_order(ORDER)
        http_store.set_status("ord_1", "deleted")

        assert connector.create_order(ORDER) == first

    def test_accept_lines_without_sku_or_name(self, http_store, connector):
        order = a_snapshot(line_items=[{"quantity": 2, "unit_amount": 2500}])

        assert connector.record_payment(order, connector.create_order(order)).is_paid
        [line] = http_store.requests[0]["order"]["line_items"]
        assert (line["sku"], line["name"], line["subtotal"]) == (None, None, 5000)

    @pytest.mark.parametrize(
        ("status", "body", "error", "message"),
        [
            (422, ERROR, WriteRejected, "rejected order.create: We are closed."),
            (400, {"error": {"code": "closed"}}, WriteRejected, "order.create: closed"),
            (403, b"<h1>Forbidden</h1>", StoreUnavailable, "HTTP 403"),
            (400, b"<h1>Bad Request</h1>", WriteUnconfirmed, "HTTP 400"),
            (422, {"error": "closed"}, WriteUnconfirmed, "HTTP 422"),
            (500, ERROR, WriteUnconfirmed, "HTTP 500. We are closed."),
            (409, ERROR, WriteUnconfirmed, "HTTP 409"),
            (301, b"", WriteUnconfirmed, "does not follow redirects"),
            (202, {}, WriteUnconfirmed, "HTTP 202"),
            (200, b"", WriteUnconfirmed, "must be JSON"),
            (200, {"order": None}, WriteUnconfirmed, "order must be a JSON object"),
        ],
    )
    def test_fail_according_to_the_response(
        self, http_store, connector, status, body, error, message
    ):
        http_store.reply("order.create", status, body)

        with pytest.raises(error, match=message):
            connector.create_order(ORDER)
        assert len(http_store.requests) == 1

    def test_of_a_refund_are_confirmed_only_by_its_reference(self, http_store, connector):
        stored = connector.create_order(ORDER)
        http_store.edit("order.refund", lambda body: body["order"]["refunds"].clear())

        with pytest.raises(WriteUnconfirmed, match="must include the refund's reference"):
            connector.record_refund(ORDER, stored, REFUND)


class TestLookup:
    @pytest.mark.parametrize(
        ("status", "body"),
        [
            (200, b""),
            (200, b"null"),
            (200, b"[]"),
            (200, b"[" * 5000),
            (200, b"<html>"),
            (200, {}),
            (200, {"order_id": "ord_1"}),
            (200, {"order": None}),
            (200, {"order_id": "ord_2", "order": None}),
            (200, {"order_id": "ord_1", "order": {}}),
            (200, {"order_id": "ord_1", "order": False}),
            (404, {"order_id": "ord_1", "order": None}),
            (404, ERROR),
            (422, ERROR),
        ],
        ids=lambda value: str(value)[:40],
    )
    def test_treats_no_other_response_as_proof_of_absence(
        self, http_store, connector, status, body
    ):
        http_store.reply("order.get", status, body, times=2)

        with pytest.raises(StoreUnavailable):
            connector.find_orders("ord_1", within=DAY)
        with pytest.raises(StoreUnavailable):
            connector.read_order("ord_1", "1")

    def test_ignores_a_byte_order_mark(self, http_store, connector):
        http_store.reply("order.get", 200, b'\xef\xbb\xbf{"order_id": "ord_1", "order": null}\n')

        assert connector.find_orders("ord_1", within=DAY) == []


class TestChanges:
    @pytest.fixture(autouse=True)
    def five_orders(self, connector, monkeypatch):
        monkeypatch.setattr(connector_module, "PAGE_SIZE", 2)
        for number in range(5):
            connector.create_order(a_snapshot(f"ord_{number}"))

    def test_list_an_order_once_although_it_changes_between_pages(self, http_store, connector):
        http_store.edit("orders.changes", lambda _: http_store.ship("ord_0"))

        listed = [copy.order_id for copy in connector.list_orders(within=DAY)]

        assert listed == [f"ord_{number}" for number in range(5)]

    def test_start_at_the_requested_age(self, http_store, connector):
        http_store.sql("UPDATE orders SET changed_at = changed_at - 90000 WHERE id <= 3")

        assert [copy.order_id for copy in connector.list_orders(within=DAY)] == ["ord_3", "ord_4"]

    def test_raise_an_error_after_a_failed_page(self, http_store, connector):
        copies = connector.list_orders(within=DAY)
        next(copies)
        http_store.reply("orders.changes", 200, {})

        with pytest.raises(StoreUnavailable, match="orders must be an array"):
            list(copies)

    def test_reject_a_cursor_loop(self, http_store, connector):
        for cursor in "aba":
            page = {"orders": [], "cursor": cursor, "has_more": True}
            http_store.reply("orders.changes", 200, page)

        with pytest.raises(StoreUnavailable, match="repeats an earlier cursor"):
            list(connector.list_orders(within=DAY))


class TestPrices:
    def test_include_shipping_tax_and_discounts(self, connector):
        quote = connector.quote(a_cart(shipping_option="express", discount_codes=("welcome10",)))

        parts = (quote.subtotal, quote.discount_amount, quote.shipping_amount, quote.tax_amount)
        assert (parts, quote.total, quote.messages) == ((6200, 620, 1500, 446), 7526, ())

    def test_are_sent_to_the_store_with_the_order(self, http_store, connector):
        http_store.edit("cart.quote", lambda body: body.update(reference="cart_7"))
        quote = connector.quote(a_cart(discount_codes=("WELCOME10",)))

        connector.create_order(a_snapshot(quote=quote))

        assert http_store.received("order.create")[0]["order"]["quote"] == {
            "reference": "cart_7",
            "shipping_option": "standard",
            "discounts": [{"code": "WELCOME10", "amount": 620}],
        }

    @pytest.mark.parametrize("skus", [["OTHER"], [], "TEE-M", None])
    def test_report_only_requested_skus_as_unknown(self, http_store, connector, skus):
        http_store.reply("cart.quote", 422, {"error": {"code": "unknown_products", "skus": skus}})

        with pytest.raises(StoreUnavailable, match="unknown_products"):
            connector.quote(a_cart())

    def test_reject_a_foreign_cursor(self, connector):
        with pytest.raises(Invalid, match="cursor"):
            connector.find_products(cursor="nonsense")


class TestCheck:
    def test_writes_nothing(self, http_store, connector):
        assert connector.check() == []
        assert not any("idempotency_key" in request for request in http_store.requests)

    @pytest.mark.parametrize(
        ("action", "status", "body", "message"),
        [
            ("ping", 200, b"<html>Welcome</html>", "must be JSON"),
            ("ping", 200, {"version": 2}, "version must be 1"),
            ("order.get", 404, b"", "order.get with HTTP 404"),
            ("orders.changes", 200, {"orders": []}, "has_more"),
        ],
    )
    def test_fails_if_orders_could_not_sync(
        self, http_store, connector, action, status, body, message
    ):
        http_store.reply(action, status, body)

        with pytest.raises(StoreUnavailable, match=message):
            connector.check()

    def test_warns_of_a_store_without_products(self, http_store, connector):
        http_store.reject("products.list", "Not implemented.")

        [warning] = connector.check()

        assert warning.startswith("Agents cannot list products.")

    def test_warns_of_a_store_that_ignores_signatures(self, http_store, connector, monkeypatch):
        monkeypatch.setattr(http_store.server.verifier, "verify", lambda body, _: json.loads(body))

        [warning] = connector.check()

        assert "wrong signature" in warning
