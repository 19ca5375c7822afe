"""A buyer's session at one merchant: a signed cookie that no other page accepts."""

from __future__ import annotations

from datetime import timedelta
from urllib.parse import urlencode

from django.conf import settings
from django.core import signing
from django.http import HttpRequest, HttpResponse
from django.utils.crypto import constant_time_compare, salted_hmac

from orders.core.buyers.buyer_links import account_path
from orders.core.revocation_log import Kind, log_revocation
from orders.models import Buyer
from orders.models.buyer_accounts import new_session_key

LIFETIME = timedelta(days=30)
SALT = "sarvex.buyer-session"
FORM_TOKEN = "form_token"  # noqa: S105


def cookie_name(merchant_id: str) -> str:
    return f"sarvex_buyer_{merchant_id}"


def cookie_value(buyer: Buyer) -> str:
    return signing.dumps([buyer.id, buyer.session_key], salt=SALT)


def start_session(response: HttpResponse, buyer: Buyer) -> None:
    response.set_cookie(
        cookie_name(buyer.merchant_id),
        cookie_value(buyer),
        max_age=LIFETIME,
        secure=settings.SESSION_COOKIE_SECURE,
        httponly=True,
        samesite="Lax",  # the buyer arrives by a link from the assistant
    )


def end_sessions(response: HttpResponse, buyer: Buyer) -> None:
    """Sign the buyer out of every browser, which also invalidates a copied cookie."""
    Buyer.objects.filter(id=buyer.id).update(session_key=new_session_key())
    log_revocation(Kind.SIGN_OUT_BUYER, buyer.merchant_id, buyer=buyer.id)
    response.delete_cookie(cookie_name(buyer.merchant_id), samesite="Lax")


def signed_in_buyer(request: HttpRequest, merchant_id: str) -> Buyer | None:
    try:
        cookie = request.COOKIES.get(cookie_name(merchant_id), "")
        buyer_id, session_key = signing.loads(cookie, salt=SALT, max_age=LIFETIME)
    except signing.BadSignature:
        return None
    buyers = Buyer.objects.filter(merchant=merchant_id).exclude(email="")
    return buyers.filter(id=buyer_id, session_key=session_key).first()


def form_token(buyer: Buyer) -> str:
    """Return the value that proves a form came from a page shown to this buyer."""
    return salted_hmac(SALT, f"{buyer.id}:{buyer.session_key}", algorithm="sha256").hexdigest()


def is_form_token(buyer: Buyer, value: str) -> bool:
    return constant_time_compare(value, form_token(buyer))


def sign_in_url(merchant_id: str, *, next_path: str) -> str:
    return f"{account_path(merchant_id)}/sign-in?{urlencode({'next': next_path})}"
