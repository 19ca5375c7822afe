"""The one list of what to check after a database restore, and its release."""

from __future__ import annotations

from typing import Any

from django.contrib import messages
from django.db.models import QuerySet
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.utils import timezone
from django.views.decorators.http import require_http_methods

from orders.accounting.line_items import line_name
from orders.currencies import format_amount
from orders.errors import ServiceError, first_or_404
from orders.models import Merchant, Order, OrphanCharge
from orders.recovery.rebuild import recover_lost_orders
from orders.recovery.review import (
    ALSO_LOST,
    Review,
    can_have_shipped,
    merchants_to_review,
    release_orders,
)
from orders.ui.viewer import Viewer

RELEASE, RECOVER = "orders.ship_order", "orders.resolve_operation"
# Django reads at most 1,000 fields of a form.
MAX_OPEN_ORDERS = 500


def restored_merchants(viewer: Viewer) -> QuerySet[Merchant]:
    """Return the viewer's merchants that have something to check."""
    rows = merchants_to_review()
    return rows.filter(id=viewer.merchant.id) if viewer.merchant else rows


def recovery_note(order: Order) -> str:
    """Return what to know about an order that was recovered after a restore, if it was."""
    orphan = OrphanCharge.objects.filter(operation__order=order).first()
    return (orphan.note or "Recovered by a retry of its request.") if orphan else ""


@require_http_methods(["GET", "HEAD", "POST"])
def restore_page(request: HttpRequest, viewer: Viewer, merchant_id: str) -> HttpResponse:
    visible = Merchant.objects.filter(id__in=viewer.merchant_ids)
    merchant = first_or_404(visible.filter(id=merchant_id), "No such merchant.")
    if request.method == "POST":
        return _submit(request, viewer, merchant)
    review = Review.of(merchant)
    open_orders = list(review.open_orders[:MAX_OPEN_ORDERS])
    context = {
        "review": review,
        "also_lost": ALSO_LOST,
        "recovered": [
            _row(viewer, row.operation.order) | {"note": row.note, "at": _paid_at(viewer, row)}
            for row in review.recovered
            if row.operation and row.operation.order
        ],
        "open_orders": [_row(viewer, order) for order in open_orders],
        "unlisted": review.open_orders.count() - len(open_orders),
        "charges": [_charge_row(viewer, row) for row in review.without_order],
        "may_release": viewer.has_permission(RELEASE) and not merchant.restored_since,
        "may_recover": viewer.has_permission(RECOVER) and not merchant.restored_since,
    }
    return viewer.page(request, "people/restore.html", context, section="orders")


def _submit(request: HttpRequest, viewer: Viewer, merchant: Merchant) -> HttpResponse:
    if "recover" in request.POST:
        viewer.require(RECOVER)
        results = recover_lost_orders(merchant, actor=viewer.actor)
        count = sum(not orphan.is_held for orphan, _ in results)
        messages.info(request, f"Orders recovered: {count}.")
        return redirect(request.path)
    viewer.require(RELEASE)
    version, ticked = request.POST.get("version", ""), request.POST.getlist("shipped")
    shipped = [order_id for order_id in ticked if order_id.isalnum()]
    try:
        release_orders(
            merchant, version=version, shipped=shipped, actor=viewer.actor, now=timezone.now()
        )
    except ServiceError as error:
        messages.error(request, error.detail)
        return redirect(request.path)
    messages.success(request, "The orders are released.")
    return redirect(viewer.url("purchases"))


def _row(viewer: Viewer, order: Order) -> dict[str, Any]:
    address = order.shipping_address or {}
    return {
        "id": order.id,
        "name": order.name,
        "url": viewer.url("purchase", purchase_id=order.id),
        "buyer": address.get("name") or order.buyer.get("name") or order.buyer.get("email"),
        "goods": ", ".join(f"{line['quantity']} × {line_name(line)}" for line in order.line_items),
        "money": format_amount(order.amount_total, order.currency),
        "refunded": order.amount_refunded and format_amount(order.amount_refunded, order.currency),
        "at": viewer.clock.brief(order.created_at),
        "can_tick": can_have_shipped(order),
        "status": "Not captured" if order.payment_status == "authorized" else order.status.title(),
    }


def _paid_at(viewer: Viewer, orphan: OrphanCharge) -> str:
    return viewer.clock.brief(orphan.made_at)


def _charge_row(viewer: Viewer, orphan: OrphanCharge) -> dict[str, Any]:
    return {
        "reference": orphan.reference,
        "url": f"{viewer.url('search')}?q={orphan.reference}",
        "money": format_amount(orphan.amount, orphan.currency),
        "at": _paid_at(viewer, orphan),
        "note": orphan.note if orphan.is_held else "Sarvex is confirming the payment.",
    }
