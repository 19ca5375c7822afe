"""The tabs around every list of the Store section."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, ParamSpec

from csp.decorators import csp_update
from django.db.models import Model
from django.http import HttpRequest, HttpResponse

from orders.models import DiscountCode, Product, ShippingOption, TaxRate
from orders.ui.tabs import empty_tabs
from orders.ui.viewer import Viewer

P = ParamSpec("P")

SECTION = "store"
PERMISSION = "orders.change_product"  # covers the whole catalogue
TABS = {
    "store": "Overview",
    "products": "Products",
    "shipping-options": "Shipping",
    "tax-rates": "Tax rates",
    "discount-codes": "Discount codes",
}
OPTIONAL_TABS: dict[str, type[Model]] = {
    "products": Product,
    "shipping-options": ShippingOption,
    "tax-rates": TaxRate,
    "discount-codes": DiscountCode,
}


def with_pictures(view: Callable[P, HttpResponse]) -> Callable[P, HttpResponse]:
    """Allow images from any host, because merchants host their own product images."""
    decorate: Any = csp_update({"img-src": ["*"]})  # typed for views without arguments
    decorated: Callable[P, HttpResponse] = decorate(view)
    return decorated


def render_tab(request: HttpRequest, viewer: Viewer, tab: str, **context: Any) -> HttpResponse:
    """Render the page with this URL name."""
    hidden = empty_tabs(viewer.merchant, OPTIONAL_TABS, current=tab)
    context |= {
        "tabs": TABS,
        "hidden_tabs": hidden,
        "more_tabs": hidden if viewer.has_permission(PERMISSION) else (),
        "tab": tab,
        "title": TABS[tab],
        "may_change": viewer.has_permission(PERMISSION),
    }
    template = f"pages/store/{tab.replace('-', '_')}.html"
    return viewer.page(request, template, context, section=SECTION)
