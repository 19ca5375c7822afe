"""Send a buyer who has just paid to the merchant's `success_url`.

Only a link with the `CONTINUE` parameter redirects, so the plain link keeps showing the order.
"""

from __future__ import annotations

from django.http import HttpRequest
from django.utils.encoding import iri_to_uri

from orders.core.buyers.buyer_links import BuyerLink
from orders.models import CheckoutSession, Order
from orders.purchases.buyer_status import BuyerStatus

CONTINUE = "continue"
ID_PLACEHOLDER = "{CHECKOUT_SESSION_ID}"


def path_after_payment(checkout: CheckoutSession, link: BuyerLink) -> str:
    return f"{link.path}?{CONTINUE}" if checkout.success_url else link.path


def success_url(checkout: CheckoutSession, status: BuyerStatus) -> str:
    """Return the merchant's URL if the link's own order is paid or authorised, or else ""."""
    order = status.order
    if order is None or status.is_pending or order.provider_differs:
        return ""
    if order.status in (Order.Status.CANCELLED, Order.Status.REFUNDED):
        return ""
    return iri_to_uri(checkout.success_url.replace(ID_PLACEHOLDER, checkout.id))


def next_url(
    request: HttpRequest, checkout: CheckoutSession, link: BuyerLink, status: BuyerStatus
) -> str:
    """Return where the purchase's page redirects, or "". A waiting page continues once paid."""
    if CONTINUE in request.GET:
        return success_url(checkout, status)
    is_waiting = status.order is None and (status.is_pending or status.challenge_id)
    return path_after_payment(checkout, link) if is_waiting and checkout.success_url else ""
