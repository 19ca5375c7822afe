"""Show which store a merchant uses, its health, and the orders that are not synced."""

from __future__ import annotations

from django.db.models import Count
from django.http import HttpRequest, HttpResponse
from django.utils import timezone
from django.views.decorators.http import require_safe

from orders.anomalies.anomalies import anomalies
from orders.anomalies.anomaly_kinds import EXTRA_COPIES, NEGATIVE_STOCK
from orders.models import StoreOrder
from orders.pages.setup.store_action import store_choices
from orders.pages.store.tabs import render_tab
from orders.ui.spending.actions import own_merchant
from orders.ui.spending.lists import paginate
from orders.ui.stores.sync_status import PROBLEMS, store_orders, sync_status
from orders.ui.viewer import Viewer

LABELS = {name: state.label for name, (state, _) in PROBLEMS.items()} | {"pending": "Waiting"}
# Problems that no order's sync state shows.
FINDINGS, MAX_FINDINGS = (*EXTRA_COPIES, NEGATIVE_STOCK), 20


@require_safe
def overview(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    merchant, now = own_merchant(viewer), timezone.now()
    # An order stays with the store that it was written to, so earlier stores count too.
    stores = {store.id: store for store in merchant.stores.defer("sealed")}
    rows = store_orders().filter(store__in=stores) & StoreOrder.unsynced()
    counts = dict(rows.values_list("state").annotate(Count("pk")))
    if (state := request.GET.get("state", "")) in LABELS:
        rows = rows.filter(state=state)
        counts.setdefault(state, 0)  # the current tab stays visible
    page = paginate(request, rows.select_related("order"), order="-order_id")
    return render_tab(
        request,
        viewer,
        "store",
        store=stores[merchant.store_id] if merchant.store_id else None,
        store_choices=store_choices(),
        product_count=None if merchant.store_id else merchant.products.count(),
        counts=[(name, label, counts[name]) for name, label in LABELS.items() if name in counts],
        total=sum(counts.values()),
        state=state if state in LABELS else "",
        findings=anomalies(merchant.id, now=now, kinds=FINDINGS, limit=MAX_FINDINGS + 1),
        max_findings=MAX_FINDINGS,
        page=page,
        statuses=[sync_status(row, now=now) for row in page.rows],
    )
