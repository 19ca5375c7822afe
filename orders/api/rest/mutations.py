"""GET /merchants/{m}/mutations: the audit log, oldest first."""

from __future__ import annotations

from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from audit.queries import attempts
from orders.api.authentication import MERCHANT, OPERATOR
from orders.api.openapi import schemas
from orders.api.rest.endpoints import Endpoint
from orders.api.rest.lists import list_response
from orders.core.api_objects.audit_documents import mutation_document
from orders.core.key_aliases import expand_key


class ListMutations(Endpoint):
    """List the audit log."""

    roles = {"GET": frozenset({MERCHANT, OPERATOR})}
    filters = frozenset({"order_id", "idempotency_key", "mutation_type"})

    @extend_schema(**schemas.LIST_MUTATIONS)
    def get(self, request: Request, merchant_id: str) -> Response:
        """Returns the merchant's audit log, oldest first, including rejected attempts."""
        parameters = request.query_params.dict()
        rows = attempts(merchant_id=self.principal.merchant_id)
        if key := parameters.get("idempotency_key"):
            rows = rows.filter(idempotency_key__in=expand_key(key, merchants=[merchant_id]))
        for name in sorted({"order_id", "mutation_type"} & set(parameters)):
            rows = rows.filter(**{name: parameters[name]})
        return list_response(self, rows, mutation_document, order=("mutation_id",))
