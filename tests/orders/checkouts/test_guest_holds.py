"""Limits on the stock that guests can hold with unfinished 3-D Secure challenges."""

from functools import partial

import pytest
from django.conf import settings

from orders.models import DiscountCode
from tests.protocols.guests import Chat, open_to_guests, tab_of
from tests.support.buyers.buyer import ADDRESS, add_public_keys
from tests.support.buyers.buyer_accounts import a_buyer, sign_in
from tests.support.database.threads import at_once
from tests.support.shops.stores import add_product, items, stock_of

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def guests(acme):
    add_public_keys(acme)
    open_to_guests(acme)


def payment(shop, quantity, card="challenge", *, ip="192.0.2.1", **fields):
    fields |= {"line_items": items(MUG=quantity), "shipping_address": ADDRESS}
    tab = tab_of(shop, Chat(shop).call("create_checkout", **fields))
    tab.client.defaults["REMOTE_ADDR"] = ip
    return partial(tab.pay, tab.card(card))


def error_of(*args, **fields):
    return payment(*args, **fields)()["error"]


@pytest.mark.fast
def test_one_guest_cannot_hold_everything(acme):
    add_product(acme, stock=499)

    assert "at most 124 of The mug" in error_of(acme, 499)
    assert (stock_of(acme), acme.operations()) == ((499, 0), [])


def test_one_guests_carts_count_together_and_block_no_other_guest(acme):
    add_product(acme, stock=499)
    assert not error_of(acme, 124, ip="2001:db8::1")

    assert "Finish or cancel" in error_of(acme, 1, ip="2001:db8::2")
    assert not error_of(acme, 10, "succeed")


def test_concurrent_guests_hold_at_most_half(acme):
    add_product(acme, stock=60)

    results = at_once(*[payment(acme, 10, ip=f"192.0.2.{host}") for host in range(6)])

    assert stock_of(acme) == (60, 30)
    assert sum("Try again later" in result["error"] for result in results) == 3


@pytest.mark.sample("6-2-2")
@pytest.mark.parametrize(("stock", "first", "second"), [(20, 10, 1), (6, 2, 2), (40, 12, 10)])
def test_a_pending_challenge_does_not_block_other_guests_at_low_stock(acme, stock, first, second):
    add_product(acme, stock=stock)

    assert (error_of(acme, first), error_of(acme, second, ip="192.0.2.2")) == ("", "")


@pytest.mark.extended
def test_ordinary_guests_buy_up_to_the_last_unit(acme):
    add_product(acme, stock=21)

    assert not any([error_of(acme, 10, "succeed"), error_of(acme, 10, "succeed")])
    assert (error_of(acme, 1), stock_of(acme)) == ("", (1, 1))


@pytest.mark.parametrize(("stock", "limit"), [(None, 10), (499, 0)])
def test_needs_tracked_stock_and_can_be_turned_off(acme, monkeypatch, stock, limit):
    monkeypatch.setattr(settings, "SARVEX_GUEST_HOLD_LIMIT", limit)
    add_product(acme, stock=stock)

    assert not error_of(acme, 499)


def test_guests_hold_at_most_half_of_a_codes_uses(acme):
    add_product(acme, stock=None)
    DiscountCode.objects.create(merchant_id=acme.id, code="TEN", percent_off=10, max_uses=2)
    assert not error_of(acme, 1, discount_codes=["TEN"])

    assert "the code TEN" in error_of(acme, 1, ip="192.0.2.2", discount_codes=["TEN"])


@pytest.mark.extended
def test_a_guest_who_signs_in_is_not_limited_or_counted(acme, monkeypatch):
    monkeypatch.setattr(settings, "SENDS_MAIL", True)
    add_product(acme, stock=499)
    cart = Chat(acme).call("create_checkout", line_items=items(MUG=400), shipping_address=ADDRESS)
    tab = tab_of(acme, cart)
    sign_in(tab.client, a_buyer(acme))
    tab.go(cart["buyer_url"])

    assert not tab.pay(tab.card("challenge"))["error"]
    assert (error_of(acme, 10), stock_of(acme)) == ("", (499, 410))
