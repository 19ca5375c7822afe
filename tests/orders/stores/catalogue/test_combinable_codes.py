"""Discount codes stack only if the merchant says so."""

from importlib import import_module

import pytest
from django.apps import apps

from orders.models import DiscountCode
from tests.orders.pages.store.rows import BASE, submit
from tests.support.shops.german_shop import add
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_product, create_cart
from tests.support.shops.users import member_of


def from_api(shop, code, **fields):
    return add(shop, "discount-codes", code=code, percent_off="50", **fields)


def from_form(shop, code, **fields):
    url = f"{BASE}/discount-codes/new"
    submit(member_of(shop, "manager"), url, code=code, percent_off="50", **fields)


def from_model(shop, code, **fields):
    DiscountCode.objects.create(merchant_id=shop.id, code=code, percent_off=50, **fields)


@pytest.mark.sample("fields0-1000-from_api")
@pytest.mark.parametrize(
    "create", [from_api, from_model, pytest.param(from_form, marks=pytest.mark.slow)]
)
@pytest.mark.parametrize(("fields", "total"), [({}, 1000), ({"combinable": True}, 500)])
def test_two_codes_stack_only_by_choice(acme, create, fields, total):
    add_product(acme, price=1000)
    for code in "AB":
        create(acme, code, **fields)

    cart = create_cart(acme, discount_codes=["A", "B"]).json()

    assert cart["amount_total"] == total


@pytest.mark.slow
def test_a_request_from_before_the_upgrade_replays(acme, monkeypatch):
    path, key = f"/merchants/{acme.id}/discount-codes", new_key()
    body = {"code": "A", "percent_off": "50"}
    with monkeypatch.context() as patch:
        field = DiscountCode._meta.get_field("combinable")
        patch.setattr(field, "_get_default", lambda: True)
        first = acme.call("POST", path, body, role="merchant", key=key)
    assert first.json()["combinable"]

    again = acme.call("POST", path, body, role="merchant", key=key)

    assert (again.status, again.json()["id"]) == (201, first.json()["id"])


@pytest.mark.slow
def test_the_upgrade_keeps_only_a_choice_that_was_sent_or_seen(acme):
    from_api(acme, "OMITTED")
    from_model(acme, "PRUNED")
    from_api(acme, "SENT", combinable=True)
    from_form(acme, "SEEN", combinable="on")
    for code, changes in (("EDITED", {"combinable": True}), ("LIMITED", {"max_uses": 5})):
        path = f"/merchants/{acme.id}/discount-codes/{from_api(acme, code)['id']}"
        assert acme.call("POST", path, changes, role="merchant").status == 200
    codes = DiscountCode.objects.filter(merchant=acme.id)
    codes.update(combinable=True)

    import_module("orders.migrations.0242_single_codes").stop_stacking(apps, None)

    assert {code.code for code in codes if code.combinable} == {"SENT", "SEEN", "EDITED"}
