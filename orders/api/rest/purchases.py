"""GET /merchants/{m}/purchases/{id}: a purchase's status as the UI shows it."""

from __future__ import annotations

from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from audit.snapshot import consistent_snapshot
from orders.api.authentication import MERCHANT, OPERATOR
from orders.api.openapi import order_schemas as schemas
from orders.api.rest.endpoints import Endpoint
from orders.core import access
from orders.purchases.purchases import purchase_document


class ReadPurchase(Endpoint):
    """Read the state of a purchase, whether it became an order or not."""

    roles = {"GET": frozenset({MERCHANT, OPERATOR})}

    @extend_schema(**schemas.READ_PURCHASE)
    @consistent_snapshot()  # or a payment that settles meanwhile can look unpaid
    def get(self, request: Request, merchant_id: str, purchase_id: str) -> Response:
        """Returns a purchase by order id or checkout session id, with its order if it has one."""
        if purchase_id.startswith("cs_"):
            return Response(purchase_document(access.checkout(self.principal, purchase_id)))
        order = access.order(self.principal, purchase_id)
        return Response(purchase_document(order.checkout, order=order))
