"""Decide whether a call to complete a checkout is a new attempt to pay, or a retry.

A model's key is unreliable: it may invent one for each retry, or reuse one for every card. Only the
first attempt is made under the key, which binds it to that checkout. Later calls are compared with
the earlier attempts by their arguments, as requests without a key are.
"""

from __future__ import annotations

from dataclasses import replace

from django.conf import settings

from idempotency.models import IdempotencyRecord
from idempotency.responses import ActionResponse, Claim
from idempotency.statements import fetch_row
from orders.api.mcp.advice import BY_CODE, AdvisedError
from orders.api.protocols.pay import PaymentRequest
from orders.core import access
from orders.core.rules.checkout_rules import CheckoutInProgress
from orders.models import CheckoutSession
from orders.models.compiled import column_list, next_object
from orders.payments.retries import keys

State = IdempotencyRecord.State

# Every payment runs this, and the ORM would take longer to compile it than PostgreSQL to run it.
ATTEMPTS = """
SELECT array_agg(ARRAY[subject, key, sent_key, fingerprint, state]::text[]) FROM (
    SELECT subject, key, sent_key, fingerprint, state FROM idempotency_idempotencyrecord
    WHERE merchant = $1 AND route = $2 AND actor = $3 AND (
        subject = $4 OR (
            sent_key = $5 AND sent_key <> '' AND platform LIKE 'MCP%'
            AND (expires_at IS NULL OR expires_at > now())
        )
    )
    UNION ALL  -- a retry under a new key gets an earlier attempt's result, and has no record
    SELECT subject, key, sent_key, '', '' FROM idempotency_arrival
    WHERE sent_key = $5 AND sent_key <> '' AND platform LIKE 'MCP%'
        AND merchant = $1 AND route = $2 AND actor = $3
        AND subject <> $4 AND arrived_at > now() - $6::interval AND outcome IN (
            'replayed', 'waited', 'in_progress', 'indeterminate',
            'refused:checkout_in_progress', 'refused:checkout_already_completed'
        )
) AS attempts
"""
_DEFERRED = ("search", "client_data")
_CHECKOUT_AND_ATTEMPTS = f"""
SELECT {column_list(CheckoutSession, "c", defer=_DEFERRED)}, ({ATTEMPTS})
FROM orders_checkoutsession AS c WHERE c.merchant_id = $1 AND c.id = $4
"""  # noqa: S608 (only constants are inserted)

Attempts = list[list[str]]


def read_checkout_and_attempts(claim: Claim) -> tuple[CheckoutSession, Attempts]:
    """Return the claim's checkout, and `attempts` for `retry_or_start`. Raises `NotFound`."""
    window = f"{settings.SARVEX_REPLAY_WINDOW.total_seconds()} seconds"
    parameters = [claim.merchant, claim.route, claim.actor, claim.subject, claim.sent_key, window]
    row = fetch_row(_CHECKOUT_AND_ATTEMPTS, parameters)
    checkout = next_object(CheckoutSession, iter(row), defer=_DEFERRED) if row else None
    return access.visible_checkout(checkout, actor=claim.actor), row[-1] or []


def retry_or_start(request: PaymentRequest, claim: Claim, attempts: Attempts) -> ActionResponse:
    """Pay under an earlier attempt's key, the caller's, or none for the core to choose one.

    Raises:
        AdvisedError: the key was used for another checkout.
        The errors of `place_order`.
    """
    if not claim.key:
        return request.pay(claim)
    if cached := keys.get_cached_response(claim, now=request.now):
        return cached
    if key := _key_for(claim, attempts):
        try:
            return request.pay(replace(claim, key=key))
        except CheckoutInProgress:
            pass  # perhaps by the same call under another key
        except keys.KeyReused:
            _reject_other_checkout(claim)
    return request.pay(replace(claim, key=""))


def _key_for(claim: Claim, attempts: Attempts) -> str:
    """Return the key of a first attempt or of an exact retry, whose result is final; else "".

    Raises:
        AdvisedError: a later attempt or a retry for another checkout was sent with this key.
    """
    for _, key, sent_key, fingerprint, state in attempts:
        if (sent_key, fingerprint, state) == (claim.sent_key, claim.fingerprint, State.ANSWERED):
            return key
    if any(checkout_id != claim.subject for checkout_id, *_ in attempts):
        raise _used_elsewhere()
    return "" if attempts else claim.key


def _reject_other_checkout(claim: Claim) -> None:
    records = IdempotencyRecord.objects.filter(merchant=claim.merchant, key=claim.key)
    checkout_id = records.order_by("-generation").values_list("subject", flat=True).first()
    if checkout_id != claim.subject:
        raise _used_elsewhere()


def _used_elsewhere() -> AdvisedError:
    """A model that starts again with a new checkout but its old key means the same purchase.

    The other checkout is not named, because it can be another buyer's.
    """
    return AdvisedError(
        keys.KeyReused.code,
        "This idempotency_key was used for another purchase. Nothing was charged by this call.",
        BY_CODE[keys.KeyReused.code],
    )
