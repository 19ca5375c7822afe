"""An email is built without its order's lock, and written only if the order is unchanged."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from datetime import timedelta
from threading import Barrier, Event

import pytest
from django.db import connection

from idempotency.delivery import deliver_due
from idempotency.models import OutboxEvent
from orders.mails import automatic
from orders.models import Mail, Order
from tests.orders.erasure.scans import erase, everything, places
from tests.orders.mails.test_buyer_updates import new_mails
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.vat_shop import BUYER

pytestmark = pytest.mark.slow


def deliver():
    deliver_due(time_limit=timedelta(minutes=1), for_senders=True)


@contextmanager
def paused_after_building(monkeypatch, work=deliver):
    """Run `work` in a thread, which waits with its first email built until the block ends."""
    built, resume, write_mail = Barrier(2), Event(), automatic.write_mail

    def build_and_wait(*args, **kwargs):
        rows = write_mail(*args, **kwargs)
        monkeypatch.setattr(automatic, "write_mail", write_mail)
        built.wait(TEST_TIMEOUT)
        resume.wait(TEST_TIMEOUT)
        return rows

    def run():
        with closing(connection):
            work()

    monkeypatch.setattr(automatic, "write_mail", build_and_wait)
    with ThreadPoolExecutor() as threads:
        worker = threads.submit(run)
        built.wait(TEST_TIMEOUT)
        try:
            yield
        finally:
            resume.set()
        worker.result(TEST_TIMEOUT)


@pytest.fixture(params=["receipt", "refund", "budget_purchase"])
def due(request, acme, mails):
    """An order, and the kind of its one unwritten email. Receipts are written in batches."""
    if request.param == "budget_purchase":
        assistant = Assistant.of(stocked(acme))
        assistant.grant()
        new_mails(acme, mails)
        cart = assistant.cart()
        assistant.pay_saved(cart)
        return Order.objects.get(checkout=cart), request.param
    order_id = acme.bought(buyer=BUYER)
    if request.param == "refund":
        new_mails(acme, mails)
        acme.order_action(order_id, "refund", {"amount": 100})
    return Order.objects.get(id=order_id), request.param


@pytest.mark.sample("refund")
def test_an_action_on_the_order_does_not_wait(acme, due, monkeypatch):
    order, kind = due

    with paused_after_building(monkeypatch):
        assert acme.order_action(order.id, "ship").status == 200

    assert Mail.objects.filter(checkout=order.checkout_id, kind=kind, status="sent").count() == 1


@pytest.mark.extended("refund")
@pytest.mark.parametrize("due", ["receipt", "refund"], indirect=True)
def test_an_erasure_meanwhile_prevents_the_email(acme, mails, due, monkeypatch):
    email = "erased.meanwhile@example.com"
    Order.objects.filter(id=due[0].id).update(buyer={"email": email})
    mails.received.clear()

    with paused_after_building(monkeypatch):
        erase(acme.id, "--email", email, "--yes", "--force")

    assert mails.received == []
    assert places(everything(), [email]) == set()


@pytest.mark.parametrize("due", ["receipt", "refund"], indirect=True)
def test_two_deliveries_of_an_event_write_one_email(acme, due, monkeypatch):
    order, kind = due
    event = OutboxEvent.objects.get(topic="mail.due", merchant=acme.id, payload__kind=kind)
    event.attempts = 1

    with paused_after_building(monkeypatch, lambda: automatic.write_due_mail(event)):
        automatic._write_single(event)

    assert Mail.objects.filter(checkout=order.checkout_id, kind=kind).count() == 1
