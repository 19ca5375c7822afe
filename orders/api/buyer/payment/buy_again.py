"""Tell a buyer on the payment page that they have already ordered the same items."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any
from zoneinfo import ZoneInfo

from django.http import HttpRequest, HttpResponse
from django.utils import timezone

from orders.api.buyer.payment.open_purchases import OpenPurchase
from orders.base.locales import local_time
from orders.buyers.shared_orders import orders_of_email
from orders.checkouts.repeats import Purchaser, Repeat, RepeatedPurchase, find_repeat
from orders.core.buyers.buyer_links import BuyerLink
from orders.core.buyers.connection_buyers import buyer_id_of
from orders.core.checkouts import link_version
from orders.core.rules.repeat_rules import WINDOW
from orders.models import Operation

CARTS_COOKIE = "sarvex_carts"
MAX_CARTS = 30


def opened_carts(request: HttpRequest, checkout_id: str) -> list[str]:
    """Return the ids of this checkout and of the last ones whose page the browser has opened."""
    earlier = (request.get_signed_cookie(CARTS_COOKIE, "") or "").split(".")
    return list(dict.fromkeys(filter(None, [checkout_id, *earlier])))[:MAX_CARTS]


def remember_carts(
    request: HttpRequest, response: HttpResponse, checkout_ids: Sequence[str]
) -> None:
    response.set_signed_cookie(
        CARTS_COOKIE,
        ".".join(checkout_ids),
        max_age=2 * WINDOW,
        path="/buyer/pay/",
        secure=request.is_secure(),
        httponly=True,
        samesite="Lax",
    )


def purchaser_of(purchase: OpenPurchase, repeat_of: str = "") -> Purchaser:
    """A session adds the orders of its verified email, which its account page lists anyway."""
    buyer, ids = purchase.signed_in, list(purchase.opened_carts)
    if buyer:
        orders = orders_of_email(buyer).filter(created_at__gt=timezone.now() - WINDOW)
        ids += orders.order_by("-created_at").values_list("checkout", flat=True)[:MAX_CARTS]
    return Purchaser(
        repeat_of=repeat_of,
        is_on_page=True,
        signed_in_id=buyer.id if buyer else "",
        checkout_ids=ids,
    )


def repeat_context(purchase: OpenPurchase) -> dict[str, Any]:
    """Link to the earlier purchase only for its signed-in buyer: the agent can open this page."""
    account_id = purchase.account_id
    repeat = _find(purchase, purchaser_of(purchase))
    if repeat is None:
        return {}
    charge = next((each for each in repeat.names if not each.is_moved), repeat.earlier)
    charges = Operation.objects.filter(checkout=charge.checkout_id)
    is_own = account_id and (
        buyer_id_of(charge.actor) == account_id
        or charges.filter(handler_request__account=account_id).exists()
    )
    path = ""
    if is_own and not charge.is_moved:
        path = BuyerLink.of(charge.checkout_id, charge.actor, link_version(charge.checkout_id)).path
    zone = ZoneInfo(purchase.checkout.merchant.time_zone)
    repeats = [
        (earlier, local_time(earlier.placed_at.astimezone(zone)), ", ".join(names))
        for earlier, names in repeat.names.items()
    ]
    return {"repeat": repeat, "repeats": repeats, "repeat_path": path}


def confirm_repeat(purchase: OpenPurchase, purchaser: Purchaser) -> None:
    """Fail before calling a provider. The completion checks again, under the buyer's lock."""
    repeat = _find(purchase, purchaser)
    if repeat and not repeat.is_named_by(purchaser.repeat_of):
        raise RepeatedPurchase(repeat)


def _find(purchase: OpenPurchase, purchaser: Purchaser) -> Repeat | None:
    actor = purchase.principal.actor
    return find_repeat(purchase.checkout, purchaser, actor=actor, now=timezone.now())
