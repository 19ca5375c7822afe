"""Import products from a file: upload, preview, confirm, and follow the progress."""

from __future__ import annotations

from dataclasses import asdict
from datetime import timedelta
from typing import Any
from uuid import UUID

from django import forms
from django.db import transaction
from django.db.models import QuerySet
from django.http import HttpRequest, HttpResponse, QueryDict
from django.shortcuts import redirect
from django.utils import timezone
from django.views.decorators.http import require_http_methods

from orders.base.spreadsheets.spreadsheet import ACCEPTED_FILES, MAX_FILE_SIZE
from orders.errors import first_or_404
from orders.models import Merchant, ProductImport
from orders.pages.store.tabs import PERMISSION, SECTION
from orders.stores.catalogue.product_import.importer import (
    IMPORT_RETENTION,
    apply_import,
    remember_answers,
    save_import,
)
from orders.stores.catalogue.product_import.layout import MAX_PRODUCTS, clean_shop_url
from orders.stores.catalogue.product_import.preview import ImportReport, preview_import
from orders.stores.catalogue.product_import.questions import MAX_DETAILS
from orders.stores.catalogue.product_import.stored_batches import stored_file
from orders.ui.forms.actions import UNPROCESSABLE
from orders.ui.spending.actions import own_merchant
from orders.ui.viewer import Viewer

UPLOAD_ROUTE = "store/products/import"
MAX_UPLOAD_SIZE = MAX_FILE_SIZE + 64 * 1024  # with the rest of the form
MAX_MEGABYTES = MAX_FILE_SIZE // 2**20
# One request writes for this long. The page then shows the progress and sends the next.
TIME_PER_REQUEST = timedelta(seconds=2)


class UploadForm(forms.Form):
    file = forms.FileField(
        label="CSV file or Excel workbook",
        widget=forms.FileInput({"accept": ACCEPTED_FILES}),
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
    choose_columns = forms.BooleanField(
        label="Choose the columns",
        required=False,
        help_text="Say which column is which, even if Sarvex recognises the headings.",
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
        data = form.cleaned_data
        options = {name: data[name] for name in ("shop_url", "skip_invalid")}
        options["answers"] = {"columns": "choose"} if data["choose_columns"] else {}
        content = data["file"].read()
        report = preview_import(merchant=merchant, content=content, **options)
        if report.questions or not report.error_count:
            return _save(viewer, report, data["file"].name, content, options)
    return _render(request, viewer, "upload", status=UNPROCESSABLE, form=form, report=report)


@require_http_methods(["GET", "HEAD", "POST"])
def product_import(request: HttpRequest, viewer: Viewer, import_id: UUID) -> HttpResponse:
    """Show the preview or the progress. A POST writes the next batches, each of them once.

    A POST that changes an answer only leads to a new preview.
    """
    merchant = _managed_merchant(viewer)
    imports = current_imports(merchant).filter(id=import_id)
    saved = first_or_404(imports, "No such import.")
    if request.method != "POST":
        return _show(request, viewer, saved)
    if options := _changed_options(saved.summary, request.POST):
        with transaction.atomic():
            if not imports.select_for_update().filter(done=0, finished_at=None):
                return redirect(request.path)
            content = stored_file(saved)
        report = preview_import(merchant=merchant, content=content, **options)
        if not (report.writes or report.errors):  # there is no import to confirm
            remember_answers(merchant, map(asdict, report.questions))
        return _save(viewer, report, saved.file_name, content, options)
    if saved.total and "preview" not in request.POST:
        if not saved.done:
            remember_answers(merchant, saved.summary.get("questions", []))
        apply_import(saved, actor=viewer.actor, now=timezone.now(), time_limit=TIME_PER_REQUEST)
    return redirect(request.path)


def _changed_options(summary: dict[str, Any], form: QueryDict) -> dict[str, Any]:
    """Return the options for a new preview, or none if the form agrees with this one."""
    questions, skips = summary.get("questions", []), "skip_invalid" in form
    changed = {
        question["key"]: answer
        for question in questions
        for answer, _ in question["choices"]
        if form.get(f"answer.{question['key']}") == answer != question["answer"]
    }
    if not questions or not (changed or skips):
        return {}
    options: dict[str, Any] = summary["options"]
    return options | {
        "answers": options["answers"] | changed,
        "skip_invalid": options["skip_invalid"] or skips,
    }


def _save(
    viewer: Viewer, report: ImportReport, file_name: str, content: bytes, options: dict[str, Any]
) -> HttpResponse:
    saved = save_import(
        report,
        merchant=own_merchant(viewer),
        file_name=file_name,
        content=content,
        options=options,
        actor=viewer.actor,
        now=timezone.now(),
    )
    return redirect(viewer.url("product-import", import_id=str(saved.id)))


def _show(request: HttpRequest, viewer: Viewer, saved: ProductImport) -> HttpResponse:
    questions = [] if saved.done else saved.summary.get("questions", [])
    columns = [question for question in questions if question["key"].startswith("column.")]
    return _render(
        request,
        viewer,
        "import",
        saved=saved,
        summary=saved.summary,
        columns=columns,
        questions=[question for question in questions if question not in columns],
        needs_answers=not all(question["answer"] for question in questions),
        max_details=MAX_DETAILS,
    )


def current_imports(merchant: Merchant) -> QuerySet[ProductImport]:
    """Leave out old imports, whose stock counts and preview are out of date."""
    recent = merchant.product_imports.filter(created_at__gte=timezone.now() - IMPORT_RETENTION)
    return recent.defer("rows")


def _managed_merchant(viewer: Viewer) -> Merchant:
    viewer.require(PERMISSION)
    return own_merchant(viewer)


def _render(
    request: HttpRequest, viewer: Viewer, name: str, *, status: int = 200, **context: Any
) -> HttpResponse:
    return viewer.page(request, f"pages/store/{name}.html", context, section=SECTION, status=status)
