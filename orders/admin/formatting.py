"""Format values and links for the back office."""

from __future__ import annotations

import json
from datetime import UTC, date, datetime, time, timedelta
from typing import Any
from urllib.parse import urlencode

from django.db.models import Model
from django.urls import NoReverseMatch, reverse
from django.utils.html import format_html, format_html_join
from django.utils.safestring import SafeString

from audit.models import MutationAttempt
from orders.anomalies.current_holds import holds_of
from orders.core.messages.wording import status_label
from orders.currencies import format_amount
from orders.models import Operation, Order
from orders.purchases.actors import buyer_side_name
from orders.ui.spending.links import PAGES

EMPTY_VALUE = "–"
# Models whose detail page is the purchase page.
PURCHASES = {"orders_order", "orders_checkoutsession"}
# The model for each id prefix. Order ids have no prefix.
PREFIXES = {
    "cs": "orders_checkoutsession",
    "op": "orders_operation",
    "mnd": "orders_mandate",
    "crd": "orders_card",
    "ben": "orders_beneficiary",
    "pyt": "orders_payout",
    "ci": "orders_confirmationintent",
}
SHARED_PAGES = {PREFIXES[prefix]: page for prefix, page in PAGES.items()}

# Statuses by badge colour. The label alone always conveys the status.
GOOD = {"confirmed", "shipped", "captured", "succeeded", "completed", "delivered", "approved"}
GOOD |= {"answered", "won", "enabled", "connected"}
WARN = {"created", "accepted", "submitting", "open", "unresolved", "waiting", "pending"}
WARN |= {"authorized", "completing", "partially_refunded", "inquiry"}
WARN |= {"waiting_for_buyer", "waiting_for_provider"}
BAD = {"indeterminate", "failed", "parked", "lost", "contradicted", "refused", "disputed"}
BAD |= {"disabled", "failing"}


def money(amount: int | None, currency: str) -> SafeString | str:
    """Return an amount in minor units as decimals with its currency."""
    if amount is None:
        return EMPTY_VALUE
    return format_html('<span class="number">{}</span>', format_amount(amount, currency))


def amount_of(operation: Operation) -> SafeString | str:
    """Return an operation's amount, or a dash for a type that moves no money."""
    return money(operation.amount or None, operation.currency)


def state_badge(label: str) -> SafeString:
    tone = "good" if label in GOOD else "bad" if label in BAD else "busy" if label in WARN else ""
    return format_html('<span class="state {}">{}</span>', tone, status_label(label))


def mark_test(html: SafeString, *, is_test: bool) -> SafeString:
    """Append the Test badge if `is_test`."""
    return format_html('{} <span class="state test">Test</span>', html) if is_test else html


def order_badge(order: Order) -> SafeString | str:
    """Return an order's status and its most severe shipping hold."""
    status, holds = state_badge(order.status), holds_of(order)
    if not holds:
        return status
    warning = format_html('<span class="state bad">{}: do not ship</span>', holds[0].noun)
    return lines([status, warning])


def operation_badge(operation: Operation) -> SafeString:
    """Return an operation's status badge. It never shows "failed" if money moved."""
    if operation.is_waiting:
        status = f"waiting_for_{operation.waiting_for}"
    else:
        status = "contradicted" if operation.contradicted_by else operation.status
    return mark_test(state_badge(status), is_test=operation.livemode is False)


def outcome_badge(entry: MutationAttempt) -> SafeString:
    """Return the status of an audit log entry; a pending operation reads as waiting."""
    waiting_for = entry.handler_response.get("waiting_for")
    is_waiting = waiting_for and entry.local_status == Operation.Status.INDETERMINATE
    return state_badge(f"waiting_for_{waiting_for}" if is_waiting else entry.local_status)


def utc_time(at: datetime | None) -> SafeString | str:
    """Return a time in UTC, to the second."""
    if at is None:
        return EMPTY_VALUE
    return format_html(
        '<time class="number" datetime="{}">{}</time>',
        at.isoformat(),
        at.strftime("%Y-%m-%d %H:%M:%S"),
    )


def age(since: timedelta) -> str:
    """Format a duration in its two largest units."""
    left = max(0, int(since.total_seconds()))
    parts: list[str] = []
    for seconds, unit in ((86_400, "d"), (3_600, "h"), (60, "min"), (1, "s")):
        number, left = divmod(left, seconds)
        if number or parts:
            parts.append(f"{number} {unit}")
    return " ".join(parts[:2]) or "0 s"


def code(text: str) -> SafeString | str:
    return format_html("<code>{}</code>", text) if text else EMPTY_VALUE


def actor_of(actor: str) -> SafeString | str:
    """Return the raw actor, prefixed with a display name if it is only an id."""
    name = buyer_side_name(actor)
    return format_html("{} {}", name, code(actor)) if name else actor


def as_json(value: Any) -> SafeString:
    text = json.dumps(value, indent=2, ensure_ascii=False, sort_keys=False)
    return format_html("<pre>{}</pre>", text)


def detail_url(row: Model) -> str:
    """Return the URL of a row's detail page, or "" if it has none."""
    return _url_by_id(f"{row._meta.app_label}_{row._meta.model_name}", row.pk)


def _url_by_id(kind: str, pk: Any) -> str:
    """Return "" for a malformed id, because rows can store any text as one."""
    try:
        if kind in PURCHASES:
            return reverse("admin:purchase", kwargs={"purchase_id": pk})
        if kind in SHARED_PAGES:
            name, parameter = SHARED_PAGES[kind]
            return reverse(f"admin:{name}", kwargs={parameter: pk})
        return reverse(f"admin:{kind}_change", args=[pk])
    except NoReverseMatch:
        return ""


def link_to(row: Model | None) -> SafeString | str:
    """Return a link to a row's detail page, labelled with its name."""
    if row is None:
        return EMPTY_VALUE
    url = detail_url(row)
    name = row.name if isinstance(row, Order) else row.id if isinstance(row, Operation) else row
    return format_html('<a href="{}">{}</a>', url, name) if url else str(name)


def order_number(order: Order) -> SafeString:
    """Return a link to an order, labelled with its number."""
    html = format_html('<a href="{}">{}</a>', detail_url(order), order.name)
    return mark_test(html, is_test=order.livemode is False)


def buyer_of(order: Order) -> SafeString | str:
    """Return the buyer's name and email."""
    parts = [text for text in (order.buyer.get("name"), order.buyer.get("email")) if text]
    return lines(parts) if parts else EMPTY_VALUE


def link_by_id(kind: str, pk: str | None) -> SafeString | str:
    """Return a link to a row by id. `kind` is its table, such as `orders_order`."""
    if not pk:
        return EMPTY_VALUE
    url = _url_by_id(kind, pk)
    return format_html('<a href="{}"><code>{}</code></a>', url, pk) if url else code(pk)


def lines(parts: list[Any]) -> SafeString | str:
    """Return several values, one below the other."""
    if not parts:
        return EMPTY_VALUE
    return format_html_join("", '<span class="line">{}</span>', ((part,) for part in parts))


def filter_link(url: str, name: str, value: str, *, text: str = "") -> SafeString | str:
    """Return a link to a list filtered by one value."""
    if not value:
        return EMPTY_VALUE
    query = urlencode({name: value})
    return format_html('<a href="{}?{}"><code>{}</code></a>', url, query, text or value)


def link_to_subject(subject: str) -> SafeString | str:
    """Return a link to the subject of a key or event, based on its id prefix."""
    return link_by_id(PREFIXES.get(subject.partition("_")[0], "orders_order"), subject)


def brief_link(subject: str) -> SafeString | str:
    """Return `link_to_subject` for a list, where only an order's id is short enough to fit."""
    prefix, _, digits = subject.partition("_")
    url = _url_by_id(PREFIXES[prefix], subject) if prefix in PREFIXES else ""
    if not url:
        return link_to_subject(subject)
    return format_html('<a href="{}"><code>{}_…{}</code></a>', url, prefix, digits[-8:])


def link_to_key(key: str) -> SafeString | str:
    """Return a link to the idempotency key list, filtered by this key."""
    return filter_link(reverse("admin:idempotency_idempotencyrecord_changelist"), "key", key)


def day_before(day: date | None) -> datetime | None:
    """Return the last microsecond before a day starts in UTC."""
    start = midnight(day)
    return None if start is None else start - timedelta(microseconds=1)


def midnight(day: date | None) -> datetime | None:
    """Return the first moment of a day in UTC."""
    return None if day is None else datetime.combine(day, time.min, tzinfo=UTC)


def merchant_link(merchant_id: str) -> SafeString | str:
    """Return a link to a merchant by id."""
    if not merchant_id:
        return EMPTY_VALUE
    url = _url_by_id("orders_merchant", merchant_id)
    return format_html('<a href="{}">{}</a>', url, merchant_id) if url else merchant_id
