"""Short order numbers."""

import pytest
from django.utils import timezone

from orders.core.order_serials import next_serial
from orders.core.restore_pause import close_merchants
from tests.support.database.threads import at_once
from tests.support.shops.shop import new_key

pytestmark = pytest.mark.slow


def test_each_merchant_counts_from_1001(acme, rival):
    numbers = [shop.order(shop.bought())["number"] for shop in (acme, rival, acme)]

    assert numbers == ["1001", "1001", "1002"]


def test_retries_take_no_number_and_simultaneous_purchases_differ(acme):
    responses = acme.complete_at_once(acme.checkout(), [new_key()] * 5)
    others = at_once(*[acme.bought] * 4)

    assert {response.json()["number"] for response in responses} == {"1001"}
    assert {acme.order(id_)["number"] for id_ in others} == {"1002", "1003", "1004", "1005"}


def test_the_merchants_own_number_wins(acme):
    assert acme.order(acme.bought(metadata={"merchant_order_id": "WC-7"}))["number"] == "WC-7"


@pytest.mark.usefixtures("alone")
def test_a_restore_skips_the_numbers_that_may_have_been_given_out(acme):
    acme.bought()
    now = timezone.now()

    close_merchants(now, actor="system:test", now=now)

    assert next_serial(acme.id) > 2000
