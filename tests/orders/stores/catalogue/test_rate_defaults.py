"""A new entry gets the same defaults from the API as from its form."""

from importlib import import_module

import pytest
from django.apps import apps
from django.db import transaction
from django.utils import timezone

from audit.record import record
from orders.core.audit_entries import change_entry
from orders.models import Merchant, TaxRate
from tests.orders.pages.store.rows import BASE, submit
from tests.support.shops.german_shop import add, add_rate, buy
from tests.support.shops.shop import open_shop
from tests.support.shops.users import member_of


def in_euros(shop):
    Merchant.objects.filter(id=shop.id).update(currency="eur")
    return shop


def test_a_german_rate_is_included_in_prices_and_taxes_shipping(acme):
    add(in_euros(acme), "products", sku="BEANS", name="Beans", unit_amount=1190)
    add(acme, "products", sku="MUG", name="Mug", unit_amount=595)
    add(acme, "shipping-options", name="DHL", amount=595)
    add(acme, "tax-rates", country="DE", percentage="19")

    order = buy(acme)

    assert (order.amount_total, order.checkout.tax_amount) == (4165, 665)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("currency", "earlier", "fields", "included", "taxes_shipping"),
    [
        ("usd", None, {"country": "US"}, False, False),
        ("usd", None, {"country": "de"}, False, True),
        ("usd", True, {"country": "US"}, True, True),
        ("eur", False, {"country": "DE"}, False, True),
        ("eur", False, {"country": "US"}, False, False),
        ("eur", None, {"country": "DE", "applies_to_shipping": False}, True, False),
        ("eur", None, {"country": "DE", "included_in_prices": False}, False, True),
    ],
)
def test_follows_the_shops_rates(acme, currency, earlier, fields, included, taxes_shipping):
    Merchant.objects.filter(id=acme.id).update(currency=currency)
    if earlier is not None:
        add_rate(acme, "CA", "5", included_in_prices=earlier, applies_to_shipping=earlier)

    rate = add(acme, "tax-rates", percentage="10", **fields)

    assert (rate["included_in_prices"], rate["applies_to_shipping"]) == (included, taxes_shipping)


@pytest.mark.sample("discount-codes-typed3-sent3")
@pytest.mark.slow
@pytest.mark.parametrize(
    ("collection", "typed", "sent"),
    [
        ("tax-rates", {"country": "DE", "percentage": "19"}, {}),
        ("products", {"sku": "MUG", "name": "Mug", "unit_amount": "9"}, {"unit_amount": 900}),
        ("shipping-options", {"name": "DHL", "amount": "5"}, {"amount": 500}),
        ("discount-codes", {"code": "TEN", "percent_off": "10"}, {}),
    ],
)
def test_each_form_creates_the_same_entry_as_the_api(acme, collection, typed, sent):
    other = in_euros(open_shop("rival"))
    submit(member_of(other, "manager"), f"{BASE}/{collection}/new", **typed)
    path = f"/merchants/{other.id}/{collection}"
    if collection == "products":
        from_form = other.call("GET", f"{path}/MUG", role="merchant").json()
    else:
        (from_form,) = other.call("GET", path, role="merchant").json()["data"]

    from_api = add(in_euros(acme), collection, **typed | sent)

    assert from_api | {"id": ""} == from_form | {"id": ""}


@pytest.mark.slow
def test_the_upgrade_taxes_shipping_in_europe_unless_the_merchant_chose_not_to(acme):
    @transaction.atomic
    def stored(country, audited=None, **fields):
        rate = TaxRate.objects.create(merchant_id=acme.id, country=country, percentage=9, **fields)
        if audited:
            action, after = audited
            facts, now = {"id": rate.id, "after": after}, timezone.now()
            record([change_entry(action, actor="ann", now=now, facts=facts, merchant_id=acme.id)])

    stored("DE", ("create_tax_rate", {"country": "DE"}))
    stored("DE", tax_class="reduced")
    stored("AT", ("create_tax_rate", {"applies_to_shipping": False}))
    stored("AT", tax_class="reduced")
    stored("NL", ("update_tax_rate", {"applies_to_shipping": False}))
    stored("FR", applies_to_shipping=True)
    stored("FR", tax_class="reduced")
    stored("US")

    import_module("orders.migrations.0231_safe_catalogues").tax_shipping(apps, None)

    rates = TaxRate.objects.filter(merchant=acme.id)
    assert {str(rate) for rate in rates if rate.applies_to_shipping} == {"DE", "DE (reduced)", "FR"}
    assert not rates.filter(included_in_prices=True)
