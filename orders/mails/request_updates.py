"""The emails that tell a buyer about a request: its next step, or the decision."""

from __future__ import annotations

from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from orders.core.buyers.address_confirmations import can_email_link, confirmation_path
from orders.core.request_results import RequestResult
from orders.mails.order_updates import update_content
from orders.mails.write import MailContent, link
from orders.models import Mail, OrderRequest

# By `RequestResult.stage`.
SUBJECTS = {
    "approved": gettext_noop("Your %(request)s was approved"),
    "accepted": gettext_noop("Your %(request)s was accepted"),
    "declined": gettext_noop("Your %(request)s was declined"),
    "closed": gettext_noop("Your %(request)s was closed"),
}
SUMMARIES = {
    "approved": gettext_noop("%(shop)s has approved your %(request)s."),
    "accepted": gettext_noop("%(shop)s has accepted your %(request)s."),
    "declined": gettext_noop("%(shop)s has declined your %(request)s."),
    "closed": gettext_noop("Your %(request)s is closed."),
}


def address_to_confirm(request: OrderRequest) -> MailContent | None:
    order, result = request.order, RequestResult(request)
    if result.waiting_for != "buyer" or not can_email_link(order):
        return None
    names = {"shop": order.merchant.name, "order": order.public_name}
    return update_content(
        Mail.Kind.REQUEST_DECIDED,
        request.order,
        _("Confirm the new address for your order %(order)s") % names,
        summary=_("%(shop)s was asked to send your order %(order)s to this address:") % names,
        paragraphs=[
            "\n".join(result.address),
            _("If you did not ask for this, reject it. Do not give this link to your assistant."),
        ],
        confirmation_url=link(confirmation_path(request.id)),
    )


def decided(request: OrderRequest, *, payment_message: str = "") -> MailContent:
    """Return the notice of a decision, of a closure, or of a return's approval."""
    order, result = request.order, RequestResult(request)
    names = {"shop": order.merchant.name, "order": order.public_name, "request": result.subject}
    if request.withdrawal:
        subject, summary = _("Your withdrawal from order %(order)s"), result.stage_message
    else:
        subject, summary = _(SUBJECTS[result.stage]), _(SUMMARIES[result.stage]) % names
    is_approval, heading = result.stage == "approved", _("Message from %(shop)s:") % names
    paragraphs = [
        "\n".join([_("Requested address:"), *result.address]) if result.address else "",
        result.approval_message if is_approval else "",
        result.shortfall_message,
        payment_message,
        f"{heading}\n{request.message}" if request.message else "",
    ]
    return update_content(
        Mail.Kind.REQUEST_DECIDED,
        request.order,
        subject % names,
        summary=f"{summary} {result.closure_message}".strip(),
        items=result.items,
        paragraphs=list(filter(None, paragraphs)),
        **({"destinations": {}} if is_approval else {}),  # it would read as the return address
    )
