"""A release's data survives the upgrade, and its unfinished work completes."""

from __future__ import annotations

import json
from itertools import cycle

import pytest
import redis
import time_machine
from django.conf import settings
from standardwebhooks import Webhook

from tests.upgrades.differences import changed_fields
from tests.upgrades.recording import API_PATHS, MEMBER, STAFF
from tests.upgrades.releases import RELEASES, only_releases
from tests.upgrades.scenario import PASSWORD
from tests.upgrades.stored_data import (
    alter_first_audit_entry,
    connect,
    lost_values,
    new_database,
    read_tables,
)

pytestmark = pytest.mark.timeout(600)


def test_every_row_keeps_every_value(old, migrated):
    assert lost_values(old.database, migrated) == set()


def test_the_api_returns_the_same_objects(old, current):
    reads = {
        (method, path): response
        for (method, path), response in old.responses.items()
        if method == "GET" and response.status == 200 and path.startswith(API_PATHS)
    }

    changes = [
        change
        for key, response in old.visit(current, reads).items()
        if "json" in response.headers["Content-Type"]
        for change in changed_fields(
            reads[key].json(), response.json(), same_data=True, path=key[1]
        )
    ]

    assert reads
    assert not changes, "\n".join(changes)


class TestStoredResponses:
    def test_replay_from_the_database(self, old, shared):
        old.scenario.assert_replays(shared)

    def test_replay_with_the_releases_cache_still_in_redis(self, old, shared):
        assert old.cache
        with redis.from_url(settings.REDIS_URL) as cache:
            for key, value in old.cache.items():
                cache.set(key, value, ex=600)

        old.scenario.assert_replays(shared)

    @pytest.mark.parametrize("name", ["reused", "second-key"])
    def test_still_block_a_second_charge(self, old, shared, name):
        exchange = old.scenario.exchanges[name]

        assert exchange.retry(shared).json()["code"] == exchange.response.json()["code"]


class TestOrders:
    def test_can_be_found(self, old, shared):
        for query in (
            "q=müller",
            "q=SHOP-1001",
            "email=zoe@example.com",
            "idempotency_key=detailed",
        ):
            found = old.scenario.get(shared, f"orders?{query}")["data"]
            assert [order["order_id"] for order in found] == [old.scenario.orders["detailed"]], (
                query
            )

    def test_without_a_key_can_be_found_by_their_checkout(self, old, shared):
        key = f"checkout:{old.scenario.checkouts['keyless']}"

        found = old.scenario.get(shared, f"idempotency-keys/{key}")

        assert found["order_id"] == old.scenario.orders["keyless"]

    @only_releases(lambda release: release.is_live or release == RELEASES[0])
    def test_are_shown_to_merchants_and_staff(self, old, shared):
        pages = cycle([(MEMBER, "/orders/{}"), (STAFF, "/admin/purchases/{}/")])
        for name, checkout_id in old.scenario.checkouts.items():
            user, path = next(pages)
            page = shared.request("GET", path.format(checkout_id), user=user)
            assert page.status == 200, name
            assert old.scenario.orders.get(name, checkout_id).encode() in page.content

    @pytest.mark.parametrize(
        ("name", "action", "amount"),
        [
            ("captured", "refund", 3000),
            ("refunded-at-stripe", "refund", 2800),
            ("authorised", "capture", 3500),
        ],
    )
    def test_can_move_their_remaining_money(self, old, shared, name, action, amount):
        path = f"{old.scenario.base}/orders/{old.scenario.orders[name]}/{action}"

        response = shared.request(
            "POST", path, body="{}", headers=old.scenario.headers(f"new-{name}")
        )

        assert response.status == 200, response.content
        assert (response.json()["status"], response.json()["amount"]) == ("succeeded", amount)

    def test_are_numbered_and_can_be_shipped_refunded_and_printed_by_item(self, old, current):
        def post(name, action, **body):
            path = f"{old.scenario.base}/orders/{old.scenario.orders[name]}/{action}"
            headers = old.scenario.headers(f"items-{name}-{action}")
            response = current.request("POST", path, body=json.dumps(body), headers=headers)
            assert response.status == 200, response.content
            return response.json()

        one_unit = [{"index": 0, "quantity": 1}]

        part_shipped = post("keyless", "ship", line_items=one_unit)
        refund = post("keyless", "refund", line_items=one_unit, restock=True)
        shipped = post("captured", "shipping", tracking_url="https://carrier.example/1")

        assert (part_shipped["status"], refund["order"]["status"]) == ("confirmed", "shipped")
        assert refund["amount"] == 1500
        assert shipped["shipments"][0]["tracking_number"] == "00340434"
        assert 1000 < int(part_shipped["number"]) < int(shipped["number"]) < 1100
        for page in ("packing-slip", "print-receipt", "refund?intent=" + "0" * 32):
            path = f"/orders/{shipped['order_id']}/{page}"
            assert current.request("GET", path, user=MEMBER).status == 200, page


@pytest.mark.parametrize(("user", "path"), [(MEMBER, "/orders/sign-in"), (STAFF, "/admin/login/")])
def test_users_sign_in_with_their_passwords(shared, user, path):
    page = shared.request("POST", path, form={"username": user, "password": PASSWORD})

    assert b"Sign out" in page.content


class TestAuditLog:
    def test_verifies_and_contains_the_releases_digests(self, old, current):
        tables = read_tables(old.database)
        links = tables.get("audit_link") or tables["audit_seal"]
        assert links

        current.command("verify_audit")
        current.call("task", "audit.seal_trail")
        for link in links:
            current.command("verify_audit", "--digest", link["digest"])

    def test_does_not_verify_if_it_was_altered_before_the_first_seal(self, upgraded, current):
        alter_first_audit_entry(upgraded, "actor = 'agent:other'")
        current.call("task", "audit.seal_trail")

        is_valid, output = current.call("command", "verify_audit", "--late-through=1000")

        assert not is_valid
        assert "BROKEN" in output


def test_unfinished_operations_end_and_move_money_once(old, upgraded, current_version):
    scenario, stripe = old.scenario, old.environment.stripe
    before, sent = stripe.summary(scenario.account), scenario.money_requests()

    with old.environment.later(hours=1) as later, current_version.using(upgraded, later) as current:
        current.command("reconcile_operations")
    with old.environment.later(hours=2) as later, current_version.using(upgraded, later) as current:
        current.command("reconcile_operations")
        assert scenario.get(current, "operations?status=indeterminate")["data"] == []
        assert scenario.money_requests() == sent
        current.command("deliver_outbox", "--once")
        assert scenario.get(current, "operations?status=accepted")["data"] == []
        for name in ("response-lost", "request-lost", "not-sent", "accepted", "refund-lost"):
            retry = scenario.exchanges[name].retry(current)
            assert retry.status == 200, (name, retry.content)

    after = stripe.summary(scenario.account)
    # "response-lost" was charged before the upgrade.
    assert (after.charges - before.charges, after.refunds - before.refunds) == (3, 1)


def test_undelivered_events_reach_the_merchant(old, current, upgraded):
    # The command also syncs stores. Pause them, because all tests share the simulated shop.
    with connect(upgraded) as connection:
        connection.execute(
            "UPDATE orders_merchant SET restored_since = now()"
            " WHERE id IN (SELECT merchant_id FROM orders_store)"
        )
    received = old.environment.receiver.received
    received.clear()

    current.command("deliver_webhooks", "--once")

    if old.webhook_secret:
        verify = Webhook(old.webhook_secret).verify
        with time_machine.travel(old.environment.time()):
            events = [verify(request.body, request.headers) for request in received]
    else:
        events = old.scenario.get(current, "events?limit=100")["data"]
    created = [event["data"] for event in events if event["type"] == "sync.order.created"]
    assert sorted(event["order_id"] for event in created) == sorted(old.scenario.orders.values())


@pytest.mark.full_proof
@only_releases(lambda release: release == RELEASES[0])
def test_upgrading_through_every_later_release(release, old, installation_of, current_version):
    with new_database(copy_of=old.database) as database:
        for later in RELEASES[RELEASES.index(release) + 1 :]:
            sarvex = installation_of(later)
            sarvex.migrate(database)
            with sarvex.using(database):
                sarvex.call("task", "audit.seal_trail")
        with new_database(copy_of=database) as upgraded:
            current_version.migrate(upgraded)

            assert lost_values(database, upgraded) == set()
            with current_version.using(upgraded) as current:
                old.scenario.assert_replays(current)
                current.command("verify_audit")
