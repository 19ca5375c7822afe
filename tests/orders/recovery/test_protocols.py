"""In every protocol, a purchase that a restore has lost cannot be paid again."""

import pytest

from tests.orders.api.late_money import let_days_pass
from tests.orders.revocations.conftest import Backup
from tests.protocols.buyers import BUYERS, McpBuyer
from tests.protocols.mcp import result_of
from tests.support.buyers.budgets import stocked
from tests.support.shops.shop import new_key

pytestmark = pytest.mark.slow

CARD = "pm_card_visa"


def retry(buyer, cart, key):
    if isinstance(buyer, McpBuyer):  # its `complete` expects no error but a decline
        return result_of(buyer.send(cart, key, CARD))
    return buyer.complete(cart, key, CARD).document


@pytest.mark.sample("acp-False")
@pytest.mark.parametrize("is_cart_lost", [True, False])
@pytest.mark.parametrize("protocol", BUYERS)
def test_a_retry_names_the_recovered_order(acme, stripe, protocol, is_cart_lost):
    buyer = BUYERS[protocol](stocked(acme))
    cart = None if is_cart_lost else buyer.open()
    backup, cart, key = Backup(), cart or buyer.open(), new_key()
    order_id = buyer.complete(cart, key, CARD).order_id
    backup.recover()
    let_days_pass(acme, stripe, 3)

    assert order_id in str(retry(buyer, cart, key))
    assert order_id in str(retry(buyer, cart, new_key()))
    assert [order["order_id"] for order in acme.orders()] == [order_id]
    assert stripe.summary(acme.account).charges == 1
