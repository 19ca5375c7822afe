"""Headers, idempotency keys and bad requests."""

import json

import pytest
from django.db import OperationalError

from idempotency.models import IdempotencyRecord
from orders.api.protocols import caches
from orders.models import CheckoutSession, Operation, Platform
from tests.orders.api.acp.shops import error, state
from tests.protocols.acp import ADDRESS, Acp, complete_body, create_body

pytestmark = pytest.mark.slow

CARD_NUMBER = "4242424242424242"


def group(address):
    fields = {"fulfillment_details": {"address": address}}
    return {"id": "g", "item_ids": [], "destination_type": "shipping", **fields}


class TestHeaders:
    def test_are_required(self, acp, acme):
        def create(client=acp, **options):
            return client.call("POST", "", create_body(), **options)

        unsupported = create(headers={"API-Version": "2025-09-29"})
        unauthenticated = create(Acp(acme, "nope"))

        assert error(unsupported) == (400, "unsupported_api_version")
        assert unsupported.json()["supported_versions"] == ["2026-04-17"]
        assert error(create(headers={"API-Version": ""})) == (400, "missing_api_version")
        assert error(create(key=None)) == (400, "idempotency_key_required")
        assert error(create(key="k" * 256)) == (400, "idempotency_key_invalid")
        assert error(create(content_type="text/plain")) == (415, "unsupported_media_type")
        assert error(unauthenticated) == (401, "unauthenticated")
        assert "WWW-Authenticate" in unauthenticated.headers
        assert error(create(Acp(acme, acme.keys["operator"]))) == (403, "forbidden")
        assert not CheckoutSession.objects.filter(merchant=acme.id).exists()

    def test_are_echoed_unchanged(self, acp, acme):
        for key in ("sarvex: any text", '"quoted"'):
            headers = {"Request-Id": "r-1", "Signature": "ZXltZX", "Timestamp": "2026-04-17T10:30Z"}

            response = acp.call("POST", "", create_body(), key=key, headers=headers)

            assert response.status == 201
            assert response.headers["Idempotency-Key"] == key
            assert response.headers["Request-Id"] == "r-1"
            assert IdempotencyRecord.objects.get(merchant=acme.id, sent_key=key).platform == "ACP"

    def test_of_a_disabled_platform_are_refused(self, acp, acme):
        Platform.objects.create(merchant_id=acme.id, name="default", is_enabled=False)
        caches.clear_all()

        assert error(acp.create()) == (403, "forbidden")


class TestKey:
    def test_replays_equal_json_only(self, acp):
        first = acp.create(key="k", metadata={"a": 1, "b": [1, 2]})
        equal = json.dumps(create_body(metadata={"b": [1.0, 2], "a": 1}), indent=2, sort_keys=True)

        assert acp.call("POST", raw=equal.encode(), key="k").content == first.content
        for metadata in ({"a": 1, "b": [2, 1]}, {"a": 1, "b": [1, 2], "c": None}, None):
            assert error(acp.create(key="k", metadata=metadata)) == (422, "idempotency_conflict")

    def test_is_separate_for_each_caller_and_path(self, acp, acme):
        other = Acp(acme, acme.another_key("agent", "other"))
        first, second = acp.open(), acp.open()

        assert acp.create(key="k").json()["id"] != other.create(key="k").json()["id"]
        assert state(acp.cancel(first, key="k")) == state(acp.cancel(second, key="k"))

    def test_is_reusable_after_a_rejected_request(self, acp):
        assert acp.create(key="k", line_items=[{"id": "NONE"}]).status == 400
        assert acp.create(key="k").status == 201


class TestBadRequest:
    @pytest.mark.fast
    def test_to_create_names_its_field(self, acp, acme):
        address = "$.fulfillment_details.address"
        for fields, code, path in (
            ({"items": []}, "invalid", "$.items"),
            ({"a b": 1}, "invalid", '$["a b"]'),
            ({"buyer": None}, "invalid", "$.buyer"),
            ({"buyer": {}}, "missing", "$.buyer.email"),
            ({"buyer": {"email": "ada"}}, "invalid", "$.buyer.email"),
            ({"currency": "dollars"}, "invalid", "$.currency"),
            ({"line_items": []}, "invalid", "$.line_items"),
            ({"line_items": [{"id": ""}]}, "invalid", "$.line_items[0].id"),
            *(
                (
                    {"line_items": [{"id": "MUG", "quantity": n}]},
                    "invalid",
                    "$.line_items[0].quantity",
                )
                for n in (0, 1.5, True, "1", 1e300)
            ),
            (
                {"fulfillment_details": {"address": ADDRESS | {"country": "Atlantis"}}},
                "invalid",
                f"{address}.country",
            ),
            (
                {"fulfillment_groups": [group(ADDRESS), group(ADDRESS | {"city": "Salem"})]},
                "unsupported",
                "$.fulfillment_groups[1].fulfillment_details.address",
            ),
            ({"coupons": ["x" * 101]}, "invalid", "$.coupons"),
            ({"metadata": {"a": "x" * 20_000}}, "invalid", "$.metadata"),
        ):
            assert error(acp.create(**fields)) == (400, code, path)
        assert not CheckoutSession.objects.filter(merchant=acme.id).exists()

    def test_to_complete_charges_nothing(self, acp, acme):
        session_id, data = acp.open(), complete_body()["payment_data"]
        card = {"type": "card", "credential": {"type": "pan", "token": "t", "number": CARD_NUMBER}}
        for changes, code, path in (
            (complete_body(CARD_NUMBER)["payment_data"], "invalid", "instrument.credential.token"),
            ({"instrument": card}, "invalid", "instrument"),
            ({"handler_id": "cash"}, "invalid", "handler_id"),
            ({"payment_terms": "net_30"}, "unsupported", "payment_terms"),
            ({"approval_required": True}, "unsupported", "approval_required"),
        ):
            response = acp.complete(session_id, payment_data=data | changes)

            assert error(response) == (400, code, f"$.payment_data.{path}")
            assert CARD_NUMBER.encode() not in response.content
        denied = acp.complete(session_id, authentication_result={"outcome": "denied"})
        assert error(denied)[:2] == (400, "requires_3ds")
        assert not Operation.objects.filter(merchant=acme.id).exists()

    def test_gets_a_flat_error(self, acp, acme):
        assert error(acp.call("POST", raw=b"{")) == (400, "malformed_json")
        assert error(acp.call("POST", body=[])) == (400, "invalid", "$")
        assert error(acp.call("POST")) == (400, "invalid_request")
        assert error(acp.call("POST", raw=b" " * 300_000)) == (413, "payload_too_large")
        assert error(acp.call("PUT", "/cs_1")) == (405, "method_not_allowed")
        for path in ("/cs_1", "/%00", f"/cs_{'0' * 32}", "/cs_1/pay"):
            assert error(acp.call("GET", path)) == (404, "not_found")
        assert error(acme.call("GET", "/acp")) == (404, "not_found")

    def test_internal_failure_returns_a_flat_error(self, acp, monkeypatch):
        for failure, expected in (
            (OperationalError, (503, "service_unavailable")),
            (KeyError, (500, "internal_error")),
        ):

            def fail(*args, failure=failure, **kwargs):
                raise failure

            monkeypatch.setattr("orders.api.protocols.checkouts.create", fail)

            assert error(acp.create()) == expected
