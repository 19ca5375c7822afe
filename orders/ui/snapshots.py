"""Read each page from one database snapshot, so that its parts never contradict each other."""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from typing import Any

from django.http import HttpRequest, HttpResponseBase
from django.template.response import SimpleTemplateResponse

from audit.snapshot import consistent_snapshot

View = Callable[..., HttpResponseBase]


def from_one_snapshot(view: View) -> View:
    """Run a GET or HEAD in one read-only snapshot, unless the view is marked `writes_on_get`."""
    if getattr(view, "writes_on_get", False):
        return view

    @wraps(view)
    def reading(request: HttpRequest, *args: Any, **kwargs: Any) -> HttpResponseBase:
        if request.method not in ("GET", "HEAD"):
            return view(request, *args, **kwargs)
        with consistent_snapshot():
            response = view(request, *args, **kwargs)
            # A template can run queries too.
            return response.render() if isinstance(response, SimpleTemplateResponse) else response

    return reading


def writes_on_get[AnyView: View](view: AnyView) -> AnyView:
    """Exempt a view that must write, or call another service, before it responds to a GET."""
    view.writes_on_get = True  # type: ignore[attr-defined]
    return view
