"""Request bodies must be unambiguous JSON in UTF-8."""

from __future__ import annotations

import gzip
import json
from hashlib import sha256
from io import BytesIO
from typing import Any

import pytest
from django.conf import settings
from django.test import Client

from orders.sandbox.client import SandboxControl
from tests.orders.api.problems import PAY, assert_no_effect, complete_raw, create, problem
from tests.support.shops.shop import BASKET, Shop, new_key

pytestmark = pytest.mark.slow

PAY_TEXT = b'{"payment": {"handler": "stripe", "token": "pm_card_visa"}%s}'

MALFORMED: dict[str, bytes] = {
    "truncated": b'{"payment": {"handler": "stripe"',
    "white space": b" \n\t ",
    "garbage": b"payment=stripe",
    "two values": PAY_TEXT % b"" + b"{}",
    "byte order mark": b"\xef\xbb\xbf" + PAY_TEXT % b"",
    "utf-16": (PAY_TEXT % b"").decode().encode("utf-16"),
    "NaN": PAY_TEXT % b', "expected_amount_total": NaN',
    "Infinity": PAY_TEXT % b', "expected_amount_total": Infinity',
    "-Infinity": PAY_TEXT % b', "expected_amount_total": -Infinity',
    "1e400": PAY_TEXT % b', "expected_amount_total": 1e400',
    "leading zero": PAY_TEXT % b', "expected_amount_total": 03500',
    "underscore": PAY_TEXT % b', "expected_amount_total": 3_500',
    "plus": PAY_TEXT % b', "expected_amount_total": +3500',
    "five thousand digits": PAY_TEXT % (b', "expected_amount_total": ' + b"9" * 5000),
    "comment": PAY_TEXT % b"/* yes */",
    "trailing comma": PAY_TEXT % b",",
    "single quotes": b"{'payment': {}}",
    "duplicate": PAY_TEXT % b', "payment": {"handler": "stripe", "token": "pm_card_mastercard"}',
    "duplicate, spelt otherwise": PAY_TEXT % b', "p\\u0061yment": {}',
    "duplicate inside": b'{"payment": {"handler": "stripe", "token": "pm_a", "token": "pm_b"}}',
    "duplicate in a list": b'{"payment": [[{"a": 1, "a": 1}]]}',
    "invalid utf-8": PAY_TEXT % b', "buyer": {"name": "\xff\xfe"}',
    "overlong utf-8": PAY_TEXT % b', "buyer": {"name": "\xc0\x80"}',
    "surrogate in utf-8": PAY_TEXT % b', "buyer": {"name": "\xed\xa0\x80"}',
    "lone surrogate": PAY_TEXT % b', "buyer": {"name": "\\ud83d"}',
    "lone low surrogate": PAY_TEXT % b', "buyer": {"name": "\\ude00 "}',
    "NUL": PAY_TEXT % b', "buyer": {"name": "a\\u0000b"}',
    "NUL in a name": PAY_TEXT % b', "a\\u0000b": 1',
    "NUL byte": PAY_TEXT % b', "buyer": {"name": "a\0b"}',
    "line break in text": PAY_TEXT % b', "buyer": {"name": "a\nb"}',
    "deep list": b"[" * 2000 + b"]" * 2000,
    "deep object": b'{"a":' * 2000 + b"1" + b"}" * 2000,
    "deep member": PAY_TEXT % (b', "buyer": ' + b"[" * 900 + b"]" * 900),
    "deep with NUL": PAY_TEXT % (b', "buyer": ' + b"[" * 900 + b'"\\u0000"' + b"]" * 900),
    "bottomless": b"[" * 200_000,
}


class TestMalformedJson:
    @pytest.mark.parametrize("body", MALFORMED.values(), ids=MALFORMED.keys())
    def test_is_rejected_by_every_route_with_a_body(self, shared_shop: Shop, body: bytes) -> None:
        checkout = shared_shop.checkout()

        problem(complete_raw(shared_shop, checkout, raw=body), "malformed_json")
        problem(create(shared_shop, raw=body), "malformed_json")
        cancel = shared_shop.call("POST", f"/checkout/{checkout}/cancel", raw=body)
        problem(cancel, "malformed_json")
        response = shared_shop.call("GET", f"/checkout/{checkout}", role="agent")
        assert response.json()["status"] == "open"

    def test_has_no_effect_and_leaves_the_key_unused(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()

        for body in MALFORMED.values():
            complete_raw(acme, checkout, key, raw=body)

        assert_no_effect(acme, stripe, checkout, key)


class TestNonObjectBody:
    def test_is_refused(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key = acme.checkout(), new_key()

        for body in (b"[]", b'["payment"]', b'"payment"', b"1", b"true", b"null", b'""', b"[{}]"):
            for response in (
                complete_raw(acme, checkout, key, raw=body),
                create(acme, raw=body),
                acme.call("POST", f"/checkout/{checkout}/cancel", raw=body),
            ):
                assert list(problem(response, "invalid_request")["errors"]) == ["body"]

        assert acme.get(f"/checkout/{checkout}").json()["status"] == "open"
        assert_no_effect(acme, stripe, checkout, key)

    def test_may_be_absent_only_if_no_field_is_required(self, acme: Shop) -> None:
        checkout = acme.checkout()

        response = complete_raw(acme, checkout)
        canceled = acme.call("POST", f"/checkout/{checkout}/cancel")

        assert list(problem(response, "invalid_request")["errors"]) == ["body"]
        assert canceled.status == 200

    def test_is_never_treated_as_a_full_refund(self, acme, stripe):
        path = f"/merchants/{acme.id}/orders/{acme.bought()}/refund"

        response = acme.call("POST", path, role="merchant", key=new_key())

        assert list(problem(response, "invalid_request")["errors"]) == ["body"]
        assert stripe.summary(acme.account).refunds == 0


class TestAnOmittedBody:
    def test_has_the_fingerprint_that_released_versions_stored(self, acme, stripe):
        order_id, key = acme.bought(), new_key()

        acme.call("POST", f"/merchants/{acme.id}/orders/{order_id}/ship", role="merchant", key=key)

        record = acme.get(f"{{m}}/idempotency-keys/{key}").json()
        content = f'["POST","ship_order",{{"order_id":"{order_id}"}},"{record["actor"]}",{{}}]'
        assert record["fingerprint"] == sha256(content.encode()).hexdigest()

    def test_does_not_replay_a_partial_capture(self, acme, stripe):
        order_id, key = acme.bought(capture="manual"), new_key()
        acme.order_action(order_id, "capture", {"amount": 1000}, key=key)

        path = f"/merchants/{acme.id}/orders/{order_id}/capture"
        response = acme.call("POST", path, role="merchant", key=key)

        problem(response, "idempotency_key_reused")

    @pytest.mark.sample("framing3--400-0", "framing4--400-0", 'framing5-{"amount": 1000}-400-0')
    @pytest.mark.parametrize(
        ("framing", "stream", "status", "captured"),
        [
            ({"SERVER_PROTOCOL": "HTTP/2", "CONTENT_LENGTH": "0"}, b"", 200, 3500),
            ({"SERVER_PROTOCOL": "HTTP/2"}, b'{"amount": 1000}', 200, 1000),
            ({"SERVER_PROTOCOL": "HTTP/2"}, b'{"amount": 10', 400, 0),
            ({"SERVER_PROTOCOL": "HTTP/2"}, b"", 400, 0),
            ({"CONTENT_LENGTH": "0", "HTTP_TRANSFER_ENCODING": "chunked"}, b"", 400, 0),
            ({"CONTENT_LENGTH": "16, 16"}, b'{"amount": 1000}', 400, 0),
        ],
    )
    def test_is_assumed_only_if_the_headers_prove_it(
        self, acme, stripe, framing, stream, status, captured
    ):
        """Covers what other WSGI servers pass on: `sarvex web` serves only HTTP/1."""
        order_id = acme.bought(capture="manual")
        environ = {
            "HTTP_AUTHORIZATION": f"Bearer {acme.keys['merchant']}",
            "HTTP_IDEMPOTENCY_KEY": new_key(),
            "CONTENT_TYPE": "application/json",
            "wsgi.input": BytesIO(stream),
            **framing,
        }

        path = f"/merchants/{acme.id}/orders/{order_id}/capture"
        response = Client().generic("POST", path, **environ)

        assert response.status_code == status
        assert acme.order(order_id)["amount_captured"] == captured


class BrokenStream(BytesIO):
    """An input stream from a web server that raises on a lost connection."""

    def read(self, size: int | None = -1) -> bytes:
        raise OSError("the connection was lost")


class TestInterruptedBody:
    @pytest.mark.parametrize(
        "length", [{"CONTENT_LENGTH": "16"}, {"HTTP_TRANSFER_ENCODING": "chunked"}]
    )
    def test_has_no_effect(
        self, acme: Shop, stripe: SandboxControl, length: dict[str, Any]
    ) -> None:
        order_id, key = acme.bought(), new_key()
        environ: dict[str, Any] = {
            "HTTP_AUTHORIZATION": f"Bearer {acme.keys['merchant']}",
            "HTTP_IDEMPOTENCY_KEY": key,
            "wsgi.input": BrokenStream(),
            **length,
        }

        path = f"/merchants/{acme.id}/orders/{order_id}/refund"
        response = Client().post(path, "{}", content_type="application/json", **environ)

        assert (response.status_code, response.json()["code"]) == (400, "invalid_request")
        assert acme.order_action(order_id, "refund", {"amount": 1000}, key=key).status == 200


OTHER_MEDIA: dict[str, tuple[str, bytes]] = {
    "form": ("application/x-www-form-urlencoded", b"payment=stripe"),
    "multipart": ("multipart/form-data; boundary=x", b"--x\r\n\r\n\r\n--x--\r\n"),
    "plain text": ("text/plain", b"{}"),
    "xml": ("application/xml", b"<payment/>"),
    "none": ("", b"{}"),
    "vendor json": ("application/vnd.x+json", b"{}"),
    "json in utf-16": ("application/json; charset=utf-16", "{}".encode("utf-16")),
    "json in latin-1": ("application/json;charset=iso-8859-1", b"{}"),
    "json in an extended charset": ("application/json; charset*=utf-16''x", b"{}"),
    "nonsense": ("/;;=\x7f", b"{}"),
    "json sequence": ("application/json-seq", b"{}"),
}


class TestMediaType:
    def test_other_than_json_is_rejected(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key = acme.checkout(), new_key()
        cancel = f"/checkout/{checkout}/cancel"

        for content_type, body in OTHER_MEDIA.values():
            for response in (
                complete_raw(acme, checkout, key, raw=body, content_type=content_type),
                create(acme, raw=body, content_type=content_type),
                acme.call("POST", cancel, raw=body, content_type=content_type),
            ):
                problem(response, "unsupported_media_type")

        assert_no_effect(acme, stripe, checkout, key)

    @pytest.mark.parametrize("encoding", ["gzip", "br", "deflate", "identity, gzip", "GZIP"])
    def test_is_refused_for_a_compressed_body(self, shared_shop: Shop, encoding: str) -> None:
        bomb = gzip.compress(b" " * 1_000_000)

        response = create(shared_shop, raw=bomb, headers={"Content-Encoding": encoding})

        problem(response, "unsupported_media_type")

    @pytest.mark.parametrize(
        "content_type",
        [
            "application/json",
            "APPLICATION/JSON",
            "application/json; charset=utf-8",
            'application/json;charset="UTF-8"',
            "application/json ; charset=utf8",
        ],
    )
    def test_accepts_every_spelling_of_utf_8_json(
        self, shared_shop: Shop, content_type: str
    ) -> None:
        response = create(shared_shop, raw=json.dumps(BASKET).encode(), content_type=content_type)

        assert response.status == 201

    def test_accept_header_does_not_affect_a_replay(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()

        first = complete_raw(acme, checkout, key, body=PAY, headers={"Accept": "text/html"})
        again = complete_raw(acme, checkout, key, body=PAY, headers={"Accept": "nonsense"})

        assert first.headers["Content-Type"] == again.headers["Content-Type"] == "application/json"
        assert again.content == first.content


class TestALargeBody:
    def test_is_refused_above_256_kib_and_read_below(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        limit = settings.DATA_UPLOAD_MAX_MEMORY_SIZE
        checkout, key = acme.checkout(), new_key()
        fitting = json.dumps(PAY).encode().ljust(limit)

        over = complete_raw(acme, checkout, key, raw=fitting + b" ")
        response = complete_raw(acme, checkout, key, raw=fitting)

        assert limit == 256 * 1024
        problem(over, "payload_too_large")
        assert over.headers["Connection"] == "close"
        assert response.status == 200
        assert acme.complete(checkout, key).replayed

    def test_is_rejected_regardless_of_content_type(self, shared_shop: Shop) -> None:
        response = create(shared_shop, raw=b"x" * 300_000, content_type="text/plain")

        problem(response, "payload_too_large")

    def test_limit_counts_bytes_not_characters(self, shared_shop: Shop) -> None:
        line = {"sku": "S" * 100, "name": "漢" * 200, "quantity": 1, "unit_amount": 1000}
        responses = [
            create(shared_shop, raw=json.dumps(body, ensure_ascii=False).encode())
            for body in ({**BASKET, "line_items": [line] * count} for count in (300, 500))
        ]

        assert responses[0].status == 201
        problem(responses[1], "payload_too_large")

    def test_limit_fits_the_largest_checkout(self, acme: Shop, stripe: SandboxControl) -> None:
        line = {"sku": "S" * 100, "name": "n" * 200, "quantity": 1, "unit_amount": 1000}
        body: dict[str, Any] = {
            "currency": "usd",
            "line_items": [line] * 500,
            "shipping_amount": 99_499_999,
            "metadata": {f"{number:040}": "v" * 500 for number in range(50)},
            "buyer": {"name": "B" * 200, "phone": "1" * 40, "email": "b@example.com"},
            "shipping_address": {"line1": "l" * 200, "country": "US"},
        }
        raw = json.dumps(body, ensure_ascii=False).encode()

        response = create(acme, raw=raw)
        one_more = create(acme, {**body, "line_items": [TINY] * 501})
        order = acme.complete(response.json()["id"], new_key()).json()

        assert len(raw) < settings.DATA_UPLOAD_MAX_MEMORY_SIZE
        assert "line_items" in problem(one_more, "invalid_request")["errors"]
        assert response.json()["amount_total"] == 99_999_999
        assert [{name: item[name] for name in line} for item in order["line_items"]] == [line] * 500
        assert order["metadata"] == body["metadata"]


TINY = {"quantity": 1, "unit_amount": 1}


class TestText:
    def test_is_stored_unchanged(self, acme: Shop, stripe: SandboxControl) -> None:
        for name in ("Zo\u00eb", "漢字 🐶", "\u202ertl", "=A(1)", " spaced ", "'; DROP", "\ufffd"):
            checkout = acme.checkout(buyer={"name": name}, metadata={name: name})
            order = acme.complete(checkout, new_key()).json()

            assert order["buyer"] == {"name": name}
            assert order["metadata"] == {name: name}

    def test_is_compared_code_point_by_code_point(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key = acme.checkout(), new_key()
        composed, decomposed = {"name": "Zo\u00eb"}, {"name": "Zoe\u0308"}

        first = acme.complete(checkout, key, buyer=composed)
        other = acme.complete(checkout, key, buyer=decomposed)

        assert first.json()["buyer"] == composed
        problem(other, "idempotency_key_reused")
        assert acme.complete(checkout, key, buyer=composed).content == first.content
