"""The two signed URLs with which a recipient replaces an onboarding link.

The provider shows the first to anyone who opens an expired link, so it can only request an email.
The second is in that email, and authenticates the recipient.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime, timedelta

from django.conf import settings
from django.core.signing import BadSignature, Signer

from orders.mails.account_mails import can_mail_links
from orders.models import Beneficiary

RENEW_PATH, CONTINUE_PATH = "onboarding/renew", "onboarding/continue"
# Counted from the merchant's own link, which may have needed an approval. Renewals keep the end.
RENEWABLE_FOR = timedelta(days=7)


@dataclass(frozen=True, slots=True)
class Renewal:
    """The content of either URL. Times are Unix seconds."""

    beneficiary: Beneficiary
    email: str
    ends_at: int
    emailed_at: int = 0  # only in the second URL

    @property
    def renew_url(self) -> str:
        return self._url(RENEW_PATH, emailed_at=0)

    def continue_url(self, *, now: datetime) -> str:
        return self._url(CONTINUE_PATH, emailed_at=int(now.timestamp()))

    def _url(self, path: str, *, emailed_at: int) -> str:
        token = _signer(path).sign(f"{self.beneficiary.id}.{self.ends_at}.{emailed_at}")
        return f"{settings.SARVEX_URL.rstrip('/')}/{path}?token={token}"


def new_renewal(beneficiary: Beneficiary, *, now: datetime) -> Renewal | None:
    """Start the period in which the recipient can renew; None if it cannot be emailed."""
    return _renewal(beneficiary, int((now + RENEWABLE_FOR).timestamp()))


def find_renewal(path: str, token: str, *, now: datetime) -> Renewal | None:
    """Return the renewal of a token that was signed for this path, unless its period is over."""
    try:
        beneficiary_id, ends_at, emailed_at = _signer(path).unsign(token).split(".")
    except BadSignature:
        return None
    if now.timestamp() >= int(ends_at):
        return None
    with_account = Beneficiary.objects.select_related("merchant").exclude(destination="")
    beneficiary = with_account.filter(id=beneficiary_id).first()
    return _renewal(beneficiary, int(ends_at), int(emailed_at)) if beneficiary else None


def _renewal(beneficiary: Beneficiary, ends_at: int, emailed_at: int = 0) -> Renewal | None:
    # Use the address that the merchant gave: a link's holder can change the one at the provider.
    creation = beneficiary.operations.order_by("id").first() if can_mail_links() else None
    email = creation.handler_request.get("email") if creation else None
    return Renewal(beneficiary, email, ends_at, emailed_at) if email else None


def _signer(path: str) -> Signer:
    return Signer(salt=f"sarvex.{path}", sep=".")
