"""The kinds of charges that led to no order, and which states they are shown in."""

from __future__ import annotations

from typing import Any

from django.db.models import (
    BooleanField,
    Func,
    Q,
    QuerySet,
)

from orders.base.inline import Inline
from orders.core.purchase_status.flags import StatusFlag
from orders.models import Operation
from orders.models.compiled import rows_of
from orders.purchases.purchase_conditions import FOUND_NO_CHARGE
from orders.search.merchant_scope import Merchants, owned_by

# Payment attempts without an order. Each kind matches a partial index. Failed charges never have an
# order, and checking for one would distort PostgreSQL's estimate.
DECLINED = Q(status=Inline(Operation.Status.FAILED))
UNKNOWN = Q(status=Inline(Operation.Status.INDETERMINATE), order=None)
IN_PROGRESS = Q(
    status__in=[Inline(Operation.Status.ACCEPTED), Inline(Operation.Status.SUBMITTING)], order=None
)
WITHOUT_ORDER = Q(status=Inline(Operation.Status.SUCCEEDED), order=None)
CONTRADICTED = DECLINED & ~Q(contradicted_by=Inline(""))
NOT_SENT = DECLINED & Q(error_code=Inline("not_sent"))
NOT_CHARGED = DECLINED & FOUND_NO_CHARGE


class _IsNewest(Func):
    """Whether a checkout has no charge after the given one, other than cancelled ones."""

    template = (
        "NOT EXISTS (SELECT FROM orders_operation later WHERE later.checkout_id = %(expressions)s"
        " AND later.type = 'charge' AND later.status <> 'cancelled')"
    )
    arg_joiner = " AND later.id > "
    output_field = BooleanField()


IS_NEWEST = Q(_IsNewest("checkout", "id"))
KINDS = (DECLINED, UNKNOWN, IN_PROGRESS, WITHOUT_ORDER)
# PostgreSQL overestimates these rare kinds and would scan all charges, so their ids are read from
# their indexes first.
RARE_KINDS = (UNKNOWN, IN_PROGRESS, WITHOUT_ORDER, CONTRADICTED)
# The kinds of charge that can put a checkout in each state.
KINDS_OF: dict[StatusFlag, tuple[Q, ...]] = {
    StatusFlag.CHARGED_WITHOUT_ORDER: (CONTRADICTED, WITHOUT_ORDER),
    StatusFlag.BEING_CHECKED: (UNKNOWN,),
    StatusFlag.RESTORING: KINDS,
    StatusFlag.WAITING_FOR_BUYER: (UNKNOWN,),
    StatusFlag.WAITING_FOR_PROVIDER: (UNKNOWN,),
    StatusFlag.UNDER_WAY: (IN_PROGRESS,),
    StatusFlag.RELEASED_UNCONFIRMED: (DECLINED,),
    StatusFlag.LAPSED: (DECLINED, WITHOUT_ORDER),
    StatusFlag.NOT_CHARGED: (NOT_CHARGED,),
    StatusFlag.REFUSED: (DECLINED,),
    StatusFlag.NOT_SENT: (NOT_SENT,),
}


def rare_charges(merchants: Merchants, *, limit: int) -> dict[Q, list[str]]:
    """Return the ids of up to `limit` charges of each rare kind."""
    ids: dict[Q, list[str]] = {kind: [] for kind in RARE_KINDS}
    for number, charge_id in rows_of(_rare_charges, merchants, limit):
        ids[RARE_KINDS[number]].append(charge_id)
    return ids


def _rare_charges(merchants: Merchants, limit: int) -> QuerySet[Operation, Any]:
    """Return charges as the number of their kind and their id."""
    charges = Operation.objects.filter(owned_by(merchants), type=Inline("charge")).order_by()
    first, *others = (
        charges.filter(kind).values_list(Inline(number), "pk")[:limit]
        for number, kind in enumerate(RARE_KINDS)
    )
    return first.union(*others, all=True)
