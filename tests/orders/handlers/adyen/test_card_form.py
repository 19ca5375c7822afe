"""Adyen's part of the buyer's page."""

from __future__ import annotations

import json

import pytest
from django.utils import timezone

from orders.api.buyer.payment.card_fields import fields_context
from orders.handlers.adyen.tokens import TEST_CARD
from orders.handlers.payment_forms import FormUnavailable, OrderDetails, TokenRejected, Visit
from tests.orders.handlers.adyen.support import change_credentials, handler_of

pytestmark = pytest.mark.slow

VISIT = Visit(
    id="1" * 32,
    opened_at=timezone.now(),
    merchant_name="Acme",
    amount=3500,
    currency="clp",
    capture=True,
    order=OrderDetails(reference="A-1"),
)
LIVE_KEY = {"publishable_key": f"live_{'A' * 32}"}


def form_of(shop):
    return handler_of(shop).payment_form(shop.provider().act("public_keys"))


@pytest.mark.fast
def test_the_fields_have_the_accounts_brands_and_name_only_the_simulator(shop):
    fields = form_of(shop).fields(VISIT)

    assert fields.config["amount"] == {"currency": "CLP", "value": 350_000}
    assert "discover" in fields.config["brands"]
    assert "adyen.com" not in repr(fields)
    shop.provider().fault("error_before", kind="read", status=403)
    with pytest.raises(FormUnavailable):
        form_of(shop).fields(VISIT)


def test_a_form_needs_a_client_key_of_the_accounts_mode_and_uses_its_region(shop):
    assert [handler_of(shop).payment_form(keys) for keys in ({}, LIVE_KEY)] == [None, None]
    change_credentials(shop, environment="live", live_url_prefix="1797-Acme", live_region="us")
    assert form_of(shop) is None
    handler = handler_of(shop)
    handler.api_base = ""  # requests still go to `address`, the simulator

    fields = handler.payment_form(LIVE_KEY).fields(VISIT)

    assert fields.config["environment"] == "live-us"
    assert fields.scripts[0].startswith("https://checkoutshopper-live-us.cdn.adyen.com/")
    files = fields_context(fields, {})["provider_files"]
    assert [file["integrity"][:7] for file in files] == ["sha384-"] * 2


def test_only_a_whole_encrypted_card_is_accepted(shop):
    form, card = form_of(shop), json.loads(TEST_CARD)
    stored = {"storedPaymentMethodId": "8415"}

    form.check_token(json.dumps(card | {"holderName": "Ada", "fundingSource": "debit"}), VISIT)
    assert not form.verifies_entry
    for token in (
        8415,
        [card],
        card | stored,
        card | {"paymentMethod": stored},
        card | {"googlePayToken": "{}"},
        card | {"applePayToken": ""},
        card | {"encryptedExpiryYear": None},
        card | {"encryptedCardNumber": "4111 1111 1111 1111"},
        card | {"cvc": "737"},
    ):
        with pytest.raises(TokenRejected):
            form.check_token(json.dumps(token), VISIT)
