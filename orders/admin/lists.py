"""Base classes for read-only list and detail pages.

Each list has a strictly validated filter form. Keyset pagination and a capped count keep the cost
of a page constant on large tables.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from datetime import date
from typing import Any, ClassVar
from urllib.parse import urlencode

from django import forms
from django.contrib.admin import AdminSite, ModelAdmin
from django.contrib.admin.utils import display_for_field, label_for_field, lookup_field
from django.core.exceptions import PermissionDenied
from django.core.validators import MaxValueValidator, MinValueValidator
from django.db.models import Field, ForeignKey, JSONField, Model, Q, QuerySet
from django.http import Http404, HttpRequest, HttpResponse, HttpResponseNotAllowed
from django.template.response import TemplateResponse
from django.urls import URLPattern, path, reverse
from django.utils.html import format_html
from django.utils.text import capfirst

from orders.admin.formatting import EMPTY_VALUE, as_json, link_to
from orders.core.messages.wording import status_label
from orders.core.paging import page_of
from orders.errors import Invalid

PER_PAGE = 50
CURSOR_SEPARATOR = "~"  # separates a cursor's values in the URL
FIRST_DAY, LAST_DAY = date(1, 1, 3), date(9998, 12, 31)
MAX_COUNT = 1_000  # counting stops at this many rows
# The columns that grow with a joined order's lines and refunds.
ORDER_CONTENTS = (
    "order__line_items", "order__parcels", "order__item_refunds", "order__refund_records",
    "order__restocks", "order__store_lines", "order__search",
)  # fmt: skip


def admin_page(
    site: AdminSite, request: HttpRequest, template: str, context: dict[str, Any]
) -> TemplateResponse:
    """Render a page in the back office's layout."""
    return TemplateResponse(request, template, site.each_context(request) | context)


class Filters(forms.Form):
    """A list's filter form. Non-empty fields are combined with AND."""

    # The condition for each choice of a field. Other fields must equal the column of their name.
    conditions: ClassVar[Mapping[str, Mapping[str, Q]]] = {}

    def filter_queryset(self, rows: QuerySet[Any]) -> QuerySet[Any]:
        """Apply the filters to `rows`."""
        values = self.cleaned_data.items()
        return rows.filter(*(self.condition(name, value) for name, value in values if value))

    def condition(self, name: str, value: Any) -> Q:
        """Return the condition for one field's value."""
        return self.conditions[name][value] if name in self.conditions else Q((name, value))

    @property
    def merchant_ids(self) -> list[str] | None:
        """The merchants to search, or None for all."""
        return [merchant] if (merchant := self.cleaned_data["merchant"]) else None

    def is_search_incomplete(self) -> bool:
        """Whether these filters have a search text whose matches may be missing."""
        return False

    @property
    def query_params(self) -> dict[str, str]:
        """The raw values of the non-empty filters, for a query string."""
        return {name: self.data[name] for name in self.fields if self.data.get(name)}


def merchant_field() -> forms.CharField:
    """Return a field for a merchant's id."""
    return forms.CharField(label="Merchant", required=False, max_length=63)


def day_field(label: str) -> forms.DateField:
    """Return a date field, bounded so that adjacent days are valid in every time zone."""
    return forms.DateField(
        label=label,
        required=False,
        widget=forms.DateInput(attrs={"type": "date"}),
        validators=[MinValueValidator(FIRST_DAY), MaxValueValidator(LAST_DAY)],
    )


def choice_field(
    label: str, values: list[str], labels: Mapping[str, str] | None = None
) -> forms.ChoiceField:
    """Return an optional choice field with an "any" option."""
    names = {value: status_label(value) for value in values} | dict(labels or {})
    choices = [("", "any"), *names.items()]
    return forms.ChoiceField(label=label, required=False, choices=choices)


@dataclass(frozen=True)
class Column[Row: Model]:
    """A computed column of a list or detail page."""

    short_description: str  # Django's name for the heading
    value: Callable[[Row], Any]

    def __call__(self, row: Row) -> Any:
        return self.value(row)


class ReadOnlyModelAdmin(ModelAdmin):  # type: ignore[type-arg]
    """A read-only list with a detail page for each row.

    `columns` appear in the list and `detail_fields` on the detail page. Each names a model field or
    a `Column` of the class. `keyset` orders the list: one or two columns, the last one unique, both
    ascending or both descending. Detail pages use the list's queryset, so a row that the list
    excludes cannot be opened by URL.
    """

    columns: ClassVar[tuple[str, ...]] = ("__str__",)
    detail_fields: ClassVar[tuple[str, ...]] = ()
    keyset: ClassVar[tuple[str, ...]] = ("-id",)
    filters: ClassVar[type[Filters]] = Filters
    related_fields: ClassVar[tuple[str, ...]] = ()
    deferred_fields: ClassVar[tuple[str, ...]] = ()  # deferred columns: unused or secret
    unlisted_fields: ClassVar[tuple[str, ...]] = ()  # large columns that only the list defers
    export: ClassVar[str] = ""  # the URL name of the CSV export
    row_template = "admin/row.html"
    explanation: ClassVar[str] = ""
    # Singular and plural labels that override the model's verbose names.
    verbose_names: ClassVar[tuple[str, str] | None] = None
    actions = None
    view_on_site = False

    @property
    def title(self) -> str:
        return capfirst(
            self.verbose_names[1] if self.verbose_names else str(self.opts.verbose_name_plural)
        )

    def name_of(self, row: Any) -> str:
        """Return the title of a row's detail page."""
        return str(row)

    @property
    def list_name(self) -> str:
        """The list's URL name."""
        return f"{self.opts.app_label}_{self.opts.model_name}_changelist"

    def has_add_permission(self, request: HttpRequest) -> bool:
        return False

    def has_change_permission(self, request: HttpRequest, obj: Any = None) -> bool:
        """Rows change only through action forms."""
        return False

    def has_delete_permission(self, request: HttpRequest, obj: Any = None) -> bool:
        return False

    def get_queryset(self, request: HttpRequest) -> QuerySet[Any]:
        """Return the rows of all merchants."""
        rows = super().get_queryset(request)
        rows = rows.select_related(*self.related_fields) if self.related_fields else rows
        return rows.defer(*self.deferred_fields) if self.deferred_fields else rows

    def get_urls(self) -> list[URLPattern]:
        """Return the list, action and detail routes, without Django's editing routes."""
        name = f"{self.opts.app_label}_{self.opts.model_name}"
        view = self.admin_site.admin_view
        return [
            path("", view(self.changelist_view), name=f"{name}_changelist"),
            *self.action_urls(name),
            path("<path:object_id>/", view(self.change_view), name=f"{name}_change"),
        ]

    def action_urls(self, name: str) -> list[URLPattern]:
        """Return the routes of the row actions."""
        return []

    def bulk_action(self, request: HttpRequest) -> tuple[str, str] | None:
        """Return the bulk action as (label, URL), if the list has one."""
        return None

    def filtered_queryset(self, request: HttpRequest) -> tuple[Filters, QuerySet[Any]]:
        """Return the bound filter form and the matching rows."""
        form = self.filters(request.GET)
        rows = self.get_queryset(request)
        return form, form.filter_queryset(rows) if form.is_valid() else rows.none()

    def changelist_view(
        self, request: HttpRequest, extra_context: dict[str, Any] | None = None
    ) -> HttpResponse:
        """Show a page of the list."""
        if not self.has_view_permission(request):
            raise PermissionDenied
        if request.method not in {"GET", "HEAD"}:
            return HttpResponseNotAllowed(["GET", "HEAD"])
        form, rows = self.filtered_queryset(request)
        count = rows.order_by()[: MAX_COUNT + 1].count()
        rows = rows.defer(*self.unlisted_fields)
        after = request.GET.get("after", "")
        cursor = after.split(CURSOR_SEPARATOR, len(self.keyset) - 1) if after else []
        try:
            page, next_cursor = page_of(rows, order=self.keyset, size=PER_PAGE, after=cursor)
        except Invalid as error:
            raise Http404("no such page") from error
        headers = [self._label(name) for name in self.columns]
        context = {
            "title": self.title,
            "explanation": self.explanation,
            "form": form,
            "headers": headers,
            "rows": [(row.pk, list(zip(headers, self._cells(row), strict=True))) for row in page],
            "bulk_action": self.bulk_action(request) if page else None,
            "count": f"{count:,}" if count <= MAX_COUNT else f"more than {MAX_COUNT:,}",
            "number": count,
            "older": urlencode({**form.query_params, "after": CURSOR_SEPARATOR.join(next_cursor)})
            if next_cursor
            else "",
            "is_first": not after,
            "newest": urlencode(form.query_params),
            "export": self._export(request, form),
            **(extra_context or {}),
        }
        return admin_page(self.admin_site, request, "admin/list.html", context)

    def _label(self, name: str) -> str:
        return capfirst(re.sub(r"\b[Ii]d\b", "ID", str(label_for_field(name, self.model, self))))

    def _cells(self, row: Any) -> list[Any]:
        """Return a row's cells. The first links to the detail page."""
        first, *others = [self.display_value(name, row) for name in self.columns]
        url = self.detail_url(row)
        return [format_html('<a href="{}">{}</a>', url, first) if url else first, *others]

    def _export(self, request: HttpRequest, form: Filters) -> str:
        if not self.export or not request.user.has_perm("orders.export_lists"):
            return ""
        return f"{reverse(self.export)}?{urlencode(form.query_params)}"

    def detail_url(self, row: Any) -> str:
        """Return the URL of a row's detail page."""
        name = f"admin:{self.opts.app_label}_{self.opts.model_name}_change"
        return reverse(name, args=[row.pk])

    def row(self, request: HttpRequest, object_id: str) -> Any:
        """Return one of the list's rows. Raises `PermissionDenied`, `Http404`."""
        if not self.has_view_permission(request):
            raise PermissionDenied
        row = None if "\0" in object_id else self.get_object(request, object_id)
        if row is None:
            raise Http404
        return row

    def change_view(
        self,
        request: HttpRequest,
        object_id: str,
        form_url: str = "",
        extra_context: dict[str, Any] | None = None,
    ) -> HttpResponse:
        """Show a row's read-only detail page."""
        row = self.row(request, object_id)
        if request.method not in {"GET", "HEAD"}:
            return HttpResponseNotAllowed(["GET", "HEAD"])
        list_url = reverse(f"admin:{self.list_name}")
        context = {
            "title": self.name_of(row),
            "kind": capfirst(
                self.verbose_names[0] if self.verbose_names else str(self.opts.verbose_name)
            ),
            "crumbs": [(self.title, list_url), (self.name_of(row), "")],
            "detail_fields": self._detail_fields(row),
            **self.detail_context(request, row),
            **(extra_context or {}),
        }
        return admin_page(self.admin_site, request, self.row_template, context)

    def _detail_fields(self, row: Any) -> list[tuple[str, Any]]:
        """Return the label and value of each non-empty field."""
        rows = [(self._label(name), self.display_value(name, row)) for name in self.detail_fields]
        return [(label, value) for label, value in rows if value != EMPTY_VALUE]

    def detail_context(self, request: HttpRequest, row: Any) -> dict[str, Any]:
        """Return extra context for the detail page."""
        return {}

    def display_value(self, name: str, row: Any) -> Any:
        """Format a column's value for display. An empty value becomes a dash."""
        field, _, value = lookup_field(name, row, self)
        if value is None or value == "":
            return EMPTY_VALUE
        return value if field is None else _format_field(field, value)


def _format_field(field: Field[Any, Any], value: Any) -> Any:
    if isinstance(field, ForeignKey):
        return link_to(value)
    if isinstance(field, JSONField):
        return as_json(value)
    if getattr(field, "flatchoices", None):
        return status_label(str(value))
    return display_for_field(value, field, EMPTY_VALUE)


class BasePurchaseAdmin(ReadOnlyModelAdmin):
    """A list whose rows link to the shared purchase page."""

    def get_urls(self) -> list[URLPattern]:
        return [path("", self.admin_site.admin_view(self.changelist_view), name=self.list_name)]

    def detail_url(self, row: Any) -> str:
        return reverse("admin:purchase", args=[row.pk])
