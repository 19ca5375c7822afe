"""The back office home page, which lists the items that need attention."""

from __future__ import annotations

from dataclasses import dataclass, replace
from datetime import datetime
from functools import partial
from typing import Any
from urllib.parse import urlencode

from django import forms
from django.db.models import QuerySet
from django.http import HttpRequest, HttpResponse
from django.urls import reverse
from django.utils import timezone
from django.views.decorators.http import require_safe

from orders.admin.anomalies import KIND_LABELS, RUNBOOK_SECTIONS
from orders.admin.documents import Runbook
from orders.admin.formatting import (
    age,
    utc_time,
)
from orders.admin.lists import admin_page
from orders.admin.requests import NOT_SENT
from orders.admin.site import BackOffice
from orders.admin.staff import viewer_of
from orders.anomalies.attention import (
    MAX_ANOMALIES,
    Queue,
    needs_attention,
    overdue_reconciliations,
    queue_of,
)
from orders.base.inline import page_query_plan
from orders.handlers.registry import label_of
from orders.models import RefundRequest, WebhookEndpoint
from orders.purchases.purchase_lists import PurchaseFilters
from orders.ui.merchant_choice import MerchantField, suggested_merchants
from orders.ui.purchases.purchase_tabs import tabs_of

LATE_WORKER = "Check that a worker is running."


@dataclass(frozen=True, slots=True)
class AttentionItem:
    """A group of items that need attention, with their count, age, URL and advice."""

    label: str
    count: str
    since: str
    url: str
    advice: str
    runbook: str = ""


class MerchantForm(forms.Form):
    merchant = MerchantField(required=False)


def home_page(site: BackOffice) -> Any:
    @require_safe
    def home(request: HttpRequest) -> HttpResponse:
        """Show the work queues and attention items of one merchant or all merchants."""
        now, viewer = timezone.now(), viewer_of(request)
        form = MerchantForm(request.GET or None)
        merchant = form.cleaned_data["merchant"] if form.is_valid() else None
        merchant_id = merchant.id if merchant else ""
        filters = PurchaseFilters(merchants=[merchant_id] if merchant else None, is_staff=True)
        with page_query_plan():
            tabs = tabs_of(filters, merchant=merchant_id, has_list=False)
        context = {
            "title": "Needs attention",
            "viewer": viewer,
            "tabs": tabs,
            "form": form,
            "merchants": suggested_merchants(viewer),
            "attention_items": attention_items(merchant_id, now=now),
            "at": utc_time(now),
        }
        return admin_page(site, request, "admin/front.html", context)

    return home


def attention_items(merchant_id: str = "", *, now: datetime) -> list[AttentionItem]:
    """Return the non-empty attention items of one merchant or all merchants."""
    attention = needs_attention(merchant_id or None, now=now)
    merchant_filter = {"merchant": merchant_id} if merchant_id else {}
    waiting = _queue(
        RefundRequest.objects.filter(status=RefundRequest.Status.WAITING, **merchant_filter)
    )
    unsent = _queue(RefundRequest.needing_resend().filter(**merchant_filter))
    operations = reverse("admin:orders_operation_changelist")
    events = reverse("admin:idempotency_outboxevent_changelist")
    merchants = reverse("admin:orders_merchant_changelist")
    requests = reverse("admin:orders_refundrequest_changelist")
    make_item = partial(_attention_item, now)
    candidates = [
        make_item(
            "operations of unknown outcome",
            attention.indeterminate,
            f"{operations}?status=indeterminate&outcome=unknown",
            "They may have moved money. Sarvex keeps checking with the provider.",
            Runbook.OUTCOME_UNKNOWN,
        ),
        make_item(
            "operations rejected in the last hour because of a merchant's payment setup",
            attention.misconfigured,
            f"{operations}?outcome=misconfigured",
            "Each operation names the cause. Such payments fail until it is corrected.",
            Runbook.MISCONFIGURED,
        ),
        make_item(
            "refunds awaiting approval",
            waiting,
            f"{requests}?status=waiting",
            "A member of finance other than the requester must decide.",
        ),
        make_item(
            "approved refunds that were not sent",
            unsent,
            f"{requests}?status={NOT_SENT}",
            "Finance must approve each one again. An order that has changed needs a new refund.",
        ),
        make_item(
            "accepted operations that have not been sent",
            attention.accepted,
            f"{operations}?status=accepted",
            LATE_WORKER,
            Runbook.OUTBOX_STUCK,
        ),
        make_item(
            "notifications that failed",
            attention.dead_lettered,
            f"{events}?delivery=parked",
            "Each one shows the cause. Once it is corrected, support or finance can resend them.",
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
    candidates += [
        AttentionItem(
            KIND_LABELS[kind],
            f"more than {MAX_ANOMALIES}" if count > MAX_ANOMALIES else str(count),
            "",
            f"{reverse('admin:anomalies')}?{urlencode({'kind': kind})}",
            "",
            RUNBOOK_SECTIONS[kind].url,
        )
        for kind, count in attention.anomalies.items()
    ]
    nonempty = [item for item in candidates if item.count != "0"]
    return [replace(item, url=_with_query(item.url, merchant_filter)) for item in nonempty]


def _furthest_behind(merchant_id: str, *, now: datetime) -> str:
    overdue = overdue_reconciliations(merchant_id or None, now=now).order_by("compared_until")
    names = ", ".join(f"{row.merchant_id} at {label_of(row.handler)}" for row in overdue[:5])
    return f"Furthest behind: {names}. Changes there go unnoticed. The log has the cause."


def _with_query(url: str, query: dict[str, str]) -> str:
    return f"{url}{'&' if '?' in url else '?'}{urlencode(query)}" if query else url


def _queue(requests: QuerySet[RefundRequest]) -> Queue:
    oldest = requests.order_by("asked_at").values_list("asked_at", flat=True).first()
    return Queue(count=requests.count(), oldest_at=oldest)


def _attention_item(
    now: datetime, label: str, queue: Queue, url: str, advice: str, section: Runbook | None = None
) -> AttentionItem:
    since = f"oldest {age(now - queue.oldest_at)}" if queue.oldest_at else ""
    runbook = section.url if section else ""
    return AttentionItem(label, f"{queue.count:,}", since, url, advice, runbook)
