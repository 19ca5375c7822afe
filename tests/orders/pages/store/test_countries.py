"""Countries are chosen from a list or typed by name, and a shop's first tax rate is its own."""

import re

import pytest

from orders.models import Merchant, ShippingOption
from orders.stores.feeds.seller import seller_of
from tests.orders.api.rest.test_catalogue import send
from tests.orders.pages.store.rows import BASE, form_of, submit

SHIPPING = f"{BASE}/shipping-options"


def countries(shop):
    return ShippingOption.objects.get(merchant=shop.id).countries


@pytest.mark.extended
def test_an_option_ships_to_ticked_and_typed_countries(acme, manager):
    typed = ["Deutschland, United Kingdom; se no", "AT"]
    assert re.search(r'"checkbox"[^>]* value="AT"[^>]*>\s*Austria', manager.see(f"{SHIPPING}/new"))

    submit(manager, f"{SHIPPING}/new", name="Post", amount="5", countries=typed)

    assert countries(acme) == ["AT", "DE", "GB", "NO", "SE"]


@pytest.mark.slow
def test_an_edit_shows_the_choice_and_keeps_an_unknown_name(acme, manager):
    options = ShippingOption.objects.filter(merchant=acme.id)
    option = options.create(merchant_id=acme.id, name="Post", amount=5, countries=["AT", "DE"])
    path = f"{SHIPPING}/{option.id}"
    page = manager.see(path)
    assert re.findall(r'value="(\w\w)"[^>]* checked', page) == ["AT", "DE"]

    refused = manager.send(path, form_of(page) | {"countries": ["<b>Narnia", "DE"]}).text
    assert "&#x27;&lt;b&gt;Narnia&#x27; is not a country" in refused
    assert 'value="&lt;b&gt;Narnia"' in refused
    options.update(countries=["FR"])
    manager.send(path, form_of(page) | {"countries": ["", "DE", "AT"], "name": "Mail"})
    assert countries(acme) == ["FR"]
    submit(manager, path, countries="")
    assert countries(acme) == []


def test_the_api_and_feeds_take_names_too(acme):
    option = {"name": "Post", "amount": 5, "countries": ["Österreich", "de"]}
    rate = {"country": "Deutschland", "percentage": "19"}
    merchant = Merchant.objects.get(id=acme.id)

    assert send(acme, "POST", "shipping-options", option).json()["countries"] == ["AT", "DE"]
    assert send(acme, "POST", "tax-rates", rate).json()["country"] == "DE"
    targets = seller_of(merchant, target_countries="United States, ca mx").target_countries
    assert targets == ["US", "CA", "MX"]


@pytest.mark.sample("details0-AT", "details3-DE", "details6-PL")
@pytest.mark.parametrize(
    ("details", "country"),
    [
        ({"tax_number": "ATU12345678", "time_zone": "Europe/Berlin"}, "AT"),
        ({"seller_address": "Laden\nWeg 1, 8000 Zürich, Schweiz\n", "tax_number": "1/2"}, "CH"),
        ({"seller_address": "1 Main St\nDover, DE", "time_zone": "America/New_York"}, "US"),
        ({"seller_address": "Weg 1\n53111 Bonn", "time_zone": "Europe/Berlin"}, "DE"),
        ({"tax_number": "HRB 12345", "time_zone": "Europe/Berlin"}, "DE"),
        ({"seller_address": "Via Roma 1\n10121 Torino, TO", "time_zone": "Europe/Rome"}, "IT"),
        ({"tax_number": "NIP 1234567890", "time_zone": "Europe/Warsaw"}, "PL"),
        ({"time_zone": "Asia/Kolkata"}, "IN"),
        ({}, "FR"),
    ],
)
def test_the_first_tax_rate_starts_with_the_shops_country(acme, manager, details, country):
    ShippingOption.objects.create(merchant_id=acme.id, name="Post", amount=5, countries=["FR"])
    Merchant.objects.filter(id=acme.id).update(**details)

    assert form_of(manager.see(f"{BASE}/tax-rates/new"))["country"] == country
