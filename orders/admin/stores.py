"""Remote stores and the sync state of their orders. These pages read no credentials."""

from __future__ import annotations

from django.db.models import Q, QuerySet
from django.urls import reverse
from django.utils import timezone
from django.utils.html import format_html
from django.utils.safestring import SafeString

from orders.admin.formatting import code, filter_link, merchant_link, state_badge, utc_time
from orders.admin.lists import (
    BasePurchaseAdmin,
    Column,
    Filters,
    ReadOnlyModelAdmin,
    choice_field,
    merchant_field,
)
from orders.base.inline import Inline
from orders.models import Store, StoreOrder
from orders.ui.stores.sync_status import store_label, sync_status

NOT_SYNCED = "not_synced"


def _health(store: Store) -> SafeString:
    if store.failing_since:
        return state_badge("failing")
    return state_badge("connected" if store.merchant.store_id == store.id else "disconnected")


def _orders_link(store: Store) -> SafeString | str:
    url = reverse("admin:orders_storeorder_changelist")
    return filter_link(url, "merchant", store.merchant_id, text="its merchant's store orders")


class StoreFilters(Filters):
    merchant = merchant_field()
    state = choice_field("State", ["failing"])

    conditions = {"state": {"failing": Q(failing_since__isnull=False)}}


class StoreAdmin(ReadOnlyModelAdmin):
    columns = ("location", "merchant", "system", "health", "failing", "reconciled")
    filters = StoreFilters
    related_fields = ("merchant",)
    deferred_fields = ("sealed",)
    explanation = "Merchants without a connected store use the built-in catalogue."
    detail_fields = (
        "url",
        "merchant",
        "system",
        "health",
        "failing",
        "last_error",
        "paused",
        "reconciled",
        "created",
        "store_orders",
    )

    column = Column[Store]
    location = column(
        "Store", lambda row: format_html('<span class="cut" title="{0}">{0}</span>', row.url)
    )
    system = column("System", store_label)
    health = column("State", _health)
    failing = column("Failing since", lambda row: utc_time(row.failing_since))
    paused = column("Paused until", lambda row: utc_time(row.paused_until))
    reconciled = column("Last reconciled", lambda row: utc_time(row.reconciled_at))
    created = column("Connected", lambda row: utc_time(row.created_at))
    store_orders = column("Orders", _orders_link)


def _sync_state(row: StoreOrder) -> SafeString:
    badge = sync_status(row, now=timezone.now()).state
    return format_html('<span class="state {}">{}</span>', badge.tone, badge.label.lower())


def _cause(row: StoreOrder) -> SafeString | str:
    cause = sync_status(row, now=timezone.now()).cause
    return cause and format_html('<span class="cut" title="{0}">{0}</span>', cause)


class StoreOrderFilters(Filters):
    merchant = merchant_field()
    state = choice_field("State", [NOT_SYNCED, *StoreOrder.State.values])

    def filter_queryset(self, rows: QuerySet[StoreOrder]) -> QuerySet[StoreOrder]:
        if merchant := self.cleaned_data["merchant"]:
            rows = rows.filter(store__merchant=merchant)
        if (selected := self.cleaned_data["state"]) == NOT_SYNCED:
            return rows & StoreOrder.unsynced()
        return rows.filter(state=Inline(selected)) if selected else rows


class StoreOrderAdmin(BasePurchaseAdmin):
    columns = ("purchase", "owner", "number", "sync_state", "cause", "synced")
    keyset = ("-order_id",)
    filters = StoreOrderFilters
    related_fields = ("store", "order")
    deferred_fields = ("store__sealed",)
    explanation = "Orders that Sarvex writes to a merchant's store. Open one to retry its sync."

    column = Column[StoreOrder]
    purchase = column("Order", lambda row: code(row.order_id))
    owner = column("Merchant", lambda row: merchant_link(row.store.merchant_id))
    number = column("Store order", lambda row: row.order.merchant_order_id)
    sync_state = column("State", _sync_state)
    cause = column("Cause", _cause)
    synced = column("Last synced", lambda row: utc_time(row.synced_at))
