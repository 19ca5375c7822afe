"""The back office home page, which lists the orders and other problems that need attention."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from functools import partial
from typing import Any
from urllib.parse import urlencode

from django import forms
from django.http import HttpRequest, HttpResponse
from django.urls import reverse
from django.utils import timezone
from django.views.decorators.http import require_safe

from orders.admin.anomalies import KIND_LABELS, RUNBOOK_SECTIONS
from orders.admin.documents import Runbook
from orders.admin.formatting import age, utc_time
from orders.admin.lists import admin_page
from orders.admin.next_actions import next_action
from orders.admin.problems import (
    Problem,
    anomaly_problems,
    queue_problems,
    refund_problems,
    unknown_outcomes,
)
from orders.admin.requests import NOT_SENT
from orders.admin.site import BackOffice
from orders.admin.staff import viewer_of
from orders.anomalies import anomaly_kinds as kinds
from orders.anomalies.attention import (
    MAX_ANOMALIES,
    Queue,
    has_recent_scan,
    needs_attention,
    overdue_reconciliations,
    queue_of,
)
from orders.base.inline import page_query_plan
from orders.currencies import format_amount
from orders.handlers.registry import label_of
from orders.models import RefundRequest, WebhookEndpoint
from orders.purchases.purchase_lists import PurchaseFilters
from orders.purchases.purchases import purchases_of
from orders.purchases.work_queues import QUEUES_BY_NAME
from orders.ui.merchant_choice import MerchantField, suggested_merchants
from orders.ui.purchases.advice import adapt_advice
from orders.ui.purchases.purchase_tabs import tabs_of

LATE_WORKER = "Check that a worker is running."
MAX_ROWS = 20
# These come after the problems that have a deadline or a waiting buyer.
MINOR_KINDS = {kinds.LIKELY_DUPLICATE, kinds.NEGATIVE_STOCK, *kinds.UNSYNCED, *kinds.EXTRA_COPIES}


@dataclass(frozen=True, slots=True)
class AttentionItem:
    """A list that needs attention, with its count, age, URL, advice and first few problems."""

    label: str
    count: str
    since: str
    url: str
    advice: str
    runbook: str = ""
    problems: Sequence[Problem] = ()


class MerchantForm(forms.Form):
    merchant = MerchantField(required=False)


def home_page(site: BackOffice) -> Any:
    @require_safe
    def home(request: HttpRequest) -> HttpResponse:
        """Show the problems and work queues of one merchant or all merchants."""
        now, viewer = timezone.now(), viewer_of(request)
        form = MerchantForm(request.GET or None)
        merchant = form.cleaned_data["merchant"] if form.is_valid() else None
        merchant_id = merchant.id if merchant else ""
        filters = PurchaseFilters(merchants=[merchant_id] if merchant else None, is_staff=True)
        with page_query_plan():
            tabs = tabs_of(filters, merchant=merchant_id, has_list=False)
            rows = _rows(request, attention_items(merchant_id, now=now), now=now)
        context = {
            "title": "Needs attention",
            "viewer": viewer,
            "tabs": tabs,
            "form": form,
            "merchants": suggested_merchants(viewer),
            "rows": rows,
            "worker_runbook": "" if has_recent_scan(now=now) else Runbook.WORKER_GONE.url,
            "at": utc_time(now),
        }
        return admin_page(site, request, "admin/front.html", context)

    return home


def _rows(request: HttpRequest, items: list[AttentionItem], *, now: datetime) -> list[Any]:
    """Return a row for each purchase or other problem, and for each list that has more."""
    viewer = viewer_of(request)
    room = MAX_ROWS if viewer.has_permission("orders.view_order") else 0
    rows: dict[str, dict[str, Any]] = {}
    for item in items:
        shown = 0
        for problem in item.problems:
            if (key := problem.key) not in rows and room:
                rows[key] = {"item": item, "problems": []}
                room -= 1
            if key in rows:
                rows[key]["problems"].append(problem)
                shown += 1
        if str(shown) != item.count:
            rows[item.label] = {"item": item}
    purchases = {
        each.key: each.purchase for item in items for each in item.problems if each.purchase
    }
    checkouts = viewer.checkouts().filter(id__in=rows.keys() - purchases).select_related("merchant")
    purchases |= {purchase.checkout.id: purchase for purchase in purchases_of(checkouts)}
    for key, row in rows.items():
        if "problems" in row:
            problem, purchase = row["problems"][0], purchases.get(key)
            row["since"] = problem.at and age(now - problem.at)
            row["detail"] = adapt_advice(problem.detail, viewer)
            row["action"] = next_action(request, problem, purchase)
            if purchase:
                source = purchase.order or purchase.checkout
                row["purchase"] = purchase
                row["total"] = format_amount(source.amount_total, source.currency)
    return list(rows.values())


def attention_items(merchant_id: str = "", *, now: datetime) -> list[AttentionItem]:
    """Return the non-empty lists of one merchant or all merchants, the most urgent first."""
    attention = needs_attention(merchant_id or None, now=now)
    merchant_filter = {"merchant": merchant_id} if merchant_id else {}
    waiting = RefundRequest.objects.filter(status=RefundRequest.Status.WAITING, **merchant_filter)
    unsent = RefundRequest.needing_resend().filter(**merchant_filter)
    operations = reverse("admin:orders_operation_changelist")
    events = reverse("admin:idempotency_outboxevent_changelist")
    merchants = reverse("admin:orders_merchant_changelist")
    requests = reverse("admin:orders_refundrequest_changelist")
    make_item = partial(_attention_item, now)
    anomalies = {
        kind: AttentionItem(
            KIND_LABELS[kind],
            f"more than {MAX_ANOMALIES}" if len(rows) > MAX_ANOMALIES else str(len(rows)),
            "",
            f"{reverse('admin:anomalies')}?{urlencode({'kind': kind})}",
            "",
            RUNBOOK_SECTIONS[kind].url,
            anomaly_problems(kind, rows),
        )
        for kind, rows in attention.anomalies.items()
    }
    candidates = [
        make_item(
            "accepted operations that have not been sent",
            attention.accepted,
            f"{operations}?status=accepted",
            LATE_WORKER,
            Runbook.OUTBOX_STUCK,
        ),
        make_item(
            "notifications that are overdue",
            attention.overdue,
            f"{events}?delivery=waiting",
            LATE_WORKER,
            Runbook.OUTBOX_STUCK,
        ),
        make_item(
            "operations rejected in the last hour because of a merchant's payment setup",
            attention.misconfigured,
            f"{operations}?outcome=misconfigured",
            "Each operation names the cause. Such payments fail until it is corrected.",
            Runbook.MISCONFIGURED,
        ),
        *(item for kind, item in anomalies.items() if kind not in MINOR_KINDS),
        make_item(
            "operations of unknown outcome",
            attention.indeterminate,
            f"{operations}?status=indeterminate&outcome=unknown",
            "Money may have moved. Sarvex keeps checking with the provider.",
            Runbook.OUTCOME_UNKNOWN,
            unknown_outcomes(merchant_filter),
        ),
        _queue_item("disputed", merchant_id),
        _queue_item("fraud_warning", merchant_id),
        make_item(
            "approved refunds that were not sent",
            queue_of(unsent, "asked_at"),
            f"{requests}?status={NOT_SENT}",
            "Finance must approve again. An order that has changed needs a new refund.",
            problems=refund_problems(unsent, "Approved refund not sent"),
        ),
        make_item(
            "refunds awaiting approval",
            queue_of(waiting, "asked_at"),
            f"{requests}?status=waiting",
            "A member of finance other than the requester must decide.",
            problems=refund_problems(waiting, "Refund to approve"),
        ),
        # After the refund requests, because one may already replace the failed refund.
        _queue_item("refund_failed", merchant_id),
        _queue_item("requests", merchant_id),
        *(item for kind, item in anomalies.items() if kind in MINOR_KINDS),
        _queue_item("follow_ups", merchant_id),
        make_item(
            "notifications that failed",
            attention.dead_lettered,
            f"{events}?delivery=parked",
            "Each one shows the cause. Once it is corrected, support or finance can resend them.",
            Runbook.OUTBOX_STUCK,
        ),
        make_item(
            "webhook endpoints disabled after failures",
            queue_of(
                WebhookEndpoint.disabled_by_failures().filter(**merchant_filter), "disabled_at"
            ),
            f"{reverse('admin:orders_webhookendpoint_changelist')}?state=disabled",
            "These merchants receive no events. Their pages show a warning.",
            Runbook.WEBHOOK_ENDPOINT_DEAD,
        ),
        make_item(
            "merchants whose provider reconciliation is overdue",
            attention.unreconciled,
            merchants,
            _furthest_behind(merchant_id, now=now) if attention.unreconciled.count else "",
            Runbook.RECONCILIATION_FAILED,
        ),
    ]
    nonempty = [item for item in candidates if item.count != "0"]
    return [replace(item, url=_with_query(item.url, merchant_filter)) for item in nonempty]


def _furthest_behind(merchant_id: str, *, now: datetime) -> str:
    overdue = overdue_reconciliations(merchant_id or None, now=now).order_by("compared_until")
    names = ", ".join(f"{row.merchant_id} at {label_of(row.handler)}" for row in overdue[:5])
    return f"Furthest behind: {names}. Changes there go unnoticed. The log has the cause."


def _with_query(url: str, query: dict[str, str]) -> str:
    return f"{url}{'&' if '?' in url else '?'}{urlencode(query)}" if query else url


def _queue_item(name: str, merchant_id: str) -> AttentionItem:
    queue = QUEUES_BY_NAME[name]
    count, problems = queue_problems(queue, merchant_id)
    url = reverse("admin:purchases", query={"queue": name})
    return AttentionItem(queue.label, str(count), "", url, "", problems=problems)


def _attention_item(
    now: datetime,
    label: str,
    queue: Queue,
    url: str,
    advice: str,
    section: Runbook | None = None,
    problems: Sequence[Problem] = (),
) -> AttentionItem:
    since = f"oldest {age(now - queue.oldest_at)}" if queue.oldest_at else ""
    runbook = section.url if section else ""
    return AttentionItem(label, f"{queue.count:,}", since, url, advice, runbook, problems)
