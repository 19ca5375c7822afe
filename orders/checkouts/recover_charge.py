"""Create the order for a charge that the provider already has, without charging again.

There are two kinds. A late charge was recorded as failed and then succeeded. An orphan
lost its operation when the database was restored.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from datetime import datetime
from functools import partial
from typing import Any, NoReturn

from django.db.models import Q
from django.utils import timezone

from idempotency.claims import ClaimedKey, State
from idempotency.fingerprints import fingerprint
from idempotency.guarded import NeedsLocks
from idempotency.responses import ActionResponse, Claim
from orders.checkouts.charge import Charge, ChargeSnapshot
from orders.core import locks
from orders.core.api_objects.order_documents import order_document
from orders.core.charge_details import Payment
from orders.core.responses import success_response
from orders.core.rules.checkout_rules import check_expected_amount, lost_payment_error
from orders.core.rules.mandate_rules import may_use
from orders.core.spending.lost_spends import named_mandate
from orders.core.spending.mandate_usage import day_of
from orders.models import Operation, OrphanCharge
from orders.models.orders import key_digest
from orders.models.orphan_charges import RECOVERY_KEY_PREFIX
from orders.payments.accept import accept, move_money
from orders.payments.orphans import (
    get_held_orphan,
    is_paid_by,
    lost_charge,
    lost_order_id,
)
from orders.payments.plans import AttemptContext, Plan, Submission
from orders.payments.retries import keys
from orders.payments.retries.keyless import complete_without_key
from orders.payments.submit import submit

ROUTE = "complete_checkout"


@dataclass(frozen=True, kw_only=True)
class RecoverySnapshot(ChargeSnapshot):
    """`is_recovery` means that the charge `earlier`, and nothing else, holds the checkout."""

    is_recovery: bool


@dataclass(frozen=True, kw_only=True)
class RecoveringCharge(Charge):
    """A charge that adopts its request's existing payment, if there is one.

    `late_charge` or `orphan` names that payment when it is recovered under a different key.
    `owner` is the agent that gets the orphan's order. With `may_be_in_shop`, no store gets it.
    """

    late_charge: Operation | None = None
    orphan: OrphanCharge | None = None
    is_rebuilt: bool = False
    owner: str = ""
    may_be_in_shop: bool = False

    def read_unlocked(self, claim: Claim, operation_id: str) -> NoReturn:
        """Always take locks: an unlocked read would not find the existing payment."""
        raise NeedsLocks("retry")

    def read(self, context: AttemptContext) -> RecoverySnapshot:
        """Lock the checkout and find the existing payment.

        Raises:
            KeyReused, CheckoutInProgress: an orphan blocks this request and cannot be adopted.
        """
        snapshot = super().read(replace(context, earlier=context.earlier or self.late_charge))
        checkout, earlier = snapshot.checkout.checkout, snapshot.earlier
        if not (earlier and earlier.contradicted_by):
            earlier = lost_charge(
                context, earlier, checkout, orphan=self.orphan, is_rebuilt=self.is_rebuilt
            )
        order_id = lost_order_id(earlier) or snapshot.planned_order_id
        snapshot = replace(
            snapshot, earlier=earlier, planned_order_id=order_id, needs_recovery=False
        )
        has_paid = earlier is not None and bool(earlier.contradicted_by)
        offer = None if has_paid else self._read_offer(checkout)
        snapshot = replace(snapshot, offer=offer)
        return RecoverySnapshot(**vars(snapshot), is_recovery=is_paid_by(earlier, checkout))

    def decide(self, snapshot: ChargeSnapshot) -> Plan:
        """Continue a checkout that the payment already holds, even if it has expired since."""
        if not (isinstance(snapshot, RecoverySnapshot) and snapshot.is_recovery):
            return super().decide(snapshot)
        checkout, mandate = snapshot.checkout.checkout, snapshot.mandate
        check_expected_amount(checkout, self.expected_amount_total)
        # No mandate can stop money that has moved, but only the caller's own can count it.
        payer = self.owner or snapshot.actor
        counts = mandate and may_use(mandate, payer) and mandate.currency == checkout.currency
        plan = self._plan(replace(snapshot, mandate=mandate if counts else None), [])
        if self.orphan and plan.mandate and plan.spend:
            day = day_of(self.orphan.made_at, plan.mandate.time_zone)
            plan = replace(plan, spend=replace(plan.spend, day=day))
        details = {"owner": self.owner, "may_be_in_shop": self.may_be_in_shop}
        given = {name: value for name, value in details.items() if value}
        return replace(plan, handler_request=plan.handler_request | given)


def recover_charge(charge: Charge, claim: Claim, *, respond_async: bool) -> ActionResponse:
    """Run a completion again that raised `NeedsRecovery`."""
    recovery, now = RecoveringCharge(**vars(charge)), charge.now

    def pay(claim: Claim) -> ActionResponse:
        adopted = adopt_order(charge, claim)
        return adopted or move_money(recovery, claim, respond_async=respond_async, now=now)

    return pay(claim) if claim.key else complete_without_key(claim, pay, now=now)


def adopt_order(charge: Charge, claim: Claim) -> ActionResponse | None:
    """Give a recovered order to the retry of its lost request. None if the key has no such order.

    Raises:
        CheckoutInProgress, KeyReused, AmountChanged
    """
    digest = key_digest(merchant=claim.merchant, key=claim.key, generation=0)
    orphans = OrphanCharge.recovered().filter(merchant=claim.merchant, request_digits=digest)
    if claim.actor.startswith("agent:"):  # a generated key is no secret
        is_owned = Q(operation__order__actor__startswith="agent:")
        orphans = orphans.filter(~is_owned | Q(operation__order__actor=claim.actor))
    if orphan := orphans.select_related("operation").last():
        return keys.respond_once(claim, partial(_adopt, orphan, charge, claim), now=charge.now)
    return None


def _adopt(orphan: OrphanCharge, charge: Charge, claim: Claim, _: ClaimedKey | None) -> keys.Change:
    if not (orphan.operation and orphan.operation.order_id):
        raise lost_payment_error(orphan.reference)
    order = locks.order(orphan.operation.order_id)
    if order.checkout_id != claim.subject:
        raise keys.KeyReused(
            f"This idempotency key paid for checkout {order.checkout_id}, whose order is"
            f" {order.id}. Do not pay for that purchase again."
        )
    check_expected_amount(order.checkout, charge.expected_amount_total)
    if not order.actor.startswith("agent:"):
        order.actor = claim.actor
    if charge.buyer and not (order.buyer.get("email") or orphan.is_buyer_erased()):
        order.buyer, order.search, order.updated_at = charge.buyer, None, timezone.now()
    response = success_response(order_document(order))
    return keys.Change(rows=[order], response=response, result_id=order.id)


def recover_late_charge(operation_id: str, *, actor: str, now: datetime) -> None:
    """Create the order for a late charge, as a retry of its request would.

    Does nothing while another attempt is in progress.

    Raises:
        CheckoutAlreadyCompleted, CheckoutCanceled, CheckoutInProgress: the checkout cannot take
            the charge, so staff must deal with it.
    """
    late_charge = Operation.objects.select_related("record").get(id=operation_id)
    charge = RecoveringCharge(
        payment=Payment(handler=late_charge.handler, token=late_charge.handler_request["token"]),
        buyer=late_charge.handler_request.get("buyer"),
        mandate_id=late_charge.mandate_id or "",
        late_charge=late_charge,
        now=now,
    )
    submission = accept(charge, _rebuild_claim(late_charge), now=now)
    if isinstance(submission, Submission):
        submit(submission, actor=actor)


def recover_orphan(
    *, orphan_id: int, claim: Claim, now: datetime, **details: Any
) -> ActionResponse:
    """Create the order for an orphan without its request; 200 with the order.

    `details` are fields of `RecoveringCharge`. The order counts towards the payment's mandate.

    Raises:
        NotFound: no such charge, or its checkout is lost too.
        OrphanNotHeld: it has its order, or was released.
        CheckoutAlreadyCompleted, CheckoutCanceled, CheckoutInProgress
    """
    orphan = get_held_orphan(merchant_id=claim.merchant, orphan_id=orphan_id)
    recovery_claim = Claim(
        merchant=claim.merchant,
        key=f"{RECOVERY_KEY_PREFIX}{orphan.operation_name}",
        actor=claim.actor,
        fingerprint=fingerprint(
            method="POST", route=ROUTE, path={"orphan": orphan.reference}, actor="", body={}
        ),
        route=ROUTE,
        subject=orphan.checkout_session_id,
        request_id=claim.request_id,
        traceparent=claim.traceparent,
    )
    mandate = named_mandate(orphan)
    charge = RecoveringCharge(
        payment=Payment(handler=orphan.handler, token=""),
        mandate_id=mandate.id if mandate else "",
        orphan=orphan,
        now=now,
        **details,
    )
    return move_money(charge, recovery_claim, now=now)


def _rebuild_claim(operation: Operation) -> Claim:
    """Rebuild the operation's claim, with an internal key if its own has a final response."""
    record = operation.record
    has_response = record.state == State.ANSWERED
    return Claim(
        merchant=record.merchant,
        key=f"{RECOVERY_KEY_PREFIX}{operation.id}" if has_response else record.key,
        actor=record.actor,
        fingerprint=record.fingerprint,
        route=record.route,
        subject=record.subject,
        request_id=operation.request_id,
        traceparent=operation.traceparent,
        sent_key=record.sent_key,
        platform=record.platform,
    )
