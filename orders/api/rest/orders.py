"""GET /merchants/{m}/orders and /merchants/{m}/orders/{id}."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import Any

from django.db.models import FETCH_PEERS
from django.utils.dateparse import parse_datetime
from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from orders.accounting.shipping_holds import shipping_holds
from orders.api.authentication import AGENT, MERCHANT, OPERATOR
from orders.api.openapi import order_schemas as schemas
from orders.api.rest.endpoints import Endpoint
from orders.api.rest.lists import list_response
from orders.core import access
from orders.core.api_objects.order_documents import order_document
from orders.core.key_aliases import expand_key
from orders.errors import Invalid
from orders.models import Order
from orders.purchases.purchases import merchant_order_document
from orders.search.order_lists import NEWEST_FIRST, filtered_orders
from orders.search.unindexed import is_index_behind


def parse_timestamp(name: str, text: str) -> datetime:
    """Parse an RFC 3339 timestamp and convert it to UTC. Raises `Invalid`."""
    try:
        parsed = parse_datetime(text)
        if parsed is not None and parsed.tzinfo is not None:
            # PostgreSQL rejects offsets beyond 16 hours, while RFC 3339 allows up to 24.
            return parsed.astimezone(UTC)
    except ValueError, OverflowError:
        pass
    message = "Must be an RFC 3339 timestamp with an offset, such as 2026-01-31T12:00:00Z."
    raise Invalid(f"{name}: {message}", errors={name: [message]})


def _time_bound(parameters: dict[str, str], name: str, *, last: bool = False) -> datetime | None:
    """Return the first or last microsecond of a time parameter's millisecond, if it is given.

    Responses show milliseconds, but the database stores microseconds. An order that shows exactly
    this time must count as neither before nor after it.
    """
    if name not in parameters:
        return None
    parsed = parse_timestamp(name, parameters[name])
    first = parsed.microsecond // 1000 * 1000
    return parsed.replace(microsecond=first + (999 if last else 0))


def one_of(name: str, text: str, choices: list[str]) -> str:
    """Return the text if it is one of the choices. Raises `Invalid`."""
    if text not in choices:
        message = f"Must be one of: {', '.join(choices)}."
        raise Invalid(f"{name}: {message}", errors={name: [message]})
    return text


class ListOrders(Endpoint):
    """Find orders."""

    roles = {"GET": frozenset({MERCHANT, OPERATOR})}
    filters = frozenset(
        {
            "idempotency_key",
            "status",
            "checkout_session_id",
            "created_after",
            "created_before",
            "updated_after",
            "email",
            "livemode",
            "q",
        }
    )

    @extend_schema(**schemas.LIST_ORDERS)
    def get(self, request: Request, merchant_id: str) -> Response:
        """Returns the merchant's orders, newest first unless you send `updated_after`."""
        parameters = request.query_params.dict()
        rows = access.orders(self.principal).select_related("checkout")
        if key := parameters.get("idempotency_key"):
            rows = rows.filter(idempotency_key__in=expand_key(key, merchants=[merchant_id]))
        if checkout_id := parameters.get("checkout_session_id"):
            rows = rows.filter(checkout_id=checkout_id)
        if livemode := parameters.get("livemode"):
            rows = rows.filter(livemode=one_of("livemode", livemode, ["true", "false"]) == "true")
        sort_order: tuple[str, ...] = NEWEST_FIRST
        if updated_after := _time_bound(parameters, "updated_after", last=True):
            # An order that changes between two pages moves to the end, so it is not missed.
            rows, sort_order = rows.filter(updated_at__gt=updated_after), ("updated_at", "id")
        status = parameters.get("status")
        # Checked first, because the indexer may catch up while the list is read.
        is_incomplete = bool(parameters.get("q")) and is_index_behind([merchant_id])
        rows = filtered_orders(
            rows,
            merchant_id=self.principal.merchant_id,
            status=status and one_of("status", status, Order.Status.values),
            created_after=_time_bound(parameters, "created_after", last=True),
            created_before=_time_bound(parameters, "created_before"),
            email=parameters.get("email"),
            text=parameters.get("q"),
        )
        rows = rows.fetch_mode(FETCH_PEERS)  # a rare hold reads the merchant, once for the page

        def document(order: Order) -> dict[str, Any]:
            return merchant_order_document(order, shipping_holds(order))

        response = list_response(self, rows, document, order=sort_order)
        if is_incomplete:
            response["Search-Incomplete"] = "true"
        return response


class ReadOrder(Endpoint):
    """Read an order."""

    roles = {"GET": frozenset({AGENT, MERCHANT, OPERATOR})}

    @extend_schema(**schemas.READ_ORDER)
    def get(self, request: Request, merchant_id: str, order_id: str) -> Response:
        """Returns an order. Agents can retrieve only the orders they placed."""
        document = order_document if self.principal.is_agent else merchant_order_document
        return Response(document(access.order(self.principal, order_id)))
