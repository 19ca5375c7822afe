"""A shop's credentials and access tokens."""

from __future__ import annotations

import pytest
from django.core.exceptions import ValidationError

from orders.handlers.base import CredentialsRefused, KeyCheck
from orders.handlers.shop_pay.credentials import SCHEMA
from orders.sandbox.state import derived_secret
from tests.orders.handlers.shop_pay.shops import handler_of, pay, set_credentials

pytestmark = pytest.mark.slow

VALID = {
    "shop_domain": "acme.myshopify.com",
    "storefront_token": "a",
    "client_id": "b",
    "client_secret": "c",
    "capture_mode": "manual",
}


def grants(shop):
    return len(shop.provider().requests(path="/admin/oauth/access_token"))


@pytest.mark.parametrize(
    ("field", "changes"),
    [
        ("shop_domain", {"shop_domain": "example.com"}),
        ("shop_domain", {"shop_domain": "acme.myshopify.com.example.com"}),
        ("shop_domain", {"shop_domain": "example.com/acme.myshopify.com"}),
        ("shop_domain", {"shop_domain": "https://acme.myshopify.com"}),
        ("capture_mode", {"capture_mode": ""}),
        ("client_id", {"client_id": ""}),
        ("client_id", {"access_token": "d"}),
    ],
)
def test_invalid_credentials_name_their_field(field, changes):
    with pytest.raises(ValidationError) as raised:
        SCHEMA.clean({**VALID, **changes})

    assert raised.value.message_dict.keys() == {field}


def test_an_access_token_is_kept_until_shopify_rejects_it(shop):
    assert (pay(shop).status, pay(shop).status, grants(shop)) == (200, 200, 1)
    shop.provider().fault("error_before", kind="read", status=401)

    assert (pay(shop).status, pay(shop).status, grants(shop)) == (502, 200, 2)


def test_a_lost_token_response_is_not_an_unknown_charge(shop):
    shop.provider().fault("drop_after", path="/admin/oauth/access_token")

    assert pay(shop).status == 503


def test_a_legacy_app_uses_its_own_access_token(shop):
    token = f"shpat_{shop.id}_{derived_secret(shop.id, 'shpat')[:32]}"
    set_credentials(shop, client_id="", access_token=token)

    assert (pay(shop).status, grants(shop)) == (200, 0)


def test_the_check_accepts_a_complete_setup(shop):
    assert handler_of(shop).check_key() == KeyCheck()
    assert handler_of(shop).read_account().startswith("gid://shopify/Shop/")
    assert not handler_of(shop).uses_live_account()
    set_credentials(shop, environment="")
    assert handler_of(shop).uses_live_account()


@pytest.mark.parametrize("field", ["client_secret", "storefront_token"])
def test_the_check_refuses_a_wrong_secret(shop, field):
    set_credentials(shop, **{field: "wrong"})

    for method in (handler_of(shop).check_key, handler_of(shop).read_account):
        with pytest.raises(CredentialsRefused):
            method()


@pytest.mark.parametrize(
    ("field", "scope", "blocks"),
    [("orderUpdate", "write_orders", True), ("disputes", "payments_disputes", False)],
)
def test_the_check_names_a_missing_scope(shop, field, scope, blocks):
    shop.provider().configure(denied_fields=[field])

    check = handler_of(shop).check_key()

    assert [scope in problem for problem in check.problems] == [True]
    assert check.blocks_payments is blocks
