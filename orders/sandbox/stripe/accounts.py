"""Stripe's state: one account for each secret key, with nothing shared between accounts."""

from __future__ import annotations

import hashlib
from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Any, Protocol, cast

from ..clock import Clock
from ..encoding import encoded
from ..faults import SAMPLE_ACCOUNT
from ..identifiers import new_id
from .connect.records import ConnectedAccount, Transfer, TransferReversal
from .errors import no_such
from .idempotency import Keys
from .issuing.records import Authorization, Cardholder, CardTransaction, IssuedCard, IssuingSettings
from .records import (
    PREFIXES_BY_TYPE,
    TYPES_BY_PREFIX,
    AccountOptions,
    BalanceTransaction,
    Charge,
    ConfirmationToken,
    Customer,
    DeferredRequest,
    Dispute,
    Event,
    FraudWarning,
    PaymentIntent,
    PaymentMethod,
    Payout,
    Record,
    Refund,
    RestrictedKey,
    Review,
    SharedToken,
    StoredResponse,
    Token,
)
from .rendering import Document, render, render_preview

if TYPE_CHECKING:
    from ..world import World
    from .simulator import StripeSimulator

API_VERSION = "2026-10-28.endive"
# Older events are evicted, to bound memory use during benchmarks.
MAX_EVENTS = 10_000


class Identifiable(Protocol):
    """A record with an id and a creation time."""

    id: str
    created: int


class Table[T: Identifiable]:
    """Records in creation order, indexed by id and time."""

    def __init__(self) -> None:
        self.items: list[T] = []
        self._positions: dict[str, int] = {}
        self._in_order = True  # false once the clock was set back

    def put(self, record: T) -> None:
        """Add a record, or replace the record with the same id in place."""
        position = self._positions.get(record.id)
        if position is not None:
            self.items[position] = record
            return
        if self.items and self.items[-1].created > record.created:
            self._in_order = False
        self._positions[record.id] = len(self.items)
        self.items.append(record)

    def get(self, object_id: str) -> T | None:
        position = self._positions.get(object_id)
        return None if position is None else self.items[position]

    def __getitem__(self, object_id: str) -> T:
        return self.items[self._positions[object_id]]

    def require(self, kind: str, object_id: str, *, param: str = "id", status: int = 404) -> T:
        """Return a record, or raise Stripe's `resource_missing`."""
        record = self.get(object_id)
        if record is None:
            raise no_such(kind, object_id, param=param, status=status)
        return record

    def place(self, object_id: str) -> int | None:
        """Return the record's position in `items`, or None."""
        return self._positions.get(object_id)

    def between(self, earliest: int, latest: int) -> range:
        """Return the positions that may hold records created from `earliest` to `latest`."""
        if not self._in_order:
            return range(len(self.items))
        first = bisect_left(self.items, earliest, key=lambda record: record.created)
        return range(first, bisect_right(self.items, latest, key=lambda record: record.created))

    def evict_oldest(self, keep: int) -> None:
        """Keep only the newest `keep` records."""
        self.items = self.items[-keep:]
        self._positions = {record.id: position for position, record in enumerate(self.items)}

    def __len__(self) -> int:
        return len(self.items)

    def __iter__(self) -> Iterator[T]:
        return iter(self.items)


class Account:
    """The objects of one secret key."""

    handler = "stripe"

    def __init__(self, key: str, clock: Clock) -> None:
        self.key = self.name = key
        self.id = "acct_" + hashlib.sha256(key.encode()).hexdigest()[:16]
        self.clock = clock
        self.has_samples = key.startswith(SAMPLE_ACCOUNT)
        self.keys = Keys()
        self.tables: dict[type[Record], Table[Any]] = {
            record_type: Table() for record_type in TYPES_BY_PREFIX.values()
        }
        self.intents: Table[PaymentIntent] = self.tables[PaymentIntent]
        self.charges: Table[Charge] = self.tables[Charge]
        self.refunds: Table[Refund] = self.tables[Refund]
        self.disputes: Table[Dispute] = self.tables[Dispute]
        self.balance_transactions: Table[BalanceTransaction] = self.tables[BalanceTransaction]
        self.payouts: Table[Payout] = self.tables[Payout]
        self.customers: Table[Customer] = self.tables[Customer]
        self.payment_methods: Table[PaymentMethod] = self.tables[PaymentMethod]
        self.tokens: Table[Token] = self.tables[Token]
        self.shared_tokens: Table[SharedToken] = self.tables[SharedToken]
        self.confirmation_tokens: Table[ConfirmationToken] = self.tables[ConfirmationToken]
        self.reviews: Table[Review] = self.tables[Review]
        self.fraud_warnings: Table[FraudWarning] = self.tables[FraudWarning]
        self.restricted_keys: Table[RestrictedKey] = self.tables[RestrictedKey]
        self.deferred: Table[DeferredRequest] = self.tables[DeferredRequest]
        self.connected: Table[ConnectedAccount] = self.tables[ConnectedAccount]
        self.transfers: Table[Transfer] = self.tables[Transfer]
        self.cardholders: Table[Cardholder] = self.tables[Cardholder]
        self.cards: Table[IssuedCard] = self.tables[IssuedCard]
        self.authorizations: Table[Authorization] = self.tables[Authorization]
        self.card_transactions: Table[CardTransaction] = self.tables[CardTransaction]
        self._card_activity: dict[str, dict[str, Authorization | CardTransaction]] = {}
        self.events: Table[Event] = Table()
        self.refunds_of: dict[str, list[str]] = {}
        self.requests = self.replays = self.conflicts = 0
        self.changed: dict[str, Record] = {}
        self.new_events: list[Event] = []

    @property
    def options(self) -> AccountOptions:
        return self.tables[AccountOptions].get(self.id) or AccountOptions(self.id)

    @property
    def issuing(self) -> IssuingSettings:
        return next(iter(self.tables[IssuingSettings]), None) or IssuingSettings()

    def activity_of(self, card_id: str) -> Iterable[Authorization | CardTransaction]:
        return self._card_activity.get(card_id, {}).values()

    def render(self, record: Record) -> Document:
        """Return the API object, with the objects that Stripe always embeds in it."""
        document = render(record)
        if isinstance(record, IssuedCard):
            document["cardholder"] = render(self.cardholders[record.cardholder])
        elif isinstance(record, Authorization):
            document["card"] = self.render(self.cards[record.card])
            document["transactions"] = [
                render(self.card_transactions[object_id]) for object_id in record.transactions
            ]
        elif isinstance(record, ConfirmationToken):
            document["payment_method_preview"] = render_preview(self.payment_methods[record.method])
        elif isinstance(record, Transfer):
            reversals, newest = self.tables[TransferReversal], record.reversal_ids[:-11:-1]
            document["reversals"] = {
                "object": "list",
                "data": [render(reversals[object_id]) for object_id in newest],
                "has_more": len(newest) < len(record.reversal_ids),
                "url": f"/v1/transfers/{record.id}/reversals",
            }
        return document

    def journal_entry(self) -> dict[str, Any]:
        return entry_of(self, self.changed.values(), self.keys.changed, self.new_events)

    def save(self, record: Record) -> None:
        """Store a new or changed record, and mark it for the journal."""
        self.put(record)
        self.changed[record.id] = record

    def put(self, record: Record) -> None:
        """Store a record without journalling it, as during replay."""
        records = self.tables[type(record)]
        if isinstance(record, Refund) and records.get(record.id) is None:
            self.refunds_of.setdefault(record.charge, []).append(record.id)
        elif isinstance(record, Authorization | CardTransaction):
            self._card_activity.setdefault(record.card, {})[record.id] = record
        records.put(record)

    def emit(
        self,
        event_type: str,
        record: Record,
        *,
        request_id: str | None = None,
        idempotency_key: str | None = None,
    ) -> None:
        """Record an event with a snapshot of the object."""
        now = self.clock.now()
        event = event_document(event_type, self.render(record), now)
        if isinstance(record, ConnectedAccount):
            event["account"] = record.id
        event["request"].update(id=request_id, idempotency_key=idempotency_key)
        self.new_events.append(Event(event["id"], now, event_type, encoded(event)))
        self.put_event(self.new_events[-1])

    def put_event(self, event: Event) -> None:
        """Store an event, evicting the oldest ones above the limit."""
        self.events.put(event)
        if len(self.events) > MAX_EVENTS + MAX_EVENTS // 10:
            self.events.evict_oldest(MAX_EVENTS)

    def intent(self, object_id: str, *, param: str = "intent") -> PaymentIntent:
        """Return a payment intent. Raises `Refused` (404) if the account does not have it."""
        return self.intents.require("payment_intent", object_id, param=param)

    def charge_of(self, intent: PaymentIntent) -> Charge | None:
        """Return the intent's latest charge, if it has any."""
        return self.charges.get(intent.latest_charge or "")


def entry_of(
    account: Account, records: Any, results: list[StoredResponse], events: list[Event]
) -> dict[str, Any]:
    entry: dict[str, Any] = {"a": account.key}
    for record in records:
        entry.setdefault(PREFIXES_BY_TYPE[type(record)], []).append(record)
    if results:
        entry["keys"] = results
    if events:
        entry["events"] = events
    return entry


def event_document(event_type: str, subject: Document, now: int) -> Document:
    return {
        "id": new_id("evt"),
        "object": "event",
        "api_version": API_VERSION,
        "created": now,
        "data": {"object": subject},
        "livemode": False,
        "pending_webhooks": 1,
        "request": {"id": None, "idempotency_key": None},
        "type": event_type,
    }


class Accounts:
    """All accounts. Each is created on the first use of its key."""

    def __init__(self, clock: Clock | None = None) -> None:
        self.clock = clock or Clock()
        self.by_key: dict[str, Account] = {}

    def of(self, key: str) -> Account:
        account = self.by_key.get(key)
        if account is None:
            account = self.by_key[key] = Account(key, self.clock)
        return account

    def named(self, key: str | None) -> list[Account]:
        """Return the account of a key, or all accounts without one."""
        return [account for account in self.by_key.values() if key in (None, account.key)]

    def reported(self, key: str | None) -> list[Account]:
        """Like `named`, but include a sample account only if `key` selects it."""
        return [account for account in self.named(key) if key or not account.has_samples]


def accounts_in(world: World) -> Accounts:
    return cast("StripeSimulator", world.providers["stripe"]).accounts
