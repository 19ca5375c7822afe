"""The `Anomaly` type, its kinds and its pagination."""

from __future__ import annotations

from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import TypeVar

from django.db.models import Model, Q, QuerySet

TWO_ORDERS = "two_orders_for_one_key"
TWO_CHARGES = "two_charges_for_one_checkout"
CHARGE_WITHOUT_ORDER = "charge_without_order"
LIKELY_DUPLICATE = "likely_duplicate"
INDETERMINATE = "indeterminate_for_long"
STUCK_SUBMITTING = "submitting_for_long"
WAITING_TOO_LONG = "waiting_for_long"
REFUND_NEEDS_FUNDS = "refund_needs_funds"
EVENT_NOT_CONFIRMED = "event_not_confirmed"
OVERLAPPING_REFUND = "overlapping_refund"
PROVIDER_DIFFERS = "provider_differs"
OVERCAPTURED = "captured_more_than_agreed"
TWO_PAYMENTS = "two_payments_for_one_order"
ORPHAN_CHARGE = "orphan_charge"
MANDATE_OVER_LIMIT = "mandate_over_limit"
UNAPPROVED_CARD_SPENDING = "unapproved_card_spending"
LATE_SPENDING = "late_spending"
LATE_PAYOUT = "late_payout"
LIKELY_DUPLICATE_PAYOUT = "likely_duplicate_payout"
LATE_WRITE = "late_provider_write"
ORPHAN_PAYOUT = "orphan_payout"
CARD_WRITE_FAILING = "card_write_failing"
SPENDING = (
    CARD_WRITE_FAILING,
    MANDATE_OVER_LIMIT,
    UNAPPROVED_CARD_SPENDING,
    LATE_SPENDING,
    LATE_PAYOUT,
    LIKELY_DUPLICATE_PAYOUT,
    ORPHAN_PAYOUT,
    LATE_WRITE,
)
STORE_ORDER_DIFFERS = "store_order_differs"
STORE_ORDER_MISSING = "store_order_missing"
STORE_ORDER_REJECTED = "store_order_rejected"
STORE_ORDER_DELAYED = "store_order_delayed"
STORE_NOT_SYNCING = "store_not_syncing"
NEGATIVE_STOCK = "negative_stock"
# An order has at most one of these, according to its sync state.
UNSYNCED = (STORE_ORDER_DIFFERS, STORE_ORDER_MISSING, STORE_ORDER_REJECTED, STORE_ORDER_DELAYED)
# Only a store's list of orders shows these.
STORE_ORDER_DUPLICATED = "store_order_doubled"
STORE_ORDER_UNKNOWN = "store_order_unknown"
EXTRA_COPIES = (STORE_ORDER_DUPLICATED, STORE_ORDER_UNKNOWN)
# Only reconciliation with a provider or store detects these, so they are read from findings.
ORDER_DIFFERED = "order_differed"
NOT_RECONCILED = "not_compared"
MISSING_AT_PROVIDER = "not_at_the_provider"
SPENDING_DIFFERS = "spending_differs"
MANDATE_SUMS_DIFFER = "mandate_sums_differ"
JOURNAL_DIFFERS = "journal_differs"
WRONG_MODE = "wrong_mode"
RECONCILIATION_KINDS = (
    ORDER_DIFFERED,
    NOT_RECONCILED,
    MISSING_AT_PROVIDER,
    SPENDING_DIFFERS,
    MANDATE_SUMS_DIFFER,
    JOURNAL_DIFFERS,
    WRONG_MODE,
    *EXTRA_COPIES,
)
KINDS = (
    TWO_ORDERS,
    TWO_CHARGES,
    CHARGE_WITHOUT_ORDER,
    ORPHAN_CHARGE,
    TWO_PAYMENTS,
    LIKELY_DUPLICATE,
    OVERLAPPING_REFUND,
    PROVIDER_DIFFERS,
    OVERCAPTURED,
    INDETERMINATE,
    STUCK_SUBMITTING,
    WAITING_TOO_LONG,
    REFUND_NEEDS_FUNDS,
    EVENT_NOT_CONFIRMED,
    *SPENDING,
    *UNSYNCED,
    STORE_NOT_SYNCING,
    NEGATIVE_STOCK,
    *RECONCILIATION_KINDS,
)

# The search window for likely duplicates and repeated payments. Other kinds have no time limit.
LOOKBACK = timedelta(days=7)
Row = TypeVar("Row", bound=Model)
# The maximum number of related rows listed with an anomaly.
MAX_RELATED = 20


@dataclass(frozen=True, slots=True, kw_only=True)
class Anomaly:
    """A possible problem that needs review. `id` is stable while the problem persists."""

    id: str
    kind: str
    merchant_id: str
    key: str = ""
    at: datetime
    detail: str
    order_ids: list[str] = field(default_factory=list)
    operation_ids: list[str] = field(default_factory=list)
    checkout_ids: list[str] = field(default_factory=list)
    mandate_id: str | None = None

    @property
    def subject(self) -> str:
        """The id of the affected object."""
        return self.id.partition(":")[2]


@dataclass(frozen=True, slots=True, kw_only=True)
class Page:
    """The merchant, cursor and size of a page of anomalies.

    The periodic scan sets `rescan` to check all rows instead of relying on stored findings.
    """

    merchant_id: str | None
    now: datetime
    before: tuple[datetime, str] | None
    limit: int
    rescan: bool = False

    def of(self, rows: QuerySet[Row], *, kind: str, time: str, key: str = "pk") -> list[Row]:
        """Return one kind's rows for this page, newest first; `key` holds the anomaly's subject."""
        query = self.query(rows, kind=kind, time=time, key=key)
        # Most kinds have no rows, and a query for whole rows takes longer to compile.
        return list(query) if query.values_list("pk") else []

    def query(self, rows: QuerySet[Row], *, kind: str, time: str, key: str) -> QuerySet[Row]:
        """Return the query that `of` runs."""
        if self.merchant_id is not None:
            rows = rows.filter(Q(merchant_id=self.merchant_id))
        if self.before is not None:
            moment, anomaly_id = self.before
            last_kind, _, last_id = anomaly_id.partition(":")
            edge = Q(**{f"{time}__lt": moment})
            if kind == last_kind:
                edge |= Q(**{time: moment, f"{key}__lt": last_id})
            elif kind < last_kind:
                edge |= Q(**{time: moment})
            rows = rows.filter(edge, **{f"{time}__lte": moment})
        return rows.order_by(f"-{time}", f"-{key}")[: self.limit]
