"""The lists of the built-in catalogue."""

from __future__ import annotations

from django.db.models import Count
from django.http import HttpRequest, HttpResponse
from django.utils import timezone
from django.views.decorators.http import require_safe

from orders.models import StockHold
from orders.pages.store.imports import current_imports
from orders.pages.store.tabs import render_tab
from orders.stores.catalogue.code_uses import times_used
from orders.stores.catalogue.sales import current_price, has_sale
from orders.stores.catalogue.search import search_products
from orders.stores.catalogue.tax_warnings import tax_warnings, unrated_products
from orders.ui.pictures import with_pictures
from orders.ui.spending.actions import own_merchant
from orders.ui.spending.lists import paginate
from orders.ui.viewer import Viewer


@require_safe
@with_pictures
def products(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    merchant = own_merchant(viewer)
    # `q` belongs to the search box in the header.
    query = request.GET.get("search", "").replace("\0", "").strip()
    rows, unrated = search_products(merchant, query), unrated_products(merchant)
    unrated_classes = dict(unrated.values_list("tax_class").annotate(Count("id")))
    if only_unrated := request.GET.get("tax_class") == "unrated":
        rows &= unrated
    page = paginate(request, rows, order="sku", parameter="after")
    now = timezone.now()
    # With a connected store, holds are on that store's stock.
    held = {} if merchant.store_id else StockHold.held(merchant, [row.sku for row in page.rows])
    return render_tab(
        request,
        viewer,
        "products",
        page=page,
        rows=[
            (
                row,
                row.options.items(),
                held.get(row.sku, 0),
                current_price(row, now),
                has_sale(row, now),
            )
            for row in page.rows
        ],
        has_pictures=any(product.image_url for product in page.rows),
        query=query,
        unrated_classes=unrated_classes,
        unrated_count=sum(unrated_classes.values()),
        only_unrated=only_unrated,
        unfinished=current_imports(merchant).filter(done__gt=0, finished_at=None),
    )


@require_safe
def shipping_options(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    merchant = own_merchant(viewer)
    warnings = tax_warnings(merchant)
    page = paginate(request, merchant.shipping_options.all(), order="id")
    return render_tab(request, viewer, "shipping-options", page=page, tax_warnings=warnings)


@require_safe
def tax_rates(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    """List all rates: there is at most one for each region and class."""
    merchant = own_merchant(viewer)
    rows = merchant.tax_rates.order_by("country", "state", "tax_class")
    return render_tab(request, viewer, "tax-rates", rows=rows, tax_warnings=tax_warnings(merchant))


@require_safe
def discount_codes(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    page = paginate(request, own_merchant(viewer).discount_codes.all())
    uses = times_used(page.rows)
    rows = [(code, uses[code.id]) for code in page.rows]
    return render_tab(request, viewer, "discount-codes", page=page, rows=rows, now=timezone.now())
