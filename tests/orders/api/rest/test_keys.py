"""Validation of the Idempotency-Key header."""

from __future__ import annotations

import pytest

from orders.sandbox.client import SandboxControl
from tests.orders.api.problems import PAY, assert_no_effect, complete_raw, create, problem
from tests.support.shops.shop import BASKET, Shop, new_key, open_shop

pytestmark = pytest.mark.slow

INVALID = {
    "empty": "",
    "a space": " ",
    "spaces": "   ",
    "empty in quotes": '""',
    "a space in quotes": '" "',
    "leading space": " key",
    "trailing space": "key ",
    "space inside": "a key",
    "256 characters": "k" * 256,
    "257 characters in quotes": f'"{"k" * 256}"',
    "3000 of one character": "k" * 3000,
    "3000 of many": "".join(chr(33 + (n * n) % 94) for n in range(3000)),
    "NUL": "a\0b",
    "CR": "a\rb",
    "LF": "a\nb",
    "CRLF": "key\r\nX-Injected: 1",
    "tab": "a\tb",
    "DEL": "a\x7fb",
    "escape": "a\x1b[31mb",
    "latin-1": "clé",
    "emoji": "🐶".encode().decode("latin-1"),
    "no-break space": "a\xa0b",
    "reserved": "sarvex:refund:1",
    "reserved in quotes": '"sarvex:refund:1"',
    "reserved alone": "sarvex:",
    "two equal lines": "a,a",
    "two quoted lines": '"a","b"',
    "two lines, joined by a proxy": "a, b",
}

# "{}" is replaced with a unique value.
VALID = [
    "{}",
    "k" * 243 + "{}",
    "{}/../../etc/passwd",
    "../{}",
    "{}:{}:{}",
    "sarvex-{}",
    "Sarvex:{}",
    "{}'",
    '{}"',
    '"{}',
    "{}%00%0a",
    "{}<script>",
    "{}\\x00",
    "{},b{}",
    "${{{}}}",
    "*{}?",
    "~!@#$%^&*()_+`-={}[]|;,.<>/",
]


class TestInvalidKey:
    @pytest.mark.parametrize("key", INVALID.values(), ids=INVALID.keys())
    def test_is_refused(self, shared_shop: Shop, key: str) -> None:
        checkout = shared_shop.checkout()

        for response in (
            complete_raw(shared_shop, checkout, key, body=PAY),
            create(shared_shop, BASKET, key=key),
            shared_shop.call("POST", f"/checkout/{checkout}/cancel", key=key),
        ):
            problem(response, "idempotency_key_invalid")
            assert "Idempotency-Key" not in response.headers
            assert "X-Injected" not in response.headers
        current = shared_shop.call("GET", f"/checkout/{checkout}", role="agent")
        assert current.json()["status"] == "open"

    def test_is_refused_where_keys_are_optional_too(self, stripe: SandboxControl) -> None:
        shop = open_shop("easy", idempotency="optional")

        for key in ("", '""', "a b", "k" * 256):
            problem(shop.complete(shop.checkout(), key), "idempotency_key_invalid")

        assert stripe.requests(account=shop.account) == []

    def test_absent_header_is_reported_as_missing(self, shared_shop: Shop) -> None:
        response = shared_shop.call("POST", f"/checkout/{shared_shop.checkout()}/complete", PAY)

        assert "reuse the same value" in problem(response, "idempotency_key_missing")["detail"]


class TestUnusualKey:
    @pytest.mark.extended
    def test_replays_like_any_other(self, acme: Shop, stripe: SandboxControl) -> None:
        for number, form in enumerate(VALID):
            unique = new_key()[-12:]
            key = form.format(*[unique] * 3) if number < 16 else form + unique
            checkout = acme.checkout()

            first, again = acme.complete(checkout, key), acme.complete(checkout, key)

            assert first.status == 200, (key, first.content)
            assert first.json()["idempotency_key"] == first.headers["Idempotency-Key"] == key
            assert again.replayed
            assert acme.mutations(order_id=first.json()["order_id"])[0]["idempotency_key"] == key
        assert stripe.summary(acme.account).charges == len(VALID)

    def test_of_255_characters_reaches_the_provider_within_its_limit(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        first, second = new_key().ljust(255, "a"), new_key().ljust(255, "b")

        statuses = [acme.complete(acme.checkout(), key).status for key in (first, second)]

        sent = [request["idempotency_key"] for request in stripe.requests(account=acme.account)]
        assert statuses == [200, 200]
        assert len(set(sent)) == 2
        assert all(len(sent_key) <= 255 for sent_key in sent)

    def test_is_stripped_of_one_pair_of_quotes_only(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        first = acme.complete(checkout, key)

        quoted = acme.complete(checkout, f'"{key}"')
        twice = acme.complete(checkout, f'""{key}""')
        opened = acme.complete(checkout, f'"{key}')

        assert quoted.content == first.content
        assert quoted.headers["Idempotency-Key"] == key
        problem(twice, "checkout_already_completed")
        assert twice.headers["Idempotency-Key"] == f'"{key}"'
        problem(opened, "checkout_already_completed")

    def test_is_case_sensitive(self, acme: Shop, stripe: SandboxControl) -> None:
        key = new_key("Key")

        responses = [acme.complete(acme.checkout(), variant) for variant in (key, key.lower())]

        assert [response.status for response in responses] == [200, 200]
        assert responses[0].json()["order_id"] != responses[1].json()["order_id"]

    def test_cannot_be_made_to_collide_with_another_merchants(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        other = open_shop(acme.id)  # acme-1234-5678: its id begins with acme's
        suffix = other.id.removeprefix(acme.id)
        pairs = [
            ("k", f"{acme.id}:k"),
            (f"{other.id}:k", "k"),
            (f"{suffix}:k", ":k"),
            (":k", f"{suffix}:k"),
            ("k:1", "k:1"),
        ]
        for acme_key, other_key in pairs:
            first = acme.complete(acme.checkout(), acme_key)
            second = other.complete(other.checkout(), other_key)
            assert (first.status, second.status) == (200, 200)
            assert not second.replayed
            assert first.json()["order_id"] != second.json()["order_id"]

        sent = [
            request["idempotency_key"]
            for shop in (acme, other)
            for request in stripe.requests(account=shop.account)
        ]
        assert len(set(sent)) == 2 * len(pairs)

    @pytest.mark.extended
    def test_can_be_looked_up(self, acme: Shop, stripe: SandboxControl) -> None:
        for key in ("a%2Fb", "a/b/c", "k:1", "{k}", "a,b", "k?x=1#y"):
            acme.complete(acme.checkout(), key)
            path = key.replace("%", "%25").replace("?", "%3F").replace("#", "%23")
            response = acme.get(f"{{m}}/idempotency-keys/{path}")
            assert response.status == 200, key
            assert response.json()["idempotency_key"] == key


class TestKeyOfRejectedRequest:
    @pytest.mark.extended
    def test_can_be_reused(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key = acme.checkout(), new_key()

        problem(complete_raw(acme, checkout, key, raw=b"{"), "malformed_json")
        problem(complete_raw(acme, checkout, key, body={}), "invalid_request")
        problem(complete_raw(acme, checkout, key, body=PAY, token="no"), "unauthenticated")
        problem(complete_raw(acme, checkout, key, body=PAY, role="operator"), "forbidden")
        problem(
            complete_raw(acme, checkout, key, body=PAY, content_type="text/plain"),
            "unsupported_media_type",
        )
        problem(complete_raw(acme, checkout, key, raw=b"x" * 300_000), "payload_too_large")
        problem(acme.complete(checkout, key, expected_amount_total=1), "amount_changed")
        problem(acme.complete("cs_" + "f" * 32, key), "not_found")
        problem(acme.call("PUT", f"/checkout/{checkout}/complete", key=key), "method_not_allowed")

        assert_no_effect(acme, stripe, checkout, key)
