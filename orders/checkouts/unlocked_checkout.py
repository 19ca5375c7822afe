"""Read, without locks, a checkout whose payment depends on nothing but a few versioned rows."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from itertools import islice

from idempotency.claims import ClaimedKey, State, read_key
from idempotency.guarded import Absence, Guard, NeedsLocks
from idempotency.responses import Claim
from idempotency.statements import fetch_row
from orders.models import (
    CheckoutSession,
    Mandate,
    Merchant,
    Order,
    OrphanCharge,
    ProviderCredential,
)
from orders.models.compiled import column_list, next_object
from orders.models.orders import key_digest

# Columns that neither accept, submit nor settle uses.
CHECKOUT_DEFERRED = ("search", "client_data")
MERCHANT_DEFERRED = ("created_at", "compared_until", "support_refund_limits")
CREDENTIAL_DEFERRED = ("updated_at",)

# If no other checkout or order has the merchant's order id, none has paid for it, and a unique
# index decides between two that try at once. OFFSET keeps those subqueries index lookups.
_TEMPLATE = f"""
SELECT
    EXISTS (SELECT FROM idempotency_idempotencyrecord WHERE merchant = $1 AND key = $2),
    c.status = 'open' AND c.amount_total > 0
    AND NOT EXISTS (
        SELECT FROM orders_orphancharge WHERE merchant_id = $1
        AND (
            operation_id IS NULL AND released_at IS NULL OR request_digits = $5
            OR shop_order_digits <> '' AND c.metadata ? 'merchant_order_id'
        )
    )
    AND (
        c.metadata ->> 'merchant_order_id' IS NULL
        OR m.order_payments = 'one'
        AND NOT EXISTS (
            SELECT FROM orders_checkoutsession AS other
            WHERE other.merchant_id = $1 AND other.id <> c.id
            AND other.metadata ->> 'merchant_order_id' = c.metadata ->> 'merchant_order_id' OFFSET 0
        )
        AND NOT EXISTS (
            SELECT FROM orders_order WHERE merchant_id = $1
            AND merchant_order_id = c.metadata ->> 'merchant_order_id' OFFSET 0
        )
    ),
    statement_timestamp(), c.xmin::text, m.xmin::text, p.xmin::text,
    {column_list(CheckoutSession, "c", defer=CHECKOUT_DEFERRED)},
    {column_list(Merchant, "m", defer=MERCHANT_DEFERRED)},
    {column_list(ProviderCredential, "p", defer=CREDENTIAL_DEFERRED)}{{}}
FROM orders_checkoutsession AS c, orders_merchant AS m, orders_providercredential AS p{{}}
WHERE c.id = $3 AND c.merchant_id = $1 AND m.id = $1 AND p.merchant_id = $1 AND p.handler = $4{{}}
"""  # noqa: S608 (only model columns are inserted)
_READ = _TEMPLATE.format("", "", "")
_READ_WITH_MANDATE = _TEMPLATE.format(
    f", d.xmin::text, {column_list(Mandate, 'd')}",
    ", orders_mandate AS d",
    " AND d.id = $6 AND d.merchant_id = $1",
)


@dataclass(frozen=True, slots=True)
class UnlockedCheckout:
    """An open checkout with its merchant, as of the database's time `read_at`."""

    checkout: CheckoutSession
    credential: ProviderCredential
    read_at: datetime
    mandate: Mandate | None

    def guard(self, planned_order_id: str) -> Guard:
        held = {
            "merchant_id": self.checkout.merchant_id,
            "operation_id": None,
            "released_at": None,
        }
        return Guard(
            first=self.mandate,
            locked=[self.checkout],
            read=[self.checkout.merchant, self.credential],
            absent=[Absence(Order, {"id": planned_order_id}), Absence(OrphanCharge, held)],
        )


def read_unlocked_checkout(
    claim: Claim, *, handler: str, mandate_id: str
) -> UnlockedCheckout | ClaimedKey:
    """Return the claim's checkout if its key is unused, or a retry's existing key.

    Raises:
        NeedsLocks: the checkout is not open, is free, declined or priced by a remote store, or may
            be paid.
    """
    digest = key_digest(merchant=claim.merchant, key=claim.key, generation=0)
    ids = [claim.merchant, claim.key, claim.subject, handler, digest]
    row = fetch_row(_READ_WITH_MANDATE, [*ids, mandate_id]) if mandate_id else fetch_row(_READ, ids)
    if not row:
        raise NeedsLocks("rejected")
    values = iter(row)
    is_key_used, is_plain, read_at, *versions = islice(values, 6)
    if is_key_used:
        key = read_key(merchant=claim.merchant, key=claim.key, fingerprint=claim.fingerprint)
        if key and key.fingerprint == claim.fingerprint and key.state != State.RELEASED:
            return key
        raise NeedsLocks("retry")
    checkout = next_object(CheckoutSession, values, defer=CHECKOUT_DEFERRED, version=versions[0])
    checkout.merchant = next_object(Merchant, values, defer=MERCHANT_DEFERRED, version=versions[1])
    if checkout.pricing is not None and checkout.merchant.store_id is not None:
        raise NeedsLocks("remote_store")
    if checkout.declines:
        raise NeedsLocks("declined")
    if not is_plain:
        raise NeedsLocks("checkout")
    credential = next_object(
        ProviderCredential, values, defer=CREDENTIAL_DEFERRED, version=versions[2]
    )
    credential.pin_to(checkout.merchant)
    mandate = next_object(Mandate, values, version=next(values)) if mandate_id else None
    return UnlockedCheckout(checkout, credential, read_at, mandate)
