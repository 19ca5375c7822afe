"""The emails that tell a buyer about a request: its next step, or the decision."""

from __future__ import annotations

from typing import Any

from orders.core.address_confirmations import can_email_link, confirmation_path
from orders.core.request_results import RequestResult
from orders.core.rules.request_rules import closure_of
from orders.mails.write import Letter, link
from orders.models import Mail, OrderRequest


def address_to_confirm(request: OrderRequest) -> Letter | None:
    order, result = request.order, RequestResult(request)
    if result.waiting_for != "buyer" or not can_email_link(order):
        return None
    return _letter(
        request,
        f"Confirm the new address for your order {order.name}",
        summary=f"{order.merchant.name} was asked to send your order {order.name} to this address:",
        paragraphs=[
            "\n".join(result.address),
            "If you did not ask for this, reject it. Do not give this link to your assistant.",
        ],
        confirmation_url=link(confirmation_path(request.id)),
    )


def decided(request: OrderRequest) -> Letter:
    """Return the notice of a decision, of a closure, or of a return's approval."""
    order, result = request.order, RequestResult(request)
    shop, name = order.merchant.name, f"{result.noun} request for order {order.name}"
    is_approval = result.waiting_for == "items"
    status = "approved" if is_approval else result.status
    summary = f"{shop} has {status} your {name}."
    if closure_of(request):
        summary = f"Your {name} is closed. {result.closure_message}"
    paragraphs = [
        "\n".join(["Requested address:", *result.address]) if result.address else "",
        "Send the items back. You are refunded once they have arrived." if is_approval else "",
        result.shortfall_message,
        f"Message from {shop}:\n{request.message}" if request.message else "",
    ]
    return _letter(
        request,
        f"Your {name} was {status}",
        summary=summary,
        items=result.items,
        paragraphs=list(filter(None, paragraphs)),
    )


def _letter(request: OrderRequest, subject: str, **context: Any) -> Letter:
    return Letter(
        kind=Mail.Kind.REQUEST_DECIDED,
        subject=subject,
        template="order_update",
        is_test=request.order.livemode is False,
        context={"buyer": request.order.buyer.get("name") or "", **context},
    )
