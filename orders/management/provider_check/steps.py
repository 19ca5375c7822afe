"""Run a charge, replay, look-up, refund and void against a test account."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from datetime import timedelta
from enum import StrEnum

from orders.currencies import format_amount
from orders.handlers.base import NOT_SETTLED, Handler, Outcome, Result
from orders.management.provider_check.attempts import Attempt, wait_for_outcome
from orders.management.provider_check.purchase import base_url
from orders.sandbox.provider_client import ProviderControl


class Status(StrEnum):
    PASSED = "passed"
    FAILED = "FAILED"
    UNCONFIRMED = "UNCONFIRMED"
    NOT_RUN = "not run"  # an earlier step did not pass
    UNSUPPORTED = "not supported"


@dataclass(frozen=True, slots=True)
class Step:
    name: str
    status: Status
    reference: str = ""
    detail: str = ""


@dataclass(frozen=True, kw_only=True)
class ProviderCheck:
    handler: Handler
    merchant_id: str
    amount: int
    currency: str
    timeout: timedelta  # for each pending outcome
    progress: Callable[[str], None]
    sandbox: ProviderControl | None = None
    capture_mode: str = ""  # `automatic` or `manual`, if the account allows only one

    def run(self, charge_token: str, authorization_token: str) -> Iterator[Step]:
        """Yield each step when it ends."""
        charge = self._attempt("charge", token=charge_token, capture=self.capture_mode != "manual")
        step = self._step("charge", charge, charge.send())
        yield step
        if charge.outcome.livemode:
            yield from self._reverse_real_payment(charge.outcome)
            return
        yield from self._replay_and_refund(charge, step)
        if step.status is Status.UNCONFIRMED and charge.outcome.livemode is None:
            # The charge may have moved real money.
            yield from (Step(name, Status.NOT_RUN) for name in ("authorise", "void"))
            return
        yield from self._authorize_and_void(authorization_token)

    def _reverse_real_payment(self, outcome: Outcome) -> Iterator[Step]:
        payment = outcome.reference
        detail = "The account takes real payments, so the check stops. Check this one's status."
        yield Step("mode", Status.FAILED, payment, detail)
        if outcome.result is Result.SUCCEEDED:
            yield self._refund(payment) if outcome.captured_amount else self._void(payment)

    def _replay_and_refund(self, charge: Attempt, step: Step) -> Iterator[Step]:
        if step.status is not Status.PASSED:
            yield from (Step(name, Status.NOT_RUN) for name in ("replay", "look-up", "refund"))
            return
        payment = step.reference
        yield self._replay(charge, payment)
        # Without the provider's id, as after a lost response.
        yield self._same_payment("look-up", charge, self._wait(charge), payment)
        if not charge.capture:
            capture = self._attempt("capture", payment=payment)
            step = self._step("capture", capture, capture.send())
            yield step
        is_captured = step.status is Status.PASSED
        yield self._refund(payment) if is_captured else Step("refund", Status.NOT_RUN)

    def _replay(self, charge: Attempt, payment: str) -> Step:
        if not self.handler.key_window:
            detail = "This account has no idempotency keys, so nothing was resent."
            return Step("replay", Status.UNSUPPORTED, detail=detail)
        outcome = charge.submit()
        if outcome.result is Result.UNKNOWN:
            # Some providers reject a used key instead of replaying the response.
            outcome = self._wait(charge, outcome.reference)
        return self._same_payment("replay", charge, outcome, payment)

    def _same_payment(self, name: str, charge: Attempt, outcome: Outcome, payment: str) -> Step:
        step = self._evaluate(name, charge, outcome)
        if step.status is Status.PASSED and step.reference != payment:
            detail = f"This is a second payment beside {payment}. It was not refunded."
            return Step(name, Status.FAILED, step.reference, detail)
        return step

    def _refund(self, payment: str) -> Step:
        if self.sandbox is not None:
            self.sandbox.settle(payment)
        refund = self._attempt("refund", payment=payment)
        outcome = refund.send()
        if outcome.result is Result.NOT_SENT and outcome.code == NOT_SETTLED:
            detail = f"{payment} cannot be refunded until it has settled."
            return Step("refund", Status.UNCONFIRMED, detail=detail)
        return self._step("refund", refund, outcome)

    def _authorize_and_void(self, token: str) -> Iterator[Step]:
        if self.capture_mode == "automatic" or not self.handler.capabilities.manual_capture:
            detail = "This account captures every payment at once."
            yield from (
                Step(name, Status.UNSUPPORTED, "", detail) for name in ("authorise", "void")
            )
            return
        charge = self._attempt("charge", token=token, capture=False)
        authorized = self._step("authorise", charge, charge.send())
        yield authorized
        if charge.outcome.livemode:
            yield from self._reverse_real_payment(charge.outcome)
        elif authorized.status is Status.PASSED:
            yield self._void(authorized.reference)
        else:
            yield Step("void", Status.NOT_RUN)

    def _void(self, payment: str) -> Step:
        void = self._attempt("void", payment=payment)
        return self._step("void", void, void.send())

    def _attempt(
        self, operation_type: str, *, token: str = "", capture: bool = True, payment: str = ""
    ) -> Attempt:
        return Attempt(
            handler=self.handler,
            merchant_id=self.merchant_id,
            return_url=f"{base_url()}/buyer/return",
            type=operation_type,
            amount=self.amount,
            currency=self.currency,
            token=token,
            capture=capture,
            payment=payment,
        )

    def _wait(self, attempt: Attempt, reference: str = "") -> Outcome:
        return wait_for_outcome(attempt, reference, timeout=self.timeout, progress=self.progress)

    def _step(self, name: str, attempt: Attempt, outcome: Outcome) -> Step:
        if outcome.result is Result.UNKNOWN:
            outcome = self._wait(attempt, outcome.reference)
        attempt.outcome = outcome
        return self._evaluate(name, attempt, outcome)

    def _evaluate(self, name: str, attempt: Attempt, outcome: Outcome) -> Step:
        if outcome.result is not Result.SUCCEEDED:
            status = Status.UNCONFIRMED if outcome.result is Result.UNKNOWN else Status.FAILED
            return Step(name, status, outcome.reference, outcome.message or outcome.code)
        detail = wrong_amount(attempt, outcome)
        return Step(name, Status.FAILED if detail else Status.PASSED, outcome.reference, detail)


def wrong_amount(attempt: Attempt, outcome: Outcome) -> str:
    """Describe the amounts of a success, if they are not the requested ones."""
    captures = attempt.type == "capture" or (attempt.type == "charge" and attempt.capture)
    captured = attempt.amount if captures else 0
    actual = (outcome.amount, outcome.currency, outcome.captured_amount)
    if actual == (attempt.amount, attempt.currency, captured):
        return ""
    currency = outcome.currency or attempt.currency
    return (
        f"The provider reports {format_amount(outcome.amount or 0, currency)}, with"
        f" {format_amount(outcome.captured_amount, currency)} captured."
    )
