"""Build the `Viewer` that represents a staff user on shared pages."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from django.http import HttpRequest

from orders.ui.viewer import Viewer


def viewer_of(request: HttpRequest, layout_context: Mapping[str, Any] | None = None) -> Viewer:
    """Return the request's viewer. Rendering a page requires `layout_context`."""
    username = request.user.get_username()
    return Viewer(
        actor=f"staff:{username}",
        name=username,
        namespace="admin",
        merchant=None,
        permissions=frozenset(request.user.get_all_permissions()),
        base_template="admin/base.html",
        layout_context=layout_context or {},
    )
