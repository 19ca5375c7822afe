"""`sarvex doctor` names only the upgrade steps that apply to the stored data."""

from __future__ import annotations

import re
from contextlib import suppress
from io import StringIO

import pytest
from django.core.management import CommandError, call_command

from orders.models import Merchant, ShippingOption, Store, TaxRate

ADDRESS = {"line1": "Calle Mayor 1", "city": "Madrid", "postal_code": "28013", "country": "ES"}


def steps_for(shop):
    output = StringIO()
    with suppress(CommandError):
        call_command("doctor", "--wait=0", stdout=output)
    assert re.search(r"(?m)^(ok|warning) +upgrade ", output.getvalue())
    return re.findall(rf"(?m)^warning +upgrade +{shop.id}: (.*)", output.getvalue())


def add_option(shop, name, **fields):
    ShippingOption.objects.create(merchant_id=shop.id, name=name, amount=0, **fields)


def add_rate(shop, percentage, country="ES", **fields):
    TaxRate.objects.create(merchant_id=shop.id, country=country, percentage=percentage, **fields)


def test_names_only_a_pickup_without_an_address(acme):
    add_option(acme, "Workshop", pickup=True)
    add_option(acme, "Market", pickup=True, address=ADDRESS)
    add_option(acme, "Courier")

    [step] = steps_for(acme)

    assert step.startswith("the pickup Workshop has no address")


@pytest.mark.parametrize("percentage", ["9.5", "10"])
def test_names_a_local_tax_until_it_has_its_state(acme, rival, percentage):
    add_rate(acme, percentage)
    add_rate(rival, percentage, state="CN")

    [step] = steps_for(acme)
    assert step.startswith(f"Spain's rate of {percentage}% ")

    add_rate(acme, percentage, state="CN")

    assert steps_for(acme) == []


def test_accepts_ordinary_rates(acme):
    add_rate(acme, 21)
    add_rate(acme, 4, tax_class="books")
    add_rate(acme, 19, country="DE")

    assert steps_for(acme) == []


def test_ignores_a_catalogue_that_a_store_has_replaced(acme):
    add_option(acme, "Workshop", pickup=True)
    add_rate(acme, 7)
    Merchant.objects.filter(id=acme.id).update(store=Store.objects.create(merchant_id=acme.id))

    assert steps_for(acme) == []
