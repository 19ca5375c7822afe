"""A buyer gets one email for each budget, and one for each purchase made with it."""

import pytest
from django.utils import timezone

from orders.buyers.budgets import claim_of
from orders.checkouts.store_checkout import create_store_checkout
from orders.models import Buyer, CheckoutSession, Mail, Merchant, Operation
from orders.payments.look_up import look_up
from tests.orders.buyers.test_succession import grant
from tests.orders.mails.servers import text_of
from tests.orders.mails.test_automatic import deliver_twice
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.buyers.buyer import ADDRESS, EMAIL
from tests.support.shops.stores import add_product, items

pytestmark = pytest.mark.slow


@pytest.fixture
def assistant(acme, mails):
    Merchant.objects.filter(id=acme.id).update(
        support_email="help@acme.example", sends_receipts=False
    )
    return Assistant.of(stocked(acme), name="Tom & <Jerry>")


def manually_captured_cart(assistant):
    """Open a cart of one cup directly, because no MCP tool sets `capture`."""
    add_product(assistant.shop, sku="CUP", stock=None)
    claim = claim_of(assistant.shop.id, assistant.connection.actor)
    fields = {"line_items": items(CUP=1), "shipping_address": ADDRESS, "capture": "manual"}
    create_store_checkout(claim=claim, fields=fields, now=timezone.now())
    return CheckoutSession.objects.get(merchant=assistant.shop.id, capture="manual").id


def new_mails(shop, mails):
    mails.received.clear()
    deliver_twice(shop)
    return [mail for mail in mails.received if mail["To"] == EMAIL]


def test_a_grant_and_its_replacement_quote_the_consent(acme, assistant, mails):
    for limit, is_replacement in (("100.00", False), ("200.00", True)):
        consent = assistant.grant(limit)

        [mail] = new_mails(acme, mails)
        assert f"up to {limit} USD a month at Acme" in mail["Subject"]
        assert mail["From"] == "Acme <sarvex@example.com>"
        assert consent.wording in text_of(mail)
        assert "<Jerry>" not in text_of(mail, "html")
        assert ("replaces the earlier limit" in text_of(mail)) == is_replacement


def test_a_purchase_is_reported_once_with_or_without_receipts(acme, assistant, mails):
    assistant.grant()
    new_mails(acme, mails)

    for sends_receipts, mugs, left in ((False, 2, "70.00"), (True, 3, "25.00")):
        Merchant.objects.filter(id=acme.id).update(sends_receipts=sends_receipts)
        result = assistant.pay_again(assistant.cart(mugs))

        [mail] = new_mails(acme, mails)
        assert mail["Reply-To"] == "help@acme.example"
        assert "Your assistant Tom & <Jerry> (assistant.example) placed order" in text_of(mail)
        assert "<Jerry>" not in text_of(mail, "html")
        for text in (
            f"{mugs} × The mug",
            "Paid",
            "Visa ending in 4242",
            "1 Main Street",
            f"{left} USD of the monthly budget of 100.00 USD is left.",
            result["order_url"],
            f"https://sarvex.example.com/account/{acme.id}",
        ):
            assert text in text_of(mail)
            assert text in text_of(mail, "html")


@pytest.mark.extended
def test_an_authorisation_that_is_found_late_is_reported(acme, assistant, mails, stripe):
    assistant.grant()
    Merchant.objects.filter(id=acme.id).update(sends_receipts=True)
    cart = manually_captured_cart(assistant)
    new_mails(acme, mails)
    fault = stripe.fault("drop_after", account=acme.account, method="POST", times=None)
    assistant.pay_saved(cart)
    stripe.clear_faults(fault)
    assert new_mails(acme, mails) == []

    look_up(Operation.objects.get(checkout=cart).id, actor="system:test", now=timezone.now())

    [mail] = new_mails(acme, mails)
    assert "has not been charged yet" in text_of(mail)
    acme.order_action(Operation.objects.get(checkout=cart).order_id, "capture", {})
    [mail] = new_mails(acme, mails)
    assert "Your receipt" in mail["Subject"]


def test_an_erased_buyer_gets_nothing(acme, assistant, mails):
    assistant.grant()
    assistant.pay_saved(assistant.cart())

    Buyer.objects.filter(merchant=acme.id).update(email="")

    deliver_twice(acme)
    assert not Mail.objects.filter(merchant=acme.id, kind__startswith="budget").exists()


def test_a_second_assistants_grant_names_the_ended_budget_and_the_balance(acme, assistant, mails):
    assistant.grant()
    assistant.pay_saved(assistant.cart(6))
    new_mails(acme, mails)

    grant(Assistant.of(acme, host="other.example"))

    [mail] = new_mails(acme, mails)
    assert f"{assistant.connection.label} has ended" in text_of(mail)
    assert "10.00 USD of the monthly budget of 100.00 USD is left" in text_of(mail)


@pytest.mark.sample("own")
@pytest.mark.fast("gift")
@pytest.mark.parametrize(
    ("email", "sends_receipts"),
    [("mum@example.com", True), (EMAIL, True), (EMAIL, False)],
    ids=["gift", "own", "no receipts"],
)
def test_a_tap_is_reported_to_the_methods_owner_once(acme, assistant, mails, email, sends_receipts):
    assistant.grant()
    new_mails(acme, mails)
    Merchant.objects.filter(id=acme.id).update(sends_receipts=sends_receipts)

    assistant.tab(assistant.cart(buyer={"email": email}), saved=True).pay(email=email)

    [mail] = new_mails(acme, mails)
    assert "30.00 USD" in text_of(mail)
    assert "Your assistant" not in text_of(mail) + mail["Subject"]
    assert {mail["To"] for mail in mails.received} == {EMAIL, email}
