"""Apply the log entries that the database has lost.

Entries only remove access, so reordered, repeated or missing entries cannot grant any.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from datetime import datetime

from django.db import transaction
from django.db.models import QuerySet

from audit.record import record
from orders.clock import database_now
from orders.core.audit_entries import change_entry
from orders.core.revocation_log import BATCH_SIZE, Kind, muted
from orders.erasure.erase_buyer import CacheUnavailable, ErasureRejected
from orders.models import Merchant, Revocation
from orders.reconciliation.restored_mandates import ACTOR
from orders.revocations import access, buyers, spending

ACTIONS: dict[str, Callable[[Revocation, datetime], Iterator[str]]] = {
    Kind.REVOKE_API_KEY: access.revoke_api_key,
    Kind.REVOKE_PUBLIC_KEY: access.revoke_public_key,
    Kind.END_PLATFORM: access.end_platform,
    Kind.DELETE_ENDPOINT: access.delete_endpoint,
    Kind.DISABLE_ENDPOINT: access.disable_endpoint,
    Kind.REVOKE_FEED: access.revoke_feed,
    Kind.END_INVITATION: access.end_invitation,
    Kind.CLOSE_ACCOUNT: access.close_account,
    Kind.LIMIT_ROLE: access.limit_role,
    Kind.END_PASSWORD: access.end_password,
    Kind.END_EMAIL: access.end_email,
    Kind.END_SECOND_FACTOR: access.end_second_factor,
    Kind.END_RECOVERY_CODES: access.end_recovery_codes,
    Kind.SUSPEND_MANDATE: spending.suspend_mandate,
    Kind.REVOKE_MANDATE: spending.revoke_mandate,
    Kind.LOWER_LIMITS: spending.lower_limits,
    Kind.FREEZE_CARD: spending.stop_card,
    Kind.CLOSE_CARD: spending.stop_card,
    Kind.END_RENEWALS: spending.end_renewals,
    Kind.END_CONSENT: spending.end_consent,
    Kind.CONTINUE_BUDGET: spending.count_lost_budget,
    Kind.DISCONNECT_ASSISTANT: buyers.disconnect_assistant,
    Kind.UNSHARE_ORDERS: buyers.unshare_orders,
    Kind.SIGN_OUT_BUYER: buyers.sign_out,
    Kind.REMOVE_ADDRESS: buyers.remove_address,
    Kind.ERASE_BUYER: buyers.erase,
}


def queue_lost(entries: Iterable[Revocation]) -> None:
    """Store the entries that the database lacks as pending, unless it lacks their merchant too."""
    merchants = {"", *Merchant.objects.values_list("id", flat=True)}
    rows = [entry for entry in entries if entry.merchant_id in merchants]
    for row in rows:
        row.is_pending = True
    Revocation.objects.bulk_create(rows, ignore_conflicts=True, batch_size=BATCH_SIZE)


def pending() -> QuerySet[Revocation]:
    rows = Revocation.objects.filter(is_pending=True).exclude(kind=Kind.LOCK_DOWN)
    return rows.order_by("created_at")


def apply_pending() -> tuple[list[str], list[str]]:
    """Return a line for each change, and one for each entry that must wait."""
    changes, waiting = [], []
    # END_CONSENT revokes a budget still in use. Its later pauses and limits must reach it first,
    # so that the next budget inherits them.
    for entry in sorted(pending(), key=lambda row: row.kind == Kind.END_CONSENT):
        scope = entry.merchant_id or "users"
        if entry.kind not in ACTIONS:
            waiting.append(f"{scope}: {entry} needs a newer version of Sarvex")
            continue
        try:
            with muted():
                changes += [f"{scope}: {line}" for line in _apply(entry)]
        except (ErasureRejected, CacheUnavailable) as error:
            reason = str(error) or "Redis does not respond."
            waiting.append(f"{scope}: {entry} waits, and a worker will finish it: {reason}")
    return changes, waiting


def _apply(entry: Revocation) -> list[str]:
    now, action = database_now(), ACTIONS[entry.kind]
    # An erasure has its own transactions, and is safe to repeat.
    erased = list(action(entry, now)) if entry.kind == Kind.ERASE_BUYER else None
    with transaction.atomic(durable=True):
        if not pending().filter(id=entry.id).update(is_pending=False, emails=[]):
            return []
        lines = list(action(entry, now)) if erased is None else erased
        if lines:
            facts = {"kind": entry.kind, "revoked_at": entry.created_at.isoformat()} | entry.details
            facts.pop("hint", None)
            name, merchant_id = "repeat_revocation", entry.merchant_id
            record([change_entry(name, actor=ACTOR, now=now, facts=facts, merchant_id=merchant_id)])
    return lines
