"""The merchant's download of an order's dispute evidence."""

from __future__ import annotations

from django.http import HttpRequest, HttpResponse
from django.utils import timezone
from django.views.decorators.http import require_safe

from orders.core import access
from orders.models import Member
from orders.pages.permissions import for_members, principal_of
from orders.reports.export_evidence import export_evidence
from orders.ui.snapshots import writes_on_get


@require_safe
@for_members
@writes_on_get  # seals the order's latest audit entries
def evidence(request: HttpRequest, member: Member, order_id: str) -> HttpResponse:
    """Send an order's complete records as one file."""
    order = access.order(principal_of(member), order_id)
    file = export_evidence(order, now=timezone.now(), as_pdf=request.GET.get("format") == "pdf")
    return HttpResponse(file.content, content_type=file.content_type, headers=file.headers)
