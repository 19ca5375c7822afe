"""The migrations for requests, holds and tax classes are reversible once they have been used."""

import pytest
from django.core.management import call_command
from django.db import connection

from orders.models import TaxRate
from sarvex.dev.quick_migrations import quick_migrations
from tests.support.buyers.order_requests import ask_for_address, current, decide, requested
from tests.support.shops.german_shop import buy, open_roastery
from tests.support.shops.vat_shop import units


@pytest.mark.extended
@pytest.mark.usefixtures("alone", "stripe")
def test_one_request_and_the_standard_rate_survive_migrating_back_and_forth(acme):
    order_id = buy(open_roastery(acme)).id
    acme.order_action(order_id, "ship", {"line_items": units(2)})
    approved = decide(acme, requested(acme, order_id, 1), "approve").json()
    address = ask_for_address(acme, order_id, country="DE", postal_code="10115").json()
    requests = [approved, address, requested(acme, order_id)]
    order = acme.order(order_id)

    with quick_migrations():
        call_command("migrate", "orders", "0159", verbosity=0)
        call_command("migrate", verbosity=0)
    connection.close()

    statuses = [current(acme, request)["status"] for request in requests]
    assert statuses == ["declined", "declined", "pending"]
    assert [rate.percentage for rate in TaxRate.objects.filter(merchant=acme.id)] == [19]
    assert acme.order(order_id) == order | {"shipping_holds": order["shipping_holds"][:1]}
