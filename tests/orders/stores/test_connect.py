"""set_store checks a store before it saves it, and keeps each order with its store."""

from __future__ import annotations

import json
import os
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from datetime import timedelta
from io import BytesIO, StringIO, TextIOWrapper
from threading import Barrier, BrokenBarrierError

import pytest
from django.core.management import CommandError, call_command
from django.db import connection, connections
from django.utils import timezone

from orders.models import Merchant, Store, StoreOrder
from orders.models.webhooks import new_webhook_secret
from orders.stores import connect
from tests.support.shops.http_store import running_store
from tests.support.shops.stores import stop_calling

pytestmark = pytest.mark.slow


@pytest.fixture
def store(tmp_path):
    with running_store(tmp_path / "store.sqlite3") as store:
        yield store
    stop_calling(Store.objects.filter(url__startswith=store.url))


def run(merchant_id, kind, stdin_content, *options):
    """Run the command with JSON, bytes or a file on standard input, and return all its output."""
    raw = (
        json.dumps(stdin_content).encode()
        if isinstance(stdin_content, dict | list)
        else stdin_content
    )
    output = StringIO()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(sys, "stdin", TextIOWrapper(BytesIO(raw)) if isinstance(raw, bytes) else raw)
        try:
            call_command("set_store", merchant_id, kind, *options, stdout=output, stderr=output)
        except CommandError as error:
            return f"{output.getvalue()}error: {error}"
    return output.getvalue()


def current(shop):
    return Merchant.objects.get(id=shop.id).store


def unsynced_order(shop):
    """Return the row of a new order, with its next attempt an hour away."""
    order_id, later = shop.bought(), timezone.now() + timedelta(hours=1)
    defaults = {"store": current(shop), "due_at": later}
    return StoreOrder.objects.update_or_create(order_id=order_id, defaults=defaults)[0]


class TestFirstStore:
    def test_is_checked_encrypted_and_audited_without_secrets(self, acme, store):
        output = run(acme.id, "http", store.options | {"url": f" {store.url}?token=hunter2\n"})

        assert output == f"{acme.id} is connected to HTTP store\n"
        row = current(acme)
        assert (row.url, row.secrets()) == (f"{store.url}?token=hunter2", {"secret": store.secret})
        [entry] = acme.mutations(mutation_type="set_store")
        assert entry["handler_response"] == {
            "before": {"kind": "catalogue"},
            "after": {"kind": "http", "id": row.id, "url": store.url},
            "moved": False,
            "checked": True,
        }
        assert store.secret not in f"{entry}{row.sealed}"

    def test_is_checked_outside_a_transaction(self, acme, store):
        caller, in_transaction = connections["default"], []
        store.edit("ping", lambda _: in_transaction.append(caller.in_atomic_block))

        run(acme.id, "http", store.options)

        assert in_transaction == [False]

    def test_may_be_woocommerce(self, acme, woo):
        output = run(acme.id, "woocommerce", woo.credentials())

        assert output.startswith(f"{acme.id} is connected to WooCommerce\n")
        assert {"url": current(acme).url, **current(acme).secrets()} == woo.credentials()

    def test_is_saved_with_warnings(self, acme, store):
        store.sql("DELETE FROM products")

        assert "warning: The store lists no products." in run(acme.id, "http", store.options)
        assert current(acme)

    def test_is_saved_unchecked_on_request(self, acme, store):
        assert "(not checked)" in run(acme.id, "http", store.options, "--no-check")
        assert current(acme)
        assert store.requests == []

    def test_is_saved_once_by_simultaneous_calls(self, acme, store, monkeypatch):
        barrier, known_store = Barrier(2), connect._known_store

        def find_and_wait(*arguments):
            found = known_store(*arguments)
            with suppress(BrokenBarrierError):  # the lock keeps the other call from arriving
                barrier.wait(0.5)
            return found

        def set_store(_):
            try:
                return store.connect(acme)
            finally:
                connection.close()

        monkeypatch.setattr(connect, "_known_store", find_and_wait)
        with ThreadPoolExecutor(2) as pool:
            list(pool.map(set_store, range(2)))

        assert Store.objects.filter(merchant=acme.id).count() == 1


class TestAnError:
    @pytest.mark.parametrize(
        ("changes", "message"),
        [
            ({"secret": new_webhook_secret()}, "check failed: The store responded to ping with"),
            ({"secret": "hunter2"}, "The secret must be whsec_"),
            ({"secret": None}, "secret: This field is required."),
            ({"secret": 7}, "secret: Must be a string."),
            ({"secret": "hunter2\0"}, "secret: Must contain only printable ASCII"),
            ({"secret": "A" * 2004}, "secret: Must have at most 2000 characters."),
            ({"url": "ftp://127.0.0.1/"}, "url: Must start with https://"),
            ({"url": "http://me:hunter2@127.0.0.1/"}, "without credentials"),
            ({"hunter2": "x"}, "unknown field: http takes only url, secret."),
        ],
        ids=range(9),
    )
    def test_is_one_line_and_changes_nothing(self, acme, store, changes, message):
        before = store.connect(acme)

        output = run(acme.id, "http", store.options | changes)

        assert message in output
        assert output.endswith(". Nothing was changed.")
        assert "\n" not in output
        assert "hunter2" not in output
        assert [row.sealed for row in Store.objects.filter(merchant=acme.id)] == [before.sealed]

    def test_comes_from_the_url_guard_even_without_a_check(self, acme, store, settings):
        settings.SARVEX_WEBHOOK_ALLOW_PRIVATE = False

        output = run(acme.id, "http", store.options, "--no-check")

        assert "url: Must start with https:// and use port 443 or 8443." in output
        assert current(acme) is None

    def test_names_an_unknown_merchant_or_kind_or_bad_json(self, acme, store):
        assert "Merchant nobody does not exist." in run("nobody", "http", store.options)
        assert "one of: catalogue, woocommerce, http" in run(acme.id, "magento", {})
        assert "not valid JSON (line 1" in run(acme.id, "http", b"{'url': 1}")
        assert store.requests == []

    def test_shows_the_fields_at_a_terminal(self, acme):
        controller, terminal = os.openpty()
        with os.fdopen(controller), os.fdopen(terminal) as stdin:
            assert '{"url": "...", "secret": "..."}' in run(acme.id, "http", stdin)


class TestTheSameUrl:
    def test_replaces_the_keys_and_resumes_the_sync(self, acme, store):
        first = store.connect(acme)
        order, now = unsynced_order(acme), timezone.now()
        failing = {"failing_since": now, "paused_until": now, "failures": 5, "last_error": "401"}
        Store.objects.filter(id=first.id).update(**failing)
        options = {"url": f"{store.url}/", "secret": new_webhook_secret()}

        assert "warning" not in run(acme.id, "http", options, "--no-check")

        row = current(acme)
        assert (row.id, row.secrets()) == (first.id, {"secret": options["secret"]})
        assert [getattr(row, name) for name in failing] == [None, None, 0, ""]
        assert StoreOrder.objects.get(pk=order.pk).due_at < order.due_at

    def test_returns_to_an_earlier_store(self, acme, store):
        first = store.connect(acme)
        run(acme.id, "catalogue", {})

        assert store.connect(acme) == first

    def test_of_another_merchant_is_another_store(self, acme, rival, store):
        assert store.connect(acme) != store.connect(rival)


class TestAnotherUrl:
    def test_is_a_new_store_and_leaves_orders_with_the_old_one(self, acme, store):
        first = store.connect(acme)
        order = unsynced_order(acme)

        output = run(acme.id, "http", store.options | {"url": f"{store.url}/v2"})

        assert f"not synced yet (1) stay with the previous store, at {store.url}." in output
        assert current(acme) != first == StoreOrder.objects.get(pk=order.pk).store

    def test_keeps_the_store_if_it_moved(self, acme, store):
        first = store.connect(acme)

        run(acme.id, "http", store.options | {"url": f"{store.url}/v2"}, "--moved")

        assert (current(acme).id, current(acme).url) == (first.id, f"{store.url}/v2")

    def test_can_be_declared_a_move_afterwards(self, acme, store):
        first, options = store.connect(acme), store.options | {"url": f"{store.url}/v2"}
        unsynced_order(acme)
        assert "then for the new one with --moved" in run(acme.id, "http", options)

        run(acme.id, "http", store.options, "--no-check")
        run(acme.id, "http", options, "--moved")
        run(acme.id, "http", options)

        assert (current(acme).id, current(acme).url) == (first.id, options["url"])

    def test_cannot_move_a_store_that_is_not_connected(self, acme, store):
        assert "has no http store" in run(acme.id, "http", store.options, "--moved")


class TestTheCatalogue:
    @pytest.mark.parametrize("stdin_content", [b"", b"{}", None])
    def test_needs_no_settings(self, acme, store, stdin_content):
        store.connect(acme)

        assert (
            run(acme.id, "catalogue", stdin_content) == f"{acme.id} uses the built-in catalogue\n"
        )
        assert current(acme) is None

    def test_does_not_wait_for_input(self, acme):
        reader, writer = os.pipe()
        with os.fdopen(writer, "w"), os.fdopen(reader) as stdin:
            assert "built-in catalogue" in run(acme.id, "catalogue", stdin)
