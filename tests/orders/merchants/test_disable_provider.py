"""A manager takes a provider out of use."""

import pytest
from django.core.management import CommandError, call_command

from orders.api.protocols import caches
from tests.protocols.entry_points import ENTRY_POINTS
from tests.support.providers.modes import go_live
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_product
from tests.support.shops.users import member_of
from tests.support.spending.cards import post_card
from tests.support.spending.mandates import new_mandate
from tests.support.spending.payouts import execute, new_beneficiary

pytestmark = pytest.mark.slow

STRIPE = "/orders/setup/providers/stripe"


def disable(shop, handler="stripe"):
    call_command("set_provider", shop.id, handler, "--disable")


@pytest.mark.sample("rest")
@pytest.mark.parametrize("entry_point", ENTRY_POINTS.values(), ids=ENTRY_POINTS)
def test_it_takes_no_payment_until_it_is_enabled(acme, entry_point):
    add_product(acme)
    agent, manager = entry_point(acme), member_of(acme, "manager")
    checkout = agent.open()

    assert f"{STRIPE}/enable" in manager.do(f"{STRIPE}/disable")

    assert agent.complete(checkout, key="same").code != "paid"
    assert acme.provider().payments() == []
    caches.clear_all()
    assert b"stripe" not in agent.read(checkout).response.content
    manager.do(f"{STRIPE}/enable")
    caches.clear_all()
    assert agent.complete(checkout, key="same").code == "paid"


@pytest.mark.extended
def test_earlier_payments_are_resolved_captured_refunded_and_reconciled(acme, stripe):
    paid, authorised, lost = acme.bought(), acme.bought(capture="manual"), acme.checkout()
    acme.provider().fault("drop_after", kind=["charge"])
    assert acme.complete(lost, "lost").status == 202

    disable(acme)

    acme.let_time_pass(120)
    assert acme.complete(lost, "lost").status == 200
    assert acme.order_action(authorised, "capture").status == 200
    assert acme.order_action(paid, "refund", {"amount": 100}).status == 200
    acme.refund_in_dashboard(stripe, paid, 200)
    call_command("reconcile_provider", acme.id, date=acme.order(paid)["created_at"][:10])
    assert acme.order(paid)["amount_refunded"] == 300


def test_the_merchants_key_cannot_start_anything_either(acme):
    supplier = new_beneficiary(acme)
    mandate = new_mandate(acme, beneficiaries=[supplier])

    disable(acme)

    for response in (
        acme.complete(acme.checkout(), new_key(), role="merchant"),
        execute(acme, mandate, supplier, role="merchant"),
        post_card(acme, mandate),
    ):
        assert response.status == 400
        assert "disabled Stripe" in response.json()["detail"]


@pytest.mark.fast
def test_disabling_the_live_provider_does_not_allow_test_cards(acme):
    go_live(acme)

    disable(acme, "paypal")

    assert acme.complete(acme.checkout(), new_key()).json()["code"] == "payment_method_unusable"


def test_it_needs_a_manager_and_a_connected_provider(acme):
    member_of(acme, "viewer").see(f"{STRIPE}/disable", status=403)
    member_of(acme, "manager").see("/orders/setup/providers/adyen/disable", status=404)
    with pytest.raises(CommandError, match="no Adyen credentials"):
        disable(acme, "adyen")
