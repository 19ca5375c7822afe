"""Ship all or part of an order."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from datetime import datetime

from idempotency.claims import ClaimedKey
from idempotency.responses import ActionResponse, Claim
from idempotency.rows import Rows
from orders.accounting.owed_units import is_only_owed, owed_units
from orders.accounting.shipping_holds import HOLDS, Code, Hold, shipping_holds
from orders.anomalies.current_holds import holds_of
from orders.base.order_items import PlannedParcel
from orders.base.tracking_links import carrier_link
from orders.core.api_objects.order_documents import order_document
from orders.core.audit_entries import Origin
from orders.core.hold_overrides import override_entries
from orders.core.responses import success_response
from orders.core.rules.item_rules import quantities_of
from orders.core.rules.order_rules import (
    check_expected_disputed,
    require_allowed,
)
from orders.core.rules.restore_rules import reject_after_restore
from orders.errors import Invalid, ServiceError
from orders.fulfilment import exchanges
from orders.fulfilment.overrides import reject_if_held
from orders.fulfilment.parcel_contents import (
    CHANGED,
    left_to_ship,
    parcel_contents,
    reject_repeated_parcel,
    shipping_error,
)
from orders.fulfilment.replacement_contents import replacement_contents
from orders.fulfilment.replacement_holds import replacement_holds
from orders.fulfilment.tracking_numbers import clean_tracking_number
from orders.models import Order
from orders.payments.effects import balance
from orders.payments.modify import order_of, record_order_rejection
from orders.payments.retries import keys
from orders.payments.retries.keys import Change


def ship_order(
    *,
    claim: Claim,
    carrier: str | None,
    tracking_number: str | None,
    tracking_url: str | None = None,
    quantities: Mapping[int, int] | None = None,
    replaces: str | None = None,
    skus: Mapping[int, str] | None = None,
    restock: bool | None = None,
    parcels: Sequence[PlannedParcel] = (),
    is_unchanged: Callable[[Order], bool] | None = None,
    expected_amount_disputed: int | None = None,
    despite_refund: bool = False,
    despite_dispute: bool = False,
    despite_failed_capture: bool = False,
    despite_cancellation: bool = False,
    despite_holds: Collection[str] = (),
    despite_stock: bool = True,
    is_by_user: bool = False,
    now: datetime,
) -> ActionResponse:
    """Add a parcel to the claim's confirmed order; 200 with the order.

    `quantities` maps a line's index to its units, and None ships all that are left. The order is
    `shipped` once nothing is left. `is_unchanged` checks the locked order against what a user saw.
    `replaces` is the id of a parcel whose units are sent again. A batch's `parcels` ship together,
    in place of the single one. A shipped order still takes replacements and additional boxes.

    A replacement sends the products in `skus` instead, by line. `restock` says whether the units
    that it replaces have come back, and by default only exchanged ones have. Without
    `despite_stock`, it cannot take the catalogue's stock below zero.

    `expected_amount_disputed` is the disputed amount that the caller saw, in minor units; None
    skips the check. `despite_refund` ships the items even if they are being refunded. Either of
    these, or `despite_dispute`, also accepts a dispute.
    `despite_holds` names the shipping holds to override. Any other hold blocks.

    Raises:
        InvalidTransition: the order is not `confirmed` or has a shipping hold,
            or the units are shipped or refunded, the parcel is recorded, or `is_unchanged` fails.
        AmountDisputedChanged: the disputed amount differs from the expected amount.
        BeingRefunded: the order or the units are being refunded; not with `despite_refund`.
        ClosedAfterRestore: the order may have been refunded before the database was restored.
        Invalid: a spreadsheet has damaged the tracking number, or `quantities` names no line.
        NotFound, KeyReused
    """
    flags = {
        Code.REFUND_PENDING: despite_refund,
        Code.REFUND_FAILED: despite_refund or despite_cancellation,
        Code.DISPUTED: despite_dispute or despite_refund or expected_amount_disputed,
        Code.CAPTURE_FAILED: despite_failed_capture,
        Code.CANCELLATION_ACCEPTED: despite_cancellation,
    }
    despite = {*despite_holds, *(code for code, is_set in flags.items() if is_set)}

    def ship(key: ClaimedKey | None) -> Change:
        order = order_of(claim)
        number = clean_tracking_number(tracking_number)
        if (skus or restock) and not replaces:
            message = "Name the shipment to replace, or omit sku and restock."
            raise Invalid(message, errors={"replaces": [message]})
        reject_after_restore(order.merchant, order.payment_handler)
        if not (replaces or parcels) or order.status != Order.Status.SHIPPED or order.is_excluded:
            require_allowed(order, "ship")
        check_expected_disputed(order, expected_amount_disputed)
        resent = replacement_contents(order, replaces, quantities, number) if replaces else {}
        holds = replacement_holds(order, resent) if resent else _holds(order, quantities)
        reject_if_held(order, holds, despite=despite, is_by_user=is_by_user)
        if is_unchanged and not is_unchanged(order):
            raise shipping_error(order, CHANGED)
        origin = keys.origin(claim, key, now=now)
        products = exchanges.substitutes(order, replaces, skus or {}, now=now) if replaces else {}
        rows = override_entries(order, holds, despite=despite, origin=origin)
        for parcel in parcels:
            rows += _ship_planned(order, parcel, origin)
        if not parcels:
            units = resent or _contents(order, quantities, despite)
            if not replaces:
                reject_repeated_parcel(order, units, number)
            rows += balance.ship(
                order,
                carrier,
                number,
                quantities=units,
                tracking_url=tracking_url or carrier_link(carrier, number, order.shipping_address),
                replaces=replaces,
                substitutes=products,
                origin=origin,
            )
        if replaces:
            exchanges.move_stock(order, restock=restock, despite_stock=despite_stock)
        document = order_document(order, holds=shipping_holds(order))
        return Change(rows=rows, response=success_response(document), result_id=order.id)

    try:
        response = keys.change_once(claim, ship, now=now)
    except ServiceError as error:
        record_order_rejection(claim, error, action="ship", now=now)
        raise
    return keys.finish(claim, response, now=now)


def _contents(
    order: Order, quantities: Mapping[int, int] | None, despite: Collection[str]
) -> dict[int, int]:
    return parcel_contents(
        order,
        quantities,
        despite_refund=Code.REFUND_PENDING in despite,
        with_owed=bool(quantities) or is_only_owed(order),  # `refund_failed` was overridden
    )


def _ship_planned(order: Order, parcel: PlannedParcel, origin: Origin) -> Rows:
    carrier, number = parcel["carrier"], parcel["tracking_number"]
    units = quantities_of(parcel["line_items"])
    return balance.ship(
        order,
        carrier,
        number,
        quantities=units and parcel_contents(order, units, despite_refund=False),
        tracking_url=parcel.get("tracking_url")
        or carrier_link(carrier, number, order.shipping_address),
        origin=origin,
    )


def _holds(order: Order, quantities: Mapping[int, int] | None) -> list[Hold]:
    """Return the order's holds, and one more if the parcel names units whose refund is owed."""
    holds, left, failed = holds_of(order), left_to_ship(order), HOLDS[Code.REFUND_FAILED]
    has_owed = any((quantities or {}).get(i, 0) > left.get(i, 0) for i in owed_units(order))
    return [*holds, failed] if has_owed and failed.code not in {h.code for h in holds} else holds
