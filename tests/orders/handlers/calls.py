"""One operation, sent to a handler and looked up as the payment flow does it."""

from __future__ import annotations

import secrets
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta

from orders.handlers.base import PROVIDER, ChargeRequest, ModificationRequest, Outcome, Result
from orders.handlers.look_up_request import LookUpRequest, Span
from orders.models.operation_ids import new_operation_id
from tests.orders.handlers.providers import Provider

SEND_DEADLINE = timedelta(minutes=10)
AGE = timedelta(seconds=5)


@dataclass
class HandlerCall:
    """One operation. Creates the payment or token that it needs, unless one is given."""

    provider: Provider
    kind: str
    amount: int = 3500
    currency: str = "usd"
    payment: str = ""
    token: str = ""
    capture: bool = True
    key: str = field(default_factory=lambda: f"merchant:{secrets.token_hex(8)}")
    operation: str = field(default_factory=new_operation_id)
    prepared: str = ""

    def __post_init__(self):
        if self.kind == "charge":
            shop = self.provider.shop
            self.token = self.token or shop.token(amount=self.amount, currency=self.currency)
        elif not self.payment:
            self.payment = paid(self.provider, hold=self.kind != "refund")

    def send(self, **changes):
        """Send the request with these field overrides, and return the immediate outcome."""
        if self.kind == "charge":
            is_automatic = changes.get("capture", self.capture)
            self.provider.shop.set_capture_mode("automatic" if is_automatic else "manual")
        handler = self.provider.handler
        fields = {
            "handler_key": self.key,
            "amount": self.amount,
            "currency": self.currency,
            "metadata": {"sarvex_operation": self.operation},
            "begin_within": SEND_DEADLINE,
        }
        if self.kind != "charge":
            request = ModificationRequest(**{**fields, "payment": self.payment, **changes})
            return getattr(handler, self.kind)(request)
        fields |= {"token": self.token, "capture": self.capture, "prepared": self.prepared}
        request = ChargeRequest(**{**fields, **changes})
        self.token, self.capture = request.token, request.capture
        prepared = handler.prepare_charge(request)
        if isinstance(prepared, Outcome):
            return prepared
        self.prepared = prepared
        return handler.charge(replace(request, prepared=prepared))

    def run(self, **changes):
        """Send the request and deliver webhooks. Look the outcome up if it is asynchronous."""
        outcome = self.send(**changes)
        self.provider.deliver_events()
        if self.kind in self.provider.variant.asynchronous and outcome.waiting_for == PROVIDER:
            return self.look_up(outcome.reference)
        return outcome

    def request(self, reference="", **changes):
        fields = {
            "operation_id": self.operation,
            "reference": reference,
            "amount": self.amount,
            "currency": self.currency,
            "spans": (Span(begin=datetime.now(UTC) - timedelta(minutes=5)),),
            "sent_at": datetime.now(UTC) - AGE,
            "payment": self.payment,
            "token": self.token,
            "prepared": self.prepared,
            "capture": self.capture,
            "handler_key": self.key,
            "metadata": {"sarvex_operation": self.operation},
            "sent_ago": AGE,
            "first_sent_ago": AGE,
        }
        return LookUpRequest(**fields | changes)

    def look_up(self, reference="", **changes):
        look_up = getattr(self.provider.handler, f"look_up_{self.kind}")
        return look_up(self.request(reference, **changes))


def paid(provider, *, hold=False, token="", amount=3500, currency="usd"):
    """Charge, or only authorise, and return a payment that is ready for the next operation."""
    charge = HandlerCall(provider, "charge", amount=amount, currency=currency, token=token)
    outcome = charge.run(capture=not hold)
    assert outcome.result is Result.SUCCEEDED, outcome
    if not hold and provider.variant.refunds_after_settlement:
        provider.simulator.settle(outcome.reference)
    return outcome.reference


def paid_with_slow_refunds(provider):
    """Return a captured payment whose refunds stay pending."""
    return paid(provider, token=provider.shop.token("slow_refund"))
