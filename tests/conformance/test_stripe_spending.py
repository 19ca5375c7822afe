"""The requests of the Connect and Issuing adapters match Stripe's schemas."""

from __future__ import annotations

from orders.handlers.base import Result
from orders.handlers.issuing import CardRequest, CardState, CardUpdate
from orders.handlers.payouts import PayoutRequest, RecipientRequest
from orders.handlers.stripe.connect import StripePayouts
from orders.handlers.stripe.issuing import StripeIssuer
from tests.conformance.test_stripe_handler import common_fields, look_up, period
from tests.orders.sandbox.server import RETURN_URL


def fields_without_currency():
    return {name: value for name, value in common_fields().items() if name != "currency"}


def test_recipients(traffic):
    payouts = StripePayouts(traffic.handler())
    request = RecipientRequest(
        name="Zoë Martin", email="zoe@example.com", country="FR", **fields_without_currency()
    )

    account = payouts.create_recipient(request).reference

    assert payouts.look_up_recipient(look_up()).reference == account
    assert payouts.onboarding_link(account, return_url=RETURN_URL).url
    assert not payouts.read_recipient(account).can_receive
    assert traffic.validate() == {
        "POST accounts",
        "GET accounts",
        "GET accounts/*",
        "POST account_links",
    }


def test_payouts(traffic, stripe):
    payouts, connect = StripePayouts(traffic.handler()), stripe.connect(traffic.key)
    account = connect.create_account()
    request = PayoutRequest(
        operation_id="op_1", destination=account, amount=3500, reference="INV-1", **common_fields()
    )

    transfer = payouts.send_payout(request).reference
    connect.reverse(transfer, 500)

    assert payouts.look_up_payout(look_up(details={"destination": account})).reference == transfer
    assert payouts.read_payout(transfer).returned_amount == 500
    assert [payout.reference for payout in payouts.payouts_made(*period())] == [transfer]
    assert list(payouts.payouts_returned(*period())) == [transfer]
    assert traffic.validate() == {
        "POST transfers",
        "GET transfers",
        "GET transfers/*",
        "GET events",
    }


def test_cards(traffic, stripe):
    issuer, issuing = StripeIssuer(traffic.handler()), stripe.issuing(traffic.key)
    cardholder = issuing.create_cardholder()
    limits = {"purchase": 1000, "day": 2000, "month": 3000, "total": 4000}

    def update(state):
        request = CardUpdate(reference=card, state=state, **fields_without_currency())
        return issuer.update_card(request).result

    request = CardRequest(cardholder=cardholder, limits=limits, **common_fields())
    card = issuer.create_card(request).reference
    assert issuer.look_up_creation(look_up(), cardholder=cardholder).reference == card
    assert update(CardState.ACTIVE) is Result.SUCCEEDED
    assert issuer.create_ephemeral_key(card, nonce="nonce").secret
    authorization = issuing.capture(issuing.authorize(card, 700)["id"])["id"]
    assert [update(CardState.INACTIVE), update(CardState.CANCELED)] == [Result.SUCCEEDED] * 2

    assert issuer.read_card(card).state == CardState.CANCELED
    [capture] = issuer.read_authorization(authorization).transactions
    assert issuer.read_transaction(capture.reference).amount == 700
    assert list(issuer.authorizations_made(*period())) == [(card, authorization)]
    assert list(issuer.transactions_made(*period())) == [capture]
    assert issuing.revealed_cards() == []
    reads = [f"GET issuing/{name}" for name in ("cards", "authorizations", "transactions")]
    assert traffic.validate() == {
        *reads,
        *(f"{route}/*" for route in reads),
        "POST issuing/cards",
        "POST issuing/cards/*",
        "POST ephemeral_keys",
    }
