"""The search page of the merchant UI and the back office."""

from __future__ import annotations

import re
from dataclasses import dataclass
from urllib.parse import urlencode

from django.db.models import Model
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.urls import NoReverseMatch, reverse
from django.utils.safestring import SafeString
from django.views.decorators.http import require_safe

from idempotency.models import IdempotencyRecord
from orders.accounting.line_items import line_name
from orders.base.id_formats import MAX_TERM_LENGTH, without_link_secret
from orders.core.purchase_status.flags import StatusFlag
from orders.core.purchase_status.states import PurchaseState
from orders.currencies import format_amount
from orders.models import CheckoutSession
from orders.purchases.purchases import Purchase, purchases_of
from orders.search.search import SearchResult, search
from orders.ui.purchases.purchase_rows import name_of
from orders.ui.spending.search_rows import spending_rows
from orders.ui.viewer import Viewer

PAGE_SIZE, LOAD_MORE_SIZE, MAX_RESULTS = 50, 200, 1_000
# Purchases with an unresolved payment are listed first.
UNRESOLVED_FLAGS = {
    StatusFlag.CHARGED_TWICE,
    StatusFlag.CHARGED_WITHOUT_ORDER,
    StatusFlag.BEING_CHECKED,
}
# Labels for staff results that are not purchases.
KIND_LABELS = {
    "idempotency record": "Idempotency key",
    "external movement": "External refund or dispute",
    "mutation attempt": "Audit log entry",
    "outbox event": "Event",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class Row:
    """One purchase in a result."""

    number: str
    url: str
    at: SafeString
    merchant: str
    buyer: str
    recipient: str  # only if different from the buyer
    goods: str
    total: str
    state: PurchaseState


@require_safe
def search_page(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    """Show the matching purchases. An exact id redirects to its purchase."""
    text = without_link_secret(request.GET.get("q", "")).strip()[:MAX_TERM_LENGTH]
    limit = _result_limit(request)
    merchants = None if viewer.is_staff else viewer.merchant_ids
    result = search(text, merchants=merchants, time_zone=str(viewer.clock.zone), limit=limit)
    rows = _rows(viewer, result.purchases)
    spending = spending_rows(viewer, result.spending)
    others = _others(result) if viewer.is_staff else {}
    if result.is_exact and not (result.merchants or spending):
        return HttpResponseRedirect(rows[0].url)
    if not rows and len(spending) == 1 and (spending[0].id == result.text or not others):
        return HttpResponseRedirect(spending[0].url)
    if not (rows or spending) and len(others) == 1:
        return HttpResponseRedirect(next(iter(others.values())))
    context = {
        "text": text,
        "result": result,
        "rows": rows,
        "spending": spending,
        "others": others,
        "is_cut": result.count.number > len(rows),
        "more": urlencode({"q": text, "most": limit + LOAD_MORE_SIZE})
        if limit < MAX_RESULTS
        else "",
    }
    return viewer.page(request, "people/search.html", context, section="search")


def _result_limit(request: HttpRequest) -> int:
    """Return the number of purchases to show."""
    text = request.GET.get("most", "")
    return (
        min(max(int(text), PAGE_SIZE), MAX_RESULTS)
        if re.fullmatch("[0-9]{1,5}", text)
        else PAGE_SIZE
    )


def _rows(viewer: Viewer, checkouts: list[CheckoutSession]) -> list[Row]:
    """Return the result rows, with unresolved payments first."""
    rows = [_row(viewer, purchase) for purchase in purchases_of(checkouts, zone=viewer.clock.zone)]
    return sorted(rows, key=lambda row: row.state.code not in UNRESOLVED_FLAGS)


def _row(viewer: Viewer, purchase: Purchase) -> Row:
    source = purchase.order or purchase.checkout
    first, *further = source.line_items or [{}]
    goods = line_name(first) if first else ""
    recipient = (source.shipping_address or {}).get("name", "")
    return Row(
        number=name_of(purchase.order, purchase.checkout),
        url=viewer.url("purchase", purchase_id=purchase.id),
        at=viewer.clock.brief(source.created_at),
        merchant=source.merchant_id,
        buyer=purchase.buyer_name,
        recipient="" if recipient == purchase.buyer_name else recipient,
        goods=f"{goods} and {len(further)} more" if further else goods,
        total=format_amount(source.amount_total, source.currency),
        state=purchase.state,
    )


def _others(result: SearchResult) -> dict[str, str]:
    """Return the URLs of the other objects that match the id, by label."""
    named = result.named
    rows: list[Model] = [*result.merchants, *named.keys, *named.operations]
    rows += [*named.movements, *named.others]
    urls = {f"{_kind(row)} {_name(row)}": _admin_url(row) for row in rows}
    return {label: url for label, url in urls.items() if url}


def _name(row: Model) -> str:
    if isinstance(row, IdempotencyRecord) and row.sent_key:
        return f"{row.sent_key} ({row.platform}), stored as {row}"
    return str(row)


def _kind(row: Model) -> str:
    name = str(row._meta.verbose_name)
    return KIND_LABELS.get(name, name[:1].upper() + name[1:])


def _admin_url(row: Model) -> str:
    """Return the URL of a row's back office page, or "" if it has none."""
    try:
        return reverse(f"admin:{row._meta.app_label}_{row._meta.model_name}_change", args=[row.pk])
    except NoReverseMatch:
        return ""
