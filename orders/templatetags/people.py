"""Template tags and filters shared by the merchant UI and the back office."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime
from decimal import Decimal
from functools import lru_cache
from html import escape

from django import template
from django.conf import settings
from django.template.loader import render_to_string
from django.utils.html import format_html
from django.utils.safestring import SafeString

from orders.base.id_formats import without_link_secret
from orders.core.purchase_status.states import PurchaseState
from orders.currencies import format_amount
from orders.handlers.registry import label_of
from orders.purchases.actors import agent_name, buyer_side_name
from orders.purchases.history_texts import actor_name
from orders.ui.purchases.advice import advice_for
from orders.ui.purchases.parcel_rows import parcel_rows
from orders.ui.purchases.purchase_history import actor_label
from orders.ui.spending import labels, links
from orders.ui.stores.sync_status import store_label
from orders.ui.viewer import Viewer

register = template.Library()

register.filter("money_in", format_amount)
register.filter("reason", labels.reason_text)
register.filter("actor_name", actor_name)
register.filter("actor_label", actor_label)
register.filter("agent_name", agent_name)
register.filter("buyer_side_name", buyer_side_name)
register.filter("mandate_name", labels.mandate_name)
register.filter("card_name", labels.card_name)
register.filter("spending_state", labels.state_of)
register.filter("advice_for", advice_for)
register.filter("store_label", store_label)
register.filter("without_link_secret", without_link_secret)
register.simple_tag(links.url_of, name="url_of")
register.simple_tag(parcel_rows)


@register.filter
def facts(rows: Iterable[tuple[str, str]]) -> SafeString:
    """Return the items of a `<dl>`. For thousands of rows, a template's loop is too slow."""
    items = (f"<dt>{escape(name)}</dt><dd>{escape(value)}</dd>" for name, value in rows)
    return SafeString("".join(items))


@register.simple_tag
def time(viewer: Viewer, moment: datetime) -> str:
    """Return a time in the viewer's time zone."""
    return viewer.clock.brief(moment)


@register.simple_tag
def message(viewer: Viewer, text: str) -> str:
    """Return an API message with its times in the viewer's time zone."""
    return viewer.clock.localize(text)


@register.simple_tag
def address(viewer: Viewer, name: str, **kwargs: str) -> str:
    """Return the URL of a shared page in the viewer's UI."""
    return viewer.url(name, **kwargs)


@register.filter
def badge(state: PurchaseState, viewer: Viewer | None = None) -> str:
    """Return `pages/state.html` for a row of a long list, where few badges differ."""
    is_test = state.is_test and (viewer is None or viewer.marks_tests)
    return _badge(label=state.label, tone=state.tone, mark=state.mark, is_test=is_test)


@lru_cache(maxsize=256)
def _badge(**state: object) -> str:
    return render_to_string("pages/state.html", {"state": state})


@register.filter
def percent(value: Decimal) -> str:
    return f"{value.normalize():f}%"


@register.filter
def provider(handler: str) -> str:
    """Return a handler's display name."""
    return label_of(handler)


@register.simple_tag
def release_field() -> SafeString:
    """Return the hidden field without which `orders.ui.forms.actions` refuses a form as expired."""
    return format_html('<input type="hidden" name="release" value="{}">', settings.RELEASE)
