"""HTML error pages. API clients get problem documents instead."""

from __future__ import annotations

import sys

from django.contrib.auth.models import Group, Permission
from django.db import InterfaceError, OperationalError
from django.http import HttpRequest, HttpResponse

from orders.errors import ERROR_TYPES
from orders.pages.rendering import error_page
from orders.pages.roles import SHIPPERS

LOOKUP_PATH = "/orders/what-happened"
ID_HINT = "If you pasted an ID, check that it is complete"
PAGE_NOT_FOUND = (
    f"There is no page or order at this URL. {ID_HINT}, or search for the buyer's name."
)
ADMIN_NOT_FOUND = (
    f"There is no page at this URL. {ID_HINT}, or search for the first eight"
    " characters of the order ID."
)
PATHS = ("/orders/", "/admin/")
ORDERS = {"Go to your orders": "/orders/"}


def is_web_request(request: HttpRequest) -> bool:
    """Whether the URL belongs to an HTML page."""
    return request.path_info.startswith(PATHS) or request.path_info in {"/orders", "/admin"}


def bad_request(request: HttpRequest) -> HttpResponse:
    return _error_page(
        request,
        400,
        "Invalid request",
        "The URL or form contains invalid data. Nothing was changed.",
    )


def file_too_large(request: HttpRequest, *, megabytes: int) -> HttpResponse:
    return _error_page(
        request,
        413,
        "This file is too large",
        f"Split it into files of at most {megabytes} MB. Nothing was imported.",
        links={"Choose another file": request.path},
    )


def forbidden(request: HttpRequest, exception: Exception) -> HttpResponse:
    """Return the 403 page. If the exception names a permission, say which roles have it."""
    return _error_page(
        request,
        403,
        "Permission denied",
        f"{_permission_hint(request, permission=str(exception))} Nothing was done.",
    )


def _permission_hint(request: HttpRequest, *, permission: str) -> str:
    app, _, codename = permission.partition(".")
    if codename and not _is_back_office(request):
        return (
            f"Only {'shippers and managers' if permission in SHIPPERS else 'managers'} can do this."
        )
    permissions = Permission.objects.filter(content_type__app_label=app, codename=codename)
    if groups := Group.objects.filter(permissions__in=permissions).order_by("name"):
        return f"This is for staff of the group {' or '.join(group.name for group in groups)}."
    return "Your account does not have this permission."


def csrf_failed(request: HttpRequest, reason: str = "") -> HttpResponse:
    """Return the 403 page for a failed CSRF check. Django calls this view."""
    return _error_page(
        request,
        403,
        "This form has expired",
        (
            "You signed out or signed in again, perhaps in another window, after you opened"
            " this form."
        ),
        "Nothing was done. Go back, reload the page and try again.",
    )


def not_found(request: HttpRequest) -> HttpResponse:
    """Return the 404 page, which is the same for missing objects and other merchants' objects."""
    return _error_page(
        request,
        404,
        "Page not found",
        ADMIN_NOT_FOUND if _is_back_office(request) else PAGE_NOT_FOUND,
        links=_navigation_links(request, ORDERS | {"What happened to my request?": LOOKUP_PATH}),
    )


def server_error(request: HttpRequest) -> HttpResponse:
    """Return the 500 page, or 503 if the database is unavailable."""
    error = sys.exc_info()[1]
    if isinstance(error, OperationalError | InterfaceError):
        page = _error_page(
            request,
            503,
            "Service unavailable",
            "The database is unavailable. Try again in a minute.",
            (
                "If you had just submitted a form, it was saved completely or not at all."
                " You can safely submit the same form again."
            ),
        )
        page.headers["Retry-After"] = str(ERROR_TYPES["service_unavailable"].retry_after)
        return page
    return _error_page(
        request,
        500,
        "Something went wrong on our side",
        (
            "We could not show this page. If you had just submitted a form, check the order"
            " first. You can safely submit the same form again."
        ),
    )


def _error_page(
    request: HttpRequest,
    status: int,
    title: str,
    *sentences: str,
    links: dict[str, str] | None = None,
) -> HttpResponse:
    request_id, links = getattr(request, "request_id", ""), links or _navigation_links(request)
    return error_page(status, title, list(sentences), request_id=request_id, links=links)


def _is_back_office(request: HttpRequest) -> bool:
    return request.path_info.startswith("/admin")


def _navigation_links(
    request: HttpRequest, merchant_links: dict[str, str] = ORDERS
) -> dict[str, str]:
    """Return links to the back office or the merchant's orders, depending on the request."""
    if _is_back_office(request):
        return {"Go to the back office": "/admin/"}
    return merchant_links
