"""Load a page's purchase and build its title."""

from __future__ import annotations

from orders.errors import first_or_404
from orders.models import CheckoutSession
from orders.purchases.purchases import Purchase, checkout_id_of, purchases_of
from orders.ui.viewer import Viewer


def get_checkout(viewer: Viewer, purchase_id: str) -> CheckoutSession:
    """Return the checkout of a purchase that the viewer may see. Raises `NotFound`."""
    rows = viewer.checkouts().select_related("merchant")
    return first_or_404(rows.filter(id=checkout_id_of(purchase_id)), "No such purchase.")


def get_purchase(viewer: Viewer, purchase_id: str) -> Purchase:
    return purchases_of([get_checkout(viewer, purchase_id)], zone=viewer.clock.zone)[0]


def title_of(purchase: Purchase) -> str:
    """Return a purchase's title: its order number and buyer."""
    return " · ".join(filter(None, [purchase.name, purchase.buyer_name])) or "Purchase"
