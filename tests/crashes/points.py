"""Crash points: hooks that are installed only in the crash tests' processes.

A point is armed by a file that holds its name and a merchant's id. The first process that reaches
the point with that merchant's work renames the file and kills itself with SIGKILL. The merchant
matters because the stack is still processing work from earlier tests.
"""

from __future__ import annotations

import gc
import os
import signal
from collections.abc import Callable, Sequence
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from functools import wraps
from importlib import import_module
from pathlib import Path
from typing import Any

import stripe
import time_machine
from django.conf import settings
from django.db.models import Model
from django.utils.module_loading import import_string

from idempotency import delivery
from idempotency.models import IdempotencyRecord
from orders.cards import authorize, postings, sync, system_writes
from orders.models import Merchant, Operation
from orders.payments import accept, continue_charge, look_up, prepared_charges, settle, submit
from orders.payments.plans import Submission
from orders.payments.retries import keys
from orders.reconciliation import receive_event, resolve_operation, stored_events
from tests.crashes.point_names import APPROVED, DEFERRED, POSTED, PREPARE

ARMED = Path(os.environ["SARVEX_CRASH_FILE"])


def crash_at(point: str, arguments: Sequence[object]) -> None:
    """Kill this process if the point is armed for the merchant of the hooked call's `arguments`."""
    try:
        armed, _, merchant = ARMED.read_text().partition("\n")
        if armed != point or not any(_belongs_to(merchant, argument) for argument in arguments):
            return
        ARMED.rename(ARMED.with_name(f"{os.getpid()}.victim"))
    except FileNotFoundError:
        return
    os.kill(os.getpid(), signal.SIGKILL)


def _belongs_to(merchant: str, argument: object) -> bool:
    match argument:
        case list() | tuple():
            return any(_belongs_to(merchant, row) for row in argument)
        case str():
            return Operation.objects.filter(id=argument, merchant=merchant).exists()
        case Submission():
            return argument.operation.merchant_id == merchant
        case Merchant():
            return argument.id == merchant
    return merchant == (getattr(argument, "merchant_id", "") or getattr(argument, "merchant", ""))


def _before(module: Any, name: str, *points: str) -> None:
    _wrap(module, name, before=points, after=())


def _after(module: Any, name: str, *points: str) -> None:
    _wrap(module, name, before=(), after=points)


def _after_storing_response(module: Any, *points: str) -> None:
    """Die after a final response and its effect are written, before the commit."""
    real: Callable[..., Any] = module.write

    @wraps(real)
    def crashing(rows: Sequence[Model]) -> None:
        real(rows)
        if any(isinstance(row, IdempotencyRecord) and row.answer_status for row in rows):
            for point in points:
                crash_at(point, rows)

    module.write = crashing


def _after_pending(*points: str) -> None:
    """Die after a pending outcome is written, before the commit."""
    real: Callable[..., Any] = settle.record_unresolved

    @wraps(real)
    def crashing(operation: Any, outcome: Any, **kwargs: Any) -> Any:
        response = real(operation, outcome, **kwargs)
        for point in points if outcome.waiting_for == "provider" else ():
            crash_at(point, [operation])
        return response

    settle.record_unresolved = crashing


def _arm_deferred_point_before(module: Any, name: str) -> None:
    """Let a request survive its first operation, and die in the one that this function starts."""
    real: Callable[..., Any] = getattr(module, name)

    @wraps(real)
    def arming(*args: Any, **kwargs: Any) -> Any:
        with suppress(FileNotFoundError):
            if (armed := ARMED.read_text()).startswith(DEFERRED):
                ARMED.write_text(armed.removeprefix(DEFERRED))
        return real(*args, **kwargs)

    setattr(module, name, arming)


def _wrap(module: Any, name: str, *, before: tuple[str, ...], after: tuple[str, ...]) -> None:
    real: Callable[..., Any] = getattr(module, name)

    @wraps(real)
    def crashing(*args: Any, **kwargs: Any) -> Any:
        for point in before:
            crash_at(point, args)
        result = real(*args, **kwargs)
        for point in after:
            crash_at(point, args)
        return result

    setattr(module, name, crashing)


def load_everything() -> None:
    """Preload the modules that requests and tasks import lazily, so that forks start quickly."""
    import_module(settings.ROOT_URLCONF)
    subscribers = [path for paths in settings.OUTBOX_SUBSCRIBERS.values() for path in paths]
    providers = (settings.PAYMENT_HANDLERS, settings.PAYOUT_PROVIDERS, settings.CARD_ISSUERS)
    adapters = [path for paths in providers for path in paths.values()]
    for path in (*adapters, *subscribers, settings.OUTBOX_NUDGE):
        import_string(path)
    # The Stripe SDK imports these on first use. Building a client sends no request.
    services = stripe.StripeClient("unused", base_addresses={"api": "http://127.0.0.1:9"}).v1
    for name in ("account_links", "accounts", "events", "payment_intents", "refunds", "transfers"):
        getattr(services, name)
    for name in ("authorizations", "cards", "transactions"):
        getattr(services.issuing, name)
    for name in ("Account", "Charge", "Event", "PaymentIntent", "Refund", "Transfer"):
        getattr(stripe, name)
    for name in ("Adyen", "orders.handlers.braintree.sdk", "orders.handlers.paypal.sdk"):
        import_module(name)
    gc.freeze()  # garbage collection in a fork would otherwise copy these objects


def install() -> None:
    """Install the hooks, shorten the backoffs and shift the clock."""
    load_everything()
    shift = float(os.environ.get("SARVEX_CLOCK_SHIFT", "0"))
    if shift:
        time_machine.travel(datetime.now(UTC) + timedelta(seconds=shift)).start()
    settle.MIN_LOOK_UP_DELAY = timedelta(seconds=0.5)
    look_up.LEASE_MARGIN = timedelta(seconds=1)
    # Submission by a request or a worker.
    _after(accept, "write", "web: accept not committed", "worker: accept not committed")
    # A guarded statement commits by itself, so its last uncommitted moment is before it.
    _before(accept, "write_guarded", "web: accept not committed")
    uncommitted = [f"{process_type}: settle not committed" for process_type in SETTLERS]
    _before(settle, "write_guarded", *uncommitted)
    _before(accept, "submit", "web: accepted, not sent", "worker: accepted, not sent")
    _wrap(prepared_charges, "_save", before=PREPARE[:1], after=PREPARE[1:])
    _before(submit, "_begin", "worker: claimed, not begun")
    _after(submit, "_begin", "worker: begun, not sent")
    _before(
        submit,
        "settle",
        "web: outcome received, not settled",
        "worker: outcome received, not settled",
    )
    _after_storing_response(settle, *uncommitted)
    _after_pending("web: settle not committed", "worker: settle not committed")
    _after(accept, "submit", "web: settled, response not sent")
    _after(submit, "submit_queued", "worker: settled, not marked delivered")
    _before(delivery, "deliver_leased", "worker: leased, not processed")
    # A hand-off's second request.
    _after(continue_charge, "write", "web: accept not committed")
    _after(continue_charge, "_begin", "web: accepted, not sent")
    _before(continue_charge, "settle", "web: outcome received, not settled")
    _after(continue_charge, "settle", "web: settled, response not sent")
    # Cards.
    _after(sync, "submit_queued", "worker: settled, not marked delivered")
    _after(system_writes, "move_money", "worker: settled, not marked delivered")
    _arm_deferred_point_before(system_writes, "move_money")
    _after(authorize, "accept", APPROVED)
    _after(postings, "post", POSTED)
    # Manual resolution.
    _before(resolve_operation, "_resolve", "web: looked up, nothing written")
    _after_storing_response(keys, "web: response stored, not committed")
    _after(resolve_operation, "_resolve", "web: resolved manually, response not sent")
    # The provider's event.
    _after(stored_events, "store", "event: stored, not processed")
    _after(receive_event, "apply_event", "event: settled, not marked")
    # Look-ups.
    _after(look_up, "_begin", "look-up: begun, not sent")
    _before(look_up, "settle", "look-up: outcome received, not settled")
    _after(look_up, "look_up", "look-up: settled")


SETTLERS = ("web", "worker", "event", "look-up")
