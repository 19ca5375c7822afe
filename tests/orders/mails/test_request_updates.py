"""The emails about an approved return and a requested address."""

import re

import pytest
from django.test import Client

from orders.models import Merchant, Order
from tests.orders.mails.test_buyer_updates import new_mails
from tests.orders.order_requests.test_addresses import paid_order
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.buyers.buyer import ADDRESS, EMAIL
from tests.support.buyers.order_requests import ask_for_address, decide, requested, shipped_items
from tests.support.shops.vat_shop import buy_items, units

pytestmark = pytest.mark.slow


@pytest.mark.extended
def test_buyer_is_notified_of_a_returns_approval_and_arrival(acme, mails):
    request = requested(acme, shipped_items(acme), 2)
    new_mails(acme, mails)

    decide(acme, request, "approve", message="Send it to Unit 4.")
    [approval] = new_mails(acme, mails)
    decide(acme, request, "accept", line_items=units(1))

    assert all(text in approval for text in ("was approved", "once they have arrived", "Unit 4"))
    assert "Ship to" not in approval  # it would read as the return address
    assert sum("accepted only for 1 ×" in mail for mail in new_mails(acme, mails)) == 1


def test_a_guest_confirms_an_address_by_email_even_if_updates_are_off(acme, mails):
    Merchant.objects.filter(id=acme.id).update(sends_updates=False)
    order_id = buy_items(acme)
    new_mails(acme, mails)
    request = ask_for_address(acme, order_id).json()
    [mail] = new_mails(acme, mails)
    assert ("Current address:" in mail, "Ship to" in mail) == (True, False)

    Client().post(re.search(r"/buyer/address/\w+", mail)[0], {"action": "confirm"})

    assert decide(acme, request, "accept").status == 200


@pytest.mark.extended
def test_the_link_goes_to_the_account_and_not_to_the_orders_email(acme, mails):
    assistant = Assistant.of(stocked(acme))
    order_id = paid_order(assistant, 1, ADDRESS)
    Order.objects.filter(id=order_id).update(buyer={"email": "inbox@assistant.example"})
    new_mails(acme, mails)

    address = ADDRESS | {"line1": "9 Pier Street"}
    assistant.call("request_address_change", order_id=order_id, shipping_address=address)

    [mail] = new_mails(acme, mails, to=EMAIL)
    assert ("/buyer/address/" in mail, len(mails.received)) == (True, 1)
