"""GET /merchants/{m}/orders/{id}/evidence: one file for a dispute."""

from __future__ import annotations

from django.http import HttpResponse
from django.utils import timezone
from drf_spectacular.utils import extend_schema
from rest_framework.request import Request

from orders.api.authentication import MERCHANT, OPERATOR
from orders.api.openapi import order_schemas as schemas
from orders.api.rest.endpoints import Endpoint
from orders.core import access
from orders.reports.export_evidence import export_evidence


class ReadEvidence(Endpoint):
    """Download an order's dispute evidence."""

    roles = {"GET": frozenset({MERCHANT, OPERATOR})}

    @extend_schema(**schemas.READ_EVIDENCE)
    def get(self, request: Request, merchant_id: str, order_id: str) -> HttpResponse:
        """Returns a signed ZIP archive with the dispute evidence as JSON, HTML and PDF."""
        evidence = export_evidence(access.order(self.principal, order_id), now=timezone.now())
        return HttpResponse(
            evidence.content, content_type="application/zip", headers=evidence.headers
        )
