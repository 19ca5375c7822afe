"""API keys that must sign their requests."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
from urllib.parse import quote

import pytest
import requests
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from django.db import connection
from django.test import Client, RequestFactory
from django.test.utils import CaptureQueriesContext
from django.utils import timezone

from orders.api import authentication
from orders.api.signatures.errors import ComponentNotCovered
from orders.merchants.merchants import revoke_api_key
from orders.merchants.public_keys import allow_unsigned_requests, revoke_public_key
from sarvex.dev.servers import CHECKOUT
from tests.protocols.signing import Signer, p256, row_of
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import new_key

pytestmark = pytest.mark.slow

PAYMENT = json.dumps({"payment": {"handler": "stripe", "token": "pm_card_visa"}}).encode()
BY_TEST = {"actor": "system:test", "now": timezone.now()}


def read(shop, signer=None, *, token=None):
    """Return the code of a request for a missing checkout: `not_found` once authenticated."""
    path = f"/checkout/cs_{'0' * 32}"
    headers = signer.sign("GET", f"http://testserver{path}") if signer else {}
    return shop.call("GET", path, token=token, headers=headers).json()["code"]


class TestOverHttp:
    def test_a_purchase_and_its_replay_need_a_signature(self, acme, web):
        signer, key = Signer(key=p256()).register(acme.keys["agent"]), new_key("a/b:c=")
        url = f"{web}/checkout/{acme.checkout()}/complete"
        bearer = {"Authorization": f"Bearer {acme.keys['agent']}"}
        unsigned = bearer | {"Idempotency-Key": key, "Content-Type": "application/json"}
        signed = signer.sign("POST", url, unsigned, PAYMENT)

        def post(headers, body):
            return requests.post(url, data=body, headers=headers, timeout=TEST_TIMEOUT)

        tampered = post(signed, PAYMENT.replace(b"visa", b"amex"))
        assert (tampered.status_code, tampered.json()["code"]) == (401, "signature_digest_mismatch")
        assert acme.operations() == []

        chunked = post(signed, iter([PAYMENT[:9], PAYMENT[9:]]))
        assert chunked.status_code == 200, chunked.text
        assert post(signed, PAYMENT).content == chunked.content
        assert post(unsigned, PAYMENT).json()["code"] == "signature_missing"
        assert len(acme.orders()) == 1

        for escaped_key in (quote(key, safe=""), key):
            status_url = f"{web}/merchants/{acme.id}/idempotency-keys/{escaped_key}"
            headers = signer.sign("GET", status_url, bearer)
            assert (
                requests.get(status_url, headers=headers, timeout=TEST_TIMEOUT).status_code == 200
            )

    def test_the_manual_s_example_buys(self, acme, web, tmp_path):
        manual = (CHECKOUT / "docs/agents/protocols.md").read_text("utf-8")
        section = manual.partition("\n## Signed requests\n")[2]
        program = re.findall(r"```python\n(.*?)```", section, re.DOTALL)[0]
        key = Signer("key-1").register(acme.keys["agent"]).key
        pem = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
        (tmp_path / "private.pem").write_bytes(pem)
        variables = {"SARVEX": web, "AGENT_KEY": acme.keys["agent"], "CHECKOUT": acme.checkout()}

        result = subprocess.run(
            [sys.executable, "-c", program],
            cwd=tmp_path,
            env=os.environ | variables,
            capture_output=True,
            text=True,
            timeout=TEST_TIMEOUT,
            check=False,
        )

        assert result.returncode == 0, result.stderr
        [order] = acme.orders()
        assert order["order_id"] in result.stdout


@pytest.mark.parametrize(
    ("path", "message", "status"),
    [
        ("/mcp", {"jsonrpc": "2.0", "id": 1, "method": "tools/list"}, 200),
        (
            "/mcp",
            {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "get_order"}},
            200,
        ),
        (f"/acp/checkout_sessions/cs_{'0' * 32}/cancel", {}, 404),
    ],
)
def test_other_protocols_need_the_signature_too(acme, path, message, status):
    signer, body = Signer().register(acme.keys["agent"]), json.dumps(message).encode()
    headers = {
        "Authorization": f"Bearer {acme.keys['agent']}",
        "Accept": "application/json, text/event-stream",
        "API-Version": "2026-04-17",
        "Idempotency-Key": new_key(),
    }

    def post(omit):
        signed = signer.sign("POST", f"http://testserver{path}", headers, body, omit=omit)
        return Client().post(path, body, content_type="application/json", headers=signed)

    rejected = post(omit=["content-digest"])
    assert (rejected.status_code, "must also cover content-digest" in rejected.text) == (401, True)
    assert post(omit=[]).status_code == status


class TestRotation:
    def test_public_keys_overlap_and_only_an_explicit_step_turns_signing_off(self, acme):
        api_key = acme.keys["agent"]
        assert read(acme, Signer("unregistered")) == "not_found"
        old = Signer("old").register(api_key)
        authentication.clear_cache()
        assert (read(acme), read(acme, old)) == ("signature_missing", "not_found")

        new = Signer("new", p256()).register(api_key)
        assert (read(acme, old), read(acme, new)) == ("not_found", "not_found")

        revoke_public_key(row_of(api_key), key_id="old", **BY_TEST)
        authentication.clear_cache()
        assert (read(acme, old), read(acme, new)) == ("signature_key_unknown", "not_found")

        revoke_public_key(row_of(api_key), key_id="new", **BY_TEST)
        authentication.clear_cache()
        assert (read(acme), read(acme, new)) == ("signature_missing", "signature_key_unknown")

        allow_unsigned_requests(row_of(api_key), **BY_TEST)
        authentication.clear_cache()
        assert read(acme) == "not_found"

    def test_a_replacement_api_key_inherits_the_public_keys(self, acme, rival):
        signer = Signer().register(acme.keys["agent"])
        revoke_api_key(prefix=row_of(acme.keys["agent"]).prefix, **BY_TEST)
        replacement = acme.another_key("agent", "default")

        assert read(acme, signer) == "unauthenticated"
        assert read(acme, token=replacement) == "signature_missing"
        assert read(acme, signer, token=replacement) == "not_found"
        for other in (acme.keys["merchant"], acme.another_key("agent"), rival.keys["agent"]):
            assert read(acme, token=other) == "not_found"
            Signer("own").register(other)
            authentication.clear_cache()
            assert read(acme, signer, token=other) == "signature_key_unknown"


class TestPrincipalOf:
    def test_needs_one_query_for_a_key_that_does_not_sign(self, acme):
        with CaptureQueriesContext(connection) as queries:
            authentication.principal_of(RequestFactory().get("/"), api_key=acme.keys["agent"])

        assert len(queries) == 1

    def test_requires_additional_signed_headers(self, acme):
        signer = Signer().register(acme.keys["agent"])
        headers = signer.sign("GET", "http://testserver/") | {"UCP-Agent": "profile"}
        request, api_key = RequestFactory().get("/", headers=headers), acme.keys["agent"]

        assert authentication.principal_of(request, api_key=api_key).requires_signature
        with pytest.raises(ComponentNotCovered, match="ucp-agent"):
            authentication.principal_of(request, api_key=api_key, signed_headers=["ucp-agent"])
