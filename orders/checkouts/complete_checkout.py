"""Complete a checkout: one charge, one order, one answer, however often it is asked."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime
from functools import partial
from typing import Any

from django.conf import settings

from idempotency.answers import Answer, Claim
from idempotency.claims import State
from idempotency.fingerprints import fingerprint
from orders.checkouts.complete_free_checkout import complete_free_checkout
from orders.core import locks
from orders.core.charge_details import Payment as Payment
from orders.core.charge_details import describe
from orders.core.checkout_rules import (
    PASSED,
    CheckoutSeen,
    refuse_other_amount,
    refuse_second_payment,
    refuse_too_small_a_charge,
    refuse_unless_open,
)
from orders.core.checkouts import read_checkout
from orders.errors import Refusal
from orders.models import CheckoutSession, Operation, OrphanCharge
from orders.models.orders import Order, derive_order_id
from orders.payments import keys
from orders.payments.accept import accept, move_money
from orders.payments.hand_offs import new_link
from orders.payments.keyless import complete_without_key
from orders.payments.merchant_orders import paid_by_another
from orders.payments.orphans import (
    is_paid_by,
    lost_charge,
    lost_order_id,
    no_such_checkout,
    orphan_to_take_up,
)
from orders.payments.plans import Intent, Plan, Turn
from orders.payments.submit import submit

# How our own keys begin under which a charge gets its order whose key has another answer.
TAKEN_UP = "sarvex:taken-up:"
ROUTE = "complete_checkout"


class NothingToCharge(Exception):
    """The checkout's total is zero, so it is completed without its payment."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ChargeSeen:
    """What a charge is decided on. `paid_by` is another checkout for the same order of the shop.

    With `takes_up` the caller's own request has paid for the checkout already, by `earlier`.
    """

    actor: str
    checkout: CheckoutSeen
    planned_order_id: str
    earlier: Operation | None
    takes_up: bool
    paid_by: CheckoutSeen | None
    hand_off_url: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Charge:
    """The charge of a checkout. `stray` and `orphan` are charges that are taken up.

    They are so under another key than their own.
    """

    payment: Payment
    now: datetime
    expected_amount_total: int | None = None
    buyer: dict[str, Any] | None = None
    stray: Operation | None = None
    orphan: OrphanCharge | None = None
    base_url: str = ""

    def read(self, turn: Turn) -> ChargeSeen:
        """Lock the checkout, and read what holds it.

        Raises:
            NotFound
            KeyReused, CheckoutInProgress: the database has lost a charge that may be for it.
        """
        claim, earlier = turn.claim, turn.earlier or self.stray
        planned_order_id = earlier.planned_order_id if earlier else _planned_order_id(turn)
        locked = locks.checkout_to_pay(
            merchant_id=claim.merchant, checkout_id=claim.subject, planned_order_id=planned_order_id
        )
        if locked is None:
            raise no_such_checkout(claim)
        checkout = locked.checkout
        if not checkout.amount_total:
            raise NothingToCharge
        if locked.is_order_id_taken:
            planned_order_id = _free_order_id(turn)
        if locked.merchant_has_orphans and not (earlier and earlier.contradicted_by):
            earlier = lost_charge(turn, earlier, checkout, orphan=self.orphan)
            planned_order_id = lost_order_id(earlier) or planned_order_id
        is_open = checkout.status == CheckoutSession.Status.OPEN
        paid_by = paid_by_another(checkout) if is_open else None
        return ChargeSeen(
            actor=claim.actor,
            checkout=read_checkout(checkout),
            planned_order_id=planned_order_id,
            earlier=earlier,
            takes_up=is_paid_by(earlier, checkout),
            paid_by=read_checkout(paid_by) if paid_by else None,
            hand_off_url=new_link(claim, base_url=self.base_url) if self.payment.return_url else "",
        )

    def decide(self, seen: ChargeSeen) -> Plan:
        """Let the checkout begin.

        Raises:
            CheckoutAlreadyCompleted, CheckoutCanceled, CheckoutExpired, CheckoutInProgress,
            MerchantOrderAlreadyPaid, AmountChanged, Invalid
        """
        checkout = seen.checkout.checkout
        if not seen.takes_up:
            refuse_unless_open(seen.checkout, actor=seen.actor, now=self.now)
        refuse_other_amount(checkout, self.expected_amount_total)
        refuse_too_small_a_charge(checkout)
        if not seen.takes_up:
            refuse_second_payment(checkout, seen.paid_by, actor=seen.actor)
            checkout.begin()
            checkout.pays_merchant_order = checkout.exclusive_order_id
        details = {
            "buyer": self.buyer,
            "method": self.payment.method,
            "return_url": self.payment.return_url,
            "hand_off_url": seen.hand_off_url,
            "description": describe(checkout, seen.planned_order_id),
        }
        request: dict[str, Any] = {"token": self.payment.token}
        request |= {name: value for name, value in details.items() if value}
        if seen.earlier and seen.earlier.handler_request:
            # A provider rejects a key whose parameters change, also across an upgrade.
            request = seen.earlier.handler_request
        return Plan(
            type=Operation.Type.CHARGE,
            amount=checkout.amount_total,
            handler=self.payment.handler,
            handler_request=request,
            checkout=checkout,
            planned_order_id=seen.planned_order_id,
            preconditions=PASSED,
            changed=[checkout],
            earlier=seen.earlier,
        )

    def note(self, claim: Claim, refusal: Refusal) -> None:
        """Put what the state of things refused into the trail; a wrong address is no mutation."""
        keys.note_checkout_refusal(
            claim,
            refusal,
            mutation_type="create",
            order_id=refusal.members.get("order_id") or "",
            now=self.now,
        )


def complete_checkout(
    *,
    claim: Claim,
    payment: Payment | None,
    expected_amount_total: int | None,
    buyer: dict[str, Any] | None,
    base_url: str = "",
    respond_async: bool = False,
    now: datetime,
) -> Answer:
    """Charge a checkout and make its order, at most once whatever the key.

    Equal requests get the first one's answer: stored, waited for, or looked up at the provider.
    An outcome that is not known is a 202 with the operation, never an error. With
    `respond_async` nobody waits: the operation is accepted, and a worker sends it. A claim without
    a key gets one of ours, which tells its caller's tries apart.

    A total of zero needs no `payment`. `base_url` replaces `SARVEX_URL` in a hand-off's link.

    Raises:
        KeyReused, RequestInProgress: the key stands for something else; its owner is not done.
        NotFound, CheckoutAlreadyCompleted, CheckoutCanceled, CheckoutExpired,
        CheckoutInProgress, MerchantOrderAlreadyPaid, AmountChanged, Invalid: nothing was begun,
            and the key is free.
    """

    if payment is not None:
        charge = Charge(
            payment=payment,
            expected_amount_total=expected_amount_total,
            buyer=buyer,
            base_url=base_url or settings.SARVEX_URL,
            now=now,
        )
        pay = partial(move_money, charge, respond_async=respond_async, now=now)
        with suppress(NothingToCharge):
            return pay(claim) if claim.key else complete_without_key(claim, pay, now=now)
    complete = partial(
        complete_free_checkout, expected_amount_total=expected_amount_total, buyer=buyer, now=now
    )
    return complete(claim) if claim.key else complete_without_key(claim, complete, now=now)


def take_up_charge(operation_id: str, *, actor: str, now: datetime) -> None:
    """Make the order of a charge that had been taken for not sent and was made after all.

    As an equal request would, and without anyone asking: under the same key, and without sending.
    Where that key has its final answer, which stands, it is done under a key of our own. Nothing is
    done where another try is under way.

    Raises:
        CheckoutAlreadyCompleted, CheckoutCanceled, CheckoutInProgress: another key has the
            checkout, or nobody may; a person has to see to the money.
    """
    stray = Operation.objects.select_related("record").get(id=operation_id)
    charge = Charge(
        payment=Payment(handler=stray.handler, token=stray.handler_request["token"]),
        buyer=stray.handler_request.get("buyer"),
        stray=stray,
        now=now,
    )
    intent = accept(charge, _claim_behind(stray), now=now)
    if isinstance(intent, Intent):
        submit(intent, actor=actor)


def take_up_orphan(*, orphan_id: int, claim: Claim, now: datetime) -> Answer:
    """Make the order of a charge whose operation is lost, on a person's word and without sending.

    Its own key is not known, so the order is made under one of ours. 200 with the order.

    Raises:
        NotFound: no such charge, or its checkout is lost too.
        OrphanNotHeld: it has its order, or was released.
        CheckoutAlreadyCompleted, CheckoutCanceled, CheckoutInProgress
    """
    orphan = orphan_to_take_up(merchant_id=claim.merchant, orphan_id=orphan_id)
    recovery_claim = Claim(
        merchant=claim.merchant,
        key=f"{TAKEN_UP}{orphan.operation_name}",
        actor=claim.actor,
        fingerprint=fingerprint(
            method="POST", route=ROUTE, path={"orphan": orphan.reference}, actor="", body={}
        ),
        route=ROUTE,
        subject=orphan.checkout_session_id,
        request_id=claim.request_id,
        traceparent=claim.traceparent,
    )
    charge = Charge(payment=Payment(handler=orphan.handler, token=""), orphan=orphan, now=now)
    return move_money(charge, recovery_claim, now=now)


def _claim_behind(operation: Operation) -> Claim:
    """Return the claim that an operation was accepted for, or one of our own in its place."""
    record = operation.record
    is_answered = record.state == State.ANSWERED
    return Claim(
        merchant=record.merchant,
        key=f"{TAKEN_UP}{operation.id}" if is_answered else record.key,
        actor=record.actor,
        fingerprint=record.fingerprint,
        route=record.route,
        subject=record.subject,
        request_id=operation.request_id,
        traceparent=operation.traceparent,
    )


def _planned_order_id(turn: Turn, *, salt: int = 0) -> str:
    return derive_order_id(
        claimed_at=turn.key.first_seen_at,
        merchant=turn.claim.merchant,
        key=turn.claim.key,
        generation=turn.key.generation,
        salt=salt,
    )


def _free_order_id(turn: Turn) -> str:
    """Return the first derived id that no order has; found before the provider is asked."""
    salt = 1
    while Order.objects.filter(id=_planned_order_id(turn, salt=salt)).exists():
        salt += 1
    return _planned_order_id(turn, salt=salt)
