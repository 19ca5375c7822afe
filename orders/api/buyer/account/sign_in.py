"""The two steps of a buyer's sign-in: the email address, then the code."""

from __future__ import annotations

from datetime import timedelta
from math import ceil
from typing import Any
from urllib.parse import urlencode

from django.conf import settings
from django.core.exceptions import ValidationError
from django.http import HttpRequest, HttpResponse
from django.utils import timezone
from django.utils.encoding import iri_to_uri
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop, ngettext

from orders.api.buyer.account import browsers, sessions
from orders.api.buyer.account.languages import choose_account_language, remember_language
from orders.api.buyer.account.pages import account_page, merchant_view
from orders.api.buyer.buyer_responses import redirect
from orders.base.client_address import rate_limit_ip
from orders.base.emails import canonical_email
from orders.base.locales import active_formats
from orders.buyers import sign_in
from orders.core.buyers.buyer_links import account_path
from orders.core.rate_counters import RATE_LIMITED
from orders.models import Merchant

# In the code page's query: the code was sent only if the address has an account.
ACCOUNTS_ONLY = "accounts_only"
FOREIGN_FORM = gettext_noop("This page has expired, or your browser blocks cookies. Try again.")
INCOMPLETE_CODE = gettext_noop("Enter the 8 digits from the email.")
WRONG_CODE = gettext_noop(
    "That code is not correct. Use the one that you requested in this browser."
)
NO_LIVE_CODE = gettext_noop("That code is no longer valid. Request a new one.")


@merchant_view
def email_step(request: HttpRequest, merchant: Merchant) -> HttpResponse:
    if request.method != "POST" or not settings.SENDS_MAIL:
        return _page(request, merchant, "email")
    typed = request.POST.get("email", "").strip()
    if not browsers.is_own_form(request):
        return _page(request, merchant, "email", error=_(FOREIGN_FORM), status=403)
    try:
        email = canonical_email(typed)
    except ValidationError as error:
        # The validator gives its reasons only in English.
        message = _("Enter a valid email address.") if active_formats() else error.messages[0]
        return _page(request, merchant, "email", email=typed, error=message, status=400)
    requester = sign_in.Requester(
        browser=browsers.secret_of(request),
        ip_address=rate_limit_ip(request) or "unknown",
        is_known=browsers.is_known(request, merchant.id, email),
    )
    try:
        is_open = sign_in.request_code(merchant, email, requester, now=timezone.now())
    except sign_in.TooManyCodes as error:
        return _too_many_codes(request, merchant, email, error.wait)
    query = {"next": _next_path(request, merchant)} | ({} if is_open else {ACCOUNTS_ONLY: "1"})
    return redirect(f"{account_path(merchant.id)}/sign-in/code?{urlencode(query)}")


@merchant_view
def code_step(request: HttpRequest, merchant: Merchant) -> HttpResponse:
    if request.method == "POST":
        return _enter_code(request, merchant)
    if email := _last_email(request, merchant):
        return _page(request, merchant, "code", email=email)
    return redirect(sessions.sign_in_url(merchant.id, next_path=_next_path(request, merchant)))


def _enter_code(request: HttpRequest, merchant: Merchant) -> HttpResponse:
    try:
        email = canonical_email(request.POST.get("email", ""))
    except ValidationError:
        email = ""
    if not (email and browsers.is_own_form(request)):
        return _page(request, merchant, "email", error=_(FOREIGN_FORM), status=403)
    code = "".join(str(int(char)) for char in request.POST.get("code", "") if char.isdecimal())
    if len(code) != sign_in.DIGITS:
        return _page(request, merchant, "code", email=email, error=_(INCOMPLETE_CODE), status=400)
    response, secret = redirect(_next_path(request, merchant)), browsers.secret_of(request)
    try:
        buyer = sign_in.enter_code(merchant, email, code, browser=secret, now=timezone.now())
    except sign_in.WrongCode:
        return _page(request, merchant, "code", email=email, error=_(WRONG_CODE), status=400)
    except sign_in.NoLiveCode:
        signed_in = sessions.signed_in_buyer(request, merchant.id)
        if signed_in and signed_in.email == email:  # the form was sent again
            return response
        return _page(request, merchant, "code", email=email, error=_(NO_LIVE_CODE), status=400)
    except sign_in.NoNewAccounts:
        return _page(request, merchant, "email", status=403)
    choose_account_language(request, merchant, buyer)
    remember_language(buyer)
    sessions.start_session(response, buyer)
    browsers.mark_known(response, buyer)
    return response


def _too_many_codes(
    request: HttpRequest, merchant: Merchant, email: str, wait: timedelta
) -> HttpResponse:
    RATE_LIMITED.labels("sign_in_codes").inc()
    minutes = round(wait / timedelta(minutes=1)) or 1
    count = minutes if minutes <= 60 else ceil(minutes / 60)
    if minutes <= 60:
        advice = ngettext(
            "Try again in %(count)d minute.", "Try again in %(count)d minutes.", count
        )
    else:
        advice = ngettext("Try again in %(count)d hour.", "Try again in %(count)d hours.", count)
    error = " ".join([_("Too many codes were requested."), advice % {"count": count}])
    # The last code may still work.
    step = "code" if _last_email(request, merchant) == email else "email"
    response = _page(request, merchant, step, email=email, error=error, status=429)
    response.headers["Retry-After"] = str(ceil(wait.total_seconds()))
    return response


def _last_email(request: HttpRequest, merchant: Merchant) -> str:
    secret = browsers.secret_of(request)
    return sign_in.last_requested_email(merchant.id, browser=secret, now=timezone.now())


def _next_path(request: HttpRequest, merchant: Merchant) -> str:
    path = request.GET.get("next", "")
    # Django's own check rejects URLs of more than 2,048 characters, which OAuth can exceed.
    is_own = path.startswith("/") and not path.startswith(("//", "/\\")) and path.isprintable()
    return iri_to_uri(path) if is_own else account_path(merchant.id)


def _page(
    request: HttpRequest, merchant: Merchant, step: str, *, status: int = 200, **context: Any
) -> HttpResponse:
    secret, next_path = browsers.secret_of(request), _next_path(request, merchant)
    is_accounts_only = ACCOUNTS_ONLY in request.GET
    query = {"next": next_path} | ({ACCOUNTS_ONLY: "1"} if is_accounts_only else {})
    context |= {
        "form_token": browsers.form_token(secret),
        "next_path": next_path,
        "email_url": sessions.sign_in_url(merchant.id, next_path=next_path),
        "code_url": f"{account_path(merchant.id)}/sign-in/code?{urlencode(query)}",
        "buyer": sessions.signed_in_buyer(request, merchant.id),
        "sends_mail": settings.SENDS_MAIL,
        "is_accounts_only": is_accounts_only,
        "minutes": sign_in.LIFETIME // timedelta(minutes=1),
    }
    response = account_page(f"sign_in_{step}", merchant, context, status=status)
    browsers.set_secret_cookie(response, merchant.id, secret)
    return response
