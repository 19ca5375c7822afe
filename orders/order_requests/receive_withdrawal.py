"""Record a buyer's withdrawal from the contract (Directive 2011/83/EU, Article 11a).

A withdrawal is a statement whose time matters, so no other request, dispute or deadline blocks it.
It moves no money.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from django.db import transaction
from django.utils.translation import gettext_noop

from idempotency.rows import track_changes, write
from orders.accounting.order_units import parcels_of, units_of
from orders.core import locks
from orders.core.audit_entries import Origin
from orders.core.buyers.eu_purchases import withdrawable_units
from orders.core.rules.item_rules import quantities_of
from orders.core.rules.request_rules import is_open
from orders.core.rules.withdrawal_rules import unrefunded_units, withdrawn_units
from orders.mails.withdrawal_mails import acknowledge
from orders.models import Mail, Order, OrderRequest
from orders.models.order_requests import new_order_request_id
from orders.order_requests.records import OrderRequestError, recorded

MAX_OPEN = 10
NOTHING_LEFT = gettext_noop("These items are already cancelled or refunded.")
TOO_MANY = gettext_noop(
    "This order has too many open withdrawals. Choose all of its items, or contact the shop."
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Statement:
    """`quantities` maps a line's index to units. `position` counts the withdrawals on the form."""

    name: str
    email: str
    quantities: Mapping[int, int]
    position: int

    @property
    def entered(self) -> list[list[int]]:
        return sorted(map(list, self.quantities.items()))


def withdrawals_of(order: Order) -> list[OrderRequest]:
    """Return the order's withdrawals, oldest first."""
    return list(order.requests.filter(withdrawal__isnull=False).order_by("id"))


@transaction.atomic(durable=True)
def receive_withdrawal(*, order_id: str, statement: Statement, origin: Origin) -> OrderRequest:
    """Store the statement, and queue its acknowledgement in the active language.

    A repeat keeps the first statement, and only emails an address that has no copy yet.
    Raises `OrderRequestError`.
    """
    order = locks.order(order_id)
    earlier = withdrawals_of(order)
    repeats = [
        request
        for position, request in enumerate(earlier)
        if request.statement["entered"] == statement.entered
        and (position >= statement.position or _is_untouched(request))
    ]
    request = (
        track_changes(repeats[0]) if repeats else _new_request(order, statement, earlier, origin)
    )
    rows = acknowledge(request, statement.email, origin=origin)
    mail_ids = [*request.statement["mails"], *(row.id for row in rows if isinstance(row, Mail))]
    request.withdrawal = request.statement | {"mails": mail_ids}
    if not repeats:
        write([*recorded(request, origin=origin), *rows])
    elif rows:
        write([request, *rows])
    return request


def _is_untouched(request: OrderRequest) -> bool:
    """After a refund of some of its units, the same numbers can mean other units."""
    has_all = withdrawn_units(request) == quantities_of(request.line_items)
    return is_open(request) and (has_all or request.statement["is_whole_order"])


def _new_request(
    order: Order, statement: Statement, earlier: Sequence[OrderRequest], origin: Origin
) -> OrderRequest:
    """Units that were refunded since the form was opened are left out."""
    available, unrefunded = withdrawable_units(order), unrefunded_units(order)
    units = {i: min(count, available[i]) for i, count in statement.entered if i in available}
    if not units:
        raise OrderRequestError(NOTHING_LEFT, order)
    is_whole, lines = units == available, units_of(order)
    if sum(map(is_open, earlier)) >= MAX_OPEN + is_whole:
        raise OrderRequestError(TOO_MANY, order)
    # Clients take a cancellation to be for every unshipped unit, and for no other.
    cancels = is_whole and not parcels_of(order)
    return OrderRequest(
        id=new_order_request_id(),
        merchant_id=order.merchant_id,
        order=order,
        type=OrderRequest.Type.CANCEL if cancels else OrderRequest.Type.RETURN,
        line_items=[
            {
                "index": index,
                "quantity": count,
                "kept": max(unrefunded.get(index, 0) - count, 0),
                "returned_before": lines[index].shipped - lines[index].returnable,
            }
            for index, count in units.items()
        ],
        withdrawal={
            "buyer": {"name": statement.name, "email": statement.email},
            "entered": statement.entered,
            "is_whole_order": is_whole,
            "holds_order": any(lines[index].unshipped for index in units),
            "mails": [],
        },
        requested_by=origin.actor,
        created_at=origin.now,
    )
