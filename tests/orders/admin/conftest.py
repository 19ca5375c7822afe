"""A signed-in user for each staff group, and back office helpers."""

from __future__ import annotations

from typing import Any

import pytest

from orders.models import Merchant, RefundRequest
from tests.support.shops.shop import Shop, new_key
from tests.support.shops.users import SignedInUser, staff_of

REFUNDS = "/v1/refunds"


@pytest.fixture
def support() -> SignedInUser:
    return staff_of("support")


@pytest.fixture
def finance() -> SignedInUser:
    return staff_of("finance")


@pytest.fixture
def auditor() -> SignedInUser:
    return staff_of("auditor")


def order_of(shop: Shop, **changes: Any) -> str:
    """Create an order, for 35.00 USD by default, and return its ID."""
    response = shop.complete(shop.checkout(**changes), new_key())
    assert response.status == 200, response.content
    order_id: str = response.json()["order_id"]
    return order_id


def page(order_id: str, action: str = "") -> str:
    """Return the path of an order, or of one of its action forms."""
    return f"/admin/purchases/{order_id}/{action}/" if action else f"/admin/purchases/{order_id}/"


def set_support_limit(shop: Shop, amount: int) -> None:
    """Set how much support can refund per order without approval."""
    Merchant.objects.filter(id=shop.id).update(support_refund_limits={"usd": amount})


def refund_request_by(user: SignedInUser, order_id: str, amount: str = "35.00") -> RefundRequest:
    """Submit a refund that needs approval, and return the request."""
    user.do(page(order_id, "refund"), amount=amount, reason="Never arrived")
    return RefundRequest.objects.get(order_id=order_id, status="waiting")


def decision_path(request: RefundRequest, action: str) -> str:
    """Return the path of the form that approves or rejects a refund request."""
    return f"/admin/orders/refundrequest/{request.id}/{action}/"
