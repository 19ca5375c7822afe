"""A payment that the provider has and the database does not."""

import pytest

from orders.clock import database_now
from orders.errors import ServiceUnavailable
from orders.handlers.base import ProviderPayment
from orders.models import Merchant, OrphanCharge
from orders.models.orders import key_digest
from orders.payments.orphans import PaymentNotReturned, release_orphan
from orders.reconciliation.reconcile_payment import reconcile_payment
from tests.orders.api.intents import charge_at
from tests.orders.payouts.steps import staff_claim
from tests.support.shops.shop import new_key


def find(shop, checkout_id, *, key="lost", reference="", **state):
    payment = ProviderPayment(
        reference=reference or new_key("pi"),
        amount=3500,
        currency="usd",
        operation_id="op_lost",
        checkout_id=checkout_id,
        request_digits=key_digest(merchant=shop.id, key=key, generation=0),
        **{"status": "captured", "captured_amount": 3500, **state},
    )
    reconcile_payment(Merchant.objects.get(id=shop.id), "stripe", payment, actor="system:tests")
    return OrphanCharge.held().filter(reference=payment.reference).first()


def test_is_held_while_it_has_or_can_get_money(acme):
    def is_held(**state):
        return find(acme, "", captured_amount=0, **state) is not None

    assert is_held(status="authorized")
    assert is_held(status="other", is_undecided=True)
    assert not is_held(status="voided")


def test_does_not_pay_for_another_checkout_under_its_key(acme, stripe):
    key = new_key()
    find(acme, acme.checkout(), key=key)

    response = acme.complete(acme.checkout(), key)

    assert (response.status, response.json().get("code")) == (409, "idempotency_key_reused")


def test_cannot_be_released_while_the_provider_has_its_money(acme, stripe):
    orphan = find(acme, acme.checkout(), reference=charge_at(stripe, acme))
    claim = staff_claim(acme, orphan.reference)

    with pytest.raises(PaymentNotReturned):
        release_orphan(orphan_id=orphan.id, claim=claim, reason="Refunded.", now=database_now())


def test_is_released_only_once_the_provider_shows_the_refund(acme, stripe):
    orphan = find(acme, acme.checkout(), reference=charge_at(stripe, acme))
    claim = staff_claim(acme, orphan.reference)

    def release():
        return release_orphan(orphan_id=orphan.id, claim=claim, reason="Done.", now=database_now())

    stripe.fault("rate_limited", account=acme.account, method="GET")
    with pytest.raises(ServiceUnavailable, match="was not released"):
        release()

    stripe.dashboard_refund(orphan.reference, 3500, account=acme.account)
    assert release().status == 200
