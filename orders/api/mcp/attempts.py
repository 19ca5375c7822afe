"""Decide whether a call to complete a checkout is a new attempt to pay, or a retry.

A model's key says little: it may invent one for each retry, or keep one for every card. So only the
first attempt is made under the key, which binds it to that checkout. Later calls are compared with
the earlier attempts by their arguments, as requests without a key are.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from datetime import datetime

from django.conf import settings
from django.db import connection

from idempotency.models import IdempotencyRecord
from idempotency.responses import Answer, Claim
from orders.api.mcp.advice import AdvisedError
from orders.core.rules.checkout_rules import CheckoutInProgress
from orders.payments.retries import keys

State = IdempotencyRecord.State

# Every payment runs this, and the ORM would take longer to compile it than PostgreSQL to run it.
ATTEMPTS = """
SELECT subject, key, sent_key, fingerprint, state FROM idempotency_idempotencyrecord
WHERE merchant = %(merchant)s AND route = %(route)s AND actor = %(actor)s AND (
    subject = %(subject)s OR (
        sent_key = %(sent_key)s AND sent_key <> '' AND platform LIKE 'MCP%%'
        AND (expires_at IS NULL OR expires_at > now())
    )
)
UNION ALL  -- a retry under a new key gets an earlier attempt's result, and has no record
SELECT subject, key, sent_key, '', '' FROM idempotency_arrival
WHERE sent_key = %(sent_key)s AND sent_key <> '' AND platform LIKE 'MCP%%'
    AND merchant = %(merchant)s AND route = %(route)s AND actor = %(actor)s
    AND subject <> %(subject)s AND arrived_at > now() - %(window)s AND outcome IN (
        'replayed', 'waited', 'in_progress', 'indeterminate',
        'refused:checkout_in_progress', 'refused:checkout_already_completed'
    )
"""


def complete_once(claim: Claim, complete: Callable[[Claim], Answer], *, now: datetime) -> Answer:
    """Call `complete` with the claim under the right key, or without one for the core to choose.

    Raises:
        AdvisedError: the key was used for another checkout.
        The errors of `complete`.
    """
    if not claim.key:
        return complete(claim)
    if cached := keys.cached_answer(claim, now=now):
        return cached
    key = _key_for(claim)
    if key:
        try:
            return complete(replace(claim, key=key))
        except CheckoutInProgress:
            pass  # perhaps by the same call under another key
        except keys.KeyReused:
            _refuse_other_checkout(claim)
    return complete(replace(claim, key=""))


def _key_for(claim: Claim) -> str:
    """Return the key of a first attempt or of an exact retry, whose result is final; else "".

    Raises:
        AdvisedError: a later attempt or a retry for another checkout was sent with this key.
    """
    names = ("merchant", "route", "actor", "subject", "sent_key")
    values = {name: getattr(claim, name) for name in names}
    with connection.cursor() as cursor:
        cursor.execute(ATTEMPTS, values | {"window": settings.SARVEX_REPLAY_WINDOW})
        attempts: list[tuple[str, str, str, str, str]] = cursor.fetchall()
    for _, key, sent_key, fingerprint, state in attempts:
        if (sent_key, fingerprint, state) == (claim.sent_key, claim.fingerprint, State.ANSWERED):
            return key
    if others := {checkout_id for checkout_id, *_ in attempts} - {claim.subject}:
        raise _used_for(f"checkout {min(others)}")
    return "" if attempts else claim.key


def _refuse_other_checkout(claim: Claim) -> None:
    records = IdempotencyRecord.objects.filter(merchant=claim.merchant, key=claim.key)
    checkout_id = records.order_by("-generation").values_list("subject", flat=True).first()
    if checkout_id != claim.subject:
        raise _used_for(f"checkout {checkout_id}" if checkout_id else "another purchase")


def _used_for(purchase: str) -> AdvisedError:
    """A model that starts again with a new checkout but its old key means the same purchase."""
    return AdvisedError(
        keys.KeyReused.code,
        f"This idempotency_key was used for {purchase}. Nothing was charged by this call.",
        "If you are retrying that purchase, call get_request_status with the key. Only if the"
        " buyer wants a separate purchase, call complete_checkout with a new idempotency_key.",
    )
