"""The Request-Id and traceparent headers."""

from __future__ import annotations

import pytest

from orders.models import Operation
from orders.sandbox.client import SandboxControl
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.slow

TRACE = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"


class TestARequestId:
    @pytest.mark.parametrize("sent", ["a", "x" * 128, "~!@#$%^&*(){}[]", "3f2a-1"])
    def test_is_kept(self, shared_shop: Shop, sent: str) -> None:
        for path in ("/healthz", "/nothing", f"/merchants/{shared_shop.id}/orders"):
            response = shared_shop.call("GET", path, headers={"Request-Id": sent})
            assert response.headers["Request-Id"] == sent
            if response.status != 200:
                assert response.json()["request_id"] == sent

    @pytest.mark.parametrize(
        "sent",
        ["", " ", "x" * 129, "a b", "clé", "a\tb", "a\0", "a\r\nX-Injected: 1", "a\n", "\x1b[31m"],
    )
    def test_is_replaced(self, shared_shop: Shop, sent: str) -> None:
        responses = [
            shared_shop.call("GET", "/nothing", headers={"Request-Id": sent}) for _ in range(2)
        ]

        ids = [response.headers["Request-Id"] for response in responses]
        assert all(request_id.startswith("req_") for request_id in ids)
        assert ids[0] != ids[1]
        assert responses[0].json()["request_id"] == ids[0]
        assert "X-Injected" not in responses[0].headers

    def test_is_stored_on_the_rows_that_the_request_writes(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        key = new_key()
        headers = {"Request-Id": "first-1", "traceparent": TRACE}

        acme.complete(acme.checkout(), key, headers=headers)
        acme.complete(acme.checkout(), key, headers={"Request-Id": "second-2"})

        row = Operation.objects.get(merchant_id=acme.id)
        assert (row.request_id, row.traceparent) == ("first-1", TRACE)
        entries = acme.mutations(idempotency_key=key)
        assert {(entry["request_id"], entry["traceparent"]) for entry in entries} == {
            ("first-1", TRACE)
        }
        logged = acme.get(f"{{m}}/idempotency-keys/{key}").json()["arrivals"]
        assert [entry["request_id"] for entry in logged] == ["first-1", "second-2"]


class TestATraceparent:
    @pytest.mark.parametrize(
        "sent",
        [
            "",
            "nonsense",
            TRACE.upper(),
            TRACE[:-1],
            TRACE + "0",
            TRACE + "-extra",
            " " + TRACE,
            TRACE + "\n",
            "ff" + TRACE[2:],
            "00-" + "0" * 32 + TRACE[35:],
            TRACE[:36] + "0" * 16 + "-01",
        ],
    )
    def test_is_dropped_if_invalid(self, acme: Shop, stripe: SandboxControl, sent: str) -> None:
        response = acme.complete(acme.checkout(), new_key(), headers={"traceparent": sent})

        assert response.status == 200
        assert Operation.objects.get(merchant_id=acme.id).traceparent == ""
