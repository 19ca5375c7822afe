"""/buyer/{link}/withdrawal: the form, and the record of each withdrawal that was received."""

from __future__ import annotations

from typing import Any

from django.http import HttpRequest, HttpResponse
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop
from django.views.decorators.http import require_http_methods

from orders.api.buyer.buyer_responses import page, redirect, shop_context
from orders.api.buyer.order_requests.request_forms import FORM_POLICY
from orders.api.buyer.order_requests.request_view import buyer_origin, serve_order
from orders.api.buyer.order_requests.withdrawal_form import WithdrawalForm
from orders.api.protocols.shops import shop_of
from orders.base.erased import ERASED
from orders.core.buyers.buyer_links import BuyerLink
from orders.core.buyers.eu_purchases import is_eu_purchase, withdrawable_units
from orders.core.rules.request_rules import is_open
from orders.core.rules.withdrawal_rules import is_full_withdrawal
from orders.mails.withdrawal_mails import statement_lines
from orders.models import Mail, Order, OrderRequest
from orders.order_requests.receive_withdrawal import receive_withdrawal, withdrawals_of
from orders.order_requests.records import OrderRequestError

BEING_SENT = gettext_noop("An acknowledgement to %(email)s is waiting to be sent.")
MAIL_STATES: dict[str, str] = {
    Mail.Status.QUEUED: BEING_SENT,
    Mail.Status.SENDING: BEING_SENT,
    Mail.Status.SENT: gettext_noop("An acknowledgement was sent to %(email)s."),
    Mail.Status.REFUSED: gettext_noop("No acknowledgement could be sent to %(email)s."),
    Mail.Status.UNKNOWN: gettext_noop("The acknowledgement to %(email)s may not have been sent."),
}


@require_http_methods(["GET", "HEAD", "POST"])
def withdrawal(request: HttpRequest, link: str) -> HttpResponse:
    return serve_order(request, link, _respond)


def _respond(request: HttpRequest, order: Order, link: BuyerLink) -> HttpResponse:
    earlier, sells_to_eu = withdrawals_of(order), shop_of(order.merchant_id).sells_to_eu
    if not (earlier or is_eu_purchase(order.checkout, sells_to_eu, order)):
        return page("not_found", status=404)
    posted = request.POST if request.method == "POST" else None
    form = WithdrawalForm(order, posted, position=len(earlier))
    if form.is_valid():
        try:
            origin = buyer_origin(request)
            receive_withdrawal(order_id=order.id, statement=form.statement(), origin=origin)
        except OrderRequestError as error:
            form.add_error(None, _(error.detail))
        else:
            return redirect(f"{link.path}/withdrawal?received")
    pending = filter(is_open, earlier)
    is_done = bool(earlier) and ("received" in request.GET or any(map(is_full_withdrawal, pending)))
    context = {
        **shop_context(order.merchant),
        "order": order,
        "order_path": link.path,
        "records": [_record(row) for row in reversed(earlier)],
        "has_pending": any(map(is_open, order.requests.exclude(type=OrderRequest.Type.ADDRESS))),
        "form": form if form.is_bound or (withdrawable_units(order) and not is_done) else None,
    }
    return page("withdrawal", context, status=422 if form.is_bound else 200, policies=[FORM_POLICY])


def _record(request: OrderRequest) -> dict[str, Any]:
    """Name only addresses that the order's link already shows: an account can have another."""
    mails = Mail.objects.filter(id__in=request.statement["mails"]).exclude(recipient=ERASED)
    states = {email.lower(): status for email, status in mails.values_list("recipient", "status")}
    if entered := request.statement.get("buyer", {}).get("email", "").lower():
        states.setdefault(entered, Mail.Status.REFUSED)
    known = (entered, request.order.buyer.get("email", "").lower())
    notes = [_(MAIL_STATES[states[email]]) % {"email": email} for email in states if email in known]
    return {"lines": statement_lines(request), "notes": notes}
