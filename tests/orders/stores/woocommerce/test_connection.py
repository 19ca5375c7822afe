"""URLs, authentication, and responses that are not clean JSON."""

from functools import partial

import pytest

from orders.outbound import guarded_http
from orders.stores.base import StoreUnavailable, WriteRejected, WriteUnconfirmed
from orders.stores.records import Refund
from orders.stores.woocommerce.responses import find_json
from tests.orders.stores.woocommerce.proxy import proxy_for
from tests.orders.stores.woocommerce.samples import HOUR, cart, connect, merchant_order, write_paid
from tests.orders.webhooks.receivers import certificate_for
from tests.support.database.threads import at_once

pytestmark = pytest.mark.slow

NOTICE = b"<br />\n<b>Warning</b>:  Undefined array key [0] in <b>/var/www/a.php</b><br />\n"


class TestCheck:
    @pytest.mark.parametrize("suffix", ["", "/", "/wp-json", "/wp-json/wc/v3/", "/wp-admin/?a=b"])
    def test_accepts_common_url_variants(self, woo, suffix):
        [warning] = connect(woo, url=woo.url + suffix).check()

        assert "unencrypted" in warning
        assert woo.orders() == []

    @pytest.mark.parametrize(
        ("options", "changes", "message"),
        [
            ({"key_permissions": "read"}, {}, "cannot update orders.*write permissions"),
            ({"key_permissions": "write"}, {}, "read permissions"),
            ({"pretty_permalinks": False}, {}, "Permalinks"),
            ({"clock_offset": 3600}, {}, "Invalid timestamp.*clocks"),
            ({}, {"consumer_key": "ck_other"}, "Consumer key is invalid"),
            ({}, {"consumer_secret": "cs_other"}, "Invalid signature"),
        ],
    )
    def test_reports_the_misconfiguration(self, woo, options, changes, message):
        woo.configure(**options)

        with pytest.raises(StoreUnavailable, match=message):
            connect(woo, **changes).check()

    def test_names_a_redirects_target_without_its_query(self, proxy, proxied):
        def redirect(exchange):
            exchange.respond(b"", 301)
            exchange.headers["Location"] = f"https://www.shop.example{exchange.target}"

        proxy.before(redirect)

        with pytest.raises(StoreUnavailable, match=r"redirects to https://www\.shop") as failure:
            proxied.check()
        assert "oauth" not in str(failure.value)

    def test_keeps_echoed_credentials_out_of_the_error(self, woo, proxy, proxied):
        error = {"code": "blocked", "message": " ".join(woo.credentials().values())}
        proxy.before(lambda exchange: exchange.respond(error, 403))

        with pytest.raises(StoreUnavailable, match=r"\[key\] \[secret\]"):
            proxied.check()

    def test_warns_of_too_few_decimals(self, woo, store):
        woo.configure(currency="KWD")

        assert "rounds to 2 decimals, but KWD has 3" in store.check()[-1]

    def test_does_not_guess_an_unreadable_guest_checkout_setting(self, woo, store):
        woo.fault("error_before", route="settings/account/*", status=403, html=True)

        assert "could not check whether the store allows guest" in store.check()[-1]

    def test_warns_of_a_blocked_cart(self, woo, store):
        woo.fault("error_before", route="cart", status=403, html=True)

        assert "cannot price checkouts" in store.check()[-1]


class TestOAuth:
    def test_signs_concurrent_requests(self, store):
        pages = at_once(*[partial(store.find_products, sku="MUG")] * 8)

        assert [page.products[0].sku for page in pages] == ["MUG"] * 8

    def test_signs_for_the_shops_own_url_behind_a_proxy(self, woo, proxy, proxied):
        write_paid(proxied, merchant_order())
        connect(woo, url=proxy.url).check()

        assert [order["status"] for order in woo.orders()] == ["processing"]
        assert [exchange.status for exchange in proxy.exchanges].count(401) == 1


class TestHttps:
    @pytest.fixture
    def tls(self, woo, store, tmp_path, monkeypatch):
        certificate = certificate_for("localhost", tmp_path)
        monkeypatch.setenv("SSL_CERT_FILE", str(certificate))
        guarded_http._tls.cache_clear()
        woo.configure(https=True)
        with proxy_for(woo.url, certificate) as proxy:
            yield proxy
        guarded_http._tls.cache_clear()

    def test_uses_basic_authentication_except_for_the_cart(self, woo, tls):
        assert connect(woo, url=tls.url).check() == []

        assert [
            (exchange.route, "Authorization" in exchange.request_headers, exchange.status)
            for exchange in tls.exchanges
        ] == [
            ("orders", True, 200),
            ("orders/0", True, 400),
            ("v1/cart", False, 200),
            ("settings/general", True, 200),
            ("settings/account/woocommerce_enable_guest_checkout", True, 200),
            ("", True, 200),
        ]

    def test_signs_instead_if_the_host_strips_the_header(self, woo, tls):
        tls.before(lambda exchange: exchange.request_headers.pop("Authorization", None))

        assert write_paid(connect(woo, url=tls.url), merchant_order()).is_paid
        assert len(woo.orders()) == 1
        secret = woo.credentials()["consumer_secret"]
        assert not any(secret in exchange.target for exchange in tls.exchanges)

    def test_does_not_try_a_wrong_secret_again(self, woo, tls):
        with pytest.raises(StoreUnavailable, match="Consumer secret is invalid"):
            connect(woo, url=tls.url, consumer_secret="cs_other").check()

        assert len(tls.exchanges) == 1


@pytest.mark.parametrize(
    ("content", "expected"),
    [
        (b'\xef\xbb\xbf{"id":1}', {"id": 1}),
        (b"\n\n[]\n", []),
        (NOTICE + b'[{"id":1}]', [{"id": 1}]),
        (b'[26-Dec-2026] PHP Notice: x\n[1] of 2\n{"id":1}' + NOTICE, {"id": 1}),
        (b"", None),
        (b"OK", None),
        (b'[{"id":1,"refunds":[]', None),
        (b'[{"id":1,"note":"<b>[]<', None),
        (b"<!DOCTYPE html><html><script>[]</script></html>", None),
        (b"[" * 100_000, None),
    ],
    ids=range(10),
)
def test_finds_only_a_whole_json_document(content, expected):
    assert find_json(content) == expected


class TestNoticesAndCaches:
    def test_reads_results_and_errors_after_a_php_notice_suppressed_the_headers(
        self, proxy, proxied
    ):
        def print_notice(exchange):
            exchange.respond(NOTICE + exchange.body)
            exchange.headers.clear()

        proxy.after(print_notice)
        order = merchant_order()

        stored = write_paid(proxied, order)

        assert proxied.find_orders(order.order_id, within=HOUR) == [stored]
        assert proxied.list_changes("", within=HOUR).orders == (stored,)
        assert proxied.read_order(order.order_id, "999") is None

    def test_never_repeats_a_url(self, proxy, proxied):
        for _ in range(2):
            proxied.quote(cart())

        targets = [exchange.target for exchange in proxy.exchanges]
        assert len(set(targets)) == len(targets)

    @pytest.mark.parametrize("header", [{"Age": "90"}, {"CF-Cache-Status": "HIT"}])
    def test_rejects_a_cached_list(self, proxy, proxied, header):
        proxy.after(lambda exchange: exchange.headers.update(header), "orders")

        with pytest.raises(StoreUnavailable, match="cache"):
            proxied.find_orders("ord_1", within=HOUR)

    def test_accepts_a_response_that_passed_through_a_cache(self, proxy, proxied):
        headers = {"Age": "0", "X-Cache": "MISS", "Cache-Control": "stale-if-error=60"}
        proxy.after(lambda exchange: exchange.headers.update(headers))

        assert proxied.find_orders("ord_1", within=HOUR) == []

    @pytest.mark.parametrize(
        ("status", "body"),
        [
            (404, b"<html>Not Found</html>"),
            (404, {"code": "rest_no_route", "message": "No route."}),
            (200, b""),
            (200, {}),
            (200, []),
        ],
    )
    def test_an_order_is_missing_only_if_woocommerce_itself_reports_it(
        self, proxy, proxied, status, body
    ):
        proxy.before(lambda exchange: exchange.respond(body, status))

        with pytest.raises(StoreUnavailable):
            proxied.read_order("ord_1", "11")


def error(code, **details):
    return {"code": code, "message": "No.", "data": details}


@pytest.mark.sample("302--WriteUnconfirmed", "200-body12-WriteUnconfirmed")
@pytest.mark.parametrize(
    ("status", "body", "expected"),
    [
        (400, error("rest_invalid_param", params={"currency": "Unknown."}), WriteRejected),
        (400, error("plugin_error", new_draft_order_id=12), WriteRejected),
        (401, error("woocommerce_rest_cannot_create"), StoreUnavailable),
        (404, error("rest_no_route"), StoreUnavailable),
        (429, b"<html>Slow down</html>", StoreUnavailable),
        (400, error("plugin_error"), WriteUnconfirmed),
        (500, error("internal_server_error"), WriteUnconfirmed),
        (502, b"<html>Bad Gateway</html>", WriteUnconfirmed),
        (403, b"<html>Forbidden</html>", WriteUnconfirmed),
        (302, b"", WriteUnconfirmed),
        (201, b"", WriteUnconfirmed),
        (201, b'{"id":11,"status":"pend', WriteUnconfirmed),
        (200, [], WriteUnconfirmed),
        (200, {"ok": True}, WriteUnconfirmed),
    ],
)
def test_a_failed_write_is_classified_by_its_response(proxy, proxied, status, body, expected):
    order = merchant_order()
    stored = proxied.create_order(order)
    proxy.before(lambda exchange: exchange.respond(body, status), method="POST")
    proxy.exchanges.clear()

    with pytest.raises(expected):
        proxied.create_order(order)
    with pytest.raises(expected):
        proxied.record_refund(order, stored, Refund(reference="op_1", amount=100))

    sent = proxy.count("POST", "orders") + proxy.count("POST", f"orders/{stored.id}/refunds")
    assert sent == (0 if status == 401 else 2)
