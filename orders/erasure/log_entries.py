"""Log an erasure by its ids, and find its buyer again in a restored database."""

from __future__ import annotations

import secrets
import unicodedata

from orders.base.emails import spellings
from orders.core.revocation_log import Kind, hints, log_revocation
from orders.erasure.selection import Selection
from orders.models import Buyer, CheckoutSession, Operation, Order, Revocation, ShippingCorrection

# Ids of each kind in one entry. Log collectors cut or split long lines.
BATCH_SIZE = 20


def log_erasure(
    selection: Selection, *, buyers: list[str], own: list[str], shared: list[str]
) -> None:
    """`own` and `shared` are checkouts, as in `Erasure`."""
    salt = secrets.token_hex(4)
    for start in range(0, max(len(buyers), len(own), len(shared)), BATCH_SIZE):
        batch = slice(start, start + BATCH_SIZE)
        log_revocation(
            Kind.ERASE_BUYER,
            selection.merchant_id,
            buyers=buyers[batch],
            own=own[batch],
            shared=shared[batch],
            salt=salt,
            hint=_hints(selection.email, salt)[0] if selection.email else "",
        )


def selection_of(entry: Revocation) -> Selection:
    """Select the entry's rows that the database has, and nothing that is newer than the entry."""
    checkouts = CheckoutSession.objects.filter(id__in=entry.details["own"])
    buyers = Buyer.objects.filter(id__in=entry.details["buyers"]).exclude(email="")
    account_emails = (*entry.emails, *buyers.values_list("email", flat=True))
    return Selection(
        merchant_id=entry.merchant_id,
        email=_email_of(entry, account_emails),
        account_emails=account_emails,
        checkout_ids=tuple(checkouts.values_list("id", flat=True)),
        buyer_ids=tuple(entry.details["buyers"]),
        until=entry.created_at,
    )


def _email_of(entry: Revocation, account_emails: tuple[str, ...]) -> str:
    """Return the address that was erased. The purchases can name other people too."""
    details = entry.details
    ids = [*details["own"], *details["shared"]]
    attempts = Operation.objects.filter(checkout__in=ids)
    corrections = ShippingCorrection.objects.filter(order__checkout__in=ids)
    emails = [
        *account_emails,
        *Order.objects.filter(checkout__in=ids).values_list("buyer__email", flat=True),
        *CheckoutSession.objects.filter(id__in=ids).values_list("buyer__email", flat=True),
        *attempts.values_list("handler_request__buyer__email", flat=True),
        *corrections.values_list("previous__buyer__email", flat=True),
    ]
    for email in filter(None, emails):
        if details["hint"] in _hints(str(email), details["salt"]):
            return str(email)
    return ""


def _hints(email: str, salt: str) -> list[str]:
    return hints(min(spellings(unicodedata.normalize("NFC", email).lower())), salt=salt)
