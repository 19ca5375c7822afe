"""A stored response is replayed only for a request that passes every check."""

from __future__ import annotations

import json

import pytest
from django.test import Client
from django.utils import timezone

from idempotency import request_log
from idempotency.models import Arrival
from orders.merchants.merchants import revoke_api_key
from tests.protocols.signing import Signer, row_of
from tests.support.shops.shop import new_key

pytestmark = pytest.mark.slow

PAYMENT = {"payment": {"handler": "stripe", "token": "pm_card_visa"}}
TRACE = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"


def bearer(token):
    return {"Authorization": f"Bearer {token}"}


def send(path, body, headers, *, method="POST", content_type="application/json", **changes):
    headers = {name: value for name, value in (headers | changes).items() if value is not None}
    response = Client().generic(method, path, body, content_type=content_type, headers=headers)
    return response.status_code, dict(response.headers), response.content


def variations(shop, rival, path, body, role):
    """Return the expected status of each change to a request that has already succeeded."""
    revoked, signing = shop.another_key(role, "revoked"), shop.another_key(role, "signing")
    revoke_api_key(prefix=row_of(revoked).prefix, actor="system:test", now=timezone.now())
    Signer().register(signing)
    is_scoped = path.startswith("/merchants/")
    return {
        "retry": (200, {}),
        "respaced": (200, {"body": json.dumps(body, indent=2)}),
        "charset": (200, {"content_type": "application/json; charset=UTF-8"}),
        "slash": (200, {"path": f"{path}/"}),
        "accept": (200, {"Accept": "text/html"}),
        "async": (200, {"Prefer": "respond-async"}),
        "host": (200, {"Host": "elsewhere.example"}),
        "no-api-key": (401, {"Authorization": None}),
        "wrong-api-key": (401, bearer("svx_agent_00000000_wrong")),
        "revoked": (401, bearer(revoked)),
        "unsigned": (401, bearer(signing)),
        "role": (403, bearer(shop.keys["operator"])),
        "merchant": (404, bearer(rival.keys[role])),
        "merchant-and-role": (404 if is_scoped else 403, bearer(rival.keys["operator"])),
        "actor": (409, bearer(shop.another_key(role, "other"))),
        "no-key": (400, {"Idempotency-Key": None}),
        "reserved-key": (400, {"Idempotency-Key": "sarvex:1"}),
        "query": (400, {"path": f"{path}?amount=1"}),
        "method": (405, {"method": "PUT"}),
        "media": (415, {"content_type": "text/plain"}),
        "encoding": (415, {"Content-Encoding": "gzip"}),
        "size": (413, {"body": json.dumps(body) + " " * 2**18}),
        "empty": (400, {"body": ""}),
        "malformed": (400, {"body": "{"}),
        "duplicate-field": (400, {"body": '{"a": 1, "a": 1}'}),
        "unknown-field": (400, {"body": json.dumps(body | {"a": 1})}),
    }


@pytest.mark.sample("complete")
@pytest.mark.parametrize("route", ["complete", "refund"])
def test_a_retry_is_checked_and_logged(acme, rival, route):
    if route == "complete":
        path, role = f"/checkout/{acme.checkout()}/complete", "agent"
        body, other_body = PAYMENT, PAYMENT | {"expected_amount_total": 3500}
    else:
        path, role = f"/merchants/{acme.id}/orders/{acme.bought()}/refund", "merchant"
        body, other_body = {"amount": 100}, {"amount": 200}
    headers = bearer(acme.keys[role]) | {"Idempotency-Key": new_key(), "traceparent": TRACE}
    original = {"path": path, "body": json.dumps(body), "headers": headers}
    assert send(**original)[0] == 200
    cases = variations(acme, rival, path, body, role)
    cases["other-body"] = (409, {"body": json.dumps(other_body)})

    statuses = {}
    for name, (_, changes) in cases.items():
        request = original | changes | {"Request-Id": f"{acme.id}-{name}"}
        statuses[name] = send(**request)[0]

    assert statuses == {name: status for name, (status, _) in cases.items()}
    request_log.flush_and_wait()
    for name, status in statuses.items():
        logged = Arrival.objects.filter(request_id=f"{acme.id}-{name}").count()
        assert logged <= 1, name
        assert logged or status not in {200, 409}, name
