"""Programs that call the Stripe handler as in 0.1.0 work unchanged."""

from dataclasses import replace
from datetime import timedelta

import pytest

from orders.clock import Moment
from orders.handlers.base import ChargeOrder, FollowUp, Result, Sighting, handler_key
from orders.handlers.stripe import documents, errors, look_ups
from orders.handlers.stripe.client import client_for

pytestmark = pytest.mark.slow

MONEY = {"amount": 3500, "currency": "usd"}
DEADLINE = timedelta(seconds=30)


def fields(operation):
    return MONEY | {
        "handler_key": handler_key(merchant="acme", key=operation, generation=0, max_length=255),
        "metadata": {"sarvex_operation": operation},
        "begin_within": DEADLINE,
    }


def charge(stripe_provider):
    return stripe_provider.handler.charge(
        order=ChargeOrder(token="pm_card_visa", capture=True, **fields("op_1"))
    )


def test_finds_a_charge_by_the_age_of_its_first_attempt(stripe_provider, stripe):
    payment = charge(stripe_provider).reference
    stripe.shift_clock(7200)
    sighting = Sighting(
        operation_id="op_1",
        reference="",
        sent_ago=timedelta(0),
        first_sent_ago=timedelta(hours=2),
        at=Moment.now(),
        **MONEY,
    )
    look_up = stripe_provider.handler.look_up_charge

    assert look_up(sighting=sighting).reference == payment
    assert look_up(replace(sighting, operation_id="op_2")).result is Result.NOT_SENT
    assert look_up(replace(sighting, first_sent_ago=None)).result is Result.UNKNOWN


def test_refunds_and_uses_the_helpers(stripe_provider):
    payment, client = charge(stripe_provider).reference, client_for(stripe_provider.shop.account)

    outcome = stripe_provider.handler.refund(order=FollowUp(payment=payment, **fields("op_2")))
    refund = look_ups.find_refund(client, payment=payment, operation="op_2")

    assert refund["id"] == outcome.reference
    assert documents.operation_of(told=refund) == "op_2"
    assert errors.asked(lambda: documents.absent(what="it")).absent_at is None
