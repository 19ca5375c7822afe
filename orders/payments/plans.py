"""What a movement of money is decided on, and what the decision is."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Generic, Protocol, TypeVar

from idempotency.claims import ClaimedKey
from idempotency.guarded import Guard
from idempotency.models import IdempotencyRecord
from idempotency.responses import Claim
from idempotency.rows import Rows
from orders.clock import Stopwatch
from orders.core.rules.mandate_rules import Spend
from orders.errors import Refusal
from orders.handlers.base import Handler
from orders.models import Beneficiary, Card, CheckoutSession, Mandate, Operation, Order, Payout
from orders.models.operations import Subject

Seen = TypeVar("Seen")


class AskFirst(Exception):
    """A provider or store must be asked before the decision, which no transaction waits for.

    The transaction is rolled back, `ask` called, and everything begun again.
    """

    def ask(self) -> None:
        """Ask, and keep what is answered. May raise a refusal."""
        raise NotImplementedError


@dataclass(frozen=True, slots=True, kw_only=True)
class Turn:
    """The caller's turn to act under a key: it is new, or `earlier` under it was not sent.

    `operation_id` is what the operation will be called. `mandate` is the request's mandate, locked;
    None if it names none or the merchant has no such mandate.
    """

    claim: Claim
    key: ClaimedKey
    operation_id: str
    earlier: Operation | None = None
    mandate: Mandate | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Plan:
    """What is to be done, once nothing stands in its way.

    A plan has either a `checkout` or a `subject`, and `amount` is in minor units of its currency.
    `changed` is written with the operation: the checkout that is being paid for, the balance that
    holds a refund. `earlier` is the previous attempt, which has the same subject; if the provider
    made it after all, the operation takes it over and is not sent.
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
    # The locked mandate that allows it. With `spend`, accept checks it and reserves the amount.
    mandate: Mandate | None = None
    spend: Spend | None = None
    # A worker submits it, even if the caller is waiting.
    queued: bool = False
    # The provider is the caller: the operation starts in `submitting`, and nothing is sent.
    inbound: bool = False

    @property
    def target(self) -> Subject:
        """The operation's subject, of whichever kind."""
        target = self.checkout or self.subject
        assert target is not None, "a plan has a checkout or another subject"
        return target


class MoneyRequest(Protocol, Generic[Seen]):
    """What somebody asks to be done with money."""

    @property
    def mandate_id(self) -> str:
        """The mandate to lock before the key; empty for none."""
        ...

    def read(self, turn: Turn) -> Seen:
        """Lock what the request is about, and read what its decision needs; writes nothing."""
        ...

    def decide(self, seen: Seen) -> Plan:
        """Return what to do, or raise the refusal that stands in the way.

        Changes what was read, and asks neither the database nor a clock.
        """
        ...

    def note(self, claim: Claim, refusal: Refusal) -> None:
        """Put a refusal into the trail, in a transaction of its own."""
        ...


@dataclass(frozen=True, kw_only=True)
class UnlockedRead(Generic[Seen]):
    """A snapshot for an unused key, read without locks, and the guard that covers all of it."""

    turn: Turn
    snapshot: Seen
    guard: Guard


# A `MoneyRequest`'s optional `read_unlocked(claim, operation_id)`. For a retry it returns the
# existing key. It raises `NeedsLocks` for anything that its guard could not cover.
ReadUnlocked = Callable[[Claim, str], UnlockedRead[Seen] | ClaimedKey]


@dataclass(frozen=True, slots=True, kw_only=True)
class Intent:
    """An operation that is committed, and with what it is sent.

    `begun_at` is from before the commit: whoever is too late after it sends nothing any more.
    """

    operation: Operation
    handler: Handler
    begun_at: Stopwatch
    # The operation's key as accept left it, if settle may decide on the rows in memory.
    record: IdempotencyRecord | None = None
