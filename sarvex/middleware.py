"""Middleware: request ids and logging for all routes, and Django's usual stack for the UIs.

The API uses no sessions, cookies or forms, so the `Web*` classes run only for UI paths.
"""

from __future__ import annotations

import os
import random
import re
import time
from collections.abc import Callable
from typing import Any

import structlog
from django.conf import settings
from django.contrib.auth import SESSION_KEY, logout
from django.contrib.auth.middleware import AuthenticationMiddleware
from django.contrib.messages.middleware import MessageMiddleware
from django.contrib.sessions.exceptions import SessionInterrupted
from django.contrib.sessions.middleware import SessionMiddleware
from django.core.exceptions import BadRequest
from django.db import OperationalError, connection
from django.http import HttpRequest, HttpResponse, HttpResponseBase
from django.middleware.clickjacking import XFrameOptionsMiddleware
from django.middleware.common import CommonMiddleware
from django.middleware.csp import ContentSecurityPolicyMiddleware
from django.middleware.csrf import CsrfViewMiddleware
from django.middleware.security import SecurityMiddleware
from django.utils.deprecation import MiddlewareMixin
from django_otp.middleware import OTPMiddleware
from whitenoise.middleware import WhiteNoiseMiddleware

from orders.api.bodies import read_raw, set_body
from orders.api.idempotent import key_to_echo
from orders.api.problems import response_for
from orders.errors import ServiceError
from orders.pages.errors import file_too_large
from orders.pages.store.imports import MAX_MEGABYTES, MAX_UPLOAD_SIZE, UPLOAD_ROUTE
from orders.ui.purchases import shipment_forms
from sarvex.logging import log_request
from sarvex.metrics.requests import count_request

UI_PREFIXES = ("/admin/", "/orders/")
SHIPMENT_PATHS = ("/orders/ship", "/admin/purchases/ship/")
REQUEST_ID = re.compile(r"[\x21-\x7e]{1,128}")
TRACEPARENT = re.compile(
    r"(?!ff)[0-9a-f]{2}-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}"
)

GetResponse = Callable[[HttpRequest], HttpResponseBase]

_random = random.Random()  # noqa: S311
os.register_at_fork(after_in_child=_random.seed)


class RequestContext:
    """Assign each request an id, keep its trace context, and log it.

    A `Request-Id` of up to 128 visible ASCII characters is kept, and any other is replaced. A
    `traceparent` is kept if it is valid under W3C Trace Context level 1. Every response echoes a
    valid `Idempotency-Key`, even if the view ignored it. Trailing slashes are removed without a
    redirect.
    """

    def __init__(self, get_response: GetResponse) -> None:
        self.get_response = get_response

    def __call__(self, request: HttpRequest) -> HttpResponseBase:
        started_at = time.perf_counter()
        header = request.META.get("HTTP_REQUEST_ID", "")
        request_id = header if REQUEST_ID.fullmatch(header) else _new_request_id()
        traceparent = request.META.get("HTTP_TRACEPARENT", "")
        request.request_id = request_id  # type: ignore[attr-defined]
        request.traceparent = (  # type: ignore[attr-defined]
            traceparent if TRACEPARENT.fullmatch(traceparent) else ""
        )
        path = request.path_info
        if path.endswith("/") and path not in {"/", "/orders/"} and not path.startswith("/admin/"):
            request.path_info = path.rstrip("/") or "/"
        bound = structlog.contextvars.bind_contextvars(request_id=request_id)
        try:
            response = self.get_response(request)
            response.headers["Request-Id"] = request_id
            if key := key_to_echo(request):
                response.headers.setdefault("Idempotency-Key", key)
            _set_content_length(response)
            route, seconds = route_of(request), time.perf_counter() - started_at
            count_request(request, response, route=route, key=key, seconds=seconds)
            log_request(
                request_id=request_id,
                method=request.method or "",
                route=route,
                status=response.status_code,
                ms=round(seconds * 1000, 1),
            )
        finally:
            structlog.contextvars.reset_contextvars(**bound)
        return response

    def process_exception(
        self, request: HttpRequest, exception: Exception
    ) -> HttpResponseBase | None:
        """Return a problem document for an API view's exception, even with DEBUG on."""
        if request.path_info.startswith(UI_PREFIXES):
            return None
        return response_for(exception, request)


def _new_request_id() -> str:
    """Return a time-ordered id, which is cheaper to index. It need not be secret."""
    return f"req_{time.time_ns() // 1_000_000:012x}{_random.getrandbits(80):020x}"


def _set_content_length(response: HttpResponseBase) -> None:
    """Without Content-Length, the web server would use chunked encoding."""
    if isinstance(response, HttpResponse) and not response.has_header("Content-Length"):
        response.headers["Content-Length"] = str(len(response.content))


def route_of(request: HttpRequest) -> str:
    """Return the route's pattern for logging. The actual path can contain secrets."""
    match = request.resolver_match
    return (match.route if match is not None else "") or "(none)"


class _UiOnly:
    """A mixin that runs a middleware only for UI paths."""

    def __init__(self, get_response: GetResponse) -> None:
        super().__init__(get_response)  # type: ignore[call-arg]
        # An API request skips consecutive ones in one step.
        following = getattr(get_response, "__wrapped__", None)
        self.after_ui: GetResponse = (
            following.after_ui if isinstance(following, _UiOnly) else get_response
        )

    def __call__(self, request: HttpRequest) -> Any:
        if request.path_info.startswith(UI_PREFIXES):
            return super().__call__(request)  # type: ignore[misc]
        return self.after_ui(request)


class StaticFiles(WhiteNoiseMiddleware):  # type: ignore[misc]
    """Serve the static files of the admin and the API's documentation."""


class WebSecurity(_UiOnly, SecurityMiddleware):
    """HTTPS redirects and security headers."""


class WebPolicy(_UiOnly, ContentSecurityPolicyMiddleware):
    """The content security policy: only Sarvex's own files, and nothing inline."""


class WebSession(_UiOnly, SessionMiddleware):
    KEY = re.compile(r"[a-z0-9]{32}")

    def process_request(self, request: HttpRequest) -> None:
        """Ignore a malformed session cookie. It could contain NUL, which PostgreSQL rejects."""
        if not self.KEY.fullmatch(request.COOKIES.get(settings.SESSION_COOKIE_NAME, "")):
            request.COOKIES.pop(settings.SESSION_COOKIE_NAME, None)
        super().process_request(request)

    def process_response(self, request: HttpRequest, response: HttpResponse) -> HttpResponse:
        """Save the session. Report a database outage as such, and not as a sign-out."""
        try:
            return super().process_response(request, response)
        except SessionInterrupted as interrupted:
            cause: BaseException | None = interrupted
            while cause is not None and not isinstance(cause, OperationalError):
                cause = cause.__context__
            raise cause or interrupted from None


class WebCommon(_UiOnly, CommonMiddleware):
    """Host checks, slashes and content lengths."""


class WebForms(_UiOnly, MiddlewareMixin):
    """Reject a truncated form, whose missing fields would otherwise be read as empty."""

    def process_request(self, request: HttpRequest) -> HttpResponseBase | None:
        if request.method == "POST":
            if request.META.get("HTTP_TRANSFER_ENCODING"):
                raise BadRequest("a chunked form body cannot be checked for completeness")
            if _is_upload(request):
                return self._read_upload(request)
            try:
                read_raw(request)
            except ServiceError as error:
                raise BadRequest(error.detail) from error
        return None

    def _read_upload(self, request: HttpRequest) -> HttpResponseBase | None:
        """Let Django stream the file to disk. It drops a file whose end does not arrive."""
        length = request.META.get("CONTENT_LENGTH") or ""
        size = int(length) if length.isdecimal() else 0
        max_size, megabytes = MAX_UPLOAD_SIZE, MAX_MEGABYTES
        if request.path_info in SHIPMENT_PATHS:
            max_size, megabytes = shipment_forms.MAX_REQUEST_SIZE, shipment_forms.MAX_MEGABYTES
        if size > max_size:
            return file_too_large(request, megabytes=megabytes)
        connection.close()  # no database connection waits for a slow sender
        try:
            if request.content_type == "multipart/form-data":
                request.FILES  # noqa: B018 reads the body
            else:
                _read_pasted_file(request, size)
        except OSError as error:
            raise BadRequest("the upload is incomplete") from error
        return None


def _read_pasted_file(request: HttpRequest, size: int) -> None:
    """Read the body for Django, whose own limit is the same for every URL."""
    set_body(request, request.read(size))
    if len(request.body) < size:
        raise BadRequest("the form is incomplete")


def _is_upload(request: HttpRequest) -> bool:
    """Whether a signed-in user sends a file, which may exceed the limit for forms."""
    is_product_file = (
        request.path_info == f"/orders/{UPLOAD_ROUTE}"
        and request.content_type == "multipart/form-data"
    )
    is_shipment = request.path_info in SHIPMENT_PATHS  # uploaded or pasted
    return (is_product_file or is_shipment) and SESSION_KEY in request.session


class WebCsrf(_UiOnly, CsrfViewMiddleware):
    def process_view(self, request, callback, args, kwargs):  # type: ignore[no-untyped-def]
        """Check only UI paths. The API uses no cookies, so CSRF does not apply to it."""
        if request.path_info.startswith(UI_PREFIXES):
            return super().process_view(request, callback, args, kwargs)
        return None


class WebAuthentication(_UiOnly, AuthenticationMiddleware):
    def process_view(self, request, view_func, view_args, view_kwargs):  # type: ignore[no-untyped-def]
        """Leave the API's own authentication alone."""
        return


class WebSecondFactor(_UiOnly, OTPMiddleware):  # type: ignore[misc]
    """Track whether the user has passed two-factor authentication."""


class WebIdleTimeout(_UiOnly, MiddlewareMixin):
    """Sign out a user who has been idle for `SARVEX_SESSION_IDLE`.

    The last activity is saved at most once a minute, to avoid a session write on every request.
    """

    SEEN, SAVE_INTERVAL = "seen_at", 60

    def process_request(self, request: HttpRequest) -> None:
        if request.user.is_authenticated:
            now, last_seen = int(time.time()), request.session.get(self.SEEN)
            if (
                last_seen is not None
                and now - last_seen > settings.SARVEX_SESSION_IDLE.total_seconds()
            ):
                logout(request)
            elif last_seen is None or now - last_seen >= self.SAVE_INTERVAL:
                request.session[self.SEEN] = now


class WebMessages(_UiOnly, MessageMiddleware):
    """Flash messages."""


class WebFrames(_UiOnly, XFrameOptionsMiddleware):
    """Clickjacking protection."""
