"""Reconciliation with a simulated WooCommerce, by command, at night and after a restore."""

from __future__ import annotations

from dataclasses import replace
from datetime import UTC, datetime, timedelta
from io import StringIO

import pytest
from django.core.management import CommandError, call_command
from django.db.models import F
from django.utils import timezone

from idempotency.redis_client import redis_client
from orders.models import Finding, Merchant, Order, Store, StoreOrder
from orders.reconciliation import store_schedule
from orders.reconciliation.after_restore import reconcile_merchant
from orders.stores.connect import set_store
from orders.stores.registry import connector_for
from orders.stores.retry import retry_store_order
from orders.stores.sender import sync_due
from orders.stores.snapshots import snapshot_of
from orders.stores.woocommerce.connector import WooCommerce
from orders.tasks import reconcile_stores
from tests.orders.payments.test_merchant_orders import anomalies
from tests.support.database.restores import close_all

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]

NEVER = datetime(2100, 1, 1, tzinfo=UTC)


def connect(shop, woo):
    """Connect a store that is not polled, so that only reconciliation notices its changes."""
    options = woo.credentials()
    set_store(merchant_id=shop.id, kind="woocommerce", options=options, actor="system:test",
              now=timezone.now(), check=False)  # fmt: skip
    Store.objects.update(poll_due_at=NEVER)
    return Merchant.objects.get(id=shop.id).store


@pytest.fixture
def store(acme, woo):
    # Earlier tests' stores are left alone.
    Merchant.objects.update(store=None)
    StoreOrder.objects.update(state="synced", due_at=None, created_at=ago(days=99))
    return connect(acme, woo)


@pytest.fixture
def row(acme, store):
    order_id = acme.bought()
    sync_due()
    row = StoreOrder.objects.get(pk=order_id)
    assert row.state == "synced", row.detail
    return row


def ago(**duration):
    return timezone.now() - timedelta(**duration)


def reconcile(shop, *arguments):
    """Return the command's output and its error."""
    output = StringIO()
    try:
        call_command("reconcile_store", shop.id, *arguments, stdout=output, stderr=StringIO())
    except CommandError as error:
        return output.getvalue(), str(error)
    return output.getvalue(), ""


def kinds(shop):
    return [anomaly["kind"] for anomaly in anomalies(shop)]


def add_copy(row, **changes):
    return connector_for(row.store).create_order(replace(snapshot_of(row.order), **changes))


def writes(woo):
    return [request for request in woo.requests() if request["method"] != "GET"]


def after_listing(monkeypatch, action):
    list_orders = WooCommerce.list_orders

    def list_then_act(self, *, within):
        yield from list_orders(self, within=within)
        action()

    monkeypatch.setattr(WooCommerce, "list_orders", list_then_act)


class TestReconcileStore:
    @pytest.mark.extended
    def test_finds_nothing_in_a_matching_store(self, acme, store, row):
        acme.order_action(row.pk, "refund", {"amount": 500})
        sync_due()

        output, error = reconcile(acme)

        assert (error, kinds(acme)) == ("", [])
        assert "1 store orders read, 1 orders compared, 0 still being synced" in output
        assert Store.objects.get(id=store.id).reconciled_at is not None

    @pytest.mark.sample("delete-store_order_missing")
    @pytest.mark.parametrize(
        ("action", "kind"),
        [
            ("delete", "store_order_missing"),
            ("trash", "store_order_missing"),
            ("cancel", "store_order_differs"),
        ],
    )
    def test_reports_a_changed_order_once_without_writing(self, acme, woo, row, action, kind):
        getattr(woo, action)(row.stored_id)
        before = writes(woo)

        output, error = reconcile(acme)

        assert f"LOOK {kind} {row.pk}: Order {row.order.merchant_order_id} is" in output
        assert error.endswith("discrepancies that need review: 1")
        assert writes(woo) == before
        [anomaly] = anomalies(acme)
        assert (anomaly["kind"], anomaly["order_ids"]) == (kind, [row.pk])
        sync_due()
        assert reconcile(acme)[1] == error
        assert anomalies(acme) == [anomaly]
        assert Finding.objects.get(merchant=acme.id).is_open

    def test_keeps_a_missing_order_reported_until_its_retry_has_worked(self, acme, woo, row):
        woo.delete(row.stored_id)
        reconcile(acme)

        retry_store_order(order_id=row.pk, actor="system:test", now=timezone.now())
        assert kinds(acme) == ["store_order_missing"]

        sync_due()
        assert (kinds(acme), len(woo.orders())) == ([], 1)

    @pytest.mark.extended
    def test_checks_an_old_order_only_while_it_has_a_finding(self, acme, woo, row, monkeypatch):
        woo.cancel(row.stored_id)
        monkeypatch.setattr(WooCommerce, "list_orders", lambda self, within: iter(()))
        StoreOrder.objects.filter(pk=row.pk).update(created_at=ago(days=40))
        assert reconcile(acme)[1] == ""
        reconcile(acme, "--days", "45")
        assert kinds(acme) == ["store_order_differs"]

        woo.edit_order(row.stored_id, status="processing")

        assert (reconcile(acme)[1], kinds(acme)) == ("", [])

    @pytest.mark.extended
    def test_reads_an_order_that_the_list_left_out(self, acme, row, monkeypatch):
        monkeypatch.setattr(WooCommerce, "list_orders", lambda self, within: iter(()))

        assert (reconcile(acme)[1], kinds(acme)) == ("", [])

    def test_accepts_a_closed_finding(self, acme, woo, row):
        woo.delete(row.stored_id)
        reconcile(acme)
        findings = Finding.objects.filter(merchant=acme.id)
        findings.update(closed_at=timezone.now(), closed_by="staff", closed_because="A test order")

        assert (reconcile(acme)[1], kinds(acme)) == ("", [])

    def test_syncs_a_shipment_that_the_poll_missed(self, acme, woo, row):
        woo.complete(row.stored_id)

        assert reconcile(acme)[1] == ""
        sync_due()

        assert acme.order(row.pk)["status"] == "shipped"

    @pytest.mark.sample("cancel")
    @pytest.mark.parametrize("action", ["cancel", "trash", "delete"])
    def test_reports_a_duplicate_until_it_is_removed(self, acme, woo, row, action):
        duplicate = add_copy(row)

        assert "need review: 1" in reconcile(acme)[1]
        [anomaly] = anomalies(acme)
        assert (anomaly["kind"], anomaly["order_ids"]) == ("store_order_doubled", [row.pk])
        assert anomaly["checkout_session_ids"] == [row.order.checkout_id]
        assert f"Cancel or trash order {duplicate.number} there" in anomaly["detail"]

        getattr(woo, action)(duplicate.id)
        assert (reconcile(acme)[1], kinds(acme)) == ("", [])

    def test_reports_only_the_missing_order_if_staff_kept_the_duplicate(self, acme, woo, row):
        add_copy(row)
        reconcile(acme)
        woo.trash(row.stored_id)

        reconcile(acme)

        assert kinds(acme) == ["store_order_missing"]

    def test_reports_an_unknown_order_until_it_is_cancelled(self, acme, woo, row):
        woo.create_order(status="processing")  # the shop's own
        unknown_order = add_copy(row, order_id="f" * 24)

        reconcile(acme)
        [anomaly] = anomalies(acme)
        assert (anomaly["kind"], anomaly["order_ids"]) == ("store_order_unknown", [])
        assert f"order {unknown_order.number} as Sarvex order {'f' * 24}" in anomaly["detail"]

        woo.cancel(unknown_order.id)
        assert (reconcile(acme)[1], kinds(acme)) == ("", [])

    def test_skips_orders_that_wait_for_their_sync(self, acme, row):
        acme.bought()
        acme.order_action(row.pk, "refund", {"amount": 500})

        output, error = reconcile(acme)

        assert (error, kinds(acme)) == ("", [])
        assert "0 orders compared, 2 still being synced" in output

    @pytest.mark.extended
    def test_ignores_a_refund_that_was_synced_after_the_listing(self, acme, row, monkeypatch):
        after_listing(monkeypatch, lambda: (acme.order_action(row.pk, "refund"), sync_due()))

        assert (reconcile(acme)[1], kinds(acme)) == ("", [])

    def test_ignores_an_order_that_changes_while_it_is_read(self, acme, woo, row, monkeypatch):
        woo.refund(row.stored_id, "5.00")
        read_order = WooCommerce.read_order

        def refund_then_read(self, *ids):
            assert acme.order_action(row.pk, "refund", {"amount": 500}).status == 200
            return read_order(self, *ids)

        monkeypatch.setattr(WooCommerce, "read_order", refund_then_read)

        assert (reconcile(acme)[1], kinds(acme)) == ("", [])

    @pytest.mark.extended
    def test_resolves_no_finding_if_the_store_fails_half_way(self, acme, woo, row, monkeypatch):
        duplicate = add_copy(row)
        add_copy(row, order_id="f" * 24)  # is read last
        reconcile(acme)
        before = anomalies(acme), Store.objects.get(id=row.store_id).reconciled_at
        woo.trash(duplicate.id)
        read_order = WooCommerce.read_order

        def fail_on_last_order(self, order_id, stored_id):
            if order_id != row.pk:
                woo.down(503)
            return read_order(self, order_id, stored_id)

        monkeypatch.setattr(WooCommerce, "read_order", fail_on_last_order)

        assert "was not fully reconciled, and no finding was ended" in reconcile(acme)[1]
        assert (anomalies(acme), Store.objects.get(id=row.store_id).reconciled_at) == before

    def test_reports_nothing_missing_from_a_store_that_is_down(self, acme, woo, row):
        woo.down(404)

        assert "was not fully reconciled" in reconcile(acme)[1]
        assert kinds(acme) == []

    def test_explains_why_it_cannot_reconcile(self, acme):
        assert "uses the built-in catalogue" in reconcile(acme)[0]
        assert reconcile(acme, "--days", "0")[1] == "--days must be between 1 and 3650"
        assert reconcile(replace(acme, id="nobody"))[1] == "merchant nobody does not exist"


class TestTheNightlyRun:
    def test_reconciles_a_store_once_a_night(self, acme, woo, store, row):
        woo.delete(row.stored_id)

        reconcile_stores()
        calls = len(woo.requests())
        reconcile_stores()

        store.refresh_from_db()
        assert (kinds(acme), len(woo.requests())) == (["store_order_missing"], calls)
        assert store.reconcile_due_at.astimezone(UTC).hour == 2
        assert timezone.now() < store.reconcile_due_at <= ago(days=-1)

    def test_times_out_on_a_hanging_store_and_continues(
        self, rival, woo, store, stripe, monkeypatch
    ):
        other = connect(rival, stripe.woocommerce(rival.id))
        woo.fault("hang")
        reconcile, default_limit = store_schedule._reconcile, store_schedule.TIME_LIMIT

        def with_a_short_limit_if_it_hangs(due):
            limit = timedelta(seconds=1) if due.id == store.id else default_limit
            monkeypatch.setattr(store_schedule, "TIME_LIMIT", limit)
            reconcile(due)

        monkeypatch.setattr(store_schedule, "_reconcile", with_a_short_limit_if_it_hangs)

        reconcile_stores()

        store.refresh_from_db()
        assert store.reconciled_at is None
        assert ago(minutes=-59) < store.reconcile_due_at <= ago(minutes=-60)
        assert Store.objects.get(id=other.id).reconciled_at is not None

    def test_occupies_one_process_only(self, woo, store):
        with redis_client().lock(store_schedule.LOCK, timeout=60):
            reconcile_stores()

        assert woo.requests() == []

    @pytest.mark.parametrize(("days", "is_reconciled"), [(29, True), (31, False)])
    def test_covers_a_former_store_while_it_has_recent_orders(self, acme, row, days, is_reconciled):
        Merchant.objects.filter(id=acme.id).update(store=None)
        StoreOrder.objects.filter(pk=row.pk).update(created_at=ago(days=days))

        reconcile_stores()

        assert bool(Store.objects.get(id=row.store_id).reconciled_at) == is_reconciled


@pytest.mark.extended
def test_a_restore_does_not_duplicate_an_order_that_the_store_already_has(acme, woo, store, row):
    lost = StoreOrder.objects.get(pk=acme.bought())
    copy = add_copy(lost)
    woo.complete(row.stored_id)
    Store.objects.update(reconcile_due_at=ago(hours=-9))

    close_all()
    assert StoreOrder.objects.get(pk=lost.pk).may_exist_since == lost.order.created_at
    Merchant.objects.update(closed_at=F("closed_at") - timedelta(minutes=5))
    list(reconcile_merchant(Merchant.objects.get(id=acme.id), actor="system:test"))
    sync_due()

    assert len(woo.orders()) == 2
    assert Order.objects.get(id=lost.pk).merchant_order_id == copy.number
    assert acme.order(row.pk)["status"] == "shipped"
    assert Store.objects.get(id=store.id).reconcile_due_at <= timezone.now()
