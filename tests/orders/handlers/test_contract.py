"""The handler contract for all operations, including lost requests and responses."""

from __future__ import annotations

from datetime import timedelta
from itertools import product

import pytest
from django.conf import settings

from orders.handlers.base import PROVIDER, REFUND_PENDING, Result
from tests.orders.handlers.calls import HandlerCall
from tests.orders.handlers.providers import FAILURES, KINDS
from tests.support.providers.variants import VARIANTS
from tests.support.runner import proof

pytestmark = pytest.mark.slow

each_kind = pytest.mark.parametrize("kind", KINDS)


def failure_matrix(failures):
    """Parametrise over providers, operation types and failures.

    Unless SARVEX_PROOF=full, providers other than Stripe test each failure only with a charge and
    one other type.
    """
    cases = [
        (name, kind, failure)
        for (offset, name), kind, (number, failure) in product(
            enumerate(VARIANTS), KINDS, enumerate(failures)
        )
        if proof.IS_FULL or name == "stripe" or kind in ("charge", KINDS[1 + (offset + number) % 3])
    ]
    return pytest.mark.parametrize(("provider", "kind", "failure"), cases, indirect=["provider"])


def assert_not_found(call, outcome):
    if call.kind in call.provider.handler.proof.absence:
        assert outcome.result is Result.NOT_SENT, outcome
        assert outcome.absent_at is not None
    else:
        assert outcome.result in (Result.NOT_SENT, Result.UNKNOWN), outcome
        assert not outcome.waiting_for


def test_every_handler_is_tested():
    assert {variant.handler for variant in VARIANTS.values()} == settings.PAYMENT_HANDLERS.keys()


def test_the_variant_says_whether_the_handler_prepares(provider):
    charge = HandlerCall(provider, "charge")
    charge.run()

    assert provider.variant.prepares == bool(charge.prepared)


@each_kind
def test_an_operation_reports_its_reference_amount_and_currency(provider, kind):
    outcome = HandlerCall(provider, kind).run()

    assert outcome.result is Result.SUCCEEDED
    assert (outcome.amount, outcome.currency) == (3500, "usd")
    assert outcome.captured_amount == (3500 if kind in {"charge", "capture"} else 0)
    assert outcome.reference
    assert provider.times(kind) == 1


@each_kind
def test_only_an_asynchronous_operation_is_pending_until_its_webhook(provider, kind):
    call = HandlerCall(provider, kind)

    sent = call.send()

    if kind in provider.variant.asynchronous:
        assert (sent.result, sent.waiting_for) == (Result.UNKNOWN, PROVIDER)
        assert call.look_up(sent.reference).result is Result.UNKNOWN
        assert sent.reference
        assert (sent.code == REFUND_PENDING) == (kind == "refund")
    else:
        assert sent.result is Result.SUCCEEDED
    provider.deliver_events()
    assert call.look_up(sent.reference).result is Result.SUCCEEDED


@each_kind
def test_an_operation_happens_once_under_one_key(provider, kind):
    handler = provider.handler
    # A partial refund, so that the balance would allow a duplicate.
    amount = 1000 if kind == "refund" else 3500
    call = HandlerCall(provider, kind, amount=amount, key="k" * handler.longest_key)
    first = call.run()

    # Without idempotency keys, Sarvex never repeats a request that may have arrived.
    again = call.run() if handler.key_window else call.look_up()

    assert (again.result, again.reference, again.amount, again.captured_amount) == (
        Result.SUCCEEDED,
        first.reference,
        amount,
        first.captured_amount,
    )
    assert handler.replays != "stored" or not handler.key_window or again == first
    assert provider.times(kind) == 1
    keys = {request["idempotency_key"] for request in provider.simulator.requests(kind=kind)}
    assert len(keys) == 1


@failure_matrix(FAILURES)
def test_a_failure_is_unknown_unless_proven_unsent_and_is_then_looked_up(provider, kind, failure):
    call = HandlerCall(provider, kind)
    before = provider.requests()
    with provider.failing(failure):
        outcome = call.send()
    provider.deliver_events()
    looked_up = call.look_up()

    is_unsent = failure in provider.variant.proven_unsent
    assert outcome.result is (Result.NOT_SENT if is_unsent else Result.UNKNOWN), outcome
    is_rejected = failure == "unauthorized" and not provider.variant.has_access_tokens
    assert outcome.misconfigured == is_rejected
    assert provider.requests() - before == (failure != "refused"), "it was sent again"
    assert provider.times(kind) == int(FAILURES[failure])
    if FAILURES[failure]:
        assert (looked_up.result, looked_up.amount) == (Result.SUCCEEDED, 3500), looked_up
    else:
        assert_not_found(call, looked_up)


@each_kind
def test_a_late_request_is_found_once_it_has_arrived(provider, kind):
    call = HandlerCall(provider, kind)
    with provider.late() as release:
        outcome, before = call.send(), call.look_up()
        release()
    provider.deliver_events()

    assert outcome.result is Result.UNKNOWN
    assert_not_found(call, before)
    assert call.look_up().result is Result.SUCCEEDED
    if provider.handler.key_window:
        assert call.run().result is Result.SUCCEEDED
    assert provider.times(kind) == 1


@each_kind
def test_an_operation_is_not_sent_after_its_deadline(provider, kind):
    call = HandlerCall(provider, kind)
    before = provider.requests()

    outcome = call.send(begin_within=timedelta(seconds=-1))

    assert outcome.result is Result.NOT_SENT
    assert provider.requests() == before
    assert provider.times(kind) == 0


@failure_matrix(["refused", "rate_limited", "dropped_before", "proxy_page"])
def test_a_failed_look_up_proves_nothing(provider, kind, failure):
    call = HandlerCall(provider, kind)
    with provider.failing("dropped_before"):
        call.send()
    before = len(provider.simulator.requests())

    with provider.failing(failure, on_read=True):
        looked_up = call.look_up()

    if provider.variant.reads_events:
        assert len(provider.simulator.requests()) == before
        assert kind not in provider.handler.proof.absence
        assert_not_found(call, looked_up)
    else:
        assert looked_up.result is Result.UNKNOWN
