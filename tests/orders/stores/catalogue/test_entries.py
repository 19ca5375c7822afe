"""Create, change and delete catalogue entries."""

from decimal import Decimal

import pytest
from django.utils import timezone

from orders.errors import Invalid, NotFound
from orders.models import DiscountCode, Product, ShippingOption, TaxRate
from orders.stores.catalogue.entries import delete_entry, update_entry
from orders.stores.catalogue.search import search_products
from tests.orders.models.catalogue import VALID

pytestmark = pytest.mark.slow

AUDIT_ARGS = {"actor": "merchant:ann", "now": timezone.now()}
TEE = VALID[Product]


class TestCreate:
    def test_normalises_values(self, add):
        rate = add(TaxRate, country="us", state=" ny", percentage="8.875")

        assert (str(rate), rate.percentage) == ("US-NY", Decimal("8.875"))
        assert add(DiscountCode, code=" Ten ", amount_off=100).code == "TEN"
        assert add(ShippingOption, name="EU", amount=0, countries=["fr", "DE", "FR"]).countries == [
            "DE",
            "FR",
        ]

    @pytest.mark.parametrize(
        ("kind", "values", "field"),
        [
            (Product, {"sku": " "}, "sku"),
            (Product, {"sku": "A\nB"}, "sku"),
            (Product, {"name": "x" * 201}, "name"),
            (Product, {"description": "a\0"}, "description"),
            (Product, {"unit_amount": -1}, "unit_amount"),
            (Product, {"unit_amount": 10**12}, "unit_amount"),
            (Product, {"stock": -1}, "stock"),
            (Product, {"image_url": "javascript:alert(1)"}, "image_url"),
            (ShippingOption, {"countries": ["EU"]}, "countries"),
            (TaxRate, {"country": "XX"}, "country"),
            (TaxRate, {"state": "New York"}, "state"),
            (TaxRate, {"percentage": "8.87501"}, "percentage"),
            (TaxRate, {"percentage": "100.01"}, "percentage"),
            (DiscountCode, {"amount_off": 100}, "percent_off"),
            (DiscountCode, {"percent_off": None}, "percent_off"),
            (DiscountCode, {"percent_off": 0}, "percent_off"),
            (DiscountCode, {"percent_off": None, "amount_off": 0}, "amount_off"),
        ],
    )
    def test_names_an_invalid_field(self, add, merchant, kind, values, field):
        with pytest.raises(Invalid) as error:
            add(kind, **VALID[kind] | values)

        assert list(error.value.extra_fields["errors"]) == [field]
        assert not kind.objects.filter(merchant=merchant).exists()

    def test_requires_a_multiple_of_the_currencys_smallest_amount(self, add, merchant):
        merchant.currency = "isk"

        with pytest.raises(Invalid, match="multiple of 1 ISK"):
            add(Product, **TEE | {"unit_amount": 150})

    @pytest.mark.parametrize(
        ("kind", "changes"), [(Product, {}), (TaxRate, {}), (DiscountCode, {"code": "ten"})]
    )
    def test_rejects_a_duplicate(self, add, kind, changes):
        add(kind, **VALID[kind])

        with pytest.raises(Invalid, match="already"):
            add(kind, **VALID[kind] | changes)


class TestUpdate:
    def test_keeps_stock_that_a_purchase_deducted(self, add):
        product = add(Product, **TEE, stock=5)
        Product.objects.filter(id=product.id).update(stock=4)

        assert update_entry(product, changes={"unit_amount": 1600}, **AUDIT_ARGS).stock == 4
        product.refresh_from_db()
        assert (product.unit_amount, product.stock) == (1600, 4)

    def test_makes_the_new_name_searchable(self, add, merchant):
        product = update_entry(add(Product, **TEE), changes={"name": "Hoodie"}, **AUDIT_ARGS)

        assert list(search_products(merchant, "hood")) == [product]

    def test_cannot_change_a_sku(self, add):
        with pytest.raises(Invalid, match="SKU cannot be changed"):
            update_entry(add(Product, **TEE), changes={"sku": "TEE-L"}, **AUDIT_ARGS)

    def test_reports_a_deleted_entry(self, add):
        product = add(Product, **TEE)
        delete_entry(product, **AUDIT_ARGS)

        with pytest.raises(NotFound):
            update_entry(product, changes={"stock": 1}, **AUDIT_ARGS)


def test_every_change_is_audited(acme, add):
    rate = add(TaxRate, country="DE", percentage="16")
    for _ in range(2):
        update_entry(rate, changes={"country": "DE", "percentage": "19"}, **AUDIT_ARGS)
    delete_entry(rate, **AUDIT_ARGS)

    entries = [entry for entry in acme.mutations() if entry["actor"] == "merchant:ann"]
    assert [entry["mutation_type"] for entry in entries] == [
        "create_tax_rate",
        "update_tax_rate",
        "delete_tax_rate",
    ]
    assert entries[1]["handler_response"] == {
        "id": rate.id,
        "before": {"percentage": "16"},
        "after": {"percentage": "19"},
    }
