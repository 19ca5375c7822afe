"""Build the order snapshot that is synced to a store."""

from __future__ import annotations

from datetime import datetime

from django.urls import reverse

from orders.accounting.order_units import parcels_of, units_of
from orders.accounting.owed_units import owed_units
from orders.accounting.replacements import last_shipped_at
from orders.accounting.shipments import is_pickup
from orders.accounting.store_changes import StoreChanges
from orders.base.erased import ERASED
from orders.base.order_items import PENDING
from orders.core.rules.item_rules import quantities_of
from orders.mails.write import link
from orders.models import Order, ShippingCorrection
from orders.models.orders import is_captured
from orders.models.refund_requests import STORE
from orders.stores.item_updates import offline_parts, refunds_and_items
from orders.stores.quotes import Quote
from orders.stores.records import AddressCorrection, OrderSnapshot, ShippingUpdate

PARCEL_FIELDS = {"carrier", "tracking_number", "tracking_url"}


def snapshot_of(
    order: Order, *, shipping: ShippingUpdate | None = None, returns_codes: bool = False
) -> OrderSnapshot:
    """Return an order for its store. Only an order with refunds costs queries beyond `checkout`.

    The store has the agreed total, so the remainder of a partial capture counts as a refund.
    """
    checkout, captured = order.checkout, order.amount_captured
    uncaptured = max(order.amount_total - captured, 0) if captured else 0
    quote = Quote.load(checkout.pricing["quote"]) if checkout.pricing else None
    returned = quote.discounts if quote and returns_codes else ()
    refunds, items = refunds_and_items(order, tuple(discount.code for discount in returned))
    entries = (entry for entry in order.item_refunds or () if entry["status"] == PENDING)
    pending = (line for entry in entries for line in entry["lines"])
    return OrderSnapshot(
        order_id=order.id,
        currency=order.currency,
        total=order.amount_total,
        line_items=order.line_items,
        shipping_amount=checkout.shipping_amount,
        tax_amount=checkout.tax_amount,
        discount_amount=checkout.discount_amount,
        quote=quote,
        buyer=checkout.buyer | order.buyer,
        shipping_address=order.shipping_address,
        metadata=order.metadata,
        note=checkout.note,
        payment_handler=order.payment_handler,
        payment_reference=order.payment_reference,
        created_at=order.created_at,
        is_paid=is_captured(order) and not order.capture_failed,
        is_cancelled=order.status == Order.Status.CANCELLED,
        is_emptied=order.is_free and order.status == Order.Status.REFUNDED,
        refunds=refunds,
        items=items,
        kept=captured - order.amount_refunded,
        refunded=order.amount_refunded + uncaptured,
        disputed=order.amount_disputed,
        refund_pending=order.amount_refund_pending,
        refunded_offline=order.amount_refunded_offline,
        pending_by_line=quantities_of(pending, "amount"),
        offline_parts=offline_parts(order),
        known_changes=StoreChanges.of(order),
        known_lines=tuple(order.store_lines or ()),
        is_shipped=order.status == Order.Status.SHIPPED,
        is_shipped_short=is_shipped_short(order),
        shipping=shipping,
        url=link(reverse("pages:purchase", kwargs={"purchase_id": order.id})),
        is_test=order.livemode is False,
    )


def has_final_parcel(order: Order) -> bool:
    """Whether the store has reported the whole order as shipped."""
    from_store = (parcel for parcel in order.parcels or () if "source" in parcel)
    return any("stored_id" not in parcel or "is_final" in parcel for parcel in from_store)


def is_shipped_short(order: Order) -> bool:
    if not has_final_parcel(order) or order.status != Order.Status.CONFIRMED:
        return False
    owed = owed_units(order)
    return any(line.to_ship > owed.get(line.index, 0) for line in units_of(order))


def shipping_update_of(order: Order, *, has_copy: bool = True) -> ShippingUpdate | None:
    """Return the parcels and corrections that were made in Sarvex, or None if there are none.

    A new copy also needs the corrections that came from a deleted one.
    """
    rows = ShippingCorrection.objects.filter(order_id=order.id).select_related("order")
    # The order is read again with its corrections, so that it has the values of the newest one.
    corrections = list(rows.order_by("id"))
    order = corrections[-1].order if corrections else order
    parcels = order.parcels or []
    # An earlier release left shipping to the store's staff. Its parcel has no `shipped_at`, and is
    # stored only once it is corrected again.
    own_parcels = [
        parcel for parcel in parcels if parcel["shipped_at"] and parcel.get("source") != "store"
    ]
    own = [row for row in corrections if row.actor != STORE or not has_copy]
    edits = sum(bool(parcels and PARCEL_FIELDS & row.corrected.keys()) for row in own)
    address_changes = [row for row in corrections if "shipping_address" in row.corrected]
    newest = next((row for row in reversed(address_changes) if row in own), None)
    address = None
    if newest and order.shipping_address and order.shipping_address.get("line1") != ERASED:
        address = AddressCorrection(
            reference=newest.mutation_id,
            address=order.shipping_address,
            earlier=tuple(row.previous["shipping_address"] for row in address_changes),
            is_after_shipping=_was_shipped_by(order, newest.created_at),
        )
    if not (own_parcels or edits or address):
        return None
    return ShippingUpdate(
        address=address,
        parcels=tuple(parcels_of(order)) if own_parcels or edits else (),
        parcels_reference=f"{len(own_parcels)}.{edits}",
        is_complete=order.status == Order.Status.SHIPPED
        and any("replaces" not in parcel for parcel in own_parcels)
        and all(parcel in own_parcels or "stored_id" in parcel for parcel in parcels),
        is_pickup=is_pickup(order),
    )


def _was_shipped_by(order: Order, moment: datetime) -> bool:
    shipped_at = last_shipped_at(order)
    return shipped_at is not None and datetime.fromisoformat(shipped_at) <= moment
