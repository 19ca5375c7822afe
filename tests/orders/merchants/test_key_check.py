"""The commands that set a Stripe key report its missing permissions."""

from __future__ import annotations

import json
from io import StringIO

import pytest
from django.core.management import call_command

from tests.orders.merchants.test_set_merchant import run_set_merchant
from tests.support.shops.shop import new_key

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("stripe")]


def create(key, *options):
    """Create a merchant and return the warnings."""
    stdout, stderr = StringIO(), StringIO()
    options = ("--name=Acme", "--currency=usd", f"--stripe-secret-key={key}", "--json", *options)
    call_command("create_merchant", new_key("acme"), *options, stdout=stdout, stderr=stderr)
    assert json.loads(stdout.getvalue())["api_keys"]
    assert key not in stderr.getvalue()
    return stderr.getvalue()


def set_key(shop, key, *options):
    return run_set_merchant(shop.id, "--stripe-secret-key", *options, given=key)


class TestCreateMerchant:
    def test_accepts_a_complete_key_and_changes_nothing_at_stripe(self, acme, stripe):
        assert create(acme.account) == create(stripe.restricted_key(acme.account)) == ""

        requests = stripe.requests(account=acme.account)
        assert {row["status"] for row in requests if row["method"] == "POST"} == {404}
        assert stripe.events(acme.account) == []

    def test_names_everything_that_is_missing(self, acme, stripe):
        stripe.configure_account(acme.account, charges_enabled=False)
        key = stripe.restricted_key(acme.account, without=["refunds:write", "events:read"])

        warnings = create(key)

        for name in ("Refunds: write", "Events: read", "charges_enabled is false"):
            assert name in warnings
        assert "PaymentIntents" not in warnings

    def test_warns_of_an_unknown_key(self):
        assert "does not recognise the key" in create("sk_test_invalid")

    @pytest.mark.parametrize("path", ["/v1/account", "/v1/refunds/*"])
    @pytest.mark.parametrize("fault", ["drop_before", "error_before", "rate_limited"])
    def test_reports_a_failed_probe_as_not_checked(self, acme, stripe, path, fault):
        key = stripe.restricted_key(acme.account)
        stripe.fault(fault, account=acme.account, path=path)

        assert "not checked" in create(key)

    def test_can_skip_the_check(self, acme, stripe):
        create(acme.account, "--skip-key-check")

        assert stripe.requests(account=acme.account) == []


class TestSetMerchant:
    def test_needs_confirmation_for_a_key_that_cannot_charge(self, acme, stripe):
        key = stripe.restricted_key(acme.account, without=["payment_intents:write"])

        assert "PaymentIntents: write" in set_key(acme, key)
        assert acme.stripe_credential().value("secret_key") == acme.account
        assert "PaymentIntents: write" in set_key(acme, key, "--yes")
        assert acme.stripe_credential().value("secret_key") == key

    def test_only_warns_of_an_optional_permission_and_an_inactive_test_account(self, acme, stripe):
        stripe.configure_account(acme.account, charges_enabled=False)
        key = stripe.restricted_key(acme.account, without=["payouts:read"])

        output = set_key(acme, key)

        assert "Payouts: read" in output
        assert "charges_enabled is false" in output
        assert acme.stripe_credential().value("secret_key") == key
