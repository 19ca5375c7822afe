"""Each kind of background work is found when it is due, and wakes its sender."""

from contextlib import closing, contextmanager
from datetime import timedelta
from threading import Event
from uuid import uuid4

import pytest
import redis
from django.db import transaction
from django.db.models.functions import Now

from idempotency import wake_ups
from orders import due_work
from orders.core.revocation_log import Kind
from orders.due_work import SENDERS, TASKS, DueWork, SenderWatch
from orders.mails.account_mails import queue_sign_in_code
from orders.mails.deliver import Mailer
from orders.models import (
    Card,
    CardAuthorization,
    Consent,
    Merchant,
    ProviderEvent,
    Revocation,
    Store,
    StoreOrder,
    WebhookDelivery,
    WebhookEndpoint,
)
from orders.stores.sender import sync_due
from orders.webhooks.claims import make_due
from orders.webhooks.publish import publish_events
from sarvex.celery import app
from tests.orders.mails.conftest import mails  # noqa: F401
from tests.orders.models.webhooks import an_endpoint
from tests.orders.stores.test_sync import buy, connect
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.database.threads import Threads
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import new_key
from tests.support.spending.cards import new_card

pytestmark = pytest.mark.slow

HOUR = timedelta(hours=1)


@pytest.fixture(autouse=True)
def no_earlier_work(initial_rows):
    initial_rows.restore()


def due():
    work = DueWork(TASKS | SENDERS)
    with closing(work):
        return work.find()


def assert_due_until_run(task):
    assert task in due()
    app.loader.import_default_modules()
    app.tasks[task]()
    assert task not in due()


@pytest.mark.fast
def test_a_merchant_without_purchases_has_no_work(acme):
    an_endpoint(merchant=Merchant.objects.get(id=acme.id))

    assert due() == set()


def test_everything_is_due_if_the_database_cannot_be_asked():
    work = DueWork(TASKS)
    work.options["dbname"] = "missing"

    assert work.find() == work.find() == set(TASKS)


def test_everything_is_due_if_the_database_is_no_longer_the_primary():
    work = DueWork(TASKS)
    work.options["options"] += " -c default_transaction_read_only=on"

    assert work.find() == set(TASKS)


class TestTasks:
    @pytest.mark.fast
    def test_a_purchase_is_indexed_at_once_and_checked_later(self, acme):
        acme.bought()
        publish_events()
        assert_due_until_run("orders.index_orders")
        assert_due_until_run("orders.book_orders")
        assert due() == set()

        acme.let_time_pass(3600)

        assert_due_until_run("idempotency.deliver_due")

    def test_an_unpaid_checkout_is_indexed(self, acme):
        acme.checkout()

        assert due() == {"orders.index_orders", "orders.catch_up_index"}

    @pytest.mark.fast
    def test_an_unknown_outcome_is_looked_up(self, acme):
        assert acme.complete(acme.checkout(), new_key(), "pm_sandbox_drop_after").status == 202
        acme.let_time_pass(3600)

        assert_due_until_run("orders.reconcile_operations")
        assert len(acme.orders()) == 1

    def test_an_unsent_operation_is_watched(self, acme):
        acme.complete(acme.checkout(), new_key(), headers={"Prefer": "respond-async"})

        assert {"orders.reconcile_operations", "idempotency.deliver_due"} <= due()

    @pytest.mark.extended
    def test_a_deferred_provider_event_is_applied(self, acme):
        acme.bought()
        acme.deliver_events()
        ProviderEvent.objects.update(processed_at=None, due_at=Now())

        assert_due_until_run("orders.reconcile_operations")

    @pytest.mark.parametrize("model", [Card, CardAuthorization])
    def test_cards_are_synced(self, acme, model):
        new_card(acme).pay(500)
        for scheduled in (Card, CardAuthorization):
            scheduled.objects.update(next_sync_at=Now() + HOUR)
        assert "orders.sync_cards" not in due()

        model.objects.update(next_sync_at=Now())

        assert "orders.sync_cards" in due()

    def test_saved_methods_are_synced(self, acme):
        Assistant.of(stocked(acme)).grant()
        Consent.objects.update(next_sync_at=Now())

        assert_due_until_run("orders.sync_saved_methods")

    def test_revocations_are_copied(self, settings, tmp_path):
        settings.SARVEX_REVOCATION_DIR = tmp_path
        Revocation.objects.create(id=uuid4(), kind=Kind.END_PASSWORD, details={})

        assert_due_until_run("orders.copy_revocations")


@contextmanager
def wakes(sender):
    """Assert that the block wakes a sleeping sender, although the next poll is an hour away."""
    stop, is_asleep = Event(), Event()
    watch = SenderWatch(stop)
    with pytest.MonkeyPatch.context() as patch, Threads(1) as threads:
        patch.setattr(due_work, "POLL_INTERVAL", HOUR.total_seconds())
        watch.start()
        try:
            waiting = threads.submit(lambda: watch.wait(sender, is_asleep.set, timeout=3600))
            assert is_asleep.wait(TEST_TIMEOUT)
            assert not waiting.done()
            yield
            waiting.result(TEST_TIMEOUT)
            assert watch.is_alive()
        finally:
            stop.set()
            wake_ups.wake_senders()
            watch.join(TEST_TIMEOUT)


class TestSenders:
    @pytest.fixture
    def delivery(self, acme):
        an_endpoint(merchant=Merchant.objects.get(id=acme.id))
        acme.bought()
        publish_events()

    @pytest.mark.extended
    def test_a_purchase_wakes_the_webhook_sender(self, acme):
        with wakes("webhooks"):
            acme.bought()

    def test_work_is_found_as_quickly_without_redis(self, acme, monkeypatch, tmp_path):
        absent = redis.Redis.from_url(f"unix://{tmp_path}/absent")
        monkeypatch.setattr(wake_ups, "redis_client", lambda: absent)

        with wakes("webhooks"):
            acme.bought()

    def test_a_resent_webhook_wakes_the_sender(self, delivery):
        WebhookDelivery.objects.update(due_at=Now() + HOUR)

        with wakes("webhooks"):
            make_due(WebhookDelivery.objects.all())

    def test_a_retry_before_the_next_poll_keeps_the_sender_awake(self, delivery):
        WebhookDelivery.objects.update(due_at=Now() + timedelta(seconds=due_work.POLL_INTERVAL))

        assert "webhooks" in due()

    def test_the_backlog_of_a_disabled_endpoint_is_no_work(self, delivery):
        WebhookEndpoint.objects.update(disabled_at=Now(), disabled_reason="staff")

        assert "webhooks" not in due()

    @pytest.mark.extended
    @pytest.mark.usefixtures("mails")
    def test_a_sign_in_code_wakes_the_mailer(self, acme):
        with wakes("mail"), transaction.atomic():
            shop = Merchant.objects.get(id=acme.id)
            queue_sign_in_code(shop, "c@example.com", code="12345678", valid_for=HOUR, actor="test")
        mailer = Mailer(Event(), once=True)
        mailer.start()
        mailer.finish()

        assert "mail" not in due()

    @pytest.mark.extended
    def test_orders_and_polls_wake_the_store_sender(self, acme, woo):
        def finish():
            sync_due()
            Store.objects.update(poll_due_at=Now() + HOUR)

        connect(acme, woo)
        finish()
        with wakes("stores"):
            order_id = buy(acme)
        finish()
        with wakes("stores"):
            StoreOrder.wake(StoreOrder.objects.all())
        finish()
        acme.order_action(order_id, "ship")
        with wakes("stores"):
            publish_events()
        finish()
        assert "stores" not in due()

        Store.objects.update(poll_due_at=Now())

        assert "stores" in due()
