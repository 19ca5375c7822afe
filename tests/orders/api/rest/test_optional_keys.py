"""POSTs that move no money honour an idempotency key."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta
from functools import partial

import pytest
from django.utils import timezone

from idempotency.models import IdempotencyRecord
from orders.models import WebhookDelivery, WebhookEndpoint
from orders.webhooks.issued_secrets import response_to_store, with_secret
from tests.orders.models.webhooks import an_endpoint
from tests.protocols.described import document
from tests.support.database.threads import at_once

pytestmark = pytest.mark.slow

URL = {"url": "https://shop.invalid/"}


def post(shop, path, body=None, *, key, role="merchant"):
    return shop.call("POST", f"/merchants/{shop.id}/{path}", body, role=role, key=key)


def assert_replayed(shop, path, body=None, *, key, status, role="merchant"):
    first, again = (post(shop, path, body, key=key, role=role) for _ in range(2))
    assert (first.status, again.status) == (status, status), first.content
    assert again.content == first.content
    assert again.headers["Idempotent-Replayed"] == "true"
    assert again.headers["Idempotency-Key"] == key
    return first.json()


def test_every_post_with_an_api_key_documents_the_header():
    paths = document()["paths"]
    without = [
        path
        for path, methods in paths.items()
        if "post" in methods
        and not path.startswith("/handlers/")
        and "Idempotency-Key"
        not in [parameter["name"] for parameter in methods["post"].get("parameters", [])]
    ]
    assert without == []


def test_concurrent_requests_create_one_endpoint(acme):
    responses = at_once(*[partial(post, acme, "webhook-endpoints", URL, key="k")] * 4)

    [endpoint] = WebhookEndpoint.objects.filter(merchant=acme.id)
    [secret] = endpoint.secrets_at(timezone.now())
    assert {(response.status, response.json()["secret"]) for response in responses} == {
        (201, secret)
    }
    assert secret.encode() not in IdempotencyRecord.objects.get(merchant=acme.id).answer_body
    other = post(acme, "webhook-endpoints", {"url": "https://other.invalid/"}, key="k")
    assert other.json()["code"] == "idempotency_key_reused"


def test_webhook_actions_run_once(acme):
    created = assert_replayed(acme, "webhook-endpoints", URL, key="create", status=201)
    path = f"webhook-endpoints/{created['id']}"
    endpoints = WebhookEndpoint.objects.filter(id=created["id"])

    rotated = assert_replayed(acme, f"{path}/rotate-secret", key="rotate", status=200)
    assert endpoints.get().secrets_at(timezone.now()) == [rotated["secret"], created["secret"]]
    delivery = assert_replayed(acme, f"{path}/test", key="test", status=202)
    assert WebhookDelivery.objects.filter(merchant=acme.id).count() == 1
    assert_replayed(acme, f"webhook-deliveries/{delivery['id']}/redeliver", key="one", status=202)
    since = {"since": "2026-01-01T00:00:00Z"}
    assert_replayed(acme, f"{path}/redeliver", since, key="all", status=202)
    assert len(acme.mutations(mutation_type="redeliver_webhooks")) == 2
    assert_replayed(acme, f"{path}/disable", key="disable", status=200)
    assert_replayed(acme, f"{path}/enable", key="enable", status=200)
    post(acme, f"{path}/disable", key="disable")  # a late retry does not undo the enabling
    assert endpoints.get().disabled_at is None

    acme.call("DELETE", f"/merchants/{acme.id}/{path}", role="merchant")
    assert post(acme, "webhook-endpoints", URL, key="create").json()["secret"] is None


def test_a_secret_is_not_replayed_after_the_window():
    endpoint, now = an_endpoint(), timezone.now()
    [secret] = endpoint.secrets_at(now)
    stored = replace(response_to_store(endpoint, secret, status=201), expires_at=now)

    assert secret.encode() in with_secret(stored, now=now - timedelta(seconds=1)).body
    assert b'"secret":null' in with_secret(stored, now=now).body


def test_operations_are_cancelled_and_looked_up_once(acme):
    accepted = acme.complete(acme.checkout(), "pay", headers={"Prefer": "respond-async"}).json()
    path = f"operations/{accepted['id']}"

    pending = post(acme, f"{path}/look-up", key="look", role="operator").json()
    assert pending["status"] == "accepted"
    assert_replayed(acme, f"{path}/cancel", key="cancel", status=200)
    final = assert_replayed(acme, f"{path}/look-up", key="look", status=200, role="operator")
    assert final["status"] == "cancelled"
    assert post(acme, f"{path}/cancel", key="look").json()["code"] == "idempotency_key_reused"
