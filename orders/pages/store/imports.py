"""Import products from a file: upload, preview, confirm, and follow the progress."""

from __future__ import annotations

import re
from datetime import timedelta
from itertools import islice
from typing import Any
from uuid import UUID

from django import forms
from django.contrib import messages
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
from orders.stores.catalogue.product_import.changes import describe
from orders.stores.catalogue.product_import.importer import (
    IMPORT_RETENTION,
    apply_import,
    apply_report,
    outdated_notes,
    outdated_skus,
    remember_answers,
    save_import,
)
from orders.stores.catalogue.product_import.layout import MAX_PRODUCTS, clean_shop_url
from orders.stores.catalogue.product_import.preview import ImportReport, preview_import
from orders.stores.catalogue.product_import.questions import MAX_DETAILS
from orders.stores.catalogue.product_import.stored_batches import stored_file, stored_writes
from orders.ui.forms.actions import UNPROCESSABLE
from orders.ui.spending.actions import own_merchant
from orders.ui.viewer import Viewer

UPLOAD_ROUTE = "store/products/import"
MAX_UPLOAD_SIZE = MAX_FILE_SIZE + 64 * 1024  # with the rest of the form
MAX_MEGABYTES = MAX_FILE_SIZE // 2**20
# One request writes for this long. The page then shows the progress and sends the next.
TIME_PER_REQUEST = timedelta(seconds=2)
CHANGES_PER_PAGE, MAX_NAMED = 500, 5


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

    It only leads to a new preview if it changes an answer, or if the products have changed.
    """
    merchant = _managed_merchant(viewer)
    imports = current_imports(merchant).filter(id=import_id)
    saved = first_or_404(imports, "This import has expired. Upload the file again.")
    if request.method != "POST":
        return _show(request, viewer, saved)
    options = _changed_options(saved.summary, request.POST)
    is_confirmed = saved.total and not options and "preview" not in request.POST
    with transaction.atomic():
        is_preview = bool(imports.select_for_update().filter(done=0, finished_at=None))
        if is_preview and is_confirmed:
            options = _options_if_outdated(request, saved)
        content = stored_file(saved) if is_preview and options else None
    if content is not None:
        report = preview_import(merchant=merchant, content=content, **options)
        return _save(viewer, report, saved.file_name, content, options)
    if is_confirmed:
        if is_preview:
            remember_answers(merchant, saved.summary.get("questions", []))
        apply_import(saved, actor=viewer.actor, now=timezone.now(), time_limit=TIME_PER_REQUEST)
    return redirect(request.path)


def _options_if_outdated(request: HttpRequest, saved: ProductImport) -> dict[str, Any]:
    """Return the options for a new preview and say why, if this one's products have changed."""
    if not (skus := ", ".join(islice(outdated_skus(saved), MAX_NAMED))):
        return {}
    messages.warning(
        request,
        f"Nothing was imported, because products such as {skus} changed after the preview. Check"
        " this new preview.",
    )
    return saved.summary["options"]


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
    context: dict[str, Any] = {"merchant": own_merchant(viewer), "file_name": file_name}
    context |= {"actor": viewer.actor, "now": timezone.now()}
    if not (report.new or report.changed):
        # There is nothing to confirm, but later imports must know that this file agreed.
        apply_report(report, **context)
    saved = save_import(report, content=content, options=options, **context)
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
        change_count=saved.summary["new"] + saved.summary["changed"],
        outdated=outdated_notes(saved),
        **({} if saved.done else _page_of_changes(request, saved, own_merchant(viewer))),
    )


def _page_of_changes(
    request: HttpRequest, saved: ProductImport, merchant: Merchant
) -> dict[str, Any]:
    text = request.GET.get("from", "")
    start = int(text) if re.fullmatch("[0-9]{1,9}", text) else 0
    numbered = enumerate(stored_writes(saved, start), start)
    described = (
        (position, change) for position, write in numbered if (change := describe(write, merchant))
    )
    changes = list(islice(described, CHANGES_PER_PAGE + 1))
    next_start = changes.pop()[0] if len(changes) > CHANGES_PER_PAGE else None
    return {"changes": [change for _, change in changes], "start": start, "next_start": next_start}


def current_imports(merchant: Merchant) -> QuerySet[ProductImport]:
    """Leave out old imports, and those of 0.6.0, whose writes could undo a later change."""
    recent = merchant.product_imports.filter(created_at__gte=timezone.now() - IMPORT_RETENTION)
    return recent.filter(summary__has_key="outdated").defer("rows")


def _managed_merchant(viewer: Viewer) -> Merchant:
    viewer.require(PERMISSION)
    return own_merchant(viewer)


def _render(
    request: HttpRequest, viewer: Viewer, name: str, *, status: int = 200, **context: Any
) -> HttpResponse:
    return viewer.page(request, f"pages/store/{name}.html", context, section=SECTION, status=status)
