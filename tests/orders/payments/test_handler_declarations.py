"""The payment flow honours a handler's capabilities. Tested with Stripe handler subclasses."""

import json
from dataclasses import replace
from datetime import timedelta
from functools import partial

import pytest

from orders.handlers.amounts import AmountRules
from orders.handlers.base import NOT_SETTLED, Outcome, ProviderUnreadable, Result
from orders.handlers.declarations import Capabilities, Proof
from orders.handlers.stripe import StripeHandler
from orders.models import Operation, ProviderEvent
from orders.payments.sync.provider_changes import sync_payment
from tests.orders.api.merchant_events import events_of
from tests.support.database.threads import at_once
from tests.support.shops.shop import new_key


@pytest.fixture
def use(settings):
    def install(handler):
        settings.PAYMENT_HANDLERS = {"stripe": f"{__name__}.{handler.__name__}"}

    return install


def charges(stripe, shop):
    return stripe.summary(shop.account).charges


class Limited(StripeHandler):
    capabilities = Capabilities(label="Limited", payment_methods=("card",), manual_capture=False)
    amounts = AmountRules(currencies=frozenset({"usd", "kwd"}))


@pytest.mark.fast("checkout1-card-payment.handler")
@pytest.mark.slow
@pytest.mark.parametrize(
    ("checkout", "method", "field"),
    [
        ({}, "link", "payment.method"),
        ({"capture": "manual"}, "card", "payment.handler"),
        ({"currency": "eur"}, "card", "amount_total"),
    ],
)
def test_an_unsupported_payment_is_rejected_before_it_begins(acme, use, checkout, method, field):
    use(Limited)
    payment = {"handler": "stripe", "token": "pm_card_visa", "method": method}

    response = acme.complete(acme.checkout(**checkout), new_key(), payment=payment)

    assert (response.status, list(response.json()["errors"])) == (400, [field])
    assert acme.operations() == []


def test_a_checkout_needs_only_one_configured_handler_to_accept_its_total(acme, use):
    basket = {
        "currency": "kwd",
        "line_items": [{"name": "Tee", "quantity": 1, "unit_amount": 1234}],
    }
    create = partial(acme.call, "POST", "/checkout", basket, role="merchant")
    assert create().status == 400

    use(Limited)

    assert create().status == 201


class Exclusive(StripeHandler):
    capabilities = Capabilities(exclusive_tokens=True, token_identity=str.lower)


@pytest.mark.slow
class TestAnExclusiveToken:
    def test_pays_one_of_many_checkouts_at_any_merchant(self, acme, rival, stripe, use):
        use(Exclusive)
        shops = [acme, acme, rival, rival]
        requests = [
            partial(shop.complete, shop.checkout(), new_key(), "pm_card_mastercard")
            for shop in shops
        ]

        responses = at_once(*requests)
        respelled = acme.complete(acme.checkout(), new_key(), "pm_card_MASTERCARD")

        codes = sorted(response.json().get("code", "") for response in [*responses, respelled])
        assert codes == ["", *["payment_method_unusable"] * 4]
        assert charges(stripe, acme) + charges(stripe, rival) == 1

    def test_is_free_again_after_a_decline(self, acme, use):
        use(Exclusive)

        responses = [
            acme.complete(acme.checkout(), new_key(), "pm_card_chargeDeclined") for _ in range(2)
        ]

        assert [response.status for response in responses] == [402, 402]


class Unprovable(StripeHandler):
    proof = Proof(absence=frozenset({"refund"}))


class Lagging(StripeHandler):
    proof = Proof(absence_delay=timedelta(hours=1))


@pytest.mark.parametrize(
    ("handler", "seconds", "code"),
    [
        (Unprovable, 90 * 86400, "absence_not_proof"),
        (Lagging, 3601, "not_seen_yet"),  # the lag begins when the request can no longer arrive
    ],
)
def test_an_empty_look_up_keeps_the_hold_unless_it_is_proof(
    acme, stripe, use, handler, seconds, code
):
    use(handler)
    checkout, key = acme.checkout(), new_key()
    stripe.fault(action="drop_before", account=acme.account, method="POST")
    assert acme.complete(checkout, key).status == 202
    acme.let_time_pass(seconds)

    retry, other_key = acme.complete(checkout, key), acme.complete(checkout, new_key())

    assert (retry.status, retry.json()["error"]["code"]) == (202, code)
    assert other_key.json()["code"] == "checkout_in_progress"
    assert charges(stripe, acme) == 0


class Prepared(StripeHandler):
    def prepare_charge(self, request):
        if request.token == "pm_card_amex":
            return Outcome(result=Result.DECLINED, code="payment_method_unusable", message="No.")
        if request.token == "pm_card_mastercard":  # another process takes the operation over
            operation = Operation.objects.filter(id=request.metadata["sarvex_operation"])
            operation.update(status="indeterminate", next_look_at=operation.get().created_at)
        return "draft-1"

    def charge(self, request):
        committed = Operation.objects.get(id=request.metadata["sarvex_operation"]).prepared
        return super().charge(replace(request, description=f"{request.prepared} {committed}"))


class TestAPreparedCharge:
    def test_is_sent_after_its_id_is_committed(self, acme, stripe, use):
        use(Prepared)

        acme.bought()

        (request,) = stripe.requests(account=acme.account, method="POST")
        assert request["params"]["description"] == "draft-1 draft-1"

    @pytest.mark.parametrize(
        ("token", "status"), [("pm_card_amex", 400), ("pm_card_mastercard", 503)]
    )
    def test_is_not_sent_if_preparing_or_committing_fails(self, acme, stripe, use, token, status):
        use(Prepared)

        response = acme.complete(acme.checkout(), new_key(), token)

        assert (response.status, charges(stripe, acme)) == (status, 0)


class Unsettled(StripeHandler):
    def refund(self, request):
        return Outcome(result=Result.NOT_SENT, code=NOT_SETTLED, message="Not settled yet.")


@pytest.mark.slow
def test_a_refund_before_settlement_can_be_retried_under_its_key(acme, use):
    order, key = acme.bought(), new_key()
    use(Unsettled)
    early = acme.order_action(order, "refund", {"amount": 500}, key=key)
    use(StripeHandler)

    later = acme.order_action(order, "refund", {"amount": 500}, key=key)

    assert (early.status, early.json()["code"]) == (409, "payment_not_settled")
    assert (later.status, acme.order(order)["amount_refunded"]) == (200, 500)


class FailedCapture(StripeHandler):
    def read_payment(self, reference):
        payment = super().read_payment(reference)
        return replace(payment, status="authorized", captured_amount=0, capture_failed=True)


def test_a_failed_capture_emits_one_event_and_stops_shipping(acme, use):
    order = acme.bought()
    use(FailedCapture)

    for _ in range(2):
        sync_payment(order, actor="system:tests", request_id="")

    assert acme.order(order)["capture_failed"] is True
    assert [event.get("capture_failed") for event in events_of(acme, "order")] == [None, True]
    assert acme.order_action(order, "ship").status == 409
    assert acme.order_action(order, "ship", {"despite_failed_capture": True}).status == 200


class Batched(StripeHandler):
    def read_events(self, request):
        event = self.read_event(request.raw, request.headers, now=request.now)
        if event.type == "unverifiable":
            raise ProviderUnreadable("The certificate is unavailable.")
        return [replace(event, event_id=f"{event.event_id}-{number}") for number in range(7)]


@pytest.mark.slow
class TestAWebhook:
    def test_with_many_events_stores_all_once(self, acme, use):
        use(Batched)

        statuses = [acme.post_event({"id": "evt_1", "type": "ping"}).status for _ in range(2)]
        acme.apply_due_events()

        events = ProviderEvent.objects.filter(merchant=acme.id)
        assert (statuses, events.count()) == ([200, 200], 7)
        assert not events.filter(processed_at=None).exists()

    def test_that_cannot_be_verified_yet_is_requested_again(self, acme, use):
        use(Batched)

        response = acme.post_event({"id": "evt_1", "type": "unverifiable"})

        assert (response.status, json.loads(response.content)["retryable"]) == (503, True)
        assert not ProviderEvent.objects.filter(merchant=acme.id).exists()
