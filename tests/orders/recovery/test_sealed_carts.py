"""Stripe keeps an encrypted copy of each checkout, from which a lost order returns whole."""

import json
from secrets import token_hex

import pytest

from orders.checkouts.sealed_carts import seal, unseal
from orders.clock import database_now
from orders.erasure.erase_buyer import erase_buyer
from orders.erasure.selection import Selection
from orders.handlers.stripe import payments
from orders.models import CheckoutSession, Operation, Product
from tests.orders.recovery.steps import contents, new_mails, note_of
from tests.orders.revocations.conftest import Backup
from tests.support.database.restores import after_restore
from tests.support.shops import vat_shop
from tests.support.shops.shop import new_key

pytestmark = pytest.mark.slow
EMAIL = vat_shop.BUYER["email"]


def sent_metadata(shop, stripe):
    [request] = stripe.requests(account=shop.account, kind="charge")
    return request["params"]["metadata"]


@pytest.mark.extended
def test_a_repriced_product_returns_with_its_price_tax_stock_and_buyer(acme):
    vat_shop.stock_shelves(acme)
    backup = Backup()
    Product.objects.filter(sku="MUG").update(unit_amount=1200)
    order_id = vat_shop.buy_items(acme, MUG=2)
    before, buyer = contents(acme, order_id), acme.order(order_id)["buyer"]

    backup.recover()

    assert (contents(acme, order_id), acme.order(order_id)["buyer"]) == (before, buyer)
    assert (before["amount_total"], buyer["email"]) == (2895, EMAIL)
    assert before["tax_amount"] > 0
    assert Product.objects.get(sku="MUG").stock == 8
    assert "Unknown" not in note_of(order_id)


def test_the_buyer_who_paid_replaces_the_one_that_the_backup_has(acme):
    cart, backup = acme.checkout(buyer={"email": "typo@example.com"}), Backup()
    order_id = acme.complete(cart, new_key(), buyer={"email": EMAIL}).json()["order_id"]
    backup.recover()
    before = new_mails()

    assert acme.order_action(order_id, "refund").status == 200

    assert [mail.recipient for mail in new_mails(before)] == [EMAIL]


@pytest.mark.extended
def test_a_cards_email_is_flagged_and_never_written_to(acme, monkeypatch):
    def with_billing_email(*args, **options):
        """The simulator's cards have no billing details."""
        intent, *rest = read_intent(*args, **options)
        intent["latest_charge"]["billing_details"]["email"] = "owner@example.com"
        return intent, *rest

    backup, order_id, read_intent = Backup(), acme.bought(), payments.read_intent
    monkeypatch.setattr(payments, "read_intent", with_billing_email)
    backup.recover()

    assert acme.order_action(order_id, "refund").status == 200

    assert ("It is unverified" in note_of(order_id), "Unknown" in note_of(order_id)) == (
        True,
        False,
    )
    assert "owner@example.com" not in str([acme.order(order_id), *map(vars, new_mails())])


def test_stripe_learns_nothing_from_it_and_sarvex_keeps_no_copy(acme, stripe):
    acme.bought(buyer=vat_shop.BUYER, metadata={"note": "surprise party"})

    metadata = sent_metadata(acme, stripe)

    assert "sarvex_cart_1" in metadata
    assert not any(word in json.dumps(metadata) for word in (EMAIL, "surprise"))
    assert "sealed_cart" not in Operation.objects.get().handler_request


def test_an_erased_buyer_does_not_return_with_it(acme):
    backup = Backup()
    order_id = acme.bought(buyer=vat_shop.BUYER, metadata={"note": f"for {EMAIL}"})
    erase_buyer(
        Selection(merchant_id=acme.id, email=EMAIL),
        force=True,
        actor="system:test",
        now=database_now(),
    )

    backup.load()
    with pytest.MonkeyPatch.context() as patch:  # the order must never have the data
        patch.setattr("orders.management.commands.after_restore.apply_pending", list)
        after_restore()

    assert acme.order(order_id)["amount_total"]
    assert EMAIL not in str([acme.orders(), *CheckoutSession.objects.values()])


def test_a_cart_too_large_for_stripe_is_paid_and_keeps_its_buyer(acme, stripe):
    lines = [{"name": token_hex(100), "quantity": 1, "unit_amount": 100} for _ in range(100)]
    lines = [line | {"sku": token_hex(30)} for line in lines]
    backup, order_id = Backup(), acme.bought(buyer=vat_shop.BUYER, line_items=lines)

    backup.recover()

    assert len(sent_metadata(acme, stripe)) < 10
    assert acme.order(order_id)["buyer"]["email"] == EMAIL
    assert "Unknown: the last items" in note_of(order_id)


def test_it_opens_only_for_its_own_checkout_and_key(acme, settings):
    checkout = CheckoutSession.objects.get(id=acme.checkout())
    sealed = seal(checkout, {"email": EMAIL}, max_length=5000)

    assert unseal(sealed, checkout.id)["buyer"] == {"email": EMAIL}
    assert unseal(sealed, acme.checkout()) == unseal(sealed[:-9], checkout.id) == {}
    assert unseal("", checkout.id) == unseal("édité", checkout.id) == {}
    settings.SARVEX_ENCRYPTION_KEYS, settings.SECRET_KEY = [], "x" * 50
    assert unseal(sealed, checkout.id) == {}
