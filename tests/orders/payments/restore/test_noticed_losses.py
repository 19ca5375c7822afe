"""A database that lacks a marked write, or one of its provider's operations, pauses by itself."""

import math
from datetime import timedelta
from io import StringIO
from weakref import WeakSet

import pytest
from django.contrib.auth.models import User
from django.core.management import CommandError, call_command
from django.db import connection, transaction
from django.db.backends.signals import connection_created
from django.test import Client
from django.test.utils import CaptureQueriesContext
from django.utils import timezone

from idempotency import redis_backoff, timeline, write_marks
from idempotency.redis_client import redis_client
from orders.core import lost_commits
from orders.models import LostPeriod, Mail, Merchant, OrphanCharge
from orders.payments import submit
from orders.tasks import finish_restore
from tests.idempotency.test_timeline import STANDBY
from tests.orders.revocations.conftest import log_folder as log_folder
from tests.orders.revocations.conftest import no_rows as no_rows
from tests.support.database.cleaning import Snapshot
from tests.support.database.databases import switch_timeline
from tests.support.database.restores import after_restore, bought
from tests.support.shops.shop import new_key

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("log_folder")]


def restart():
    """Let the marks be saved, and forget everything that this process knows."""
    write_marks._saver.submit(int).result()
    write_marks._recent.clear()
    lost_commits._Watch.server, lost_commits._Watch.connections = None, WeakSet()
    connection.close()


@pytest.fixture
def watching(log_folder, acme):
    lost_commits.watch()
    restart()
    yield
    connection_created.disconnect(lost_commits._on_connect)
    restart()
    lost_commits._Watch.is_on, write_marks.history = False, ""


def restore(backup):
    backup.restore()
    restart()


def flush_redis():
    for name in redis_client().keys(f"{write_marks.PREFIX}*"):
        redis_client().delete(name)


def delete_files(folder):
    for path in folder.glob("writes-*"):
        path.unlink()


def is_paused():
    return Merchant.objects.exclude(restored_since=None).exists()


def reconcile(shop):
    with pytest.raises(CommandError):  # it has found a discrepancy
        call_command(
            "reconcile_provider", shop.id, date=str(timezone.now().date()), stdout=StringIO()
        )


@pytest.mark.usefixtures("watching")
class TestAMarkedWrite:
    @pytest.mark.parametrize("survivor", ["redis", "file"])
    def test_of_a_charge_stops_a_second_one(self, acme, stripe, log_folder, survivor):
        cart, backup = acme.checkout(), Snapshot()
        order_id = acme.complete(cart, new_key()).json()["order_id"]
        restart()
        delete_files(log_folder) if survivor == "redis" else flush_redis()
        restore(backup)

        refused = acme.complete(cart, new_key())
        output, error = after_restore()

        assert (refused.status, error) == (503, ""), output
        assert "Do not pay again" in refused.json()["detail"]
        assert acme.complete(cart, new_key()).json()["order_id"] == order_id
        assert stripe.summary(acme.account).charges == 1

    def test_of_a_parcel_stops_a_second_one(self, acme):
        order_id, backup = acme.bought(), Snapshot()
        assert acme.order_action(order_id, "ship").status == 200
        restore(backup)

        assert acme.order_action(order_id, "ship").status == 503
        after_restore()
        assert acme.order_action(order_id, "ship").status == 409

    def test_pauses_once_for_each_loss(self, acme):
        for count in (1, 2):
            backup, since = Snapshot(), timezone.now()
            acme.bought()
            restore(backup)
            assert is_paused()
            restart()
            after_restore()
            restart()

            assert (is_paused(), LostPeriod.objects.count()) == (False, count)
            assert since - timedelta(minutes=1) < LostPeriod.objects.latest("id").since <= since

    def test_is_found_once_redis_is_back(self, acme, log_folder, monkeypatch):
        backup, _ = Snapshot(), acme.bought()
        restart()
        delete_files(log_folder)
        with monkeypatch.context() as patch:
            patch.setattr(redis_backoff, "attempt", lambda _: None)
            restore(backup)
            assert not is_paused()
            lost_commits._Watch.fresh_until = float("inf")
        monkeypatch.setattr(write_marks, "MAX_MARKS", 1)
        acme.bought()  # whose marks must not displace the lost ones
        write_marks._saver.submit(int).result()
        lost_commits._Watch.fresh_until = 0.0
        connection.close()

        assert is_paused()

    def test_stops_a_request_that_outlasted_the_failover(self, acme, stripe, monkeypatch):
        """The same connection reaches the new server, as through a pooler."""
        cart, backup = acme.checkout(), Snapshot()
        acme.complete(cart, new_key())
        write_marks._saver.submit(int).result()
        backup.restore()
        lost_commits._Watch.fresh_until = float("inf")
        check = submit._outcome_after_failover

        def notice_late(submission):
            lost_commits._Watch.fresh_until, lost_commits._Watch.server = 0.0, None
            return check(submission)

        monkeypatch.setattr(submit, "_outcome_after_failover", notice_late)

        assert acme.complete(cart, new_key()).status == 503
        assert stripe.summary(acme.account).charges == 1

    def test_alerts_the_operator(self, acme, settings):
        settings.SENDS_MAIL = True
        User.objects.create(username="bob", email="bob@example.com", is_staff=True)
        backup, _ = Snapshot(), acme.bought()
        restore(backup)

        ready = Client().get("/readyz")
        finish_restore()
        finish_restore()

        assert ready.status_code == 200
        assert "sarvex after_restore" in ready.json()["checks"]["payments"]
        [mail] = Mail.objects.filter(recipient="bob@example.com")
        assert mail.subject == "Payments are paused: run sarvex after_restore"

    def test_is_found_by_after_restore_before_any_service_starts(self, acme):
        backup, order_id = Snapshot(), acme.bought()
        connection_created.disconnect(lost_commits._on_connect)
        restore(backup)

        with pytest.MonkeyPatch.context() as patch:
            patch.setattr("orders.management.commands.after_restore.time_to_wait", timedelta)
            output, error = after_restore()

        assert (f"as order {order_id}" in output, error) == (True, "")


@pytest.mark.usefixtures("watching")
class TestNothingPauses:
    def test_after_a_failover_that_lost_nothing(self, acme):
        acme.bought()
        switch_timeline()
        restart()

        assert acme.bought()

    def test_without_any_marks(self, acme, log_folder):
        acme.bought()
        restart()
        flush_redis()
        delete_files(log_folder)

        assert acme.bought()

    def test_if_only_an_unpaid_cart_is_lost(self, acme):
        acme.bought()
        backup, _ = Snapshot(), acme.checkout()
        restore(backup)

        assert not is_paused()

    def test_if_the_entry_may_have_been_pruned(self, acme, settings):
        backup, _ = Snapshot(), acme.bought()
        settings.SARVEX_AUDIT_RETENTION = timedelta(minutes=1)
        restore(backup)

        assert not is_paused()

    def test_if_the_entry_was_pruned_under_a_shorter_retention(self, acme):
        acme.bought()
        a_month_ago = (timezone.now() - timedelta(days=30)).timestamp()
        redis_client().zadd(write_marks.PREFIX + write_marks.history, {"mut_1 x": a_month_ago})
        restart()

        assert not is_paused()

    def test_on_a_standby_that_lags(self, acme):
        backup, _ = Snapshot(), acme.bought()
        write_marks._saver.submit(int).result()
        backup.restore()
        lost_commits._Watch.connections = WeakSet()

        with transaction.atomic(), connection.cursor() as cursor:
            for statement in STANDBY.split(";"):
                cursor.execute(statement)
            assert (lost_commits.check(), is_paused()) == (False, False)
            transaction.set_rollback(True)

        assert (lost_commits.check(), is_paused()) == (True, True)  # once it is promoted

    def test_in_a_copy_with_its_own_url(self, acme, settings):
        backup, _ = Snapshot(), acme.bought()
        restart()
        settings.SARVEX_URL = "https://staging.example.com"
        restore(backup)

        assert not is_paused()

    def test_in_the_original_after_a_restored_copy_has_sold(self, acme):
        backup, _ = Snapshot(), acme.bought()
        original = Snapshot()
        restore(backup)
        after_restore()
        acme.bought()

        restore(original)

        assert not is_paused()


def test_a_purchase_makes_no_more_queries_for_the_watch(
    acme, no_cache_expiry, monkeypatch, request
):
    monkeypatch.setattr(timeline, "CACHE_TTL", math.inf)

    def count():
        """Each pooled connection is checked once, when any thread first takes it."""
        bought(acme)
        for _ in range(connection.pool.max_size + 1):
            cart, compared_at = acme.checkout(), lost_commits._Watch.compared_at
            with CaptureQueriesContext(connection) as queries:
                assert acme.complete(cart, new_key()).status == 200
            if lost_commits._Watch.compared_at == compared_at:
                return len(queries)
        pytest.fail("every purchase compared the marks")

    before = count()
    request.getfixturevalue("watching")

    assert count() == before
    assert write_marks.read(write_marks.history)[0]


class TestAnOperationThatOnlyTheProviderHas:
    @pytest.mark.parametrize("found_by", ["retry", "event", "reconciliation"])
    def test_pauses_before_another_cart_is_paid_again(self, acme, stripe, found_by):
        carts, key, backup = [acme.checkout(), acme.checkout()], new_key(), Snapshot()
        acme.complete(carts[0], key)
        events = stripe.events(acme.account)
        acme.complete(carts[1], new_key())
        backup.restore()
        switch_timeline()

        if found_by == "retry":
            assert acme.complete(carts[0], key).status == 200
        elif found_by == "event":
            assert {acme.post_event(event).status for event in events} == {200}
            acme.apply_due_events()
        else:
            reconcile(acme)

        assert is_paused()
        is_held = found_by == "reconciliation"  # it has found both charges
        assert acme.complete(carts[1], new_key()).status == (409 if is_held else 503)
        assert after_restore()[1] == ""
        assert (len(acme.orders()), stripe.summary(acme.account).charges) == (2, 2)
        assert LostPeriod.objects.count() == 1

    def test_pauses_if_it_is_a_refund(self, acme):
        order_id, backup = acme.bought(), Snapshot()
        acme.order_action(order_id, "refund", {"amount": 100})
        backup.restore()

        acme.catch_up()

        assert is_paused()

    @pytest.mark.parametrize(
        ("name", "value"), [("SECRET_KEY", "x" * 50), ("SARVEX_URL", "https://staging.example.com")]
    )
    def test_does_not_pause_another_installation(self, acme, settings, name, value):
        backup, original = Snapshot(), getattr(settings, name)
        settings.SECRET_KEY_FALLBACKS = [settings.SECRET_KEY]
        setattr(settings, name, value)
        acme.bought()
        settings.SECRET_KEY_FALLBACKS = []
        setattr(settings, name, original)
        backup.restore()

        reconcile(acme)

        assert (OrphanCharge.objects.count(), is_paused()) == (1, False)
