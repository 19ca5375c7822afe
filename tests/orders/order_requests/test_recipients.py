"""An assistant cannot give a parcel to another person without the buyer."""

import pytest

from orders.core.buyers.address_books import read_book
from tests.orders.order_requests.test_addresses import buyer_decides, paid_order
from tests.protocols.models import StrictModel
from tests.support.buyers.address_books import upgrade_books
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.buyers.buyer import ADDRESS as HOME
from tests.support.buyers.order_requests import OFFICE, ask_for_address, decide
from tests.support.shops.vat_shop import ADDRESS, buy_items

pytestmark = pytest.mark.slow


def ask_for_neighbour(assistant):
    order_id, address = paid_order(assistant, 1, HOME), HOME | {"name": "Max Other"}
    result = assistant.call("request_address_change", order_id=order_id, shipping_address=address)
    return result["request"]


@pytest.mark.parametrize(
    ("change", "status"), [({"name": "Max Other"}, 409), ({"phone": "+442079460000"}, 200)]
)
def test_another_recipient_needs_the_buyer_and_a_phone_number_does_not(acme, change, status):
    request = ask_for_address(acme, buy_items(acme), **ADDRESS | change).json()

    assert decide(acme, request, "accept").status == status


@pytest.mark.extended
def test_an_approved_address_is_not_approved_for_another_recipient(acme):
    assert ask_for_neighbour(Assistant.of(stocked(acme)))["waiting_for"] == "buyer"


@pytest.mark.sample("True")
@pytest.mark.parametrize("is_upgraded", [False, True])
def test_another_recipient_of_one_order_does_not_get_later_ones(acme, is_upgraded):
    assistant = Assistant.of(stocked(acme))
    request = ask_for_neighbour(assistant)
    if is_upgraded:
        upgrade_books(acme)
    saved = read_book(assistant.connection.buyer_id).entries
    buyer_decides(request)

    assert decide(acme, request, "accept").status == 200

    assert acme.order(request["order_id"])["shipping_address"]["name"] == "Max Other"
    assert read_book(assistant.connection.buyer_id).entries == saved


def test_an_assistant_with_a_merchants_key_needs_the_buyer_too(acme):
    model, order_id = StrictModel(acme, token=acme.keys["merchant"]), buy_items(acme)

    result = model.call("request_address_change", order_id=order_id, shipping_address=OFFICE)

    assert result["request"]["waiting_for"] == "buyer"
