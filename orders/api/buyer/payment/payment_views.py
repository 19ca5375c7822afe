"""The views below /buyer/pay/. The URL is the only credential, so they need no CSRF token."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from typing import Any, NamedTuple
from urllib.parse import urlencode

import orjson
from django.core import signing
from django.http import HttpRequest, HttpResponse, JsonResponse
from django.utils import timezone
from django.utils.translation import gettext as _
from django.views.decorators.http import require_GET, require_http_methods, require_POST

from orders.api.bodies import read_body
from orders.api.buyer.budgets.budget_box import EXPIRED
from orders.api.buyer.buyer_responses import (
    FETCH_DESTINATION,
    HEADERS,
    failure_page,
    page,
    redirect,
)
from orders.api.buyer.error_messages import EXPECTED_ERRORS, UNAVAILABLE, message_for
from orders.api.buyer.languages import choose_language
from orders.api.buyer.payment import attempts
from orders.api.buyer.payment.buy_again import opened_carts, remember_carts
from orders.api.buyer.payment.delivery import (
    AddressForm,
    change_purchase,
    has_name,
    is_own_pickup,
    posted_changes,
)
from orders.api.buyer.payment.discount_codes import (
    CODE_NOT_CHECKED,
    CodeRejected,
    apply_code,
    remove_code,
)
from orders.api.buyer.payment.guest_accounts import identify_payer, paid_by, with_session
from orders.api.buyer.payment.open_purchases import OpenPurchase, read_open_purchase
from orders.api.buyer.payment.payment_page import payment_page
from orders.api.buyer.payment.tickets import Ticket, read_ticket, remembered_link
from orders.api.buyer.success_urls import path_after_payment
from orders.api.capacity import slow_request
from orders.api.protocols import guest_limits
from orders.api.validation.inputs import validated
from orders.buyers.saved_methods import activate_pending
from orders.checkouts.cancel_checkout import cancel_checkout
from orders.checkouts.guest_carts import current_link
from orders.checkouts.offers import PriceChanged
from orders.checkouts.repeats import RepeatedPurchase
from orders.core.charge_details import SAVED
from orders.core.purchase_status.labels import NO_MONEY_TAKEN
from orders.core.rate_counters import RATE_LIMITED, Limit, RateCounter
from orders.core.rules.checkout_rules import AmountChanged, CheckoutNotReady, OutOfStock
from orders.errors import ServiceError, ServiceUnavailable
from orders.handlers.payment_forms import RedirectForm
from orders.purchases.buyer_declines import NO_TAP

# For one checkout. Each request can reach a provider or the store.
REQUEST_LIMIT = Limit(120, 60)

page_requests = RateCounter("buyer_page")

View = Callable[[HttpRequest, OpenPurchase, Ticket], HttpResponse]


class Next(NamedTuple):
    """The result of an attempt: a URL to redirect to, or an error to show on the page."""

    url: str = ""
    error: str = ""
    after_challenge: str = ""  # if `url` is a bank's challenge, which the page can frame


def while_open(view: View) -> Callable[..., HttpResponse]:
    """Run the view if its ticket can pay, and otherwise send the buyer to the purchase's status."""

    def dispatch(request: HttpRequest, checkout_id: str, secret: str) -> HttpResponse:
        ticket = read_ticket(checkout_id, secret, now=timezone.now())
        if ticket is None:
            return _renew(request, checkout_id)
        try:
            if (link := current_link(ticket.link)) is None:
                return page("not_found", status=404)
            ticket = replace(ticket, link=link)
            purchase = read_open_purchase(ticket.link, now=timezone.now())
            if purchase is None:
                return _leave(request, ticket.link.path)
            choose_language(request, purchase.checkout.merchant, purchase.checkout)
            if page_requests.take(checkout_id, REQUEST_LIMIT):
                RATE_LIMITED.labels(page_requests.name).inc()
                return page("unavailable", status=429)
            purchase = replace(purchase, opened_carts=opened_carts(request, checkout_id))
            with guest_limits.limited(request, purchase.principal):
                response = view(request, with_session(request, purchase), ticket)
        except Exception as error:  # noqa: BLE001 (logged; a buyer must not get a problem document)
            return failure_page(error, request)
        remember_carts(request, response, purchase.opened_carts)
        return response

    return dispatch


@require_http_methods(["GET", "HEAD", "POST"])
@while_open
def review(request: HttpRequest, purchase: OpenPurchase, ticket: Ticket) -> HttpResponse:
    """Show the page. A POST updates the prices, with any new address, delivery option or code."""
    if request.method != "POST":
        return payment_page(request, purchase, ticket, notice=_read_notice(request, ticket))
    if "email" in request.POST and not purchase.is_changeable:
        return payment_page(request, purchase, ticket, typed_email=request.POST["email"])
    form = AddressForm.of(purchase.checkout, request.POST) if "line1" in request.POST else None
    if form and not form.is_valid():
        return payment_page(request, purchase, ticket, address_form=form)
    try:
        if "discount_code" in request.POST:
            apply_code(request, purchase, request.POST["discount_code"])
        elif "remove_code" in request.POST:
            remove_code(request, purchase, request.POST["remove_code"])
        else:
            change_purchase(
                request, purchase, posted_changes(purchase.checkout, request.POST, form)
            )
    except CodeRejected as error:
        return payment_page(request, purchase, ticket, code_error=str(error))
    except EXPECTED_ERRORS as error:
        if "discount_code" in request.POST:  # so that the next press can pay without it
            code_error = f"{message_for(error)} {_(CODE_NOT_CHECKED)}"
            return payment_page(request, purchase, ticket, code_error=code_error)
        return payment_page(request, purchase, ticket, notice=message_for(error), address_form=form)
    choices = {name: request.GET.get(name, "") for name in ("method", "assistant")}
    return redirect(page_url(ticket, **choices))


@require_POST
@while_open
def submit(request: HttpRequest, purchase: OpenPurchase, ticket: Ticket) -> HttpResponse:
    """Take an attempt from the page's script, and respond with a `Next` as JSON."""
    method = ""
    try:
        attempt = validated(attempts.AttemptInput, read_body(request))
        method = attempt.get("handler", "")
        purchase, ticket = identify_payer(request, purchase, ticket, attempt)
        form = purchase.forms.get(method)
        if is_own_pickup(purchase) and not has_name(purchase.checkout):
            result = Next(error=_("The shop needs your name."))
        elif isinstance(form, RedirectForm):
            result = Next(attempts.start_redirect(request, purchase, ticket, attempt, form))
        else:
            result = _complete(request, purchase, ticket, attempt)
    except EXPECTED_ERRORS as error:
        result = _after_error(request, purchase, ticket, error, method)
    if result.error and method == SAVED and _lacks_tap(ticket):
        result = Next(page_url(ticket, notice=f"{_(NO_TAP)} {_(NO_MONEY_TAKEN)}"))
    return _json(result)


@require_GET
@while_open
def returned(request: HttpRequest, purchase: OpenPurchase, ticket: Ticket) -> HttpResponse:
    """Complete the payment that the buyer has approved on the provider's page."""
    method = ""
    try:
        attempt = attempts.returned_attempt(request, purchase, ticket)
        method = attempt.get("handler", "")
        result = _complete(request, paid_by(purchase, attempt["email"]), ticket, attempt)
    except EXPECTED_ERRORS as error:
        result = _after_error(request, purchase, ticket, error, method)
    return redirect(result.url or page_url(ticket, method=method, notice=result.error))


@require_http_methods(["GET", "HEAD", "POST"])
@while_open
def cancel(request: HttpRequest, purchase: OpenPurchase, ticket: Ticket) -> HttpResponse:
    """Cancel the buyer's own cart."""
    if request.method == "POST" and purchase.is_changeable:
        with suppress(ServiceError):  # a payment has begun, and the next page shows it
            cancel_checkout(claim=purchase.claim(request, "cancel_checkout"), now=timezone.now())
    return redirect(ticket.link.path)


def _complete(
    request: HttpRequest, purchase: OpenPurchase, ticket: Ticket, attempt: dict[str, Any]
) -> Next:
    """Report a failure only if the purchase is still open: another payment may have begun."""
    response = attempts.complete_attempt(request, purchase, ticket, attempt)
    if action := orjson.loads(response.body).get("next_action"):
        can_frame = FETCH_DESTINATION in request.headers  # without it, the frame could not end
        after = path_after_payment(purchase.checkout, ticket.link)
        return Next(action["url"], after_challenge=after if can_frame else "")
    if current := read_open_purchase(ticket.link, now=timezone.now()):
        return Next(error=current.status.last_payment or _(UNAVAILABLE))
    if purchase.connection:
        with suppress(ServiceUnavailable), slow_request(purchase.checkout.merchant_id):
            activate_pending(purchase.connection.id)
    return Next(path_after_payment(purchase.checkout, ticket.link))


def _after_error(
    request: HttpRequest, purchase: OpenPurchase, ticket: Ticket, error: Exception, method: str
) -> Next:
    if isinstance(error, PriceChanged | OutOfStock | CheckoutNotReady):
        try:
            change_purchase(request, purchase, {})
        except EXPECTED_ERRORS as not_repriced:
            error = not_repriced
    if read_open_purchase(ticket.link, now=timezone.now()) is None:
        return Next(path_after_payment(purchase.checkout, ticket.link))
    if isinstance(error, AmountChanged | OutOfStock | CheckoutNotReady | RepeatedPurchase):
        return Next(page_url(ticket, method=method, notice=message_for(error)))
    return Next(error=message_for(error))


def _lacks_tap(ticket: Ticket) -> bool:
    """Whether the purchase is still open, and its page now leaves out a usable saved method."""
    current = read_open_purchase(ticket.link, now=timezone.now())
    return bool(current and current.saved_method and not current.tap)


def page_url(ticket: Ticket, *, notice: str = "", **choices: str) -> str:
    """Sign the notice, so that a link cannot put its own text on the page."""
    values = choices | {"notice": notice and signing.dumps(notice, salt=ticket.id)}
    query = urlencode({name: value for name, value in values.items() if value})
    return f"{ticket.path}?{query}" if query else ticket.path


def _read_notice(request: HttpRequest, ticket: Ticket) -> str:
    with suppress(signing.BadSignature):
        return str(signing.loads(request.GET.get("notice", ""), salt=ticket.id))
    return _(EXPIRED) if "expired" in request.GET else ""


def _renew(request: HttpRequest, checkout_id: str) -> HttpResponse:
    link = remembered_link(request, checkout_id)
    if link is None:
        return page("expired", status=404)
    was_attempt = request.path.endswith(("/attempts", "/return"))
    query = "expired" if was_attempt else request.GET.urlencode()
    return _leave(request, f"{link.path}?{query}" if query else link.path)


def _leave(request: HttpRequest, url: str) -> HttpResponse:
    return _json(Next(url)) if request.content_type == "application/json" else redirect(url)


def _json(result: Next) -> HttpResponse:
    body = result._asdict()
    if not result.after_challenge:
        del body["after_challenge"]
    return JsonResponse(body, headers=HEADERS)
