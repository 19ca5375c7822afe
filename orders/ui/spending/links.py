"""URLs of the spending pages."""

from __future__ import annotations

from django.urls import reverse
from django.utils.html import format_html

from orders.ui.viewer import Viewer

# By id prefix: the page's name and its parameter.
PAGES = {
    "mnd": ("mandate", "mandate_id"),
    "crd": ("card", "card_id"),
    "ben": ("beneficiary", "beneficiary_id"),
    "pyt": ("payout", "payout_id"),
    "ci": ("approval", "intent_id"),
    "cs": ("purchase", "purchase_id"),
}


def url_of(viewer: Viewer, object_id: str) -> str:
    """Return the page of a stored object, or "" if the viewer's UI has none for its type."""
    prefix = object_id.partition("_")[0]
    if prefix == "op" and viewer.is_staff:
        return reverse("admin:orders_operation_change", args=[object_id])
    if prefix not in PAGES:
        return ""
    name, parameter = PAGES[prefix]
    return viewer.url(name, **{parameter: object_id})


def link_with_id(viewer: Viewer, object_id: str, name: str) -> str:
    url = url_of(viewer, object_id)
    return format_html('<a href="{}">{}</a> <code>{}</code>', url, name, object_id)
