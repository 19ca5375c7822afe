"""One run reopens a shop whose providers cannot all be read yet, and a worker finishes the rest."""

from datetime import timedelta
from importlib import import_module

import pytest
from django.db import connection
from django.utils import timezone

from orders.handlers.base import ProviderUnreadable
from orders.handlers.braintree.handler import BraintreeHandler
from orders.handlers.paypal.handler import PayPalHandler
from orders.models import CheckoutSession, Mandate, Merchant, UnreadPeriod
from orders.tasks import finish_restore
from tests.orders.recovery.steps import holds, manager_of, new_mails, page_of, text_of
from tests.orders.revocations.conftest import Backup
from tests.support.buyers.buyer import Tab
from tests.support.database.restores import after_restore
from tests.support.shops.shop import new_key, open_shop
from tests.support.spending.mandates import change_mandate, new_mandate

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("stripe")]


@pytest.fixture
def shop():
    return open_shop("acme", handlers=("stripe", "braintree", "paypal"))


@pytest.fixture
def outage(monkeypatch):
    """Braintree is down, and PayPal's list lags. Calling the result ends both."""

    def fail(*_):
        raise ProviderUnreadable("It did not respond.")

    def end():
        for handler in (BraintreeHandler, PayPalHandler):
            monkeypatch.setattr(handler, "listed_until", lambda _, now: now)
        UnreadPeriod.objects.exclude(expected_at=None).update(expected_at=timezone.now())

    monkeypatch.setattr(BraintreeHandler, "listed_until", fail)
    return end


def pay(shop, cart, handler):
    return shop.complete(cart, new_key(), shop.token(handler=handler), handler=handler)


def test_readable_providers_return_at_once_and_a_worker_finishes(shop, outage):
    manager, before, backup = manager_of(shop), new_mails(), Backup()
    at_stripe, at_braintree = shop.buy(), shop.buy(handler="braintree")
    backup.load()

    output, error = after_restore()

    assert [order["order_id"] for order in shop.orders()] == [at_stripe]
    assert error.startswith(f"still paused: {shop.id}:")
    assert f"{shop.id}:braintree is paused. Braintree's lists cannot be read yet" in output
    expected_at = UnreadPeriod.objects.get(handler="paypal").expected_at
    assert timedelta(hours=2) < expected_at - timezone.now() < timedelta(hours=4)
    assert f"Sarvex expects to read it at {expected_at:%F %H:%M} UTC" in output
    assert output.index("Summary:") < output.index("Redo these changes")
    [mail] = [mail for mail in new_mails(before) if mail.recipient == "mia@example.com"]
    for text in (mail.text, text_of(manager, page_of(shop))):
        assert "Braintree has not been read yet" in text
        assert "PayPal has not been read yet" in text
    assert "Not counting Braintree and PayPal: 1 recovered order" in mail.text
    assert shop.buy()
    assert pay(shop, shop.checkout(), "braintree").status == 503

    outage()
    finish_restore()

    assert "recovered" in holds(shop, at_braintree)
    assert Merchant.objects.get(id=shop.id).closed_at is None
    assert shop.buy(handler="braintree")
    assert "has not been read" not in new_mails(before)[-1].text


@pytest.mark.sample("True")
@pytest.mark.parametrize("is_cart_lost", [True, False])
def test_a_cart_that_may_be_paid_is_refused_at_every_provider(shop, outage, is_cart_lost):
    cart = None if is_cart_lost else shop.checkout()
    backup, cart = Backup(), cart or shop.checkout()
    assert pay(shop, cart, "braintree").status == 200
    backup.load()
    after_restore()

    responses = [pay(shop, cart, "stripe"), pay(shop, cart, "braintree")]
    responses += [shop.get(f"/checkout/{cart}"), shop.call("POST", f"/checkout/{cart}/cancel")]

    for response in responses:
        assert response.status == 503
        assert "may have been paid. Do not pay again" in response.json()["detail"]
    assert "Pay $" not in Tab(shop, cart).text
    outage()
    finish_restore()
    assert pay(shop, cart, "stripe").json()["code"] == "checkout_already_completed"
    assert shop.provider("stripe").payments() == []


@pytest.mark.extended
def test_an_order_stays_held_until_its_provider_is_read(shop, outage):
    manager = manager_of(shop)
    free, refunded = shop.buy(), shop.buy(handler="braintree", buyer={"email": "a@example.com"})
    backup = Backup()
    shop.order_action(refunded, "refund")
    backup.load()
    after_restore()
    manager.do(page_of(shop))

    assert (holds(shop, free), holds(shop, refunded)) == ([], ["restoring", "restored"])
    assert shop.ship_anyway(refunded).status == shop.order_action(refunded, "refund").status == 503
    assert shop.order_action(free, "ship").status == 200
    outage()
    finish_restore()
    assert shop.order(refunded)["status"] != "confirmed"


@pytest.mark.extended
def test_a_queued_charge_waits_for_its_provider_and_is_never_sent(shop, outage):
    cart, token = shop.checkout(), shop.token(handler="braintree")
    queued = {"handler": "braintree", "headers": {"Prefer": "respond-async"}}
    assert shop.complete(cart, new_key(), token, **queued).status == 202
    Backup().load()
    after_restore()
    new_mails()
    assert [operation["status"] for operation in shop.operations()] == ["accepted"]

    outage()
    finish_restore()
    new_mails()

    assert shop.provider("braintree").requests(kind="charge") == []
    assert shop.operations()[0]["status"] in ("indeterminate", "failed")


@pytest.mark.extended
def test_giving_up_resumes_the_provider(shop, outage):
    Backup().load()

    _, error = after_restore(f"--give-up={shop.id}:braintree", f"--skip={shop.id}:paypal")

    assert error == ""
    assert shop.buy(handler="braintree")
    assert [period.handler for period in UnreadPeriod.objects.all()] == ["paypal"]


@pytest.mark.extended
def test_giving_up_sends_no_queued_charge(shop, outage):
    cart, token = shop.checkout(), shop.token(handler="braintree")
    queued = {"handler": "braintree", "headers": {"Prefer": "respond-async"}}
    assert shop.complete(cart, new_key(), token, **queued).status == 202
    Backup().load()

    after_restore(f"--give-up={shop.id}:braintree")
    new_mails()

    assert shop.provider("braintree").requests(kind="charge") == []


def test_an_expired_cart_that_may_be_paid_gets_no_advice_to_start_again(shop, outage):
    cart, backup = shop.checkout(), Backup()
    pay(shop, cart, "braintree")
    backup.load()
    after_restore()

    CheckoutSession.objects.update(expires_at=timezone.now())

    response = pay(shop, cart, "stripe")

    assert (response.status, "Do not pay again" in response.json()["detail"]) == (503, True)


def test_an_order_captured_in_the_lost_period_is_checked_once_it_shows(shop, outage):
    manager, order_id = manager_of(shop), shop.buy(handler="braintree", capture="manual")
    backup = Backup()
    assert shop.order_action(order_id, "capture").status == 200
    assert shop.order_action(order_id, "ship").status == 200
    backup.load()
    after_restore()
    manager.do(page_of(shop))  # it is shown as not captured, and cannot be ticked

    outage()
    finish_restore()

    assert shop.order(order_id)["amount_captured"]
    assert shop.order_action(order_id, "ship").status == 409
    assert f'value="{order_id}"' in manager.see(page_of(shop))


@pytest.mark.sample("True")
@pytest.mark.parametrize("is_suspended_meanwhile", [False, True])
def test_a_kept_mandate_waits_for_the_provider(shop, outage, is_suspended_meanwhile):
    mandate = new_mandate(shop)
    Backup().load()
    after_restore("--keep-mandates")
    assert Mandate.objects.get().status == "suspended"
    if is_suspended_meanwhile:
        assert change_mandate(shop, mandate, "suspend").status == 200

    outage()
    finish_restore()

    assert Mandate.objects.get().status == ("suspended" if is_suspended_meanwhile else "active")


def test_the_upgrade_pauses_a_provider_that_was_skipped(shop, outage):
    now = timezone.now() - timedelta(hours=1)
    UnreadPeriod.objects.create(merchant_id=shop.id, handler="braintree", since=now, closed_at=now)

    with connection.cursor() as cursor:
        cursor.execute(import_module("orders.migrations.0249_pause_skipped_providers").PAUSE)

    assert (pay(shop, shop.checkout(), "braintree").status, bool(shop.buy())) == (503, True)
    outage()
    finish_restore()
    assert shop.buy(handler="braintree")
