"""Stripe's own payment handler, `com.stripe.payments`."""

import pytest
from django.test import Client

from orders.api.protocols import caches
from orders.api.ucp.capabilities import LATEST, PREVIOUS
from orders.merchants.credentials import save_credentials
from orders.models import Operation
from tests.orders.api.ucp.test_tools import UcpTools
from tests.protocols.ucp import Ucp, cart, profile, set_network_id, stock_shop, stripe_payment
from tests.support.shops.users import member_of

pytestmark = pytest.mark.slow

NAME = "com.stripe.payments"


@pytest.fixture
def shop(acme, settings):
    stock_shop(acme, ships=False)
    settings.SARVEX_DEFAULT_MERCHANT = acme.id
    return acme


def advertised(version=LATEST):
    caches.clear_all()
    return Client().get(f"/.well-known/ucp/{version}").json()["ucp"]["payment_handlers"]


@pytest.mark.parametrize(("version", "kind"), [(LATEST, "card"), (PREVIOUS, "link")])
def test_a_wallet_pays_once_the_manager_has_entered_the_network_id(shop, stripe, version, kind):
    assert NAME not in advertised(version)
    form = {"stripe.network_id": "profile_test_1"}
    member_of(shop, "manager").do("/orders/agents/providers/stripe", **form)

    handlers, ucp = advertised(version), Ucp.of(shop, profile(version))
    checkout = ucp.create().json()
    body = stripe_payment(stripe.shared_token(shop.account, max_amount=3000), kind)
    paid, again = (ucp.complete(checkout["id"], key="key", body=body) for _ in range(2))

    [handler] = handlers[NAME]
    card, link = handler["available_instruments"]
    assert (card["type"], link["config"]["network_id"]) == ("card", "profile_test_1")
    assert handler["config"]["business_profile"] == "profile_test_1"
    assert handler["config"]["environment"] == "testmode"
    assert "dev.sarvex.provider_token" in handlers
    assert checkout["ucp"]["payment_handlers"] == handlers
    assert (paid.json()["status"], again.content) == ("completed", paid.content)
    assert stripe.summary(shop.account).charges == 1
    sent = Operation.objects.get(merchant=shop.id).handler_request
    assert (sent.get("method") == "link") == (kind == "link")


def test_pays_through_mcp_and_replays_after_the_network_id_is_removed(shop, stripe):
    set_network_id(shop, "profile_test_1")
    tools = UcpTools(Ucp.of(shop))
    first, second = (tools.call("create_checkout", checkout=cart())["id"] for _ in range(2))
    body = stripe_payment(stripe.shared_token(shop.account, max_amount=3000), "link")

    paid = tools.call("complete_checkout", "key", id=first, checkout=body)
    set_network_id(shop, "")

    assert paid["status"] == "completed"
    assert tools.call("complete_checkout", "key", id=first, checkout=body) == paid
    [message] = tools.call("complete_checkout", "other", id=second, checkout=body)["messages"]
    assert "not a payment handler here" in message["content"]


def test_rejects_other_instruments_and_credentials(shop):
    set_network_id(shop, "profile_test_1")
    ucp = Ucp.of(shop)
    checkout_id = ucp.open()

    for body, path in (
        (stripe_payment("spt_1", "apple_pay"), "[0].type"),
        (stripe_payment("spt_1", credential_type="pk_payment_token"), "[0].credential.type"),
    ):
        response = ucp.complete(checkout_id, body=body)
        assert (response.status, response.json()["path"]) == (400, f"$.payment.instruments{path}")
    assert not Operation.objects.filter(merchant=shop.id).exists()


def test_a_live_account_needs_a_live_profile(shop):
    set_network_id(shop, "profile_test_1")
    values = {"secret_key": shop.account.replace("_test_", "_live_")}
    save_credentials(merchant_id=shop.id, handler="stripe", values=values)
    assert NAME not in advertised()

    set_network_id(shop, "profile_1")

    config = advertised()[NAME][0]["config"]
    assert config == {"environment": "livemode", "business_profile": "profile_1"}
