"""Record one sale with past dates.

Sarvex accepts requests only at the database's current time, so the accepted operations are built
here. The payment flow's own code settles them, and writes the orders and audit entries.
"""

from __future__ import annotations

from datetime import datetime, timedelta
from hashlib import sha256
from typing import Any

from idempotency.models import Arrival, IdempotencyRecord
from idempotency.rows import track_changes, write
from orders.base.tracking_links import carrier_link
from orders.core import audit_entries, locks
from orders.core.audit_entries import Origin
from orders.core.rules.checkout_rules import PASSED
from orders.core.rules.item_rules import ItemChoice
from orders.core.rules.mandate_rules import Spend
from orders.handlers.base import Outcome
from orders.models import CheckoutSession, Mandate, Merchant, Operation, Order, OrderRequest
from orders.models.order_requests import new_order_request_id
from orders.models.orders import derive_order_id, key_digest
from orders.order_requests.records import recorded
from orders.payments.effects import balance, reservations
from orders.payments.settle import settle_locked
from orders.refunds.refund_command import RefundCommand
from orders.refunds.send_refund import hold_refund
from sarvex.dev.demos.demo_buyers import contact_of
from sarvex.dev.samples.month import Sale
from sarvex.dev.samples.past_stripe import PastStripe

AGENT, MERCHANT = "agent:default", "merchant:default"
KEY_PREFIX = "history-"
DECLINED_CARD = "pm_card_chargeDeclinedInsufficientFunds"
SECOND, MINUTE = timedelta(seconds=1), timedelta(minutes=1)


class PastPurchase:
    """A sale's checkout and its later steps, which need an open transaction. It takes no stock."""

    def __init__(self, merchant: Merchant, sale: Sale, stripe: PastStripe) -> None:
        self.merchant, self.sale, self.stripe = merchant, sale, stripe
        opened_at = sale.at - 3 * MINUTE
        self.checkout = CheckoutSession.objects.create(
            id=self._id("cs", opened_at),
            merchant=merchant,
            currency="usd",
            line_items=sale.line_items,
            amount_subtotal=sale.total,
            amount_total=sale.total,
            created_at=opened_at,
            expires_at=opened_at + timedelta(days=1),
            **contact_of(sale.buyer),
        )

    def pay(self, actor: str = AGENT, mandate: Mandate | None = None, **request: Any) -> Outcome:
        sale = self.sale
        if sale.is_declined_first:
            declined = self._charge("attempt", sale.at - MINUTE, actor, {"token": DECLINED_CARD})
            self._settle(declined, self.stripe.charge(declined))
        charge = self._charge("payment", sale.at, actor, {"token": sale.card, **request}, mandate)
        outcome = self.stripe.charge(charge)
        self._settle(charge, outcome)
        self._log_retries(charge.record)
        return outcome

    def ship(self, at: datetime) -> None:
        tracking_number = f"1Z999AA1012345{self.sale.number:04}"
        url, origin = carrier_link("UPS", tracking_number), self._origin(MERCHANT, at)
        write(balance.ship(self._order(), "UPS", tracking_number, tracking_url=url, origin=origin))

    def refund_first_item(self, at: datetime) -> None:
        order, items = self._order(), ItemChoice(quantities={0: 1})
        amount, rows = hold_refund(order, None, RefundCommand(items=items), now=at)
        [held] = order.item_refunds or []
        refund = self._operation(
            self._record("refund", "refund_order", order.id, MERCHANT, at),
            {"payment": order.payment_reference, "reason": "requested_by_customer", "items": held},
            type=Operation.Type.REFUND,
            amount=amount,
            order=order,
            planned_order_id=order.id,
        )
        write([order, *rows, refund, audit_entries.attempted(refund, [])])
        self._settle(refund, self.stripe.refund(refund, order.payment_reference))

    def request_return(self, reason: str, at: datetime) -> None:
        request = OrderRequest(
            id=new_order_request_id(),
            merchant=self.merchant,
            order=self._order(),
            type=OrderRequest.Type.RETURN,
            line_items=[{"index": 0, "quantity": 1, "returned_before": 0}],
            reason=reason,
            requested_by=AGENT,
            created_at=at,
        )
        write(recorded(request, origin=self._origin(AGENT, at)))

    def _charge(
        self,
        step: str,
        at: datetime,
        actor: str,
        request: dict[str, Any],
        mandate: Mandate | None = None,
    ) -> Operation:
        checkouts = CheckoutSession.objects.filter(id=self.checkout.id)
        checkouts.update(status=CheckoutSession.Status.COMPLETING)
        record = self._record(step, "complete_checkout", self.checkout.id, actor, at)
        charge = self._operation(
            record,
            request,
            type=Operation.Type.CHARGE,
            amount=self.sale.total,
            mandate=mandate,
            planned_serial=self.sale.number,
            planned_order_id=derive_order_id(
                claimed_at=at, merchant=record.merchant, key=record.key, generation=0
            ),
        )
        spend = Spend(skus=self.checkout.skus) if mandate else None
        reserved = reservations.reserve(charge, spend, earlier=None, now=at)
        write([charge, *reserved, audit_entries.attempted(charge, PASSED)])
        return charge

    def _record(
        self, step: str, route: str, subject: str, actor: str, at: datetime
    ) -> IdempotencyRecord:
        key = f"{KEY_PREFIX}{self.sale.number}-{step}"
        return IdempotencyRecord.objects.create(
            merchant=self.merchant.id,
            key=key,
            generation=0,
            fingerprint=sha256(key.encode()).hexdigest(),
            actor=actor,
            route=route,
            subject=subject,
            bound_to=subject,
            request_id=self._id("req", at),
            state=IdempotencyRecord.State.OPEN,
            operation_id=self._id("op", at),
            first_seen_at=at,
        )

    def _operation(
        self, record: IdempotencyRecord, request: dict[str, Any], **fields: Any
    ) -> Operation:
        at = record.first_seen_at
        digits = key_digest(merchant=record.merchant, key=record.key, generation=0)
        return Operation(
            id=record.operation_id,
            root_id=record.operation_id,
            merchant=self.merchant,
            checkout=self.checkout,
            status=Operation.Status.SUBMITTING,
            currency=self.checkout.currency,
            handler="stripe",
            handler_key=f"{record.merchant}:{record.key}",
            handler_request=request | {"metadata": self.checkout.provider_metadata(digits)},
            livemode=False,
            record=record,
            idempotency_key=record.key,
            generation=0,
            mutation_id=self._id("mut", at),
            actor=record.actor,
            request_id=record.request_id,
            created_at=at,
            submitted_at=at,
            provider_sent_at=at,
            **fields,
        )

    def _settle(self, operation: Operation, outcome: Outcome) -> None:
        at = operation.created_at + SECOND
        settle_locked(locks.operation(operation.id), outcome, actor=operation.actor, now=at)

    def _log_retries(self, record: IdempotencyRecord) -> None:
        shared = ("merchant", "key", "route", "subject", "actor", "fingerprint")
        for retry in range(1, self.sale.retries + 1):
            at = record.first_seen_at + 2**retry * SECOND
            Arrival.objects.create(
                request_id=self._id("req", at),
                outcome="replayed",
                arrived_at=at,
                **{name: getattr(record, name) for name in shared},
            )

    def _order(self) -> Order:
        order = Order.objects.get(checkout=self.checkout)
        order.merchant, order.checkout = self.merchant, self.checkout
        return track_changes(order)

    def _origin(self, actor: str, at: datetime) -> Origin:
        return Origin(actor=actor, request_id=self._id("req", at), traceparent="", now=at)

    def _id(self, prefix: str, at: datetime) -> str:
        """Return an id that sorts by time, as a UUIDv7 does, and is the same in every run."""
        digest = sha256(f"{self.merchant.id} {self.sale.number} {prefix} {at}".encode()).hexdigest()
        return f"{prefix}_{int(at.timestamp() * 1000):012x}7{digest[:3]}8{digest[3:18]}"
