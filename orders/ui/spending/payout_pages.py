"""Lists and pages of beneficiaries and payouts."""

from __future__ import annotations

from django.db.models import OuterRef, QuerySet, Subquery
from django.http import HttpRequest, HttpResponse
from django.utils import timezone
from django.views.decorators.http import require_safe

from orders.anomalies.anomalies import anomalies
from orders.anomalies.anomaly_kinds import LIKELY_DUPLICATE_PAYOUT, Anomaly
from orders.core.mode_filters import IS_TEST
from orders.currencies import format_amount
from orders.handlers.payouts import provider_class
from orders.models import Beneficiary, Operation, Payout
from orders.ui.spending.actions import action_links
from orders.ui.spending.beneficiary_action import CreateBeneficiary
from orders.ui.spending.lists import find, list_page, paginate, render, render_list
from orders.ui.spending.operation_rows import operation_row
from orders.ui.viewer import Viewer


def find_beneficiary(viewer: Viewer, beneficiary_id: str) -> Beneficiary:
    return find(viewer, Beneficiary.objects.all(), beneficiary_id)


def _payouts() -> QuerySet[Payout]:
    """Return the payouts, each with `is_test` from its latest attempt."""
    attempts = Operation.objects.filter(payout=OuterRef("pk")).order_by("-id")
    return Payout.objects.annotate(is_test=Subquery(attempts.values(is_test=IS_TEST)[:1]))


@require_safe
def beneficiary_list(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    page = list_page(request, viewer, Beneficiary.objects.all())
    create = action_links(viewer, viewer.merchant, [CreateBeneficiary])
    return render_list(request, viewer, "beneficiaries", create, page=page)


@require_safe
def beneficiary_page(request: HttpRequest, viewer: Viewer, beneficiary_id: str) -> HttpResponse:
    """Show a beneficiary with its payouts and the attempts to create its account."""
    beneficiary = find_beneficiary(viewer, beneficiary_id)
    is_onboarding = beneficiary.status == Beneficiary.Status.ONBOARDING
    return render(
        request,
        viewer,
        "beneficiary",
        title=beneficiary.name,
        beneficiary=beneficiary,
        has_link=is_onboarding and provider_class(beneficiary.handler).creates_recipients,
        page=paginate(request, _payouts().filter(beneficiary=beneficiary)),
        rows=[operation_row(operation) for operation in beneficiary.operations.order_by("-id")],
    )


@require_safe
def payout_list(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    page = list_page(request, viewer, _payouts().select_related("beneficiary"))
    duplicates = _likely_duplicates(viewer.merchant.id) if viewer.merchant else []
    return render_list(request, viewer, "payouts", [], page=page, duplicates=duplicates)


@require_safe
def payout_page(request: HttpRequest, viewer: Viewer, payout_id: str) -> HttpResponse:
    """Show a payout and each attempt to send it."""
    payout = find(viewer, _payouts().select_related("beneficiary", "mandate"), payout_id)
    duplicates = _likely_duplicates(payout.merchant_id)
    return render(
        request,
        viewer,
        "payout",
        title=f"{format_amount(payout.amount, payout.currency)} to {payout.beneficiary.name}",
        payout=payout,
        duplicates=[each for each in duplicates if payout.operation_id in each.operation_ids],
        rows=[operation_row(operation) for operation in payout.operations.order_by("-id")],
    )


def _likely_duplicates(merchant_id: str) -> list[Anomaly]:
    return anomalies(merchant_id, now=timezone.now(), kinds=(LIKELY_DUPLICATE_PAYOUT,))
