"""A buyer chooses the default address, or removes an address. Both are safe to repeat."""

from __future__ import annotations

from datetime import datetime

from django.db import transaction
from django.utils.translation import gettext as _

from audit.record import record
from orders.core.audit_entries import change_entry
from orders.core.buyers.address_books import changing_book
from orders.core.revocation_log import Kind, hints, log_revocation
from orders.errors import NotFound
from orders.models import Buyer


@transaction.atomic
def choose_address(buyer: Buyer, address_id: str, *, now: datetime) -> None:
    """Raises `NotFound`, with a message for the buyer."""
    with changing_book(buyer.id) as book:
        if address_id not in book.entries:
            raise NotFound(_("That address is no longer in your account."))
        if address_id != book.default_id:
            _audit("choose_address", buyer, now=now)
        book.choose(address_id, at=now)


@transaction.atomic
def remove_address(buyer: Buyer, address_id: str, *, now: datetime) -> None:
    with changing_book(buyer.id) as book:
        if address_id in book.entries:
            book.remove(address_id, at=now)
            _audit("remove_address", buyer, now=now)
            digits = hints(address_id, salt=buyer.id)[0]
            log_revocation(Kind.REMOVE_ADDRESS, buyer.merchant_id, buyer=buyer.id, hint=digits)


def _audit(action: str, buyer: Buyer, *, now: datetime) -> None:
    """Audit entries cannot be erased, so they do not identify the address."""
    record(
        [change_entry(action, actor=buyer.actor, now=now, facts={}, merchant_id=buyer.merchant_id)]
    )
