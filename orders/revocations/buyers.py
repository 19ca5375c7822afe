"""Reapply buyers' changes and erasures. Each function yields a message per change."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime

from django.db import transaction

from orders.buyers.connections import disconnect
from orders.buyers.shared_orders import set_sharing
from orders.core.buyers.address_books import changing_book
from orders.core.revocation_log import hints
from orders.erasure.accounts import erase_accounts, lock_accounts
from orders.erasure.erase_buyer import erase_buyer
from orders.erasure.log_entries import selection_of
from orders.models import Buyer, Connection, Revocation
from orders.models.buyer_accounts import new_session_key
from orders.reconciliation.restored_mandates import ACTOR


def disconnect_assistant(entry: Revocation, now: datetime) -> Iterator[str]:
    for connection in Connection.objects.filter(id=entry.details["connection"], revoked_at=None):
        disconnect(connection.id, actor=ACTOR, now=now)
        yield f"disconnected the assistant {connection.id}"


def unshare_orders(entry: Revocation, now: datetime) -> Iterator[str]:
    sharing = Connection.objects.filter(shares_orders=True, revoked_at=None)
    for connection in sharing.filter(id=entry.details["connection"]):
        set_sharing(connection.id, is_shared=False, actor=ACTOR, now=now)
        yield f"stopped sharing orders with the assistant {connection.id}"


def sign_out(entry: Revocation, now: datetime) -> Iterator[str]:
    if Buyer.objects.filter(id=entry.details["buyer"]).update(session_key=new_session_key()):
        yield f"signed out the buyer {entry.details['buyer']}"


def remove_address(entry: Revocation, now: datetime) -> Iterator[str]:
    for buyer in Buyer.objects.filter(id=entry.details["buyer"]):
        with changing_book(buyer.id) as book:
            for address_id in list(book.entries):
                if entry.details["hint"] in hints(address_id, salt=buyer.id):
                    book.remove(address_id, at=entry.created_at)
                    yield f"removed an address of the buyer {buyer.id}"


def erase(entry: Revocation, now: datetime) -> Iterator[str]:
    """Close the account at once. The purchases must wait until their payments are resolved.

    Unfinished orders are no obstacle: they were finished or overridden in the lost period.

    Raises:
        ErasureRejected, CacheUnavailable
    """
    with transaction.atomic(durable=True):
        selection = selection_of(entry)
        unfinished = Revocation.objects.filter(id=entry.id, is_pending=True)
        unfinished.update(emails=selection.account_emails)
        accounts = lock_accounts(selection, set())
        list(erase_accounts(entry.merchant_id, accounts, accounts.emails, actor=ACTOR, now=now))
    if erase_buyer(selection, force=True, actor=ACTOR, now=now).counts:
        yield f"erased a buyer with {len(selection.checkout_ids)} purchases"
