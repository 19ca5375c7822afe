"""Braintree's part of the buyer's page."""

from __future__ import annotations

import base64
import json
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from orders.handlers.payment_forms import FormUnavailable, OrderDetails, TokenRejected, Visit
from tests.orders.handlers.braintree.steps import handler_of

pytestmark = pytest.mark.slow


@pytest.fixture
def form(shop):
    return handler_of(shop).payment_form({})


@pytest.fixture
def visit():
    return Visit(
        id="0" * 32,
        opened_at=datetime.now(UTC),
        merchant_name="Acme",
        amount=3500,
        currency="eur",
        capture=True,
        order=OrderDetails(reference="1001"),
    )


class TestFields:
    @pytest.mark.parametrize("has_3ds", [True, False])
    def test_use_the_currencys_account(self, form, visit, braintree, settings, has_3ds):
        braintree.configure(three_d_secure=has_3ds)

        fields = form.fields(visit)

        token = json.loads(base64.b64decode(fields.config["clientToken"]))
        assert token["merchantAccountId"] == "shop_eur"
        assert (fields.config["amount"], fields.config["threeDSecure"]) == ("35.00", has_3ds)
        simulator = settings.BRAINTREE_API_BASE.removesuffix("/braintree")
        assert set(fields.policy.values()) == {(simulator,)}
        assert all(url.startswith(simulator) for url in fields.scripts)

    def test_are_unavailable_without_an_account_or_a_response(self, form, visit, braintree):
        with pytest.raises(FormUnavailable, match="BRL"):
            form.fields(replace(visit, currency="brl"))

        braintree.fault("error_before", kind="other", status=500)
        with pytest.raises(FormUnavailable):
            form.fields(visit)


class TestCheckToken:
    def test_accepts_only_a_new_card(self, shop, form, visit):
        wallet, vault_id = shop.token(method="apple_pay"), "cGF5bWVudG1ldGhvZF9jY19hYmM"

        form.check_token(shop.token(), visit)

        for token in (wallet, vault_id, shop.token("vaulted"), "unknown", "{}"):
            with pytest.raises(TokenRejected):
                form.check_token(token, visit)

    def test_rejects_an_older_nonce_by_braintrees_clock(self, shop, form, visit, stripe):
        older = shop.token()
        stripe.shift_clock(600)

        form.check_token(older, replace(visit, opened_at=visit.opened_at - timedelta(minutes=10)))
        with pytest.raises(TokenRejected):
            form.check_token(older, visit)

    def test_accepts_an_undated_nonce_so_mandates_apply(self, shop, form, visit, braintree):
        braintree.configure(nonce_times=False)

        form.check_token(shop.token(), visit)

        assert not form.verifies_entry

    def test_fails_closed(self, shop, form, visit, braintree):
        braintree.fault("error_before", kind="read", status=500)

        with pytest.raises(FormUnavailable):
            form.check_token(shop.token(), visit)
