"""The response of a list route."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from django.db.models import Model, QuerySet
from rest_framework.response import Response

from orders.api.rest.endpoints import Endpoint
from orders.core.paging import page


def list_response[Row: Model](
    view: Endpoint,
    rows: QuerySet[Row],
    document: Callable[[Row], dict[str, Any]],
    order: tuple[str, ...] = ("-id",),
) -> Response:
    """Return the page of `rows` that the request's `limit` and `cursor` select."""
    parameters = view.request.query_params.dict()
    return view.paginated_response(
        page(rows, document=document, order=order, parameters=parameters)
    )
