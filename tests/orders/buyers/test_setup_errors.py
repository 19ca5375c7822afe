"""A failure that the merchant's setup causes is reported to the merchant, and pauses no budget."""

import json

import pytest

from idempotency.models import OutboxEvent
from orders.handlers.registry import handler_for
from orders.merchants.credentials import save_credentials
from orders.models import Mandate, Merchant
from orders.payments.outcomes.accounts import account_of
from tests.orders.buyers.test_pauses import PAID, assistant, budget, buy  # noqa: F401 (fixtures)
from tests.orders.handlers.adyen.support import last_operation
from tests.support.buyers.budgets import PAY_ON_PAGE
from tests.support.shops.shop import new_key, open_shop

pytestmark = pytest.mark.slow


def paypal(status, issue):
    return "paypal", status, {"name": "ERROR", "details": [{"issue": issue}]}


def assert_setup_error(shop, budget_id):
    charge = last_operation(shop)
    notices = OutboxEvent.objects.filter(payload__kind="missing_credentials")
    assert Mandate.objects.get(id=budget_id).status == "active"
    assert (charge.status, charge.misconfigured, charge.checkout.declines) == ("failed", True, 0)
    assert notices.filter(payload__operation_id=charge.id).exists()


@pytest.mark.sample("braintree-200-body6", "stripe-400-body5")
@pytest.mark.parametrize(
    ("handler", "status", "body"),
    [
        pytest.param(*paypal(403, "PERMISSION_DENIED"), marks=pytest.mark.fast),
        paypal(422, "ORDER_NOT_APPROVED"),
        paypal(422, "NOT_ENABLED_TO_VAULT_PAYMENT_SOURCE"),
        ("adyen", 500, {"errorCode": "905_1", "errorType": "configuration"}),
        ("adyen", 422, {"errorCode": "107", "errorType": "validation"}),
        ("stripe", 400, {"error": {"type": "invalid_request_error", "code": "invalid_card_type"}}),
        (
            "braintree",
            200,
            {"errors": [{"extensions": {"errorClass": "VALIDATION", "legacyCode": "91577"}}]},
        ),
    ],
)
def test_the_budget_pays_once_the_setup_is_fixed(assistant, budget, status, body):  # noqa: F811
    provider = assistant.shop.provider()
    for _ in range(3):
        provider.fault("error_before", kind="charge", status=status, body=json.dumps(body))
        buy(assistant)

    assert_setup_error(assistant.shop, budget)
    assert buy(assistant) == PAID


@pytest.mark.sample("paypal")
@pytest.mark.parametrize("handler", PAY_ON_PAGE)
def test_switching_provider_accounts_is_a_setup_error(assistant, budget, handler):  # noqa: F811
    shop = assistant.shop
    for owner in (shop, open_shop("rival", handlers=(handler,))):
        save_credentials(
            merchant_id=shop.id, handler=handler, values=owner.provider().credentials()
        )
        account_of(handler_for(handler, Merchant.objects.get(id=shop.id)))  # as `set_provider` does

    buy(assistant)

    assert_setup_error(shop, budget)


@pytest.mark.extended
@pytest.mark.parametrize("handler", ["braintree"])
def test_a_processors_setup_declines_are_limited(assistant, budget, settings):  # noqa: F811
    settings.SARVEX_AGENT_DECLINE_LIMIT = 4
    provider = assistant.shop.provider()
    provider.configure(decline_code="2024")

    for _ in range(6):
        buy(assistant)

    assert [payment.status for payment in provider.payments()].count("declined") == 4
    assert Mandate.objects.get(id=budget).status == "active"


def test_an_unsaved_cards_setup_decline_is_reported(stripe, settings):
    settings.SENDS_MAIL = True
    shop = open_shop("acme", handlers=("braintree",))
    shop.provider().configure(decline_code="2025")

    assert shop.complete(shop.checkout(), new_key(), shop.token()).status == 402

    charge = last_operation(shop)
    notices = OutboxEvent.objects.filter(payload__kind="missing_credentials")
    assert notices.filter(payload__operation_id=charge.id).exists()
    assert charge.checkout.declines == 1


def test_a_new_card_of_a_type_that_the_shop_does_not_take_is_a_plain_decline(stripe):
    shop = open_shop("acme", handlers=("braintree",))
    shop.provider().configure(decline_code="2024")

    error = shop.complete(shop.checkout(), new_key(), shop.token()).json()

    assert error["decline_code"] == "card_not_supported"
    assert "another card" in error["detail"]
    assert not last_operation(shop).misconfigured
