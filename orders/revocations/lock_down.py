"""After a restore, revoke access that is easy to regain, and list other access for review.

This runs even if there is a revocation log, because the log may be incomplete.
"""

from __future__ import annotations

from collections.abc import Iterator

from django.contrib.auth.models import User
from django.contrib.sessions.models import Session
from django.db import transaction
from django.db.models import Value
from django.db.models.functions import MD5, Concat

from orders.buyers.oauth_tokens import count_signed_in_assistants, sign_out_assistants
from orders.clock import database_now
from orders.core.restore_pause import closed_merchants
from orders.core.revocation_log import Kind, muted
from orders.merchants.invitations import revoke_pending
from orders.models import ApiKey, Buyer, ClientPublicKey, Invitation, Revocation, SignInCode
from orders.models.buyer_accounts import new_session_key
from orders.reconciliation.restored_mandates import ACTOR, suspend_mandates
from orders.revocations.log_files import Logs
from orders.revocations.replay import apply_pending, queue_lost

NO_LOG = (
    "No revocation log was found, or it has no entries. If another host or your log collector has"
    " one, run `after_restore --log FILE`."
)
REDO = """\
Redo these changes of the lost period, unless they are reported above:
  revoked keys and removed users: revoke_api_key, revoke_public_key, revoke_person
  erased buyers: erase_buyer
  changed roles, passwords and second factors; removed webhook endpoints and platforms
  merchants' pauses, revocations and lower limits of mandates and budgets
Always redo these, which no log has:
  new provider and store credentials, webhook secrets and signing keys
  stricter settings, such as required signatures, mandates and approvals, and refund limits"""


def secure(logs: Logs, *, keep_mandates: bool, keep_sessions: bool) -> list[str]:
    """Apply the logs and, once for each restore, the defaults. Return lines for the operator."""
    restores = Revocation.objects.filter(kind=Kind.LOCK_DOWN, is_pending=True)
    restore_ids, lines = list(restores.values_list("id", flat=True)), list(logs.notes)
    if restore_ids:
        with muted():
            lines.append(_keep_sessions() if keep_sessions else _end_sessions())
        if not keep_mandates:
            for merchant in closed_merchants():
                suspend_mandates(merchant, actor=ACTOR)
    queue_lost(logs.entries.values())
    lines += apply_pending()[0]
    if restore_ids:
        lines += [*([] if logs.entries else [NO_LOG]), *_active_access(), REDO]
        restores.filter(id__in=restore_ids).delete()
    return lines


def _keep_sessions() -> str:
    return (
        f"{count_signed_in_assistants()} assistants are signed in, and some of their tokens may"
        " have been revoked: see --sign-out-assistants"
    )


def _end_sessions() -> str:
    count, now = count_signed_in_assistants(), database_now()
    sign_out_assistants(actor=ACTOR, now=now)
    Session.objects.all().delete()
    SignInCode.objects.filter(used_at=None).update(used_at=now)
    Buyer.objects.update(session_key=MD5(Concat("id", Value(new_session_key()))))
    with transaction.atomic():
        revoke_pending(Invitation.objects.filter(expires_at__gt=now), actor=ACTOR, now=now)
    return (
        f"{count} assistants are signed out until buyers connect them again. Users and buyers are"
        " signed out, and pending invitations are revoked."
    )


def _active_access() -> Iterator[str]:
    yield "These keys and users are active:"
    for key in ApiKey.objects.filter(revoked_at=None).order_by("merchant_id", "id"):
        yield f"  {key.merchant_id}: API key {key.prefix} ({key.name})"
    for public in ClientPublicKey.objects.filter(revoked_at=None).order_by("merchant_id", "id"):
        yield f"  {public.merchant_id}: public key {public.key_id} ({public.role}:{public.name})"
    columns = ("membership__merchant", "username", "membership__role")
    users = User.objects.filter(is_active=True).order_by(*columns)
    for merchant_id, username, role in users.values_list(*columns):
        yield f"  {merchant_id or 'back office'}: user {username} ({role or 'staff'})"
