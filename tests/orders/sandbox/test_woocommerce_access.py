"""The simulated WooCommerce's authentication, clock and faults."""

import base64
import hmac
import time
from email.utils import parsedate_to_datetime
from urllib.parse import quote

import pytest
import requests


def signed_get(woo, params=None, *, secret=None, digest="sha1"):
    """Sign as RFC 5849 says, independently of the simulator's code."""
    keys, url = woo.credentials(), f"{woo.url}/wp-json/wc/v3/orders"
    query = {
        "oauth_consumer_key": keys["consumer_key"],
        "oauth_nonce": "nonce",
        "oauth_signature_method": f"HMAC-{digest.upper()}",
        "oauth_timestamp": str(int(time.time())),
        **(params or {}),
    }
    pairs = sorted((quote(name, ""), quote(value, "")) for name, value in query.items())
    text = "&".join(quote(part, "") for part in ("GET", url, "&".join(map("=".join, pairs))))
    key = f"{secret or keys['consumer_secret']}&"
    query["oauth_signature"] = base64.b64encode(hmac.digest(key.encode(), text.encode(), digest))
    return requests.get(url, query, timeout=60)


def create(woo):
    return woo.request("POST", "wc/v3/orders", json={})


class TestAuthentication:
    @pytest.mark.parametrize("digest", ["sha1", "sha256"])
    def test_accepts_a_signature_once(self, woo, digest):
        first, replay = (signed_get(woo, {"search": "a b+ü&~%20"}, digest=digest) for _ in range(2))

        assert (first.status_code, replay.status_code) == (200, 401)
        assert "nonce has already been used" in replay.json()["message"]

    @pytest.mark.parametrize(
        ("arguments", "message"),
        [
            ({"secret": "cs_wrong"}, "signature does not match"),
            ({"digest": "md5"}, "signature method is invalid"),
            ({"params": {"oauth_consumer_key": "ck_wrong"}}, "Consumer key is invalid"),
            ({"params": {"oauth_nonce": ""}}, "Missing OAuth parameter oauth_nonce"),
            # WooCommerce signs this as `status[0]`.
            ({"params": {"status[]": "pending"}}, "signature does not match"),
        ],
    )
    def test_rejects_invalid_oauth_parameters(self, woo, arguments, message):
        response = signed_get(woo, **arguments)

        assert response.status_code == 401
        assert message in response.json()["message"]

    @pytest.mark.parametrize(("offset", "status"), [(-800, 200), (-1000, 401), (1000, 401)])
    def test_compares_the_timestamp_with_its_own_clock(self, woo, offset, status):
        woo.configure(clock_offset=offset)

        response = signed_get(woo)

        assert response.status_code == status
        shop_time = parsedate_to_datetime(response.headers["Date"]).timestamp()
        assert shop_time - time.time() == pytest.approx(offset, abs=60)

    @pytest.mark.parametrize(("https", "status"), [(False, 401), (True, 200)])
    def test_takes_basic_authentication_only_over_https(self, woo, https, status):
        woo.configure(https=https)
        keys = woo.credentials()
        auth = (keys["consumer_key"], keys["consumer_secret"])

        response = requests.get(f"{woo.url}/wp-json/wc/v3/orders", auth=auth, timeout=60)

        assert response.status_code == status

    def test_refuses_a_write_with_a_read_only_key(self, woo):
        woo.configure(key_permissions="read")

        assert (signed_get(woo).status_code, create(woo).status_code) == (200, 401)

    def test_isolates_shops(self, control, woo):
        rival = control.woocommerce("rival")
        create(woo)

        assert rival.orders() == []
        assert signed_get(rival, secret=woo.credentials()["consumer_secret"]).status_code == 401

    def test_has_no_wp_json_without_pretty_permalinks(self, woo):
        woo.configure(pretty_permalinks=False)

        pretty = requests.get(f"{woo.url}/wp-json/wc/store/v1/cart", timeout=60)
        plain = requests.get(f"{woo.url}/", {"rest_route": "/wc/store/v1/cart"}, timeout=60)

        assert (pretty.status_code, pretty.headers["Content-Type"]) == (404, "text/html")
        assert plain.json()["items"] == []


class TestFaults:
    @pytest.mark.parametrize(("action", "orders"), [("drop_before", 0), ("drop_after", 1)])
    def test_drop_only_the_chosen_route(self, woo, action, orders):
        woo.fault(action, route="orders", times=None)

        assert woo.request("GET", "wc/v3/products").ok
        with pytest.raises(requests.ConnectionError):
            create(woo)
        assert len(woo.orders()) == orders

    def test_apply_a_write_after_its_connection_closed(self, control, woo):
        woo.fault("drop_then_act", method="POST", gate="late")

        with pytest.raises(requests.ConnectionError):
            create(woo)

        assert (control.waiting_at("late", at_least=1), woo.orders()) == (1, [])
        control.open_gate("late")
        assert len(woo.orders()) == 1

    def test_hit_the_same_share_of_requests_for_a_seed(self, woo):
        def failures(seed):
            woo.up()
            woo.fault("error_before", times=None, percent=25, seed=seed)
            return [not requests.get(woo.url, timeout=60).ok for _ in range(40)]

        first = failures(1)

        assert 5 <= sum(first) <= 15
        assert failures(1) == first != failures(2)

    def test_take_one_shop_down_and_up(self, control, woo):
        woo.down(502)

        response = create(woo)

        assert (response.status_code, response.headers["Content-Type"]) == (502, "text/html")
        assert create(control.woocommerce("rival")).ok
        woo.up()
        assert create(woo).ok
