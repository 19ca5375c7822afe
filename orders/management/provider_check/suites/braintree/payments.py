"""Declines, repeated requests and refunds."""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import Any

from orders.handlers.base import (
    KEY_TAKEN,
    PAYMENT_METHOD_UNKNOWN,
    PAYMENT_METHOD_UNUSABLE,
    Outcome,
    Result,
)
from orders.handlers.braintree.queries import REFUND
from orders.handlers.braintree.transactions import AMOUNTS
from orders.management.provider_check.attempts import Attempt
from orders.management.provider_check.probes import (
    Feature,
    NotCheckable,
    NotEnabled,
    Suite,
    expect,
)
from orders.management.provider_check.run import Run, describe
from orders.management.provider_check.suites import generic
from orders.management.provider_check.suites.braintree import sandbox

# In the sandbox, these amounts are declined with the same processor code.
DECLINES = {"2001": "insufficient_funds", "2004": "expired_card"}

suite = Suite()


@suite.probe(Feature.PAYMENTS, "A decline is a transaction with its processor's code.")
def decline(run: Run) -> str:
    for code, name in DECLINES.items():
        amount = AMOUNTS.from_text(code, run.currency)
        nonce = partial(sandbox.good_nonce, run, amount)
        outcome = run.declined(run.charge(name, nonce, amount=amount))
        expect(outcome.decline_code == name, f"{code} is not {name}. {describe(outcome)}")
    return f"Declined with {' and '.join(DECLINES.values())}."


@suite.probe(Feature.RECOVERY, "A nonce cannot pay twice.")
def used_nonce(run: Run) -> str:
    first = run.given(run.charge("first_use", partial(sandbox.page_nonce, run)))
    outcome = run.declined(run.charge("second_use", first.token))
    # Only these make the handler search for the first charge.
    is_known = outcome.code in (PAYMENT_METHOD_UNKNOWN, PAYMENT_METHOD_UNUSABLE)
    expect(is_known, f"Sarvex does not recognise the error. {describe(outcome)}")
    return f"The second charge got {outcome.code}."


@suite.probe(Feature.REFUNDS, "A settled payment can be refunded in part.")
def refund(run: Run) -> str:
    return f"Refunded as {run.succeeded(partial_refund(run)).outcome.reference}."


@suite.probe(Feature.RECOVERY, "A refund can be found without the provider's id.")
def look_up_refund(run: Run) -> str:
    partial_refund(run)  # the generic probe would only void
    return generic.look_up_refund(run)


@suite.probe(Feature.REFUNDS, "A full refund before settlement is a void that reads as a refund.")
def unsettled_refund(run: Run) -> str:
    charge = run.given(run.charge("unsettled"))
    reference = run.succeeded(run.modify("reversal", "refund", charge)).outcome.reference
    if reference != charge.outcome.reference:
        raise NotCheckable("The payment settled before the refund.")
    expect(run.read(charge).refunded_amount == run.amount, "The payment does not show the refund.")
    return f"Voided {reference}."


@suite.probe(
    Feature.REQUEST_KEYS,
    "Every charge and authorisation mutation returns its first result for a repeated key.",
)
def replay(run: Run) -> str:
    _require_keys(run)
    payers: dict[str, dict[str, Any]] = {"page": {}, "agent": {"browser": None}}
    for capture in (True, False):
        for name, fields in payers.items():
            first = run.given(run.charge(f"key_{name}_{capture}", capture=capture, **fields))
            if name == "page" and first.browser is None:  # it is not stored
                raise NotCheckable("A resumed check cannot repeat a charge. Start a new check.")
            earlier = len(run.exchanges)
            second = _repeat(run, first)
            # After an error, the handler would find the first charge by its used nonce.
            is_replayed = not run.exchanges[earlier].json.get("errors")
            is_same = is_replayed and second.reference == first.outcome.reference
            expect(is_same, f"Braintree did not return {first.outcome.reference} again.")
    return "Four repeated requests returned their first payments."


@suite.probe(Feature.REQUEST_KEYS, "A refund with a repeated key returns the first refund.")
def replay_refund(run: Run) -> str:
    _require_keys(run)
    charge, client = sandbox.settle(run, run.given(run.charge("key_refund"))), sandbox.client(run)
    # The handler would find its first refund, and send no second request.
    fields = {
        "transactionId": client.transaction(charge.outcome.reference).node["id"],
        "refund": {"amount": AMOUNTS.to_text(_half(run), run.currency)},
    }
    first, second = (
        run.once(name, lambda: client.mutate(REFUND, fields, key=charge.key[1:])["legacyId"])
        for name in ("first_refund", "second_refund")
    )
    expect(first == second, f"{second} is a second refund.")
    return f"Both requests returned {first}."


@suite.probe(Feature.REQUEST_KEYS, "A key that is reused with other values has a known error code.")
def key_conflict(run: Run) -> str:
    _require_keys(run)
    first = run.given(run.charge("key_conflict", browser=None))
    second = _repeat(run, replace(first, token=sandbox.good_nonce(run)))
    expect(second.code == KEY_TAKEN, f"The conflict was not recognised. {describe(second)}")
    return "The conflict was recognised."


@suite.probe(
    Feature.REQUEST_KEYS, "A key that is reused after a validation error has a known error code."
)
def key_after_error(run: Run) -> str:
    _require_keys(run)
    first = run.charge("key_after_error", "fake-consumed-nonce", browser=None)
    code = run.declined(first).code
    second = _repeat(run, first)
    if second.code == code:
        return "The retry gets the same error."
    expect(second.code == "key_failed", f"The error was not recognised. {describe(second)}")
    return "The key is used up, so such a retry stays unknown until staff resolve it."


suite.not_checkable(
    "processors",
    Feature.PAYMENTS,
    "Your processor uses `processingOverrides` and the same decline codes; LAK has no decimals.",
    "The sandbox has no real processor.",
)


def partial_refund(run: Run) -> Attempt:
    return run.modify("refund", "refund", sandbox.settle(run, generic.sale(run)), _half(run))


def _half(run: Run) -> int:
    """Return at most half of the amount. Some currencies allow only multiples of 100."""
    return run.amount // 200 * 100 or run.amount // 2


def _require_keys(run: Run) -> None:
    if not run.handler.key_window:
        raise NotEnabled("api_request_key is off, as for most accounts. Sarvex works without it.")


def _repeat(run: Run, attempt: Attempt) -> Outcome:
    outcome = attempt.submit()
    has_verdict = outcome.result in (Result.SUCCEEDED, Result.DECLINED) or outcome.reference
    is_rejected = outcome.response.get("error_class") == "VALIDATION"
    if (
        not (has_verdict or is_rejected)
        or outcome.may_complete_late
        or outcome.code == "key_in_use"
    ):
        raise NotCheckable(f"The repeated request has no outcome. {describe(outcome)}")
    return outcome
