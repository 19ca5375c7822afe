"""Read the first few problems of each list on the home page."""

from __future__ import annotations

from datetime import datetime
from typing import NamedTuple

from django.db.models import QuerySet

from orders.admin.anomalies import KIND_LABELS
from orders.anomalies import anomaly_kinds as kinds
from orders.core.messages.wording import operation_name
from orders.core.pending import IS_UNKNOWN
from orders.core.purchase_status.labels import NO_RESPONSE_NEEDED
from orders.core.request_results import results_by_order
from orders.currencies import format_amount
from orders.models import Operation, OrderRequest, RefundRequest
from orders.purchases.purchase_lists import OLDEST_FIRST, PurchaseFilters, purchases_page
from orders.purchases.purchases import Purchase, checkout_id_of, purchases_of
from orders.purchases.work_queues import WorkQueue
from orders.search.order_lists import Count
from orders.ui.purchases.request_cards import WAITING_TITLES

PER_LIST = 5
# Some of a queue's oldest disputes may need no response, so more are read than shown.
QUEUE_BATCH_SIZE = 25
UNKNOWN_OUTCOME, REFUND_REQUEST = "unknown_outcome", "refund_request"
# These anomalies name several orders as examples.
MERCHANT_WIDE = (kinds.STORE_NOT_SYNCING, kinds.JOURNAL_DIFFERS)


class Problem(NamedTuple):
    """`kind` may name an anomaly kind or a work queue. `subject` is the affected row's id."""

    kind: str
    subject: str
    merchant_id: str
    checkout_id: str | None
    title: str
    at: datetime | None = None
    detail: str = ""
    purchase: Purchase | None = None  # if it is already loaded

    @property
    def key(self) -> str:
        """Identifies the affected purchase or other row. Numbers are unique within a kind only."""
        prefix = self.kind if self.subject.isdigit() else ""
        return self.checkout_id or f"{prefix}{self.subject}"


def anomaly_problems(kind: str, newest_first: list[kinds.Anomaly]) -> list[Problem]:
    """Return the newest anomalies of a kind. Of two duplicates, the later one has the problem."""
    problems = []
    for row in newest_first[:PER_LIST]:
        ids = [] if kind in MERCHANT_WIDE else row.checkout_ids or row.order_ids
        checkout_id, title = checkout_id_of(ids[-1]) if ids else None, KIND_LABELS[kind]
        problems.append(
            Problem(kind, row.subject, row.merchant_id, checkout_id, title, row.at, row.detail)
        )
    return problems


def unknown_outcomes(merchant_filter: dict[str, str]) -> list[Problem]:
    rows = Operation.objects.filter(IS_UNKNOWN, **merchant_filter).order_by("submitted_at")
    return [
        Problem(
            UNKNOWN_OUTCOME,
            row.id,
            row.merchant_id,
            row.checkout_id,
            f"Outcome unknown: {operation_name(row)}",
            row.submitted_at,
            "" if row.amount else "It may have taken effect.",
        )
        for row in rows[:PER_LIST]
    ]


def refund_problems(requests: QuerySet[RefundRequest], title: str) -> list[Problem]:
    return [
        Problem(
            REFUND_REQUEST,
            row.id,
            row.merchant_id,
            row.order.checkout_id,
            f"{title}: {format_amount(row.amount, row.currency)}",
            row.asked_at,
        )
        for row in requests.select_related("order").order_by("asked_at")[:PER_LIST]
    ]


def queue_problems(queue: WorkQueue, merchant_id: str) -> tuple[Count, list[Problem]]:
    """Return a work queue's count and oldest purchases, without the disputes under review."""
    merchants = [merchant_id] if merchant_id else None
    filters = PurchaseFilters(merchants=merchants, is_staff=True, queue=queue)
    page = purchases_page(filters, order=OLDEST_FIRST, size=QUEUE_BATCH_SIZE)
    purchases = purchases_of(row.checkout for row in page.purchases)
    if queue.name == "disputed":
        purchases = [each for each in purchases if NO_RESPONSE_NEEDED not in each.state.advice]
    count = Count(page.count.number - len(page.purchases) + len(purchases), page.count.is_exact)
    return count, [_queue_problem(queue, purchase) for purchase in purchases[:PER_LIST]]


def _queue_problem(queue: WorkQueue, purchase: Purchase) -> Problem:
    checkout, order, state = purchase.checkout, purchase.order, purchase.state
    problem = Problem(
        queue.name, purchase.id, checkout.merchant_id, checkout.id, state.label, purchase=purchase
    )
    if queue.name == "follow_ups":
        return problem._replace(title="Follow-up due")
    if queue.name == "requests" and order:
        for result in results_by_order([order])[order.id]:
            if result.status == OrderRequest.Status.PENDING:
                title = f"{result.noun.capitalize()} requested by the buyer"
                title = WAITING_TITLES.get(result.waiting_for, title)
                return problem._replace(title=title, at=result.request.created_at)
    return problem._replace(detail=state.advice or state.headline)
