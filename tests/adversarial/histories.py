"""Seeded random histories of one merchant: purchases, refunds, lost responses and late events."""

from __future__ import annotations

import random
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

from idempotency import delivery
from orders.clock import database_now
from orders.models import ExternalMovement, Merchant, Operation, Order, ProviderEvent
from orders.payments import look_up
from orders.reconciliation.discrepancies import ReconciliationCounts
from orders.reconciliation.reconcile_provider import reconcile_provider
from orders.sandbox.client import SandboxError
from tests.support.shops.shop import new_key, open_shop_at
from tests.support.shops.staff_actions import mark_failed
from tests.support.shops.users import staff_of

FAULTS = ("drop_after", "drop_after", "drop_before", "error_after", "empty", "rate_limited")
FAULT_RATE = 0.4
DAY = 86_400


@dataclass
class Request:
    """A client's request, which it can repeat under the same key."""

    endpoint: str
    subject: str  # a checkout or an order
    body: dict
    key: str
    response: bytes | None = None  # the first 200 or 402


class History:
    def __init__(self, variant, seed):
        self.variant, self.random = variant, random.Random(seed)
        self.shop = open_shop_at(variant, "history")
        self.provider = self.shop.provider()
        self.capture_modes = ["automatic", "manual"]
        if variant.has_capture_mode:
            self.capture_modes = [self.capture_modes[seed % 2]]
            self.shop.set_capture_mode(self.capture_modes[0])
        self.requests = []
        self.dashboard_refunds = {}  # id: payment and amount, unless it has failed
        self.failed_refunds = set()
        self.log = []

    def play(self, steps):
        actions = {
            self.purchase: 4, self.pay_again: 1, self.capture: 2, self.void: 1, self.refund: 5,
            self.retry: 3, self.refund_in_dashboard: 1, self.fail_refund: 1, self.expire: 0.5,
            self.settle: 2, self.deliver_some_events: 3, self.let_time_pass: 2,
        }  # fmt: skip
        self.purchase()
        for action in self.random.choices(list(actions), list(actions.values()), k=steps):
            action()

    def purchase(self):
        self._pay(self.shop.checkout(capture=self.random.choice(self.capture_modes)))

    def pay_again(self):
        checkouts = [request.subject for request in self.requests if request.endpoint == "complete"]
        self._pay(self.random.choice(checkouts))

    def capture(self):
        self._modify("capture", self.random.choice([{}, {"amount": 2000}]), captured=False)

    def void(self):
        self._modify("void", {}, captured=False)

    def refund(self):
        body = self.random.choice([{}, {"amount": 700}, {"amount": 700}, {"amount": 1500}])
        self._modify("refund", body, captured=True)

    def retry(self):
        unfinished = [request for request in self.requests if request.response is None]
        self._send(self.random.choice(unfinished * 2 + self.requests))

    def refund_in_dashboard(self):
        payments = [payment for payment in self.provider.payments() if payment.captured]
        if payments:
            payment, amount = self.random.choice(payments), self.random.choice([300, 700])
            with suppress(SandboxError):  # too little is left
                refund = self.provider.refund_outside(payment.reference, amount)
                self.dashboard_refunds[refund] = (payment.reference, amount)
                self.log.append(f"dashboard refund {refund} of {amount}, {payment.reference}")

    def fail_refund(self):
        operations = Operation.objects.filter(merchant=self.shop.id, type="refund").order_by("id")
        known = [*operations.values_list("reference", flat=True), *self.dashboard_refunds]
        if refunds := [refund for refund in known if refund and refund not in self.failed_refunds]:
            refund = self.random.choice(refunds)
            with suppress(SandboxError):  # it is final at this provider
                self.provider.end_refund(refund, succeeded=False)
                self.failed_refunds.add(refund)
                self.dashboard_refunds.pop(refund, None)
                self.log.append(f"refund {refund} fails")

    def expire(self):
        held = [payment for payment in self.provider.payments() if payment.status == "authorized"]
        if held:
            payment = self.random.choice(held).reference
            with suppress(SandboxError):  # a capture is under way
                self.provider.expire(payment)
                self.log.append(f"{payment} expires")

    def settle(self):
        self.provider.settle()
        self.log.append("the provider settles")

    def deliver_some_events(self):
        """Deliver recent events out of order. Some are duplicated, and others delayed."""
        if events := self.provider.events()[-8:]:
            self._deliver(self.random.choices(events, k=self.random.randint(1, 5)))

    def let_time_pass(self, seconds=None):
        """Age the merchant's rows, and do what the workers would."""
        seconds = seconds or self.random.choice([10, 120, 7200])
        self.log.append(f"{seconds} s pass")
        self.shop.let_time_pass(seconds)
        for operation in self._unresolved():
            look_up.look_up(operation.id, actor="system:test", now=database_now())
        self.shop.apply_due_events()
        delivery.deliver_due(time_limit=timedelta(minutes=1))

    def finish(self):
        """Deliver every event and resolve every operation, manually only where required."""
        self._catch_up()
        for operation in self._unresolved():
            self.log.append(f"staff mark {operation.type} {operation.id} as failed")
            assert operation.error_code in ("absence_not_proof", "provider_error"), (
                operation.type,
                operation.error_code,
                operation.error_message,
            )
            mark_failed(staff_of("finance"), operation.id)
        if "refund" not in self.variant.events:
            self.reconcile()
            slow = ExternalMovement.objects.filter(merchant=self.shop.id, status="pending")
            for refund in slow.values_list("reference", flat=True):
                self._complete_refund(refund)
                self.reconcile()
        self._catch_up()

    def reconcile(self):
        now, hour = datetime.now(UTC), timedelta(hours=1)
        discrepancies = reconcile_provider(
            merchant=Merchant.objects.get(id=self.shop.id),
            handler=self.shop.handler,
            begin=now - hour,
            end=now + hour,
            actor="system:test",
            counts=ReconciliationCounts(),
        )
        self.log += [f"reconciliation: {discrepancy.line()}" for discrepancy in discrepancies]

    def refunded_in_dashboard(self):
        amounts = Counter()
        for payment, amount in self.dashboard_refunds.values():
            amounts[payment] += amount
        return amounts

    def _catch_up(self):
        waiting = ProviderEvent.objects.filter(merchant=self.shop.id, processed_at=None)
        for _ in range(3):
            self.settle()
            for operation in self._unresolved():
                if operation.error_code == "refund_pending":
                    self._complete_refund(operation.reference)
            events = [
                event
                for event in self.provider.events()
                if (self.shop.handler, event.id) not in self.shop.delivered
            ]
            self._deliver(self.random.sample(events, len(events)))
            self.let_time_pass(DAY)
            if not (self._unresolved() or waiting.exists()):
                return

    def _complete_refund(self, refund):
        if refund not in self.failed_refunds:
            with suppress(SandboxError):  # it has ended already
                self.provider.end_refund(refund, succeeded=True)

    def _deliver(self, events):
        for event in events:
            response = self.shop.deliver(event)
            self.log.append(f"event {event.type} {event.id}: {response.json().get('effect')}")
            assert response.status == 200
            self.shop.delivered.add((self.shop.handler, event.id))

    def _unresolved(self):
        operations = Operation.objects.filter(merchant=self.shop.id).order_by("id")
        return list(operations.exclude(status__in=Operation.FINAL))

    def _totals(self):
        summary = self.provider.summary()
        return summary.charges, summary.canceled, summary.amount_captured, summary.amount_refunded

    def _pay(self, checkout):
        behaviours = ["succeed"] * 4 + ["decline", "slow_refund"]
        token = self.shop.token(self.random.choice(behaviours))
        self._start("complete", checkout, {"token": token})

    def _modify(self, endpoint, body, *, captured):
        orders = list(Order.objects.filter(merchant=self.shop.id).order_by("id"))
        suitable = [order for order in orders if bool(order.amount_captured) == captured]
        if orders:
            order = self.random.choice(suitable or orders)
            if endpoint == "refund" and body and len(self.requests) % 2:  # a repeat, on purpose
                body = body | {"expected_amount_refunded": order.amount_refunded}
            self._start(endpoint, order.id, body)

    def _start(self, endpoint, subject, body):
        self.requests.append(Request(endpoint, subject, body, new_key(endpoint)))
        self._send(self.requests[-1])

    def _send(self, request):
        fault = self.random.choice(FAULTS) if self.random.random() < FAULT_RATE else None
        if fault:
            self.provider.fault(fault, kind=["charge", "capture", "void", "refund"])
        before = self._totals()
        if request.endpoint == "complete":
            response = self.shop.complete(request.subject, request.key, request.body["token"])
        else:
            response = self.shop.order_action(
                request.subject, request.endpoint, request.body, key=request.key
            )
        if fault:
            self.provider.sandbox.clear_faults()
        code = response.json().get("code", "")
        self.log.append(
            f"{request.key} {request.subject} {request.body}, {fault}: {response.status} {code}"
        )
        assert response.status in (200, 202, 402, 409, 503), response.content
        assert response.status < 400 or self._totals() == before, "an error hides moved money"
        assert request.response in (None, response.content), "a final response has changed"
        if response.status in (200, 402):
            request.response = response.content
