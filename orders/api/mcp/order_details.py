"""An order's lines and requests, as a model needs them."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from orders.core.api_objects.request_documents import request_document
from orders.core.request_results import RequestResult


def with_indexes(order: dict[str, Any]) -> dict[str, Any]:
    """Give each line the index by which parcels and requests name it."""
    lines = [{"index": index, **line} for index, line in enumerate(order["line_items"])]
    return order | {"line_items": lines}


def with_requests(order: dict[str, Any], results: Sequence[RequestResult]) -> dict[str, Any]:
    return with_indexes(order) | {"requests": list(map(public_request, results))}


def public_request(result: RequestResult) -> dict[str, Any]:
    return request_document(result) | {"order_number": result.request.order.public_number}
