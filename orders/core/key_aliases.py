"""Map a caller's idempotency key or alias to the stored keys.

The alias `checkout:<id>` refers to the attempts to complete a checkout without a key. Version 0.1.0
stored such attempts under the alias itself. Later versions give each attempt its own key,
`sarvex:checkout:<id>:<n>`.
"""

from __future__ import annotations

from dataclasses import replace

from idempotency.models import IdempotencyRecord
from idempotency.responses import Claim
from orders.base.id_formats import CHECKOUT_ID
from orders.core.sent_keys import uses_of
from orders.models import OrphanCharge
from orders.models.orders import key_digest

# An attempt that was rejected, or lost in a restore, has a number but no record.
MAX_UNRECORDED_ATTEMPTS = 20


def aliased_checkout(key: str) -> str | None:
    """Return the checkout id if the key has the form of the alias."""
    prefix, _, checkout_id = key.partition(":")
    return checkout_id if prefix == "checkout" and CHECKOUT_ID.fullmatch(checkout_id) else None


def expand_key(key: str, *, merchants: list[str]) -> list[str]:
    """Return `expand_alias`, and the stored keys of the requests that were sent with this key.

    A request that a restore has lost is stored under the key that recovered its order.
    """
    stored = {use.key for use in uses_of(key, merchants=merchants)} - {""}
    keys = [*expand_alias(key, merchants=merchants), *sorted(stored)]
    digests = [key_digest(merchant=m, key=name, generation=0) for m in merchants for name in keys]
    lost = OrphanCharge.recovered().filter(merchant__in=merchants, request_digits__in=digests)
    return [*keys, *lost.values_list("operation__idempotency_key", flat=True)]


def expand_alias(key: str, *, merchants: list[str]) -> list[str]:
    """Return the key itself and, for an alias, the keys that its attempts can have.

    Exact keys, unlike a prefix match, can use the existing indexes.
    """
    checkout_id = aliased_checkout(key)
    if checkout_id is None:
        return [key]
    prefix = f"sarvex:{key}:"
    recorded = IdempotencyRecord.objects.filter(
        merchant__in=merchants, subject=checkout_id, key__startswith=prefix
    ).values_list("key", flat=True)
    last = max((int(name.removeprefix(prefix)) for name in recorded), default=0)
    return [key, *(f"{prefix}{n}" for n in range(1, last + MAX_UNRECORDED_ATTEMPTS + 1))]


def resolve_alias(claim: Claim) -> Claim:
    """Return the claim under the key of the latest identical attempt, if there is one.

    A keyless request gets the alias in its `Idempotency-Key` response header, so a retry can
    send it back. A paid attempt whose record was lost in a restore comes first.
    """
    keys = expand_alias(claim.key, merchants=[claim.merchant])
    by_digits = {key_digest(merchant=claim.merchant, key=key, generation=0): key for key in keys}
    orphans = OrphanCharge.without_request().filter(
        merchant_id=claim.merchant, request_digits__in=by_digits, released_at=None
    )
    if orphan := orphans.order_by("made_at").last():
        return replace(claim, key=by_digits[orphan.request_digits])
    attempts = IdempotencyRecord.objects.filter(
        merchant=claim.merchant, key__in=keys, fingerprint=claim.fingerprint
    )
    latest = attempts.order_by("id").values_list("key", flat=True).last()
    return replace(claim, key=latest or claim.key)
