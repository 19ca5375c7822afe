"""The `MoneyRequest` protocol, and the values passed between read, decide, accept and submit."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Protocol, TypeVar

from idempotency.claims import ClaimedKey
from idempotency.guarded import Guard
from idempotency.models import IdempotencyRecord
from idempotency.responses import Claim
from idempotency.rows import Rows
from orders.clock import Stopwatch
from orders.core.rules.mandate_rules import Spend
from orders.errors import ServiceError
from orders.handlers.base import Handler
from orders.models import Beneficiary, Card, CheckoutSession, Mandate, Operation, Order, Payout
from orders.models.operations import Subject

SnapshotT = TypeVar("SnapshotT")


class NeedsPrerequisite(Exception):
    """The decision needs a step outside its transaction, such as a call to a provider or store.

    The caller rolls back, calls `resolve` and starts again.
    """

    def resolve(self) -> None:
        """Take the step and keep its result for the next pass. May raise a `ServiceError`."""
        raise NotImplementedError


@dataclass(frozen=True, slots=True, kw_only=True)
class AttemptContext:
    """A request's right to use an idempotency key: the key is new, or `earlier` was not sent.

    `operation_id` is the id of the operation to create. `mandate` is the request's mandate, locked;
    None if the request names none or the merchant has no such mandate.
    """

    claim: Claim
    key: ClaimedKey
    operation_id: str
    earlier: Operation | None = None
    mandate: Mandate | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Plan:
    """The operation to create for a request that has passed its checks.

    A plan has either a `checkout` or a `subject`, and `amount` is in minor units of its currency.
    The rows in `changed` are written with the operation, such as the checkout being paid or the
    order with a pending refund. `earlier` is the previous attempt for the same subject. If the
    provider executed that attempt after all, the operation recovers its result and is not sent.
    """

    type: Operation.Type
    amount: int
    handler: str
    handler_request: dict[str, Any]
    preconditions: list[dict[str, Any]]
    changed: Rows
    checkout: CheckoutSession | None = None
    subject: Card | Beneficiary | Payout | None = None
    planned_order_id: str = ""
    order: Order | None = None
    earlier: Operation | None = None
    # The request's mandate, locked. With `spend`, accept checks its rules and reserves the amount.
    mandate: Mandate | None = None
    spend: Spend | None = None
    # A worker submits the operation, even if the caller is waiting.
    queued: bool = False
    # The provider is the caller: the operation starts in `submitting`, and nothing is sent.
    inbound: bool = False

    @property
    def target(self) -> Subject:
        """The operation's checkout, card, beneficiary or payout."""
        target = self.checkout or self.subject
        assert target is not None, "a plan has a checkout or another subject"
        return target


class MoneyRequest[SnapshotT](Protocol):
    """A request that creates an operation, such as a charge or refund."""

    @property
    def mandate_id(self) -> str:
        """The mandate to lock before the key; empty for none."""
        ...

    def read(self, context: AttemptContext) -> SnapshotT:
        """Lock the request's rows and return the snapshot that `decide` needs. Writes nothing."""
        ...

    def decide(self, snapshot: SnapshotT) -> Plan:
        """Return the plan, or raise a `ServiceError` if the request is not allowed.

        May modify the snapshot in memory. Must not query the database or read a clock.
        """
        ...

    def note(self, claim: Claim, error: ServiceError) -> None:
        """Record a rejected request in the audit log, in a separate transaction."""
        ...


@dataclass(frozen=True, kw_only=True)
class UnlockedRead[SnapshotT]:
    """A snapshot for an unused key, read without locks, and the guard that covers all of it."""

    context: AttemptContext
    snapshot: SnapshotT
    guard: Guard


# A `MoneyRequest`'s optional `read_unlocked(claim, operation_id)`. For a retry it returns the
# existing key. It raises `NeedsLocks` for anything that its guard could not cover.
ReadUnlocked = Callable[[Claim, str], UnlockedRead[SnapshotT] | ClaimedKey]


@dataclass(frozen=True, slots=True, kw_only=True)
class Submission:
    """A committed operation and the handler that will send it.

    `begun_at` is taken before the commit. The submission deadline is measured from it.
    """

    operation: Operation
    handler: Handler
    begun_at: Stopwatch
    # The idempotency record as accept wrote it. If set, settle may use the rows in memory.
    record: IdempotencyRecord | None = None
