"""Follow or end a bank's challenge from the buyer's page. The link is the only credential."""

from __future__ import annotations

from contextlib import suppress

from django.db.models import Q
from django.db.models.functions import Now
from django.http import HttpRequest, HttpResponse
from django.views.decorators.http import require_http_methods

from idempotency.responses import Claim
from orders.api.buyer.buyer_responses import failure_page, page, redirect
from orders.api.buyer.order_requests import request_view
from orders.api.buyer.payment import hand_offs
from orders.api.capacity import low_priority, slow_request
from orders.api.problems import request_id_of
from orders.clock import database_now
from orders.core.buyers.buyer_links import BuyerLink, read_link
from orders.core.pending import WAITS_FOR_BUYER
from orders.core.rate_counters import Limit, RateCounter
from orders.errors import ServiceUnavailable
from orders.models import Operation
from orders.payments.end_hand_off import CannotEnd, end_hand_off, why_cannot_end
from orders.payments.look_up import look_up
from orders.payments.outcomes.hand_offs import END, is_open

LOOK_UP_LIMIT = Limit(3, 10)  # for one charge, however many tabs show it

look_ups = RateCounter("challenge_look_ups")


def follow_challenge(link: BuyerLink) -> None:
    """Look up the link's challenge, which can end without a webhook or the buyer's return."""
    charge = _challenge(link, WAITS_FOR_BUYER | Q(next_look_at__lte=Now()))
    if charge is None or look_ups.take(charge.id, LOOK_UP_LIMIT):
        return
    with suppress(ServiceUnavailable), low_priority(":polls"), slow_request(charge.merchant_id):
        look_up(charge.id, actor=hand_offs.ACTOR, now=database_now())


@require_http_methods(["GET", "HEAD", "POST"])
def end_challenge(request: HttpRequest, link: str) -> HttpResponse:
    """The form names its charge, so that an old tab cannot end a later one."""
    verified = read_link(link)
    if verified is None:
        return page("not_found", status=404)
    try:
        charge = _challenge(verified)
        if charge and charge.id == request.POST.get("operation"):
            _end(request, charge)
    except Exception as error:  # noqa: BLE001 (logged; a buyer must not get a problem document)
        return failure_page(error, request)
    return redirect(verified.path)


def _end(request: HttpRequest, charge: Operation) -> None:
    if why_cannot_end(charge) or not is_open(charge, now=database_now()):
        return  # repeated posts cost no provider call and no audit entry
    claim = Claim(
        merchant=charge.merchant_id,
        key="",
        actor=request_view.ACTOR,
        fingerprint="",
        route=END,
        subject=charge.subject_id,
        request_id=request_id_of(request),
        traceparent=getattr(request, "traceparent", ""),
    )
    with suppress(CannotEnd), slow_request(charge.merchant_id):
        end_hand_off(operation_id=charge.id, claim=claim)


def _challenge(link: BuyerLink, *conditions: Q) -> Operation | None:
    charge = Operation.objects.filter(
        *conditions,
        checkout_id=link.checkout_id,
        status=Operation.Status.INDETERMINATE,
        action_expires_at__isnull=False,
    ).first()
    return charge if charge and link.is_for(charge.actor) else None
