"""Send a check's requests to a handler, and wait for their outcomes."""

from __future__ import annotations

import secrets
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from time import monotonic, sleep
from typing import Any

from django.conf import settings
from django.utils import timezone

from orders.handlers.base import (
    BUYER,
    CHECK_PREFIX,
    ChargeRequest,
    Handler,
    ModificationRequest,
    Outcome,
    Result,
)
from orders.handlers.look_up_request import CLOCK_SLACK, LookUpRequest, Span
from orders.handlers.payment_forms import Browser
from orders.handlers.registry import default_method_of
from orders.management.provider_check.purchase import Purchase

POLL_INTERVAL = 0.5  # seconds
PROGRESS_DELAY, PROGRESS_INTERVAL = 2.0, 30.0  # seconds
ID_LENGTH = len("op_") + 32
NO_RESPONSE = Outcome(result=Result.UNKNOWN)


def _new_operation_id() -> str:
    return (CHECK_PREFIX + secrets.token_hex(16))[:ID_LENGTH]


@dataclass(kw_only=True)
class Attempt:
    """An operation without a row in the database, so it creates no order or event."""

    handler: Handler
    merchant_id: str
    type: str
    amount: int
    currency: str
    token: str = ""  # of a charge
    capture: bool = True  # of a charge
    payment: str = ""  # of a capture, void or refund
    id: str = field(default_factory=_new_operation_id)
    prepared: str = ""
    sent_at: datetime = field(default_factory=timezone.now)
    # As in `ChargeRequest`. `overrides` replaces any of its other fields.
    browser: Browser | None = None
    return_url: str = ""
    customer: str = ""
    saves_method: bool = False
    is_saved_method: bool = False
    overrides: dict[str, Any] = field(default_factory=dict)
    # A probe's progress.
    response: Outcome = NO_RESPONSE  # to the request itself
    outcome: Outcome = NO_RESPONSE  # the latest
    request_id: str = ""
    was_redirected: bool = False
    was_continued: bool = False
    cancel_requested: bool = False

    @property
    def purchase(self) -> Purchase:
        return Purchase(self.amount, self.currency, self.id)

    @property
    def key(self) -> str:
        return self.id[-self.handler.longest_key :]

    @property
    def metadata(self) -> dict[str, str]:
        return {"sarvex_operation": self.id} | self.purchase.metadata(self.merchant_id)

    def send(self, before_submit: Callable[[], None] = lambda: None) -> Outcome:
        """Send the request for the first time."""
        if self.type == "charge":
            prepared = self.handler.prepare_charge(self._charge_request())
            if isinstance(prepared, Outcome):
                return prepared
            self.prepared = prepared
        before_submit()
        return self.submit()

    def submit(self) -> Outcome:
        """Send the request that moves money. Every call uses the same idempotency key."""
        if self.type == "charge":
            return self.handler.charge(self._charge_request())
        request = ModificationRequest(
            handler_key=self.key,
            payment=self.payment,
            amount=self.amount,
            currency=self.currency,
            metadata=self.metadata,
            begin_within=settings.SARVEX_PROVIDER_TIMEOUT,
        )
        modify: Callable[[ModificationRequest], Outcome] = getattr(self.handler, self.type)
        return modify(request)

    def look_up(self, reference: str = "") -> Outcome:
        look_up: Callable[[LookUpRequest], Outcome] = getattr(self.handler, f"look_up_{self.type}")
        return look_up(self.look_up_request(reference))

    def look_up_request(self, reference: str = "") -> LookUpRequest:
        age = timezone.now() - self.sent_at
        provider_now = self.handler.clock.now()
        sent_at = provider_now - age if provider_now else None
        return LookUpRequest(
            operation_id=self.id,
            reference=reference,
            amount=self.amount,
            currency=self.currency,
            spans=(Span(begin=(sent_at or self.sent_at) - CLOCK_SLACK),),
            sent_at=sent_at,
            payment=self.payment,
            token=self.token,
            prepared=self.prepared,
            capture=self.capture,
            handler_key=self.key,
            metadata=self.metadata,
            sent_ago=age,
            first_sent_ago=age,
            type=self.type,
            request_digits=self.metadata["sarvex_request"],
            hands_off=bool(self.return_url),
            is_saved_method=self.is_saved_method,
            cancel_requested=self.cancel_requested,
            was_redirected=self.was_redirected,
            continued_ago=age if self.was_continued else None,
        )

    def _charge_request(self) -> ChargeRequest:
        method: dict[str, Any] = {"method": default_method_of(self.handler.name)}
        return ChargeRequest(
            handler_key=self.key,
            amount=self.amount,
            currency=self.currency,
            token=self.token,
            capture=self.capture,
            metadata=self.metadata,
            begin_within=settings.SARVEX_PROVIDER_TIMEOUT,
            prepared=self.prepared,
            browser=self.browser,
            return_url=self.return_url,
            customer=self.customer,
            saves_method=self.saves_method,
            is_saved_method=self.is_saved_method,
            **method | self.purchase.charge_fields() | self.overrides,
        )


def poll[T](
    find: Callable[[], T | None],
    subject: str,
    *,
    timeout: timedelta,
    progress: Callable[[str], None],
    max_delay: float = 60,
) -> T | None:
    """Return the first true value of `find`, or None after the timeout."""
    started, reported = monotonic(), PROGRESS_DELAY - PROGRESS_INTERVAL
    while not (found := find()):
        elapsed = monotonic() - started
        remaining = timeout.total_seconds() - elapsed
        if remaining <= 0:
            return None
        if elapsed - reported >= PROGRESS_INTERVAL:
            progress(f"Waiting up to {remaining:.0f} s for {subject}…")
            reported = elapsed
        sleep(min(remaining, max_delay, max(POLL_INTERVAL, elapsed / 5)))
    return found


def wait_for_outcome(
    attempt: Attempt, reference: str, *, timeout: timedelta, progress: Callable[[str], None]
) -> Outcome:
    """Look up an attempt until it ends. After the timeout, the result is `UNKNOWN`."""
    outcome = NO_RESPONSE

    def has_ended() -> bool:
        nonlocal outcome
        outcome = attempt.look_up(reference)
        return outcome.result in (Result.SUCCEEDED, Result.DECLINED) or needs_action(outcome)

    if poll(has_ended, f"the outcome of the {attempt.type}", timeout=timeout, progress=progress):
        return outcome
    # A look-up this soon after sending can miss a request that took effect.
    detail = "The look-up found nothing." if outcome.result is Result.NOT_SENT else outcome.message
    return Outcome(
        result=Result.UNKNOWN,
        reference=outcome.reference or reference,
        needs_cancel=outcome.needs_cancel,
        livemode=outcome.livemode,
        message=f"No outcome after {timeout.total_seconds():.0f} s. {detail}".strip(),
    )


def needs_action(outcome: Outcome) -> bool:
    """Whether the charge waits for its buyer or its capture."""
    return outcome.waiting_for == BUYER or outcome.needs_capture
