"""Continue the work on a payout or a beneficiary after its operation has ended."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime

from idempotency.claims import State
from idempotency.responses import Claim
from orders.clock import database_now
from orders.errors import ServiceError
from orders.handlers.base import ProviderUnreadable, Result
from orders.models import Operation
from orders.payments.accept import accept
from orders.payments.plans import AttemptContext, Plan, Submission
from orders.payments.submit import submit
from orders.payouts.access import lock_beneficiary, lock_payout
from orders.payouts.create_beneficiary import onboarding_plan
from orders.payouts.execute_mandate import payout_plan
from orders.payouts.recipients import refresh_beneficiary
from orders.payouts.sync import read_payout, sync_payout

# The prefix of internal keys, used when an operation's own key has a final response.
RECOVERED = "sarvex:recovered:"


class AlreadyRecovered(Exception):
    """Another attempt has already recovered the provider's object."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Recovery:
    """An attempt that recovers the provider's object for `late`, and sends nothing."""

    late: Operation
    now: datetime

    @property
    def mandate_id(self) -> str:
        return self.late.mandate_id or ""

    def read(self, context: AttemptContext) -> Plan:
        late = self.late
        if late.payout_id:
            plan = payout_plan(lock_payout(late.subject_id), context, earlier=late, now=self.now)
        else:
            locked = lock_beneficiary(merchant_id=late.merchant_id, beneficiary_id=late.subject_id)
            plan = onboarding_plan(locked, late.handler_request, earlier=late, now=self.now)
        if late.latest_attempt().id != late.id:
            raise AlreadyRecovered
        return plan

    def decide(self, snapshot: Plan) -> Plan:
        return snapshot

    def note(self, claim: Claim, error: ServiceError) -> None:
        """Do nothing: there is no client request to log."""


def follow_up(operation: Operation, *, actor: str) -> None:
    """Run for each `order_intent` or `payment_check` event of an operation that is final.

    Raises:
        PaymentUnreadable: try again later.
    """
    if operation.status != Operation.Status.SUCCEEDED and operation.contradicted_by:
        _recover(operation, actor=actor)
    elif operation.payout is None:
        return
    elif operation.status == Operation.Status.SUCCEEDED:
        if operation.looks or operation.root_id != operation.id:
            current = read_payout(operation.merchant, operation.handler, operation.reference)
            sync_payout(operation.merchant, operation.handler, current, actor=actor)
    elif operation.status == Operation.Status.FAILED and operation.error_code != Result.NOT_SENT:
        # A decline may be the only sign that the provider has restricted the account.
        with suppress(ProviderUnreadable):
            refresh_beneficiary(operation.payout.beneficiary)


def _recover(late: Operation, *, actor: str) -> None:
    now, record = database_now(), late.record
    claim = Claim(
        merchant=record.merchant,
        key=f"{RECOVERED}{late.id}" if record.state == State.ANSWERED else record.key,
        actor=record.actor,
        fingerprint=record.fingerprint,
        route=record.route,
        subject=record.subject,
        request_id=late.request_id,
        traceparent=late.traceparent,
    )
    with suppress(AlreadyRecovered):
        submission = accept(Recovery(late=late, now=now), claim, now=now)
        if isinstance(submission, Submission):
            submit(submission, actor=actor)
