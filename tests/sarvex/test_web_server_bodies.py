"""The real web server, as the Procfile starts it: chunked, truncated and large bodies."""

from __future__ import annotations

import pytest
from django.conf import settings

from orders.sandbox.client import SandboxControl
from tests.orders.api.problems import problem
from tests.sarvex.wire import BODY, JSON, Closed, bearer, in_chunks, request, wire
from tests.support.shops.shop import BASKET, Reply, Shop, new_key, open_shop
from tests.support.shops.users import member_of, staff_of

pytestmark = pytest.mark.slow

LARGE = 1_000_000_000  # many times what the kernel buffers for a connection


class TestAChunkedBody:
    def test_is_read_like_any_other(self, shop: Shop, stripe: SandboxControl) -> None:
        key = new_key()
        with wire(shop.url) as client:
            created = client.send(
                request(
                    "POST",
                    "/checkout",
                    BODY,
                    chunked=True,
                    headers={"Authorization": bearer(shop), "Content-Type": JSON},
                )
            ).reply()
            path = f"/checkout/{created.json()['id']}/complete"
            pay = b'{"payment": {"handler": "stripe", "token": "pm_card_visa"}}'
            head = {"Authorization": bearer(shop, "agent"), "Content-Type": JSON}
            paid = client.send(
                request("POST", path, pay, chunked=True, headers={"Idempotency-Key": key, **head})
            ).reply()
            again = client.send(
                request("POST", path, pay, headers={"Idempotency-Key": key, **head})
            ).reply()

        assert (created.status, paid.status) == (201, 200)
        assert again.replayed
        assert again.content == paid.content

    def test_may_be_empty_on_a_route_without_fields(self, shop: Shop) -> None:
        checkout = shop.checkout()
        path = f"/checkout/{checkout}/cancel"
        with wire(shop.url) as client:
            head = request("POST", path, b"", chunked=True, headers={"Authorization": bearer(shop)})
            assert client.send(head).reply().json()["status"] == "canceled"

    def test_is_validated(self, shop: Shop) -> None:
        path = f"/checkout/{shop.checkout()}/cancel"
        head = {"Authorization": bearer(shop), "Content-Type": JSON}
        with wire(shop.url) as client:
            unknown = client.send(
                request("POST", path, b'{"a": 1}', chunked=True, headers=head)
            ).reply()
            bad = client.send(request("POST", path, b'{"a"', chunked=True, headers=head)).reply()
            head["Content-Type"] = "text/plain"
            plain = client.send(request("POST", path, b"{}", chunked=True, headers=head)).reply()

        assert problem(unknown, "invalid_request")["errors"] == {"a": ["Unknown field."]}
        problem(bad, "malformed_json")
        problem(plain, "unsupported_media_type")

    def test_has_no_effect_if_truncated(self, shop: Shop) -> None:
        key = new_key()
        whole = request(
            "POST",
            "/checkout",
            BODY,
            chunked=True,
            headers={"Authorization": bearer(shop), "Content-Type": JSON, "Idempotency-Key": key},
        )
        with wire(shop.url) as client:
            client.send(whole[:-12])

        response = shop.call("POST", "/checkout", BASKET, role="merchant", key=key)
        assert (response.status, response.replayed) == (201, False)

    def test_is_rejected_with_an_invalid_transfer_encoding(self, shop: Shop) -> None:
        for coding in ("xchunked", "chunked, xchunked", "identity", "\x0bchunked"):
            with wire(shop.url) as client:
                head = request(
                    "POST",
                    "/checkout",
                    headers={
                        "Transfer-Encoding": coding,
                        "Authorization": bearer(shop),
                        "Content-Type": JSON,
                    },
                )
                assert client.send(head, b"".join(in_chunks(BODY))).reply().status == 400


LENGTH, CHUNKED = {"Content-Length": "16"}, {"Transfer-Encoding": "chunked"}
TRUNCATIONS = {
    "before its first byte": (LENGTH, b""),
    "in the middle": (LENGTH, b'{"amount"'),
    "before its first chunk": (CHUNKED, b""),
    "after a chunk's size": (CHUNKED, b"10\r\n"),
    "in the middle of a chunk": (CHUNKED, b'10\r\n{"amou'),
    "between chunks": (CHUNKED, b'5\r\n{"amo\r\n'),
    "at an invalid chunk size": (CHUNKED, b'zz\r\n{"amount": 1000}\r\n0\r\n\r\n'),
}


def send_truncated(shop: Shop, path: str, truncation: str, **headers: str) -> Reply:
    """Send a request with a truncated body, and return the response."""
    length, body = TRUNCATIONS[truncation]
    head = {"Authorization": bearer(shop), "Content-Type": JSON, **length, **headers}
    with wire(shop.url) as client:
        return client.send(request("POST", path, headers=head), body).end().reply()


class TestTruncatedBody:
    def test_refunds_nothing_and_leaves_the_key_free(
        self, shop: Shop, stripe: SandboxControl
    ) -> None:
        order_id, key = shop.bought(), new_key()
        path = f"/merchants/{shop.id}/orders/{order_id}/refund"

        for truncation in TRUNCATIONS:
            response = send_truncated(shop, path, truncation, **{"Idempotency-Key": key})
            assert response.status == 400, truncation
        assert stripe.summary(shop.account).refunds == 0
        retry = shop.order_action(order_id, "refund", {"amount": 1000}, key=key)

        assert (retry.status, retry.replayed) == (200, False)
        assert retry.json()["order"]["amount_refunded"] == 1000

    def test_neither_confirms_nor_ships(self, server: str, stripe: SandboxControl) -> None:
        shop = open_shop("acme", confirm="manual").at(server)
        order_id, key = shop.bought(), new_key()
        path = f"/merchants/{shop.id}/orders/{order_id}"

        for truncation in TRUNCATIONS:
            response = send_truncated(
                shop, f"{path}/confirm", truncation, **{"Idempotency-Key": key}
            )
            assert response.status == 400, truncation
        missing = shop.order_action(order_id, "confirm", {"stock_available": False}, key=key)
        assert problem(missing, "invalid_transition")["violations"]
        assert shop.order_action(order_id, "confirm", {"stock_available": True}).status == 200
        for truncation in TRUNCATIONS:
            response = send_truncated(
                shop, f"{path}/ship", truncation, **{"Idempotency-Key": f"{key}-2"}
            )
            assert response.status == 400, truncation

        shipped = shop.order_action(order_id, "ship", {"carrier": "Post"}, key=f"{key}-2")
        assert shipped.json()["shipping"]["carrier"] == "Post"

    def test_is_rejected_on_optional_body_and_signed_routes(self, shop: Shop) -> None:
        checkout = shop.checkout()

        for path in (
            f"/checkout/{checkout}/cancel",
            f"/checkout/{checkout}/complete",
            f"/handlers/stripe/{shop.id}/events",
        ):
            response = send_truncated(shop, path, "before its first byte")
            assert "bytes" in problem(response, "invalid_request")["detail"], path

        assert shop.get(f"/checkout/{checkout}").json()["status"] == "open"

    def test_is_rejected_for_ui_forms(self, shop: Shop, stripe: SandboxControl) -> None:
        manager, staff, order_id = member_of(shop, "manager"), staff_of("finance"), shop.bought()
        token = "c" * 32
        # With a valid session and CSRF token, only the truncated form can stop the request.
        signed_in = {
            "X-CSRFToken": token,
            "X-Forwarded-Proto": "https",
            "Referer": "https://127.0.0.1/",
            "Content-Type": "application/x-www-form-urlencoded",
        }

        for user, path in (
            (manager, f"/orders/{order_id}/refund"),
            (staff, f"/admin/purchases/{order_id}/refund/"),
        ):
            cookies = {settings.SESSION_COOKIE_NAME: user.session_id, "csrftoken": token}
            signed_in["Cookie"] = "; ".join(f"{name}={value}" for name, value in cookies.items())
            for truncation in TRUNCATIONS:
                response = send_truncated(shop, path, truncation, **signed_in)
                assert response.status == 400, truncation
                assert "Invalid request" in response.content.decode(), truncation


@pytest.mark.parametrize(
    ("action", "confirm", "capture", "status"),
    [
        ("confirm", "manual", "automatic", "confirmed"),
        ("capture", "automatic", "manual", "confirmed"),
        ("void", "automatic", "manual", "cancelled"),
        ("ship", "automatic", "automatic", "shipped"),
    ],
)
class TestAnOptionalBody:
    def test_may_be_omitted(self, server, stripe, action, confirm, capture, status):
        shop = open_shop("acme", confirm=confirm).at(server)
        order_id, key = shop.bought(capture=capture), new_key()
        path = f"/merchants/{shop.id}/orders/{order_id}/{action}"
        headers = {"Authorization": bearer(shop), "Idempotency-Key": key}

        with wire(shop.url) as client:
            no_length = client.send(request("POST", path, headers=headers)).reply()
            zero_length = client.send(request("POST", path, b"", headers=headers)).reply()

        assert no_length.status == 200
        assert shop.order(order_id)["status"] == status
        for retry in (zero_length, shop.order_action(order_id, action, {}, key=key)):
            assert (retry.replayed, retry.content) == (True, no_length.content)

    def test_must_arrive_if_announced(self, server, stripe, action, confirm, capture, status):
        shop = open_shop("acme", confirm=confirm).at(server)
        order_id, key = shop.bought(capture=capture), new_key()
        path = f"/merchants/{shop.id}/orders/{order_id}/{action}"
        headers = {"Authorization": bearer(shop), "Idempotency-Key": key}

        for truncation in TRUNCATIONS:
            assert send_truncated(shop, path, truncation, **headers).status == 400, truncation
        with wire(shop.url) as client:
            empty = client.send(request("POST", path, b"", chunked=True, headers=headers)).reply()

        problem(empty, "invalid_request")
        assert shop.order(order_id)["status"] != status
        retry = shop.order_action(order_id, action, key=key)
        assert (retry.status, retry.replayed) == (200, False)


class TestALargeBody:
    @pytest.mark.parametrize("path", ["/checkout", "/handlers/stripe/{m}/events"])
    @pytest.mark.parametrize("chunked", [False, True])
    def test_is_refused_without_being_read(self, shop: Shop, path: str, chunked: bool) -> None:
        length = {"Transfer-Encoding": "chunked"} if chunked else {"Content-Length": str(LARGE)}
        head = {"Authorization": bearer(shop), "Content-Type": JSON, **length}
        piece = b"x" * 65_536
        with wire(shop.url) as client:
            client.send(request("POST", path.format(m=shop.id), headers=head))
            sent = client.send_until_response(
                b"10000\r\n%s\r\n" % piece if chunked else piece, at_most=LARGE
            )
            response = client.reply()
            with pytest.raises((Closed, OSError)):
                client.reply()

        problem(response, "payload_too_large")
        assert sent < LARGE / 10  # mostly into the kernel's buffers

    def test_is_refused_before_it_is_sent(self, shop: Shop) -> None:
        with wire(shop.url) as client:
            head = request(
                "POST",
                "/checkout",
                headers={
                    "Authorization": bearer(shop),
                    "Content-Type": JSON,
                    "Content-Length": str(LARGE),
                },
            )
            problem(client.send(head).reply(), "payload_too_large")

    def test_closes_the_connection_without_parsing_it_as_a_request(self, shop: Shop) -> None:
        smuggled = request(
            "POST", "/checkout", BODY, headers={"Authorization": bearer(shop), "Content-Type": JSON}
        )
        body = smuggled.ljust(300_000, b"\n")
        before = len(shop.mutations())
        with wire(shop.url) as client:
            head = {"Authorization": bearer(shop), "Content-Type": JSON}
            response = client.send(request("POST", "/checkout", body, headers=head)).reply()
            with pytest.raises((Closed, OSError)):
                client.send(request("GET", "/healthz")).reply()

        problem(response, "payload_too_large")
        assert response.headers["Connection"] == "close"
        assert len(shop.mutations()) == before
