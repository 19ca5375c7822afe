"""The staff download of an order's dispute evidence. It is audited before the file is sent."""

from __future__ import annotations

from collections.abc import Callable

from django.core.exceptions import PermissionDenied
from django.http import HttpRequest, HttpResponse
from django.utils import timezone
from django.views.decorators.http import require_POST

from orders.admin.lists import ReadOnlyModelAdmin
from orders.admin.staff import viewer_of
from orders.reports.export_evidence import export_evidence
from orders.reports.export_list import record_export
from orders.ui.forms.claims import claim_of


def evidence_view(admin: ReadOnlyModelAdmin) -> Callable[..., HttpResponse]:
    """Return the download view. It requires POST because it writes an audit entry."""

    @require_POST
    def evidence(request: HttpRequest, object_id: str) -> HttpResponse:
        order, now = admin.row(request, object_id), timezone.now()
        if not request.user.has_perm("orders.export_lists"):
            raise PermissionDenied("orders.export_lists")
        claim = claim_of(
            request,
            viewer_of(request),
            merchant_id=order.merchant_id,
            route="export_list",
            subject="evidence",
        )
        record_export(name="evidence", filters={"order_id": order.id}, claim=claim, now=now)
        file = export_evidence(order, now=now, as_pdf=request.POST.get("format") == "pdf")
        return HttpResponse(file.content, content_type=file.content_type, headers=file.headers)

    return evidence
