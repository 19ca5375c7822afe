"""The two signed URLs with which a recipient replaces an onboarding link.

The provider shows the first to anyone who opens an expired link, so it can only request an email.
The second is in that email, and authenticates the recipient.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime, timedelta

from django.conf import settings
from django.core.signing import BadSignature, Signer

from idempotency.rows import Rows
from orders.core.revocation_log import Kind, log_revocation
from orders.mails.account_mails import can_mail_links
from orders.models import Beneficiary
from orders.payouts.renewal_audit import ACTOR, audit_entry, renewal_entries

RENEW_PATH, CONTINUE_PATH = "onboarding/renew", "onboarding/continue"
# Starts at the merchant's own link, which may have needed an approval. Renewals do not extend it.
RENEWABLE_FOR = timedelta(days=7)
REVOKED = "revoke_onboarding_renewals"


@dataclass(frozen=True, slots=True)
class Renewal:
    """The content of either URL. Times are Unix seconds."""

    beneficiary: Beneficiary
    email: str
    ends_at: int
    generation: int  # the id of the last revocation before it was issued
    emailed_at: int = 0  # only in the second URL

    @property
    def renew_url(self) -> str:
        return self._url(RENEW_PATH, emailed_at=0)

    def is_revoked(self) -> bool:
        return _last_revocation(self.beneficiary) > self.generation

    def continue_url(self, *, now: datetime) -> str:
        return self._url(CONTINUE_PATH, emailed_at=int(now.timestamp()))

    def _url(self, path: str, *, emailed_at: int) -> str:
        content = f"{self.beneficiary.id}.{self.ends_at}.{self.generation}.{emailed_at}"
        token = _signer(path).sign(content)
        return f"{settings.SARVEX_URL.rstrip('/')}/{path}?token={token}"


def new_renewal(beneficiary: Beneficiary, *, now: datetime) -> Renewal | None:
    """Start the period in which the recipient can renew; None if active or without email."""
    generation = _last_revocation(beneficiary)
    beneficiary.refresh_from_db(fields=["status"])  # second, so that no activation is missed
    if beneficiary.status != Beneficiary.Status.ONBOARDING:
        return None
    return _renewal(beneficiary, int((now + RENEWABLE_FOR).timestamp()), generation)


def revoke_renewals(beneficiary: Beneficiary, *, now: datetime) -> Rows:
    """Return the audit entry that revokes a locked beneficiary's URLs, if it can have any."""
    if not renewal_email(beneficiary):
        return []
    log_revocation(Kind.END_RENEWALS, beneficiary.merchant_id, beneficiary=beneficiary.id)
    return [audit_entry(REVOKED, beneficiary, f"{REVOKED}:{beneficiary.id}", ACTOR, now=now)]


def find_renewal(path: str, token: str, *, now: datetime) -> Renewal | None:
    """Return the renewal of a token that was signed for this path, unless its period is over."""
    try:
        beneficiary_id, ends_at, *numbers = _signer(path).unsign(token).split(".")
    except BadSignature:
        return None
    if now.timestamp() >= int(ends_at):
        return None
    with_account = Beneficiary.objects.select_related("merchant").exclude(destination="")
    beneficiary = with_account.filter(id=beneficiary_id).first()
    return _renewal(beneficiary, int(ends_at), *map(int, numbers)) if beneficiary else None


def renewal_email(beneficiary: Beneficiary) -> str:
    """Return the address that the merchant gave. A link's holder can change the provider's."""
    creation = beneficiary.operations.order_by("id").first()
    return str(creation.handler_request.get("email") or "") if creation else ""


def _renewal(
    beneficiary: Beneficiary, ends_at: int, generation: int, emailed_at: int = 0
) -> Renewal | None:
    email = renewal_email(beneficiary) if can_mail_links() else ""
    return Renewal(beneficiary, email, ends_at, generation, emailed_at) if email else None


def _last_revocation(beneficiary: Beneficiary) -> int:
    entries = renewal_entries(beneficiary, f"{REVOKED}:{beneficiary.id}", ACTOR)
    return max(entries.values_list("id", flat=True), default=0)


def _signer(path: str) -> Signer:
    return Signer(salt=f"sarvex.{path}", sep=".")
