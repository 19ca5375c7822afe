"""Routes of the Store section."""

from __future__ import annotations

from django.urls import register_converter
from django.urls.converters import StringConverter

from orders.models import DiscountCode, Product, ShippingOption, TaxRate
from orders.pages.store import forms, imports, lists
from orders.pages.store.entry_actions import EntryPages
from orders.pages.store.feeds import product_feed
from orders.pages.store.overview import overview
from orders.pages.store.plugin import plugin
from orders.pages.store.statuses_action import choose_shipped_statuses
from orders.ui.spending.urls import Route
from orders.ui.viewer import SharedView


class ProductId(StringConverter):
    regex = "[0-9]{1,18}"


class EntryId(StringConverter):
    regex = "[a-z]{3}_[0-9a-f]{32}"


register_converter(ProductId, "product-id")
register_converter(EntryId, "entry-id")


def _routes(pages: EntryPages, list_view: SharedView[...], converter: str) -> list[Route]:
    base, tab = f"store/{pages.tab}", pages.tab
    return [
        (base, tab, list_view),
        (f"{base}/new", f"create-{tab}", pages.create),
        (f"{base}/<{converter}:entry_id>", f"edit-{tab}", pages.edit),
        (f"{base}/<{converter}:entry_id>/delete", f"delete-{tab}", pages.delete),
    ]


STORE: list[Route] = [
    ("store", "store", overview),
    ("store/plugin", "store-plugin", plugin),
    ("store/statuses", "shipped-statuses", choose_shipped_statuses),
    ("store/feed", "product-feed", product_feed),
    (imports.UPLOAD_ROUTE, "import-products", imports.upload),
    (f"{imports.UPLOAD_ROUTE}/<uuid:import_id>", "product-import", imports.product_import),
    *_routes(EntryPages(Product, forms.ProductForm, "products"), lists.products, "product-id"),
    *_routes(
        EntryPages(ShippingOption, forms.ShippingOptionForm, "shipping-options"),
        lists.shipping_options,
        "entry-id",
    ),
    *_routes(EntryPages(TaxRate, forms.TaxRateForm, "tax-rates"), lists.tax_rates, "entry-id"),
    *_routes(
        EntryPages(DiscountCode, forms.DiscountCodeForm, "discount-codes"),
        lists.discount_codes,
        "entry-id",
    ),
]
