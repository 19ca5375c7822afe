"""Discount codes with a limited number of uses are held like stock."""

from functools import partial

import pytest

from tests.orders.checkouts.test_store_checkouts import DECLINED, pay_late
from tests.support.database.threads import at_once
from tests.support.providers.modes import go_live
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_product, change_cart, create_cart, open_cart

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def mug(acme):
    return add_product(acme, stock=None)


def add_code(shop, code="ONCE", **fields):
    body = {"code": code, "percent_off": "50", "max_uses": 1, **fields}
    response = shop.call("POST", f"/merchants/{shop.id}/discount-codes", body, role="merchant")
    assert response.status == 201, response.content
    return response.headers["Location"]


def times_used(shop, location):
    return shop.get(location, role="merchant").json()["times_used"]


def cart(shop, code="once", **fields):
    return open_cart(shop, discount_codes=[code], **fields)


def test_the_second_open_checkout_must_accept_the_full_price(acme, stripe):
    code = add_code(acme)
    first, second, key = cart(acme), cart(acme), new_key()

    assert acme.complete(first, new_key()).json()["amount_total"] == 1500
    rejected = acme.complete(second, key).json()
    repriced = change_cart(acme, second).json()

    assert (rejected["code"], rejected["amount_total"]) == ("amount_changed", 3000)
    assert [(m["type"], m["code"]) for m in repriced["messages"]] == [
        ("warning", "discount_code_invalid"),
        ("warning", "repeated_purchase"),
    ]
    assert acme.complete(second, key).json()["amount_total"] == 3000
    assert (times_used(acme, code), stripe.summary(acme.account).charges) == (1, 2)


@pytest.mark.parametrize("percent_off", ["50", "100"])
def test_concurrent_buyers_never_exceed_the_limit(acme, percent_off):
    code = add_code(acme, max_uses=3, percent_off=percent_off)
    checkouts = [cart(acme) for _ in range(8)]

    responses = at_once(*(partial(acme.complete, id_, new_key()) for id_ in checkouts))

    assert sorted(response.status for response in responses) == [200] * 3 + [409] * 5
    assert times_used(acme, code) == 3


def test_a_decline_frees_the_use(acme):
    code = add_code(acme)

    assert acme.complete(cart(acme), new_key(), DECLINED).status == 402

    assert times_used(acme, code) == 0


def test_a_payment_in_progress_holds_the_use(acme):
    add_code(acme)

    queued = acme.complete(cart(acme), new_key(), headers={"Prefer": "respond-async"})

    assert queued.status == 202
    assert create_cart(acme, discount_codes=["ONCE"]).json()["discounts"] == []


@pytest.mark.sample("actions0-1")
@pytest.mark.parametrize(
    ("actions", "uses"), [([], 1), (["void"], 0), (["capture"], 1), (["capture", "refund"], 0)]
)
def test_a_void_or_full_refund_returns_an_unshipped_orders_use(acme, actions, uses):
    code = add_code(acme)
    checkout = cart(acme, role="merchant", capture="manual")
    order_id = acme.complete(checkout, new_key()).json()["order_id"]

    for action in actions:
        assert acme.order_action(order_id, action).status == 200

    assert times_used(acme, code) == uses


@pytest.mark.fast
def test_a_late_charge_counts(acme, stripe):
    code = add_code(acme)

    pay_late(acme, stripe, cart(acme), new_key(), lambda: None)

    assert times_used(acme, code) == 1


def test_going_live_returns_the_uses_of_test_orders(acme):
    code = add_code(acme)
    acme.complete(cart(acme), new_key())

    go_live(acme)

    assert times_used(acme, code) == 0
    assert create_cart(acme, discount_codes=["ONCE"]).json()["amount_total"] == 1500


@pytest.mark.fast
def test_a_limit_that_is_added_later_counts_earlier_uses_of_the_renamed_code(acme):
    code = add_code(acme, max_uses=None)
    acme.complete(cart(acme), new_key())

    acme.call("POST", code, {"code": "NEW", "max_uses": 1}, role="merchant")

    assert create_cart(acme, discount_codes=["NEW"]).json()["amount_total"] == 3000


@pytest.mark.fast
def test_a_used_up_code_does_not_block_the_next_one(acme):
    add_code(acme, combinable=False)
    add_code(acme, "TEN", percent_off="10")
    acme.complete(cart(acme), new_key())

    checkout = create_cart(acme, discount_codes=["ONCE", "TEN"]).json()

    assert checkout["discounts"] == [{"code": "TEN", "amount": 300}]
    assert acme.complete(checkout["id"], new_key()).json()["amount_total"] == 2700
