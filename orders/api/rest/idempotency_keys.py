"""GET /merchants/{m}/idempotency-keys/{key}: the outcome of a request."""

from __future__ import annotations

from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from idempotency import request_log
from orders.api.authentication import AGENT, MERCHANT, OPERATOR
from orders.api.openapi import schemas
from orders.api.rest.endpoints import Endpoint
from orders.errors import NotFound
from orders.purchases.keys import idempotency_key_document


class ReadIdempotencyKey(Endpoint):
    """Find out the outcome of a request."""

    roles = {"GET": frozenset({AGENT, MERCHANT, OPERATOR})}

    @extend_schema(**schemas.READ_KEY)
    def get(self, request: Request, merchant_id: str, key: str) -> Response:
        """Returns the outcome of the requests that used an idempotency key.

        For a checkout completed without a key, look up `checkout:<id>`.
        """
        if len(key) > 255 or "\0" in key:
            raise NotFound("No request with this idempotency key has been processed.")
        request_log.flush_and_wait()
        # Trailing slashes are part of a key, although other routes ignore them.
        path = self.http_request.path
        as_sent = key + "/" * (len(path) - len(path.rstrip("/")))
        try:
            return Response(idempotency_key_document(self.principal, as_sent))
        except NotFound:
            if as_sent == key:
                raise
            return Response(idempotency_key_document(self.principal, key))
