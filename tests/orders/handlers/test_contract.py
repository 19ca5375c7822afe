"""What every handler promises of any operation, also when requests and responses are lost."""

from __future__ import annotations

from datetime import timedelta
from itertools import product

import pytest
from django.conf import settings

from orders.handlers.base import PROVIDER, REFUND_PENDING, Result
from tests import proof
from tests.orders.handlers.acts import Act
from tests.orders.handlers.providers import FAILURES, KINDS
from tests.variants import VARIANTS

pytestmark = pytest.mark.slow

each_kind = pytest.mark.parametrize("kind", KINDS)


def crossed(failures):
    """Cross providers, operation types and failures.

    Unless the proof is full, a provider other than Stripe meets each failure with a charge and with
    one other type.
    """
    cases = [
        (name, kind, failure)
        for (turn, name), kind, (number, failure) in product(
            enumerate(VARIANTS), KINDS, enumerate(failures)
        )
        if proof.IS_FULL or name == "stripe" or kind in ("charge", KINDS[1 + (turn + number) % 3])
    ]
    return pytest.mark.parametrize(("provider", "kind", "failure"), cases, indirect=["provider"])


def assert_not_found(act, outcome):
    if act.kind in act.provider.handler.proof.absence:
        assert outcome.result is Result.NOT_SENT, outcome
        assert outcome.absent_at is not None
    else:
        assert outcome.result in (Result.NOT_SENT, Result.UNKNOWN), outcome
        assert not outcome.waiting_for


def test_every_handler_is_tested():
    assert {variant.handler for variant in VARIANTS.values()} == settings.PAYMENT_HANDLERS.keys()


def test_the_variant_says_whether_the_handler_prepares(provider):
    charge = Act(provider, "charge")
    charge.run()

    assert provider.variant.prepares == bool(charge.prepared)


@each_kind
def test_an_operation_reports_its_reference_amount_and_currency(provider, kind):
    outcome = Act(provider, kind).run()

    assert outcome.result is Result.SUCCEEDED
    assert (outcome.amount, outcome.currency) == (3500, "usd")
    assert outcome.captured_amount == (3500 if kind in {"charge", "capture"} else 0)
    assert outcome.reference
    assert provider.times(kind) == 1


@each_kind
def test_an_operation_is_pending_until_its_webhook_only_where_it_must_be(provider, kind):
    act = Act(provider, kind)

    sent = act.send()

    if kind in provider.variant.asynchronous:
        assert (sent.result, sent.waiting_for) == (Result.UNKNOWN, PROVIDER)
        assert act.look_up(sent.reference).result is Result.UNKNOWN
        assert sent.reference
        assert (sent.code == REFUND_PENDING) == (kind == "refund")
    else:
        assert sent.result is Result.SUCCEEDED
    provider.deliver_events()
    assert act.look_up(sent.reference).result is Result.SUCCEEDED


@each_kind
def test_an_operation_happens_once_under_one_key(provider, kind):
    handler = provider.handler
    # A part, so that another refund beside it would be possible.
    amount = 1000 if kind == "refund" else 3500
    act = Act(provider, kind, amount=amount, key="k" * handler.longest_key)
    first = act.run()

    # Without idempotency keys, Sarvex never repeats a request that may have arrived.
    again = act.run() if handler.key_window else act.look_up()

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


@crossed(FAILURES)
def test_a_failure_claims_only_what_is_proven_and_a_look_up_finds_the_rest(provider, kind, failure):
    act = Act(provider, kind)
    before = provider.requests()
    with provider.failing(failure):
        outcome = act.send()
    provider.deliver_events()
    seen = act.look_up()

    is_unsent = failure in provider.variant.proven_unsent
    assert outcome.result is (Result.NOT_SENT if is_unsent else Result.UNKNOWN), outcome
    is_rejected = failure == "unauthorized" and not provider.variant.has_access_tokens
    assert outcome.misconfigured == is_rejected
    assert provider.requests() - before == (failure != "refused"), "it was sent again"
    assert provider.times(kind) == int(FAILURES[failure])
    if FAILURES[failure]:
        assert (seen.result, seen.amount) == (Result.SUCCEEDED, 3500), seen
    else:
        assert_not_found(act, seen)


@each_kind
def test_a_late_request_is_found_once_it_has_arrived(provider, kind):
    act = Act(provider, kind)
    with provider.late() as arrive:
        outcome, before = act.send(), act.look_up()
        arrive()
    provider.deliver_events()

    assert outcome.result is Result.UNKNOWN
    assert_not_found(act, before)
    assert act.look_up().result is Result.SUCCEEDED
    if provider.handler.key_window:
        assert act.run().result is Result.SUCCEEDED
    assert provider.times(kind) == 1


@each_kind
def test_an_operation_is_not_begun_after_its_deadline(provider, kind):
    act = Act(provider, kind)
    before = provider.requests()

    outcome = act.send(begin_within=timedelta(seconds=-1))

    assert outcome.result is Result.NOT_SENT
    assert provider.requests() == before
    assert provider.times(kind) == 0


@crossed(["refused", "rate_limited", "dropped_before", "proxy_page"])
def test_a_failed_look_up_proves_nothing(provider, kind, failure):
    act = Act(provider, kind)
    with provider.failing("dropped_before"):
        act.send()
    before = len(provider.simulator.requests())

    with provider.failing(failure, question=True):
        seen = act.look_up()

    if provider.variant.reads_events:
        assert len(provider.simulator.requests()) == before
        assert kind not in provider.handler.proof.absence
        assert_not_found(act, seen)
    else:
        assert seen.result is Result.UNKNOWN
