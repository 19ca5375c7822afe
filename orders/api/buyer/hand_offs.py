"""GET /pay/{link} and …/return: send the buyer to the provider's challenge, then back to the agent.

The provider's URLs contain a secret that can pay. They are read on demand and never stored, and the
query string of a return is ignored: a visit is only a reason to look the payment up.
"""

from __future__ import annotations

from contextlib import suppress

from django.db import InterfaceError, OperationalError
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.views.decorators.http import require_safe

from orders.api.buyer.buyer_responses import HEADERS, failure_page, page
from orders.api.capacity import slow_request
from orders.clock import database_now
from orders.errors import ServiceUnavailable
from orders.handlers.base import BUYER, PROVIDER
from orders.models import Operation
from orders.payments import look_up
from orders.payments.outcomes import hand_offs

ACTOR = "system:hand-off"


@require_safe
def hand_off(request: HttpRequest, link: str, returning: str = "") -> HttpResponse:
    """Redirect to the challenge while it is open, and afterwards to the agent's `return_url`."""
    try:
        return _hand_off(link, returning=bool(returning))
    except (OperationalError, InterfaceError) as error:
        return failure_page(error, request)


def _hand_off(link: str, *, returning: bool) -> HttpResponse:
    charge = hand_offs.find_charge(link)
    if charge is None:
        return page("not_found", status=404)
    with suppress(ServiceUnavailable), slow_request(charge.merchant_id):
        if not returning and _is_open(charge):
            outcome = look_up.ask(charge)
            if outcome.action_url:
                return HttpResponseRedirect(outcome.action_url, headers=HEADERS)
            if outcome.waiting_for == BUYER:
                return page("hand_off")  # a shared payment token: the platform authenticates
        look_up.look_up(charge.id, actor=ACTOR, now=database_now())
        charge.refresh_from_db()
    if returning or charge.is_final or charge.waiting_for == PROVIDER:
        return HttpResponseRedirect(charge.handler_request["return_url"], headers=HEADERS)
    return page("unavailable", status=503)


def _is_open(charge: Operation) -> bool:
    is_unresolved = charge.status == Operation.Status.INDETERMINATE
    return is_unresolved and database_now() < hand_offs.deadline(charge)
