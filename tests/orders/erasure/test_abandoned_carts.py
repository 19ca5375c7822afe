"""`prune` deletes guests' abandoned carts and expired sessions, and never a payment's cart."""

from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import pytest
from django.contrib.sessions.models import Session
from django.db import IntegrityError, connection, transaction
from django.utils import timezone

from orders.core import locks
from orders.models import CheckoutSession, Merchant, NameWord, Operation, UnreadPeriod
from orders.search.index_orders import index_orders
from tests.orders.models.orphan_charges import an_orphan_charge
from tests.orders.platforms.commands import run
from tests.protocols.guests import Chat, open_to_guests, tab_of
from tests.protocols.models import code_of
from tests.support.buyers.budgets import Assistant, pay_at_stripe, stocked
from tests.support.buyers.buyer import ADDRESS
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import new_key
from tests.support.shops.stores import items

pytestmark = pytest.mark.slow


@pytest.fixture
def guest(acme):
    open_to_guests(stocked(acme))
    return Chat(acme)


def new_cart(guest, name="Ada"):
    buyer = {"name": name, "email": "ada@example.com"}
    return guest.call(
        "create_checkout", line_items=items(MUG=1), shipping_address=ADDRESS, buyer=buyer
    )


def expired(cart, days=31):
    rows = CheckoutSession.objects.filter(id=cart["id"].partition("_secret_")[0])
    then = timezone.now() - timedelta(days=days)
    assert rows.update(created_at=then, expires_at=then)
    return rows


def test_deletes_abandoned_carts_with_the_buyers_name(acme, guest, monkeypatch):
    cart, cancelled = new_cart(guest, "Quillonbrek"), new_cart(guest)
    guest.call("update_checkout", checkout_id=cart["id"], line_items=items(MUG=2))
    guest.call("cancel_checkout", checkout_id=cancelled["id"])
    tab = tab_of(acme, cart)
    rows = expired(cart) | expired(cancelled)
    index_orders(time_limit=timedelta(seconds=TEST_TIMEOUT))
    name = NameWord.objects.filter(word="quillonbrek")
    assert name.exists()
    size = CheckoutSession.objects.count() - 1
    monkeypatch.setattr("orders.erasure.abandoned_carts.BATCH_SIZE", size)

    run("prune")

    assert (rows.exists(), name.exists()) == (False, False)
    assert code_of(guest.call("get_checkout", checkout_id=cart["id"])) == "not_found"
    link = tab.client.get(tab.url)["Location"]
    assert tab.client.get(link).status_code == 410  # its id is recent, as after a restore
    later = timezone.now() + timedelta(days=31)
    monkeypatch.setattr(timezone, "now", lambda: later)
    assert tab.client.get(link).status_code == 404


def test_keeps_recent_carts_and_those_of_accounts_and_api_keys(acme, guest):
    joined = new_cart(guest)
    Assistant.of(acme).call("get_checkout", checkout_id=joined["id"])
    others = [expired(joined), expired({"id": acme.checkout()})]
    recent = expired(new_cart(guest), days=29)

    run("prune", "--legacy-guest-carts")

    assert recent.exists()
    for rows in others:
        with pytest.raises(IntegrityError, match="checkouts_move_forward_only"):
            rows.delete()


def test_deletes_the_carts_of_a_release_only_on_request(guest):
    cart = new_cart(guest)
    rows = expired(cart, days=-1)
    pricing = rows.get().pricing
    pricing.pop("is_prunable", None)
    rows.update(pricing=pricing)
    guest.call("update_checkout", checkout_id=cart["id"], line_items=items(MUG=2))
    expired(cart)

    run("prune")
    assert rows.exists()
    run("prune", "--legacy-guest-carts")
    assert not rows.exists()


@pytest.mark.sample("decline")
@pytest.mark.parametrize("outcome", ["succeed", pytest.param("decline", marks=pytest.mark.fast)])
def test_keeps_a_cart_with_a_payment_attempt(acme, guest, outcome):
    cart = new_cart(guest)
    pay_at_stripe(tab_of(acme, cart), outcome)
    rows = expired(cart)

    run("prune", "--legacy-guest-carts")

    assert Operation.objects.filter(checkout=rows.get()).exists()


def test_keeps_a_cart_whose_payment_a_restore_may_have_lost(acme, guest):
    rows, merchant = expired(new_cart(guest)), Merchant.objects.filter(id=acme.id)
    merchant.update(restored_since=timezone.now())
    run("prune")
    merchant.update(restored_since=None)
    orphan = an_orphan_charge(merchant=merchant.get(), checkout_session_id=rows.get().id)

    run("prune")

    orphan.delete()
    assert rows.exists()


def test_keeps_a_cart_until_a_skipped_provider_is_read(acme, guest):
    earlier, later = expired(new_cart(guest), days=40), expired(new_cart(guest))
    then = timezone.now() - timedelta(days=39)
    period = UnreadPeriod.objects.create(
        merchant_id=acme.id, handler="stripe", since=then - timedelta(days=1), closed_at=then
    )

    run("prune")

    period.delete()
    assert (earlier.exists(), later.exists()) == (True, False)


def test_skips_a_cart_that_a_payment_has_locked(acme, guest):
    rows = expired(new_cart(guest))

    def prune():
        try:
            run("prune")
        finally:
            connection.close()

    with ThreadPoolExecutor() as threads, transaction.atomic():
        locks.checkout_to_pay(merchant_id=acme.id, checkout_id=rows.get().id)
        threads.submit(prune).result(TEST_TIMEOUT)

    assert rows.exists()
    run("prune")
    assert not rows.exists()


def test_deletes_expired_sessions():
    keys = {hours: new_key()[:40] for hours in (-1, 1)}
    for hours, key in keys.items():
        Session.objects.create(pk=key, expire_date=timezone.now() + timedelta(hours=hours))

    run("prune")

    [kept] = Session.objects.filter(pk__in=keys.values())
    assert kept.pk == keys[1]
    kept.delete()
