"""Import products from a CSV file: upload, preview, confirm, and follow the progress."""

from __future__ import annotations

from datetime import timedelta
from typing import Any
from uuid import UUID

from django import forms
from django.db.models import QuerySet
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.utils import timezone
from django.views.decorators.http import require_http_methods

from orders.errors import first_or_404
from orders.models import Merchant, ProductImport
from orders.pages.store.tabs import PERMISSION, SECTION
from orders.stores.catalogue.importer import KEEP_IMPORTS, apply_import, save_import
from orders.stores.catalogue.layout import clean_shop_url
from orders.stores.catalogue.preview import MAX_FILE_SIZE, preview_import
from orders.stores.catalogue.product_file import MAX_PRODUCTS
from orders.ui.forms.steps import UNPROCESSABLE
from orders.ui.spending.steps import own_merchant
from orders.ui.viewer import Viewer

UPLOAD_ROUTE = "store/products/import"
MAX_UPLOAD_SIZE = MAX_FILE_SIZE + 64 * 1024  # with the rest of the form
MAX_MEGABYTES = MAX_FILE_SIZE // 2**20
# One request writes for this long. The page then shows the progress and sends the next.
TIME_PER_REQUEST = timedelta(seconds=2)


class UploadForm(forms.Form):
    file = forms.FileField(
        label="CSV file",
        widget=forms.FileInput({"accept": ".csv,.tsv,.txt,text/csv"}),
        help_text=(
            f"At most {MAX_PRODUCTS:,} products and {MAX_MEGABYTES} MB. Nothing changes until you"
            " confirm the preview."
        ),
        error_messages={"required": "Choose a file."},
    )
    shop_url = forms.CharField(
        label="Shop URL (optional)",
        required=False,
        widget=forms.TextInput({"inputmode": "url", "autocapitalize": "none"}),
        help_text="For a Shopify or WooCommerce export. It links each product to its page.",
    )
    skip_invalid = forms.BooleanField(
        label="Skip invalid rows",
        required=False,
        help_text="Import the valid rows. The preview lists the others.",
    )

    def clean_shop_url(self) -> str:
        try:
            return clean_shop_url(self.cleaned_data["shop_url"])
        except ValueError as error:
            raise forms.ValidationError(str(error)) from error


@require_http_methods(["GET", "HEAD", "POST"])
def upload(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    """Take a file, and show either its errors or its preview."""
    merchant = _managed_merchant(viewer)
    if request.method != "POST":
        return _render(request, viewer, "upload", form=UploadForm())
    form, report = UploadForm(request.POST, request.FILES), None
    if form.is_valid():
        file = form.cleaned_data["file"]
        report = preview_import(
            merchant=merchant,
            content=file.read(),
            shop_url=form.cleaned_data["shop_url"],
            skip_invalid=form.cleaned_data["skip_invalid"],
        )
        if not report.error_count:
            saved = save_import(
                report,
                merchant=merchant,
                file_name=file.name,
                actor=viewer.actor,
                now=timezone.now(),
            )
            return redirect(viewer.address("product-import", import_id=str(saved.id)))
    return _render(request, viewer, "upload", status=UNPROCESSABLE, form=form, report=report)


@require_http_methods(["GET", "HEAD", "POST"])
def product_import(request: HttpRequest, viewer: Viewer, import_id: UUID) -> HttpResponse:
    """Show the preview or the progress. A POST writes the next batches, each of them once."""
    imports = current_imports(_managed_merchant(viewer)).filter(id=import_id)
    saved = first_or_404(imports, "No such import.")
    if request.method != "POST":
        return _render(request, viewer, "import", saved=saved, summary=saved.summary)
    apply_import(saved, actor=viewer.actor, now=timezone.now(), at_most=TIME_PER_REQUEST)
    return redirect(request.path)


def current_imports(merchant: Merchant) -> QuerySet[ProductImport]:
    """Leave out old imports, whose stock counts and preview are out of date."""
    recent = merchant.product_imports.filter(created_at__gte=timezone.now() - KEEP_IMPORTS)
    return recent.defer("rows")


def _managed_merchant(viewer: Viewer) -> Merchant:
    viewer.require(PERMISSION)
    return own_merchant(viewer)


def _render(
    request: HttpRequest, viewer: Viewer, name: str, *, status: int = 200, **context: Any
) -> HttpResponse:
    return viewer.page(request, f"pages/store/{name}.html", context, section=SECTION, status=status)
