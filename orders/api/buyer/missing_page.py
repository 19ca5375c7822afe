"""The page for a valid link whose checkout is missing."""

from __future__ import annotations

from django.http import HttpRequest, HttpResponse
from django.utils import timezone

from orders.api.buyer.buyer_responses import page, shop_context
from orders.api.buyer.languages import choose_language
from orders.api.protocols.shops import only_merchant, shop_of
from orders.core.buyers.buyer_links import BuyerLink
from orders.erasure.abandoned_carts import may_be_pruned
from orders.models import Merchant, OrphanCharge


def missing_page(request: HttpRequest, link: BuyerLink) -> HttpResponse:
    """The signature proves that the checkout existed, so it was pruned or a restore has lost it.

    A link does not name its merchant. Only its payment does, unless there is just one.
    """
    orphan = OrphanCharge.objects.filter(checkout_session_id=link.checkout_id).last()
    if orphan is None and may_be_pruned(link.checkout_id, now=timezone.now()):
        return page("not_found", status=404)
    merchants = Merchant.objects.filter(id=orphan.merchant_id) if orphan else Merchant.objects.all()
    if merchants.exclude(closed_at=None).exists():  # its order may be back after a restore
        return page("unavailable", status=503)
    context: dict[str, object] = {"is_paid": orphan is not None and orphan.is_held}
    if merchant := merchants.first() if orphan or only_merchant() else None:
        choose_language(request, merchant)
        context |= shop_context(merchant) | {"contact": shop_of(merchant.id).texts.get("contact")}
    return page("lost", context, status=410)
