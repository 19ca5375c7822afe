"""The page for a purchase that was lost in a restore but has a payment at the provider."""

from __future__ import annotations

from django.db.models import Q
from django.http import HttpRequest, HttpResponse
from django.urls import reverse

from orders.anomalies.double_charge_rules import NO_MONEY, with_lost_charge
from orders.models import OrphanCharge
from orders.ui.purchases.movements import lost_payment, movement_rows
from orders.ui.viewer import Viewer


def lost_payments(viewer: Viewer, purchase_id: str) -> list[OrphanCharge]:
    """Return the payments of a purchase whose checkout was lost, newest first."""
    is_named = Q(checkout_session_id=purchase_id) | Q(planned_order_id=purchase_id)
    payments = OrphanCharge.without_order().filter(is_named).select_related("merchant")
    if viewer.merchant is not None:
        payments = payments.filter(merchant=viewer.merchant)
    return list(payments.order_by("-made_at", "-id"))


def lost_purchase(
    request: HttpRequest, viewer: Viewer, payments: list[OrphanCharge]
) -> HttpResponse:
    """Show the provider's payments, with links for staff to resolve them."""
    newest = payments[0]
    _, sentence = with_lost_charge(NO_MONEY, "", newest)
    context = {
        "title": "Purchase whose records were lost",
        "sentence": sentence,
        "may_settle": viewer.may("orders.resolve_operation"),
        "movements": movement_rows(map(lost_payment, payments), viewer, newest.merchant),
        "settle_address": reverse("admin:orders_orphancharge_change", args=[newest.id])
        if viewer.is_staff
        else "",
    }
    return viewer.page(request, "people/lost_purchase.html", context, section="orders")
