"""Short-lived payment URLs, which keep the permanent link out of the providers' logs."""

from __future__ import annotations

import secrets
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from hashlib import sha256

from django.core import signing
from django.http import HttpRequest, HttpResponse

from orders.api.buyer.buyer_responses import redirect
from orders.core.buyers.buyer_links import SEPARATOR, BuyerLink, read_link

LIFETIME = timedelta(hours=1)
LINK_COOKIE = "sarvex_buyer_link"


@dataclass(frozen=True, slots=True)
class Ticket:
    """A link's permission to pay during one visit."""

    link: BuyerLink
    issued_at: datetime
    secret: str

    @property
    def id(self) -> str:
        return sha256(self.secret.encode()).hexdigest()[:32]

    @property
    def path(self) -> str:
        return f"/buyer/pay/{self.link.checkout_id}/visit{SEPARATOR}{self.secret}"


def new_ticket(link: BuyerLink, *, now: datetime) -> Ticket:
    value = f"{link.actor_tag}:{int(now.timestamp())}:{secrets.token_hex(4)}"
    # Log masking removes only letters and digits.
    return Ticket(link, now, _signer(link.checkout_id).sign(value).encode().hex())


def read_ticket(checkout_id: str, secret: str, *, now: datetime) -> Ticket | None:
    """Return None if the ticket is forged or has expired."""
    try:
        tag, seconds, _ = _signer(checkout_id).unsign(bytes.fromhex(secret).decode()).split(":")
    except ValueError, signing.BadSignature:
        return None
    issued_at = datetime.fromtimestamp(int(seconds), UTC)
    is_current = now < issued_at + LIFETIME
    return Ticket(BuyerLink(checkout_id, tag), issued_at, secret) if is_current else None


def begin_visit(request: HttpRequest, link: BuyerLink, *, now: datetime) -> HttpResponse:
    """Redirect to a new payment URL. A cookie lets this browser renew it."""
    query = f"?{request.GET.urlencode()}" if request.GET else ""
    response = redirect(new_ticket(link, now=now).path + query)
    response.set_cookie(
        LINK_COOKIE,
        link.segment,
        path=f"/buyer/pay/{link.checkout_id}/",
        secure=request.is_secure(),
        httponly=True,
        samesite="Lax",
    )
    return response


def remembered_link(request: HttpRequest, checkout_id: str) -> BuyerLink | None:
    link = read_link(request.COOKIES.get(LINK_COOKIE, ""))
    return link if link and link.checkout_id == checkout_id else None


def _signer(checkout_id: str) -> signing.Signer:
    return signing.Signer(salt=f"sarvex.buyer-ticket:{checkout_id}")
