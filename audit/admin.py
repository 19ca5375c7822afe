"""Read-only admin classes that 0.1.0 published, for showing the audit log on other admin sites."""

from __future__ import annotations

from django import forms
from django.contrib import admin
from django.db.models import Q, QuerySet
from django.http import HttpRequest

from audit.models import MutationAttempt

# Indexed columns to search by.
SEARCH_FIELDS = ("mutation_id", "order_id", "request_id")


class AuditLogFilters(forms.Form):
    """Filters for the audit log."""

    merchant = forms.CharField(label="Merchant", required=False, max_length=64)
    order_id = forms.CharField(label="Order ID", required=False, max_length=64)
    idempotency_key = forms.CharField(label="Idempotency key", required=False, max_length=255)
    request_id = forms.CharField(label="Request ID", required=False, max_length=128)
    mutation_type = forms.CharField(label="Action code", required=False, max_length=40)
    actor = forms.CharField(label="Actor", required=False, max_length=255)

    def filter_queryset(self, rows: QuerySet[MutationAttempt]) -> QuerySet[MutationAttempt]:
        """Return the entries that match the filters."""
        values = self.cleaned_data
        if values["merchant"]:
            rows = rows.filter(merchant_id=values["merchant"])
        # Repeat the condition of the partial indexes, so that the planner uses them.
        if key := values["idempotency_key"]:
            rows = rows.filter(~Q(idempotency_key=""), self.with_key(key))
        for name in ("order_id", "request_id"):
            if values[name]:
                rows = rows.filter(~Q(**{name: ""}), **{name: values[name]})
        for name in ("mutation_type", "actor"):
            if values[name]:
                rows = rows.filter(**{name: values[name]})
        return rows

    def with_key(self, key: str) -> Q:
        return Q(idempotency_key=key)


class MutationAttemptAdmin(admin.ModelAdmin):  # type: ignore[type-arg]
    """A read-only view of audit entries."""

    actions = None

    def has_add_permission(self, request: HttpRequest) -> bool:
        """Only the audited action writes an entry."""
        return False

    def has_change_permission(
        self, request: HttpRequest, obj: MutationAttempt | None = None
    ) -> bool:
        """Entries are immutable."""
        return False

    def has_delete_permission(
        self, request: HttpRequest, obj: MutationAttempt | None = None
    ) -> bool:
        """Only pruning deletes entries."""
        return False
