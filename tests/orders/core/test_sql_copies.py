"""Each rule that is repeated in SQL agrees with its definition in Python."""

from contextlib import contextmanager
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from itertools import product

import pytest
from django.db import transaction
from django.utils import timezone
from hypothesis import example, given, settings
from hypothesis import strategies as st

from idempotency.guarded import Check, NeedsLocks
from idempotency.responses import Claim
from orders.checkouts.charge import Charge
from orders.checkouts.terms import default_mandate
from orders.checkouts.unlocked_checkout import CHECKOUT_DEFERRED, MERCHANT_DEFERRED
from orders.core.access import Principal
from orders.core.charge_details import Payment
from orders.models import (
    CheckoutSession,
    Mandate,
    Merchant,
    Order,
    OrphanCharge,
    Product,
    ProviderCredential,
    StockHold,
    Store,
)
from orders.payments.effects import stock
from orders.stores.catalogue.snapshots import read_snapshot
from orders.stores.quotes import Cart, CartItem
from tests.support.shops.stores import add_product, items, open_cart

NOW, INSTANT = datetime(2027, 3, 1, tzinfo=UTC), timedelta(microseconds=1)
AGENT = "agent:default"


@contextmanager
def rolled_back():
    with transaction.atomic():
        yield
        transaction.set_rollback(True)


def test_mandate_validity(acme):
    checkout = CheckoutSession.objects.get(id=acme.checkout())
    agent = Principal(
        merchant_id=acme.id, role="agent", actor=AGENT, api_key_id=0, requires_mandate=True
    )
    times = [None, NOW - INSTANT, NOW, NOW + INSTANT]
    periods = [(a, b) for a, b in product(times, times) if not (a and b) or a < b]

    @given(st.sampled_from(Mandate.Status.values), st.sampled_from(periods))  # all 30 cases
    def check(status, period):
        with rolled_back():
            mandate = Mandate.objects.create(
                id="mnd_1",
                merchant_id=acme.id,
                agent="default",
                currency="usd",
                not_before=period[0],
                expires_at=period[1],
                created_at=NOW,
                updated_at=NOW,
            )
            is_in_period = mandate.status_at(NOW) == "active"
            Mandate.objects.filter(id=mandate.id).update(status=status)
            mandate.refresh_from_db()

            assert Mandate.unended(acme.id, NOW).exists() != mandate.has_ended(NOW)
            is_default = default_mandate(checkout, agent, now=NOW) == mandate.id
            assert is_default == (is_in_period and not mandate.is_revoked)

    check()


def test_held_stock(acme, rival):
    skus = [add_product(acme, sku).sku for sku in ("CUP", "MUG")]
    checkout = CheckoutSession.objects.get(id=open_cart(acme, items(CUP=1, MUG=1)))
    cart = Cart(items=tuple(CartItem(sku=sku, quantity=1) for sku in skus))
    holders = [acme.checkout() for _ in range(5)]
    kinds = ["held", "deducted", "remote", "rival's"]
    hold = st.tuples(st.sampled_from(kinds), st.sampled_from(skus), st.integers(1, 3))

    def is_available(quantities):
        return Check("stock_is_available", acme.id, skus, quantities).run()

    @settings(max_examples=30)
    @given(st.integers(-1, 12), st.lists(hold, max_size=len(holders)))
    @example(9, [(kind, "MUG", 2) for kind in ["held", *kinds]])
    def check(count, holds):
        with rolled_back():
            Product.objects.filter(merchant=acme.id).update(stock=count)
            for holder, (kind, sku, quantity) in zip(holders, holds, strict=False):
                StockHold.objects.create(
                    checkout_id=holder,
                    merchant_id=rival.id if kind == "rival's" else acme.id,
                    store_id=1 if kind == "remote" else None,
                    taken_at=NOW if kind == "deducted" else None,
                    sku=sku,
                    quantity=quantity,
                )
            cups, mugs = map(stock.lock_available(checkout, counts={}, counted_at=NOW).get, skus)
            snapshot = read_snapshot(checkout.merchant, cart)

            assert [count - snapshot.held.get(sku, 0) for sku in skus] == [cups, mugs]
            assert is_available([cups, mugs])
            assert not is_available([cups + 1, mugs])
            assert not is_available([cups, mugs + 1])

    check()


@pytest.mark.slow
def test_an_unlocked_charge_reads_the_same_as_a_locked_one(acme):
    add_product(acme)
    numbered = {"metadata": {"merchant_order_id": "1001"}}
    free = {"line_items": [{"name": "Sample", "quantity": 1, "unit_amount": 0}]}
    checkouts = {
        "plain": acme.checkout(),
        "numbered": acme.checkout(**numbered),
        "cart": open_cart(acme),
        "free": acme.checkout(**free, shipping_amount=0, tax_amount=0, discount_amount=0),
    }
    merchant = Merchant.objects.filter(id=acme.id)
    other = CheckoutSession.objects.filter(id=acme.checkout())
    order = Order.objects.filter(id=acme.bought())
    credentials = ProviderCredential.objects.filter(merchant=acme.id)
    lost = {"merchant_id": acme.id, "amount": 1, "currency": "usd", "made_at": NOW}
    changes = {
        "nothing": lambda _: None,
        "disabled": lambda _: credentials.update(is_disabled=True),
        "completing": lambda rows: rows.update(status="completing"),
        "declined": lambda rows: rows.update(declines=1),
        "lost": lambda rows: OrphanCharge.objects.create(checkout_session_id=rows[0].id, **lost),
        "being paid": lambda _: other.update(status="completing", **numbered),
        "paid": lambda _: order.update(merchant_order_id="1001"),
        "many payments": lambda _: merchant.update(order_payments="many"),
        "remote": lambda _: merchant.update(store=Store.objects.create(merchant_id=acme.id)),
    }
    always = {"completing", "declined", "lost"}
    needs_locks = {
        "plain": always,
        "numbered": always | {"being paid", "paid", "many payments"},
        "cart": always | {"remote"},
        "free": set(changes),
    }

    def comparable(snapshot):
        checkout, offer = snapshot.checkout.checkout, snapshot.offer
        credential = ProviderCredential.of(checkout.merchant, "stripe")
        rows = (checkout, CHECKOUT_DEFERRED), (checkout.merchant, MERCHANT_DEFERRED)
        return (
            replace(snapshot, offer=offer and (offer.dated.quote, offer.available)),
            [
                getattr(row, field.attname)
                for row, deferred in rows
                for field in row._meta.concrete_fields
                if field.attname not in deferred
            ],
            (credential.id, credential.sealed, credential.is_disabled),
        )

    @given(st.sampled_from(list(checkouts)), st.sampled_from(list(changes)))  # all 36 cases
    def check(kind, change):
        charge = Charge(payment=Payment(handler="stripe", token="pm_card_visa"), now=timezone.now())
        claim = Claim(
            merchant=acme.id,
            key="buy",
            actor=AGENT,
            fingerprint="0" * 64,
            route="complete_checkout",
            subject=checkouts[kind],
            request_id="",
        )
        with rolled_back():
            changes[change](CheckoutSession.objects.filter(id=claim.subject))
            try:
                unlocked = charge.read_unlocked(claim, "op_1")
            except NeedsLocks:
                unlocked = None

            if unlocked:
                assert comparable(unlocked.snapshot) == comparable(charge.read(unlocked.context))
            assert (unlocked is None) == (change in needs_locks[kind])

    check()
