"""Count failed sign-ins without storing request data."""

from __future__ import annotations

from typing import Any

from axes.handlers.database import AxesDatabaseHandler
from django.http import HttpRequest, QueryDict


class CountingHandler(AxesDatabaseHandler):
    """The django-axes database handler, without form data or user agents.

    It keeps one row per username and IP address. The user agent is part of a row's key, so an
    attacker could otherwise fill the table by varying it. The next failure deletes expired rows.
    """

    def user_login_failed(
        self,
        sender: Any,
        credentials: dict[str, Any],
        request: HttpRequest | None = None,
        **kwargs: Any,
    ) -> None:
        """Record the failure with the request's parameters and browser headers blanked."""
        if request is not None:
            request.axes_user_agent = request.axes_http_accept = ""  # type: ignore[attr-defined]
            query, form = request.GET, request.POST
            request.GET = request.POST = QueryDict()
            try:
                super().user_login_failed(sender, credentials, request, **kwargs)
            finally:
                request.GET, request.POST = query, form


def is_locked_out(request: HttpRequest) -> bool:
    """Whether this request was blocked by the lockout or triggered it."""
    return bool(getattr(request, "axes_locked_out", False))
