"""Count wrong passwords, and keep nothing but the count."""

from __future__ import annotations

from typing import Any

from axes.handlers.database import AxesDatabaseHandler
from django.http import HttpRequest, QueryDict


class CountingHandler(AxesDatabaseHandler):  # type: ignore[misc]
    """The guard's own bookkeeping, without what was typed and what it was typed with.

    A row is kept for each name and address that failed, and none for each browser: its user agent
    is part of the row's identity, so whoever changed it with every try could fill the table. What
    has run out is deleted by the next failure.
    """

    def user_login_failed(
        self,
        sender: Any,
        credentials: dict[str, Any],
        request: HttpRequest | None = None,
        **kwargs: Any,
    ) -> None:
        """Count the failure, on a request that has nothing else to tell."""
        if request is not None:
            request.axes_user_agent = request.axes_http_accept = ""  # type: ignore[attr-defined]
            query, form = request.GET, request.POST
            request.GET = request.POST = QueryDict()
            try:
                super().user_login_failed(sender, credentials, request, **kwargs)
            finally:
                request.GET, request.POST = query, form


def is_locked_out(request: HttpRequest) -> bool:
    """Whether the request was refused, or is the last that was not, for too many failures."""
    return bool(getattr(request, "axes_locked_out", False))
