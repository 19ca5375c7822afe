"""An order that is cancelled before the buyer gets anything returns its use of a code."""

import pytest

from tests.orders.checkouts.test_code_uses import add_code, cart, times_used
from tests.support.buyers.order_requests import decide, requested
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_download, add_product, items, new_buyer
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import ADDRESS, BUYER, units

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def products(acme):
    add_product(acme)
    add_download(acme)


def buy(shop, **fields):
    checkout_id = cart(shop, buyer=new_buyer(**BUYER), shipping_address=ADDRESS, **fields)
    return shop.complete(checkout_id, new_key()).json()["order_id"]


@pytest.mark.fast
def test_a_full_refund_lets_one_more_order_use_the_code(acme):
    add_code(acme)

    assert acme.order_action(buy(acme), "refund").status == 200

    assert [acme.order(buy(acme))["amount_total"] for _ in range(2)] == [1500, 3000]


@pytest.mark.parametrize("percent_off", ["50", "100"])
def test_an_accepted_cancellation_returns_the_use(acme, percent_off):
    code = add_code(acme, percent_off=percent_off)

    assert decide(acme, requested(acme, buy(acme)), "accept").status == 200

    assert times_used(acme, code) == 0


@pytest.mark.extended
def test_the_cancel_form_returns_the_use(acme):
    code = add_code(acme)

    member_of(acme, "manager").do(f"/orders/{buy(acme)}/cancel-order")

    assert times_used(acme, code) == 0


@pytest.mark.extended
def test_a_dashboard_refund_returns_only_its_own_use(acme, stripe):
    code = add_code(acme, max_uses=2)
    order_id, _ = buy(acme), buy(acme)

    acme.refund_in_dashboard(stripe, order_id, 1500)
    for _ in range(2):
        acme.post_events(stripe)
        acme.apply_due_events()

    assert times_used(acme, code) == 1


def test_the_refund_of_the_last_unit_returns_the_use(acme):
    code, order_id = add_code(acme), buy(acme)

    for uses in (1, 0):
        assert acme.refund_again(order_id, {"line_items": units(1)}).status == 200
        assert times_used(acme, code) == uses


@pytest.mark.parametrize("shipped", [1, 2])
def test_a_parcel_keeps_the_use(acme, shipped):
    code, order_id = add_code(acme), buy(acme)

    assert acme.order_action(order_id, "ship", {"line_items": units(shipped)}).status == 200
    assert acme.order_action(order_id, "refund").status == 200

    assert times_used(acme, code) == 1


def test_a_download_keeps_the_use(acme):
    code = add_code(acme)

    assert acme.order_action(buy(acme, line_items=items(MUG=1, EBOOK=1)), "refund").status == 200

    assert times_used(acme, code) == 1
