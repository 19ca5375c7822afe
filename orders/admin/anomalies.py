"""The paginated list of anomalies in the back office."""

from __future__ import annotations

from typing import Any
from urllib.parse import urlencode

from django.core.exceptions import PermissionDenied
from django.http import Http404, HttpRequest, HttpResponse
from django.template.response import TemplateResponse
from django.urls import reverse
from django.utils import timezone
from django.views.decorators.http import require_safe

from orders.admin.documents import Paragraph
from orders.admin.lists import PER_PAGE
from orders.admin.showing import by_id, merchant_link, moment
from orders.admin.site import BackOffice
from orders.anomalies.anomaly_kinds import (
    CAPTURED_MORE,
    CARD_WRITE_FAILING,
    CHARGE_WITHOUT_ORDER,
    COMPARED,
    EVENT_NOT_CONFIRMED,
    INDETERMINATE,
    KINDS,
    LATE_PAYOUT,
    LATE_SPENDING,
    LATE_WRITE,
    LIKELY_DUPLICATE,
    LIKELY_DUPLICATE_PAYOUT,
    MANDATE_OVER_LIMIT,
    MANDATE_SUMS_DIFFER,
    NEGATIVE_STOCK,
    NOT_AT_THE_PROVIDER,
    NOT_COMPARED,
    ORDER_DIFFERED,
    ORPHAN_CHARGE,
    ORPHAN_PAYOUT,
    OVERLAPPING_REFUND,
    PROVIDER_DIFFERS,
    REFUND_NEEDS_FUNDS,
    SPENDING_DIFFERS,
    STORE_NOT_SYNCING,
    STORE_ORDER_DELAYED,
    STORE_ORDER_DIFFERS,
    STORE_ORDER_DOUBLED,
    STORE_ORDER_MISSING,
    STORE_ORDER_REJECTED,
    STORE_ORDER_UNKNOWN,
    STUCK_SUBMITTING,
    TWO_CHARGES,
    TWO_ORDERS,
    TWO_PAYMENTS,
    UNAPPROVED_CARD_SPENDING,
    WAITING_TOO_LONG,
    WRONG_MODE,
    Anomaly,
)
from orders.anomalies.anomaly_page import anomalies_after
from orders.errors import Invalid

WORDS = {
    TWO_ORDERS: "Two orders under one key within 24 hours",
    TWO_CHARGES: "Two charges for one checkout",
    CHARGE_WITHOUT_ORDER: "A charge without an order",
    ORPHAN_CHARGE: "A charge whose purchase was lost",
    TWO_PAYMENTS: "Several payments for one store order",
    LIKELY_DUPLICATE: "Likely duplicates under different keys",
    INDETERMINATE: "Unknown for more than an hour",
    STUCK_SUBMITTING: "An operation stuck while being sent",
    WAITING_TOO_LONG: "An operation pending for too long",
    EVENT_NOT_CONFIRMED: "An event that the provider has not confirmed",
    REFUND_NEEDS_FUNDS: "A refund waiting for the merchant's balance",
    OVERLAPPING_REFUND: "Refunded in Sarvex and at the provider",
    PROVIDER_DIFFERS: "The provider reports a different outcome",
    CAPTURED_MORE: "More was captured than agreed",
    ORDER_DIFFERED: "The provider's payment differs from the order",
    NOT_COMPARED: "A payment that could not be reconciled",
    NOT_AT_THE_PROVIDER: "A payment that is not at the provider",
    MANDATE_OVER_LIMIT: "A mandate over its limit",
    UNAPPROVED_CARD_SPENDING: "Unapproved card spending",
    LATE_SPENDING: "Late spending under a mandate",
    LATE_PAYOUT: "A payout made after it had failed",
    LIKELY_DUPLICATE_PAYOUT: "A likely duplicate payout",
    ORPHAN_PAYOUT: "A payout that the database has lost",
    CARD_WRITE_FAILING: "A card change that keeps failing",
    LATE_WRITE: "A card or account changed after a failure",
    SPENDING_DIFFERS: "A card or payout differs at the provider",
    WRONG_MODE: "A test payment at a live provider, or the reverse",
    MANDATE_SUMS_DIFFER: "A mandate's sums differ from its reservations",
    STORE_ORDER_DIFFERS: "An order differs in the store",
    STORE_ORDER_MISSING: "An order is missing from the store",
    STORE_ORDER_DOUBLED: "An order is in the store twice",
    STORE_ORDER_UNKNOWN: "A store order that Sarvex does not know",
    STORE_ORDER_REJECTED: "The store rejected an order",
    STORE_ORDER_DELAYED: "An order is late for its store",
    STORE_NOT_SYNCING: "A store is not syncing",
    NEGATIVE_STOCK: "An oversold product",
}


def kind_in_words(kind: str) -> str:
    """Return the label of a finding's kind. Some reconciliation findings are not anomalies."""
    return WORDS.get(kind) or kind.replace("_", " ").capitalize()


# The runbook section for each kind. Alerts link to the same sections.
PARAGRAPHS = {
    TWO_ORDERS: Paragraph.CHARGED_TWICE,
    TWO_CHARGES: Paragraph.CHARGED_TWICE,
    CHARGE_WITHOUT_ORDER: Paragraph.CHARGE_WITHOUT_ORDER,
    ORPHAN_CHARGE: Paragraph.DIFFERENCE,
    TWO_PAYMENTS: Paragraph.CHARGED_TWICE,
    LIKELY_DUPLICATE: Paragraph.CHARGED_TWICE,
    INDETERMINATE: Paragraph.OUTCOME_UNKNOWN,
    STUCK_SUBMITTING: Paragraph.STUCK_SUBMITTING,
    WAITING_TOO_LONG: Paragraph.WAITING_TOO_LONG,
    EVENT_NOT_CONFIRMED: Paragraph.EVENT_NOT_CONFIRMED,
    REFUND_NEEDS_FUNDS: Paragraph.REFUND_NEEDS_FUNDS,
    OVERLAPPING_REFUND: Paragraph.DIFFERENCE,
    PROVIDER_DIFFERS: Paragraph.DIFFERENCE,
    CAPTURED_MORE: Paragraph.DIFFERENCE,
    ORDER_DIFFERED: Paragraph.DIFFERENCE,
    NOT_COMPARED: Paragraph.DIFFERENCE,
    NOT_AT_THE_PROVIDER: Paragraph.DIFFERENCE,
    MANDATE_OVER_LIMIT: Paragraph.OVER_LIMIT,
    UNAPPROVED_CARD_SPENDING: Paragraph.UNAPPROVED_CARD_SPENDING,
    LATE_SPENDING: Paragraph.LATE_SPENDING,
    LATE_PAYOUT: Paragraph.LATE_SPENDING,
    LIKELY_DUPLICATE_PAYOUT: Paragraph.DUPLICATE_PAYOUT,
    ORPHAN_PAYOUT: Paragraph.DIFFERENCE,
    CARD_WRITE_FAILING: Paragraph.CARD_WRITE_FAILING,
    LATE_WRITE: Paragraph.LATE_SPENDING,
    SPENDING_DIFFERS: Paragraph.DIFFERENCE,
    WRONG_MODE: Paragraph.DIFFERENCE,
    MANDATE_SUMS_DIFFER: Paragraph.DIFFERENCE,
    STORE_ORDER_DIFFERS: Paragraph.STORE_DISCREPANCY,
    STORE_ORDER_MISSING: Paragraph.STORE_DISCREPANCY,
    STORE_ORDER_DOUBLED: Paragraph.STORE_DISCREPANCY,
    STORE_ORDER_UNKNOWN: Paragraph.STORE_DISCREPANCY,
    STORE_ORDER_REJECTED: Paragraph.STORE_NOT_SYNCING,
    STORE_ORDER_DELAYED: Paragraph.STORE_NOT_SYNCING,
    STORE_NOT_SYNCING: Paragraph.STORE_NOT_SYNCING,
    NEGATIVE_STOCK: Paragraph.OVERSOLD,
}


def anomalies_page(site: BackOffice) -> Any:
    @require_safe
    def view(request: HttpRequest) -> HttpResponse:
        """Show a page of the anomalies, of one kind or of all, newest first."""
        if not request.user.has_perm("orders.view_order"):
            raise PermissionDenied
        kind, after = request.GET.get("kind", ""), request.GET.get("after", "")
        kinds = (kind,) if kind in WORDS else KINDS
        try:
            anomalies, next_cursor = anomalies_after(
                after, merchant_id=None, kinds=kinds, size=PER_PAGE, now=timezone.now()
            )
        except Invalid as error:
            raise Http404("no such page") from error
        return TemplateResponse(
            request,
            "admin/anomalies.html",
            {
                **site.each_context(request),
                "title": "Anomalies",
                "crumbs": [("Anomalies", "")],
                "kind": kind,
                "kinds": WORDS.items(),
                "rows": [_row(anomaly) for anomaly in anomalies],
                "may_confirm": request.user.has_perm("orders.add_intendedrepeat"),
                "older": urlencode({"kind": kind, "after": next_cursor}) if next_cursor else "",
                "is_first": not after,
                "newest": urlencode({"kind": kind}),
            },
        )

    return view


def _row(anomaly: Anomaly) -> dict[str, Any]:
    return {
        "at": moment(anomaly.at),
        "kind": WORDS[anomaly.kind],
        "merchant": merchant_link(anomaly.merchant_id),
        "detail": anomaly.detail,
        "orders": [by_id("orders_order", pk) for pk in anomaly.order_ids],
        "operations": [by_id("orders_operation", pk) for pk in anomaly.operation_ids],
        "orphans": [by_id("orders_orphancharge", anomaly.subject.lstrip("0"))]
        if anomaly.kind == ORPHAN_CHARGE
        else [],
        "checkouts": [by_id("orders_checkoutsession", pk) for pk in anomaly.checkout_ids],
        "mandate": anomaly.mandate_id and by_id("orders_mandate", anomaly.mandate_id),
        "finding": _finding_url(anomaly),
        "repeat": _confirm_repeat_url(anomaly),
        "runbook": PARAGRAPHS[anomaly.kind].address,
    }


def _confirm_repeat_url(anomaly: Anomaly) -> str:
    """Return the URL of the form that marks a pair as not duplicates."""
    if anomaly.kind != LIKELY_DUPLICATE:
        return ""
    earlier, later = anomaly.checkout_ids
    return reverse("admin:confirm-repeat", kwargs={"checkout_id": later, "other_id": earlier})


def _finding_url(anomaly: Anomaly) -> str:
    """Return the URL of the anomaly's finding, where staff see its age and can close it."""
    if anomaly.kind in COMPARED:
        return reverse("admin:orders_finding_change", args=[int(anomaly.subject)])
    query = urlencode(
        {"merchant": anomaly.merchant_id, "kind": anomaly.kind, "subject": anomaly.subject}
    )
    return f"{reverse('admin:orders_finding_changelist')}?{query}"
