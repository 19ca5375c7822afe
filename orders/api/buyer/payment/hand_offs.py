"""GET /pay/{link} and …/return: send the buyer to the provider's challenge, then back to the agent.

The provider's URL and the return's query can contain a secret that pays, so neither is logged. The
query is never trusted: the outcome comes from a look-up, or from the handler's second request.
"""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress

from django.db import InterfaceError, OperationalError
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.views.decorators.http import require_safe

from orders.api.buyer.buyer_responses import HEADERS, failure_page, frame_end, page
from orders.api.buyer.disconnected_links import sign_in_if_disconnected
from orders.api.buyer.languages import choose_language, translated
from orders.api.capacity import slow_request
from orders.clock import database_now
from orders.errors import ServiceUnavailable
from orders.handlers.base import BUYER, PROVIDER, Result
from orders.models import Operation
from orders.models.secrets import SecretUnreadable, decrypt
from orders.payments import look_up
from orders.payments.continue_charge import continue_charge
from orders.payments.outcomes import hand_offs

ACTOR = "system:hand-off"
RETRY_SECONDS = 15


@require_safe
@translated
def hand_off(request: HttpRequest, link: str, returning: str = "") -> HttpResponse:
    """Redirect to the challenge while it is open, and afterwards to the agent's `return_url`."""
    response = _respond(request, link, returning)
    return response if "Location" in response else frame_end(request) or response


def _respond(request: HttpRequest, link: str, returning: str) -> HttpResponse:
    try:
        charge = hand_offs.find_charge(link)
        if charge is None:
            return page("not_found", status=404)
        choose_language(request, charge.merchant, charge.checkout)
        # A return shows nothing, and the bank's app may open it in another browser.
        if not returning and (
            sign_in := sign_in_if_disconnected(request, charge.actor, next_path=request.path)
        ):
            return sign_in
        if returning and charge.action_url_sealed and request.method == "GET" and request.GET:
            return _continue(charge, request.GET.dict())
        return _hand_off(charge, returning=bool(returning))
    except (OperationalError, InterfaceError, SecretUnreadable) as error:
        return failure_page(error, request)


def _hand_off(charge: Operation, *, returning: bool) -> HttpResponse:
    with suppress(ServiceUnavailable), slow_request(charge.merchant_id):
        if not returning and hand_offs.is_open(charge, now=database_now()):
            outcome = look_up.fetch_outcome(charge)
            url = outcome.action_url
            if outcome.result is Result.UNKNOWN and charge.waiting_for != PROVIDER:
                url = url or decrypt(charge.action_url_sealed)
            if url:
                return HttpResponseRedirect(url, headers=HEADERS)
            if outcome.waiting_for == BUYER and "browser" in charge.handler_request:
                return _redirect_to_agent(charge)  # the status page waits for the bank's app
            if outcome.waiting_for == BUYER:
                return page("hand_off")  # a shared payment token: the platform authenticates
        look_up.look_up(charge.id, actor=ACTOR, now=database_now())
        charge.refresh_from_db()
    if returning or charge.is_final or charge.waiting_for == PROVIDER:
        return _redirect_to_agent(charge)
    response = page("unavailable", status=503)
    response.headers["Refresh"] = str(RETRY_SECONDS)
    return response


def _continue(charge: Operation, query: Mapping[str, str]) -> HttpResponse:
    try:
        with slow_request(charge.merchant_id):
            if not continue_charge(charge, query, actor=ACTOR):
                look_up.look_up(charge.id, actor=ACTOR, now=database_now())
    except ServiceUnavailable:
        return page("unavailable", status=503)  # its button repeats this URL, with the result
    return _redirect_to_agent(charge)


def _redirect_to_agent(charge: Operation) -> HttpResponse:
    return HttpResponseRedirect(charge.handler_request["return_url"], headers=HEADERS)
