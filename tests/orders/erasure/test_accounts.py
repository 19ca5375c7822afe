"""An erasure ends the buyer's account, assistants, budgets and saved methods."""

import pytest
from django.utils import timezone

from audit.models import MutationAttempt
from orders.models import Buyer, CheckoutSession, Connection, Consent, Mandate, Order, SignInCode
from tests.orders.erasure.scans import erase
from tests.orders.erasure.test_erase_buyer import erase_error
from tests.support.buyers.budgets import Assistant, stocked, sync_consents
from tests.support.buyers.buyer import EMAIL
from tests.support.buyers.buyer_accounts import a_buyer, a_connection
from tests.support.buyers.oauth import token_for

pytestmark = pytest.mark.slow

FRIEND = "friend@example.com"


@pytest.fixture
def assistant(acme):
    return Assistant.of(stocked(acme))


def email_of(connection):
    return Buyer.objects.get(id=connection.buyer_id).email


def test_erases_an_account_without_purchases_and_lets_the_email_sign_up_again(acme, rival):
    connection, elsewhere = a_connection(acme), a_connection(rival)
    for shop in (acme, rival):
        SignInCode.objects.create(merchant_id=shop.id, email=EMAIL, created_at=timezone.now())

    output = erase(acme.id, "--email", EMAIL.upper(), "--yes")

    erased = Connection.objects.get(id=connection.id)
    assert "assistants disconnected: 1" in output
    assert (erased.buyer.email, bool(erased.revoked_at)) == ("", True)
    assert erased.buyer.session_key != connection.buyer.session_key
    codes = SignInCode.objects.filter(merchant__in=[acme.id, rival.id])
    assert [code.merchant_id for code in codes] == [rival.id]
    assert email_of(elsewhere) == EMAIL
    entry = MutationAttempt.objects.get(merchant_id=acme.id, mutation_type="erase_buyer")
    assert entry.handler_response == {"buyer_ids": [connection.buyer_id]}
    assert a_buyer(acme).id != connection.buyer_id


def test_changes_nothing_in_a_dry_run_and_then_queues_the_removal(acme, assistant):
    consent = assistant.grant()
    gift_id = assistant.cart(buyer={"email": FRIEND})
    assistant.token = token_for(assistant.connection)  # a used one is cached for a few seconds
    assert "pass --yes" in erase_error(acme, "--email", EMAIL, "--force")

    output = erase(acme.id, "--email", EMAIL, "--yes", "--force")

    assert f"Stripe still has a saved payment method ({consent.id}). Removal is queued." in output
    assert Mandate.objects.get(id=consent.mandate_id).status == "revoked"
    assert assistant.send("get_checkout", checkout_id=gift_id).status == 401
    gift = CheckoutSession.objects.get(id=gift_id)
    assert (gift.buyer, gift.status) == ({}, "canceled")
    sync_consents()
    consent.refresh_from_db()
    assert consent.removed_at


def test_removes_the_method_of_a_pending_consent_and_grants_no_budget(acme, assistant):
    assistant.buyer_pays(assistant.cart(), budget="100.00")

    output = erase(acme.id, "--email", EMAIL, "--yes", "--force")
    sync_consents()

    consent = Consent.objects.get(connection=assistant.connection)
    assert "Stripe may have saved a payment method" in output
    assert (consent.mandate_id, bool(consent.removed_at), consent.ip_address) == (None, True, "")
    assert not Mandate.objects.filter(merchant=acme.id).exists()


@pytest.mark.sample("--order")
@pytest.mark.parametrize("option", ["--order", "--checkout", "--customer"])
def test_finds_the_account_by_an_id(acme, assistant, option):
    consent = assistant.grant()
    order = Order.objects.get(checkout=consent.checkout_id)
    ids = {"--order": order.id, "--checkout": order.checkout_id, "--customer": consent.customer}

    erase(acme.id, option, ids[option], "--yes", "--force")

    order.refresh_from_db()
    assert (email_of(assistant.connection), order.buyer) == ("", {})


def test_keeps_the_account_of_a_giver_who_only_named_the_buyer(acme, assistant):
    first, second = (assistant.cart(buyer={"email": FRIEND}) for _ in range(2))
    friend = a_buyer(acme, FRIEND)

    output = erase(acme.id, "--checkout", first, "--yes")
    erase(acme.id, "--email", FRIEND, "--yes")

    assert f"Buyer account {friend.id}, until it is erased by its email address." in output
    assert CheckoutSession.objects.get(id=second).buyer == {}
    assert email_of(assistant.connection) == EMAIL
    assert assistant.cart()
