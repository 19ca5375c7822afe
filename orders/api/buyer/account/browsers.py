"""Identify a buyer's browser: its details for the evidence, and its sign-in cookies."""

from __future__ import annotations

import re
import secrets
from datetime import timedelta

from django.conf import settings
from django.http import HttpRequest, HttpResponse
from django.utils.crypto import constant_time_compare, salted_hmac

from orders.api.buyer.account.pages import is_from_other_origin
from orders.api.buyer.account.sessions import FORM_TOKEN
from orders.api.public_url import optional_public_url
from orders.base.client_address import get_client_ip
from orders.base.text import single_line
from orders.core.buyers.buyer_links import account_path
from orders.handlers.payment_forms import Browser
from orders.models import Buyer

SECRET_COOKIE, KNOWN_COOKIE = "sarvex_sign_in", "sarvex_known_browser"
SECRET = re.compile(r"[0-9a-f]{32}")
LIFETIME = timedelta(days=365)
MAX_USER_AGENT_LENGTH = 500


def browser_of(request: HttpRequest) -> Browser:
    return Browser(
        origin=optional_public_url(request),
        ip_address=get_client_ip(request) or "",
        user_agent=single_line(request.headers.get("User-Agent"))[:MAX_USER_AGENT_LENGTH],
    )


def secret_of(request: HttpRequest) -> str:
    """Return the secret that binds codes and forms to this browser, or a new one."""
    secret = request.COOKIES.get(SECRET_COOKIE, "")
    return secret if SECRET.fullmatch(secret) else secrets.token_hex(16)


def set_secret_cookie(response: HttpResponse, merchant_id: str, secret: str) -> None:
    _set_cookie(response, merchant_id, SECRET_COOKIE, secret)


def form_token(secret: str) -> str:
    return salted_hmac("sarvex.sign-in-form", secret, algorithm="sha256").hexdigest()


def is_own_form(request: HttpRequest) -> bool:
    """Without this check, another site could sign the browser in to an attacker's account."""
    token, expected = request.POST.get(FORM_TOKEN, ""), form_token(secret_of(request))
    return constant_time_compare(token, expected) and not is_from_other_origin(request)


def mark_known(response: HttpResponse, buyer: Buyer) -> None:
    """Give the browser its own limit on codes for this buyer. The cookie grants nothing else."""
    _set_cookie(response, buyer.merchant_id, KNOWN_COOKIE, _mark(buyer.merchant_id, buyer.email))


def is_known(request: HttpRequest, merchant_id: str, email: str) -> bool:
    return constant_time_compare(request.COOKIES.get(KNOWN_COOKIE, ""), _mark(merchant_id, email))


def _mark(merchant_id: str, email: str) -> str:
    value = f"{merchant_id} {email}"
    return salted_hmac("sarvex.known-browser", value, algorithm="sha256").hexdigest()


def _set_cookie(response: HttpResponse, merchant_id: str, name: str, value: str) -> None:
    response.set_cookie(
        name,
        value,
        max_age=LIFETIME,
        path=f"{account_path(merchant_id)}/sign-in",
        secure=settings.SESSION_COOKIE_SECURE,
        httponly=True,
        samesite="Lax",
    )
