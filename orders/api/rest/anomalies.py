"""GET /merchants/{m}/anomalies: inconsistencies that need review."""

from __future__ import annotations

from django.utils import timezone
from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from orders.anomalies.anomaly_kinds import KINDS
from orders.anomalies.anomaly_page import anomaly_page
from orders.api.authentication import MERCHANT, OPERATOR
from orders.api.openapi import schemas
from orders.api.rest.endpoints import Endpoint
from orders.api.rest.orders import one_of


class ListAnomalies(Endpoint):
    """List anomalies."""

    roles = {"GET": frozenset({MERCHANT, OPERATOR})}
    filters = frozenset({"kind"})

    @extend_schema(**schemas.LIST_ANOMALIES)
    def get(self, request: Request, merchant_id: str) -> Response:
        """Returns the merchant's current anomalies, newest first."""
        parameters = request.query_params.dict()
        if "kind" in parameters:
            one_of("kind", parameters["kind"], list(KINDS))
        page = anomaly_page(self.principal.merchant_id, parameters=parameters, now=timezone.now())
        return Response(page)
