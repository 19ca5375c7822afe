"""The pages on which a recipient of payouts replaces an onboarding link.

Only a POST has an effect, because mail scanners and link previews send GET requests.
"""

from __future__ import annotations

from collections.abc import Callable

import structlog
from django.db import InterfaceError, OperationalError
from django.http import HttpRequest, HttpResponse
from django.urls import path
from django.utils import timezone
from django.views.decorators.http import require_http_methods

from orders.api.buyer.buyer_responses import page, redirect
from orders.api.capacity import slow_request
from orders.errors import ServiceUnavailable
from orders.handlers.base import ProviderUnreadable
from orders.models import Beneficiary
from orders.payouts import renew_onboarding
from orders.payouts.renewal_links import CONTINUE_PATH, RENEW_PATH, Renewal, find_renewal

log = structlog.get_logger(__name__)

# Browsers apply `form-action` to each redirect, and the provider chooses those.
POLICY = {"form-action": ("*",)}
Step = Callable[[HttpRequest, Renewal], HttpResponse]


@require_http_methods(["GET", "HEAD", "POST"])
def onboarding_page(request: HttpRequest, route: str, step: Step) -> HttpResponse:
    try:
        renewal = find_renewal(route, request.GET.get("token", ""), now=timezone.now())
        if renewal is None:
            return _page("invalid", status=404)
        if renewal.beneficiary.status == Beneficiary.Status.ACTIVE:
            return _page("active", renewal)
        if renewal.is_revoked():
            return _page("invalid", status=404)
        return step(request, renewal)
    except ProviderUnreadable, ServiceUnavailable, OperationalError, InterfaceError:
        log.warning("onboarding_page_unavailable", exc_info=True)
        return _page("unavailable", status=503)


def _request_email(request: HttpRequest, renewal: Renewal) -> HttpResponse:
    if request.method != "POST":
        return _page("renew", renewal)
    try:
        renew_onboarding.request_email(renewal, now=timezone.now())
    except renew_onboarding.TooManyEmails:
        return _page("limited", renewal, status=429)
    return _page("emailed", renewal)


def _continue(request: HttpRequest, renewal: Renewal) -> HttpResponse:
    try:
        renew_onboarding.check_email(renewal, now=timezone.now())
        if request.method != "POST":
            return _page("continue", renewal)
        with slow_request(renewal.beneficiary.merchant_id):
            url = renew_onboarding.renew_link(renewal, now=timezone.now()).url
    except renew_onboarding.EmailExpired:
        url = renewal.renew_url
    except renew_onboarding.AlreadyActive:
        return _page("active", renewal)
    return redirect(url)


def _page(state: str, renewal: Renewal | None = None, *, status: int = 200) -> HttpResponse:
    context = {"state": state, "beneficiary": renewal and renewal.beneficiary}
    return page("onboarding_renewal", context, status=status, policies=[POLICY])


urlpatterns = [
    path(RENEW_PATH, onboarding_page, {"route": RENEW_PATH, "step": _request_email}),
    path(CONTINUE_PATH, onboarding_page, {"route": CONTINUE_PATH, "step": _continue}),
]
