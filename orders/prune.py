"""Delete records that are past their retention period."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime

from django.conf import settings
from django.contrib.sessions.models import Session
from django.db.models import Exists, OuterRef, Q

from audit.chain import seal_audit_log
from audit.prune import prune_audit_log
from idempotency.prune import BATCH_SIZE, DeletedCounts, prune_idempotency
from orders.buyers.oauth_tokens import prune_oauth
from orders.buyers.sign_in import prune_codes
from orders.core.checkouts import COMPLETE_ROUTE
from orders.erasure.abandoned_carts import prune_guest_carts
from orders.erasure.unsent_charges import prune_unsent_charges
from orders.models import (
    Finding,
    Invitation,
    Mail,
    Order,
    PasswordResetRequest,
    PlatformProfile,
    ProductImport,
    ShipmentBatch,
    SigningKey,
    StockHold,
)
from orders.platforms.profiles import MAX_STALENESS
from orders.webhooks.prune import prune_events

# Operations and free orders are never deleted, so their idempotency keys are kept too.
NEEDED = Q(operations__isnull=False) | Q(route=COMPLETE_ROUTE)
# An import that is finished, or was only previewed.
NOT_RUNNING = Q(finished_at__isnull=False) | Q(done=0)


@dataclass(frozen=True, slots=True)
class PruneCounts:
    audit_entries: int
    merchant_events: int
    idempotency: DeletedCounts
    guest_carts: int = 0
    sessions: int = 0


def prune(*, actor: str, now: datetime, legacy_guest_carts: bool = False) -> PruneCounts:
    """Delete expired records. Unfinished work is kept regardless of its age.

    `SARVEX_AUDIT_RETENTION` applies to the audit log, request log, outbox events, idempotency keys,
    emails, invitations, password reset requests, ended findings, shipment batches, product imports
    and deducted stock holds. Orders, checkouts and operations are kept, as are the operations' keys
    without their response bodies.

    Merchant events are deleted after 30 days, and buyers' sign-in codes after a day. Platform
    profiles, signing keys and the card and risk data of unsent charges are deleted once they can no
    longer be used. Expired sessions and guests' abandoned carts are deleted too, but carts from
    earlier releases only with `legacy_guest_carts`.
    """
    before = now - settings.SARVEX_AUDIT_RETENTION
    seal_audit_log()
    Finding.objects.filter(ended_at__lt=before).delete()
    Mail.objects.filter(ended_at__lt=before, created_at__lt=before).delete()
    Invitation.objects.filter(expires_at__lt=before).delete()
    PasswordResetRequest.objects.filter(created_at__lt=before).delete()
    ShipmentBatch.objects.filter(created_at__lt=before).delete()
    ProductImport.objects.filter(NOT_RUNNING, created_at__lt=before).delete()
    # A void needs its holds to put the items back.
    voidable = Order.objects.filter(
        checkout=OuterRef("checkout"), payment_status=Order.Payment.AUTHORIZED
    )
    StockHold.objects.filter(~Exists(voidable), taken_at__lt=before).delete()
    PlatformProfile.objects.filter(expires_at__lt=now - MAX_STALENESS).delete()
    SigningKey.objects.filter(published_until__lt=now).delete()
    prune_unsent_charges(now=now)
    prune_oauth(now=now)
    prune_codes(now=now)
    sessions = _prune_sessions(now=now)
    audit_entries = prune_audit_log(before=before, actor=actor, now=now)
    merchant_events = prune_events()
    reaped = prune_idempotency(before=before, needed=NEEDED)
    carts = prune_guest_carts(include_legacy=legacy_guest_carts, now=now)
    return PruneCounts(
        audit_entries=audit_entries,
        merchant_events=merchant_events,
        idempotency=reaped,
        guest_carts=carts,
        sessions=sessions,
    )


def _prune_sessions(*, now: datetime) -> int:
    """`clearsessions` uses one statement, which could time out on the first run."""
    expired, deleted = Session.objects.filter(expire_date__lt=now), 0
    while count := expired.filter(pk__in=expired.values("pk")[:BATCH_SIZE]).delete()[0]:
        deleted += count
    return deleted
