"""Emails to staff and managers about refund requests and disabled webhook endpoints."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from django.contrib.auth.models import User
from django.urls import reverse

from idempotency.rows import Rows
from orders.currencies import format_amount
from orders.mails.notice_content import notice_content
from orders.mails.write import MailContent, link, write_mail
from orders.models import Mail, Member, Order, RefundRequest, WebhookEndpoint

STAFF = "staff:"
MODEL_BACKEND = "django.contrib.auth.backends.ModelBackend"
SENT_TO_PROVIDER = (
    "The refund is being sent to the payment provider. The order's page shows whether it succeeded."
)
ENDPOINT_ADVICE = (
    "Fix the endpoint, then enable it again. Sarvex will send the missed events first."
)


def refund_requested(request: RefundRequest, *, traceparent: str) -> Rows:
    """Notify the staff who can approve a refund request, except its author."""
    approvers = User.objects.with_perm(
        "orders.decide_refundrequest", include_superusers=False, backend=MODEL_BACKEND
    )
    others = approvers.filter(is_staff=True).exclude(username=_username(request.asked_by))
    money = format_amount(request.amount, request.currency)
    username, order_label = _username(request.asked_by), _order_of(request)
    content = notice_content(
        Mail.Kind.REFUND_REQUESTED,
        f"Refund of {money} needs approval",
        f"{username} requested a refund of {money} for {order_label}.",
        f"Reason: {request.reason}",
        "The refund is not sent until a second person approves it.",
        url=_request_page(request),
        label="Review request",
    )
    return _request_mail(request, content, others, by=request.asked_by, traceparent=traceparent)


def refund_decided(request: RefundRequest, *, traceparent: str) -> Rows:
    """Notify a refund request's author of another user's decision."""
    if request.decided_by == request.asked_by or request.is_from_store:
        return []
    money = format_amount(request.amount, request.currency)
    username, order_label = _username(request.decided_by), _order_of(request)
    if request.status == RefundRequest.Status.APPROVED:
        decision, result = "approved", [SENT_TO_PROVIDER]
    else:
        decision, result = "rejected", [f"Reason: {request.note}", "Nothing was refunded."]
    content = notice_content(
        Mail.Kind.REFUND_DECIDED,
        f"Your refund request for {money} was {decision}",
        f"{username} {decision} your request to refund {money} for {order_label}.",
        *result,
        url=_request_page(request),
        label="View request",
    )
    author = User.objects.filter(username=_username(request.asked_by), is_active=True)
    return _request_mail(request, content, author, by=request.decided_by, traceparent=traceparent)


def webhook_disabled(endpoint: WebhookEndpoint, *, by: str) -> Rows:
    """Notify a merchant's managers that a webhook endpoint was disabled."""
    is_gone = endpoint.disabled_reason == WebhookEndpoint.DisabledReason.GONE
    reason = "It returned 410 Gone." if is_gone else "Every delivery has failed for about a day."
    content = notice_content(
        Mail.Kind.WEBHOOK_DISABLED,
        f"{endpoint.merchant.name}: a webhook endpoint was disabled",
        f"Sarvex stopped sending events to {endpoint.url}. {reason}",
        ENDPOINT_ADVICE,
        url=link(reverse("pages:webhook", args=[endpoint.id])),
        label="View endpoint",
    )
    recipients = manager_emails(endpoint.merchant_id)
    return write_mail(content, recipients=recipients, merchant=endpoint.merchant, requested_by=by)


def manager_emails(merchant_id: str) -> list[str]:
    """Return the email addresses of a merchant's active managers."""
    managers = User.objects.filter(
        membership__merchant=merchant_id, membership__role=Member.Role.MANAGER, is_active=True
    )
    return _emails(managers)


def name_of(order: Order) -> str:
    return order.name


def _request_mail(
    request: RefundRequest,
    content: MailContent,
    users: Iterable[User],
    *,
    by: str,
    traceparent: str,
) -> Rows:
    return write_mail(
        replace(content, is_test=request.order.livemode is False),
        recipients=_emails(users),
        merchant=request.merchant,
        checkout_id=request.order.checkout_id,
        requested_by=by,
        traceparent=traceparent,
    )


def _order_of(request: RefundRequest) -> str:
    return f"order {name_of(request.order)} at {request.merchant.name}"


def _request_page(request: RefundRequest) -> str:
    return link(reverse("admin:orders_refundrequest_change", args=[request.id]))


def _emails(users: Iterable[User]) -> list[str]:
    """Return distinct email addresses, because two users can share one."""
    return list(dict.fromkeys(user.email for user in users if user.email))


def _username(actor: str) -> str:
    return actor.removeprefix(STAFF)
