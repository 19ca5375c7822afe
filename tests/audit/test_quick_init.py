"""The quick constructor gives the same rows as Django's."""

import pytest
from django.apps import apps
from django.db import models

from audit.quick_init import QuickInit
from orders.models import CheckoutSession, Merchant

MODELS = [model for model in apps.get_models() if issubclass(model, QuickInit)]


def values_of(row):
    return {field.attname: vars(row)[field.attname] for field in row._meta.concrete_fields}


@pytest.mark.parametrize("model", MODELS)
def test_has_the_same_defaults_and_shares_no_mutable_one(model):
    quick, other, usual = model(), model(), object.__new__(model)
    models.Model.__init__(usual)

    for name, value in values_of(usual).items():
        own = vars(quick)[name]
        is_generated = own != vars(other)[name]
        assert type(own) is type(value), name
        assert is_generated or own == value, name
        assert not (isinstance(own, dict | list) and own is vars(other)[name]), name


@pytest.mark.parametrize("model", MODELS)
def test_loads_the_same_values_and_omits_deferred_ones(model):
    values = [f"value {number}" for number in range(len(model._meta.concrete_fields))]
    values[-1], usual = models.DEFERRED, object.__new__(model)
    models.Model.__init__(usual, *values)

    quick = model(*values)

    assert quick.get_deferred_fields() == usual.get_deferred_fields() != set()
    assert all(
        vars(quick)[name] == value for name, value in vars(usual).items() if name != "_state"
    )


def test_takes_related_rows_and_rejects_unknown_fields():
    merchant = Merchant(id="acme")

    checkout = CheckoutSession(merchant=merchant, pk="cs_1")
    quick = CheckoutSession(merchant=merchant, id="cs_1")

    assert (quick.merchant, quick.merchant_id, quick.id) == (merchant, "acme", checkout.id)
    assert CheckoutSession(merchant=merchant, merchant_id="other").merchant_id == "other"
    with pytest.raises(TypeError, match="colour"):
        CheckoutSession(colour="red")
