"""Move a cart's items to a new guest cart, which the assistant that made it cannot read."""

from __future__ import annotations

import orjson
from django.db import InterfaceError, OperationalError
from django.http import HttpRequest, HttpResponse
from django.utils import timezone
from django.views.decorators.http import require_POST

from idempotency.claims import read_key
from idempotency.responses import ActionResponse, Claim
from orders.api.buyer.buyer_responses import failure_page, redirect
from orders.api.buyer.error_messages import EXPECTED_ERRORS, message_for
from orders.api.buyer.payment.open_purchases import OpenPurchase, page_claim, read_open_purchase
from orders.api.buyer.payment.payment_views import page_url, while_open
from orders.api.buyer.payment.tickets import Ticket
from orders.api.capacity import slow_request
from orders.api.protocols import guest_limits
from orders.api.protocols.guest_access import guest
from orders.checkouts.cancel_checkout import cancel_checkout
from orders.checkouts.guest_carts import mark_moved, own_cart_actor
from orders.checkouts.store_checkout import create_store_checkout
from orders.core.buyers.buyer_links import BuyerLink
from orders.core.responses import success_response
from orders.errors import Invalid
from orders.models import CheckoutSession


@require_POST
def own_cart(request: HttpRequest, checkout_id: str, secret: str) -> HttpResponse:
    """Give out the new cart's link only once the first is cancelled, so that only one is paid.

    A second click finds the first cart closed, and gets the same link by the form's token.
    """
    response = _move_items(request, checkout_id, secret)
    cancelled = CheckoutSession.objects.filter(
        id=checkout_id, status=CheckoutSession.Status.CANCELED
    )
    try:
        if merchant_id := cancelled.values_list("merchant", flat=True).first():
            claim = _creation(request, merchant_id, checkout_id)
            if (key := read_key(merchant=merchant_id, key=claim.key)) and key.response:
                return redirect(_link(claim, key.response).path)
    except (OperationalError, InterfaceError) as error:
        return failure_page(error, request)
    return response


@while_open
def _move_items(request: HttpRequest, purchase: OpenPurchase, ticket: Ticket) -> HttpResponse:
    """Create before cancelling, so that a failure leaves the first cart payable."""
    if purchase.offers_own_cart and request.POST.get("token"):
        try:
            _create(request, purchase.checkout)
            claim = purchase.claim(request, "cancel_checkout")
            cancel_checkout(claim=claim, respond=_as_moved, now=timezone.now())
        except EXPECTED_ERRORS as error:
            return redirect(page_url(ticket, notice=message_for(error)))
    return redirect(ticket.path)


def _create(request: HttpRequest, first: CheckoutSession) -> None:
    """Copy the items and note. A code, delivery option or language can be the first person's."""
    claim = _creation(request, first.merchant_id, first.id)
    principal = guest(claim.merchant, claim.actor)
    guest_limits.count_request(request, principal)
    with guest_limits.limited(request, principal), slow_request(claim.merchant):
        response = create_store_checkout(
            claim=claim,
            fields={"line_items": first.line_items, "note": first.note},
            respond=lambda checkout: success_response({"id": checkout.id}),
            now=timezone.now(),
        )
    if read_open_purchase(_link(claim, response), now=timezone.now()) is None:
        raise Invalid("A guest cannot pay for this cart.")


def _creation(request: HttpRequest, merchant_id: str, first_id: str) -> Claim:
    actor = own_cart_actor(first_id, request.POST.get("token", ""))
    return page_claim(request, guest(merchant_id, actor), "create_checkout", key=first_id)


def _link(creation: Claim, response: ActionResponse) -> BuyerLink:
    return BuyerLink.of(orjson.loads(response.body)["id"], creation.actor)


def _as_moved(checkout: CheckoutSession) -> ActionResponse:
    mark_moved(checkout, now=timezone.now())  # is written with the cancellation
    return success_response({})
