"""Purchase status flags, as loaded values for display and as conditions for filters.

Both use the same conditions, so a filter always agrees with the displayed status. A page of
purchases costs one query, plus a few for unusual states.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from functools import cache, reduce
from itertools import compress, takewhile
from operator import or_
from typing import Any, NamedTuple
from zoneinfo import ZoneInfo

from django.db.models import (
    BooleanField,
    Case,
    ExpressionWrapper,
    F,
    Q,
    Sum,
    When,
    prefetch_related_objects,
)

from orders.accounting.order_units import has_shipped
from orders.accounting.refunds_owed import amounts_owed
from orders.accounting.shipping_holds import Code
from orders.accounting.split_refunds import OFFLINE
from orders.accounting.store_changes import is_cancelled_in_store, store_notice
from orders.anomalies.current_holds import current_holds
from orders.anomalies.likely_duplicates import unresolved_duplicates
from orders.base.inline import sql_of
from orders.core.error_charges import error_charges_among
from orders.core.messages.dashboards import dashboard_name
from orders.core.messages.operation_messages import (
    failure_cause,
    is_released_unconfirmed,
    private_error,
    public_error,
)
from orders.core.messages.refund_failures import latest_failures
from orders.core.messages.wording import provider_name
from orders.core.mode_filters import IS_TEST, MERCHANT_IS_LIVE
from orders.core.pending import amounts_unfunded
from orders.core.purchase_status.flags import PurchaseFacts, Release, StatusFlag
from orders.core.purchase_status.progress import progress_of
from orders.core.purchase_status.states import UTC, PurchaseState, state_of
from orders.core.purchase_status.warnings import duplicate_warning
from orders.handlers.base import AMOUNT_MISMATCH
from orders.models import (
    CheckoutSession,
    ExternalMovement,
    Operation,
    Order,
    OrphanCharge,
    RefundRequest,
)
from orders.models.compiled import column_list, fetch, next_object
from orders.purchases.purchase_conditions import (
    CHECKOUT_FLAGS,
    IS_TEST_CHECKOUT,
    ORDER_FLAGS,
    SHIPPING_FLAGS,
)

Operations = Mapping[str, list[Operation]]

# The flags whose messages need related rows.
OPEN = {
    StatusFlag.BEING_CHECKED,
    StatusFlag.WAITING_FOR_BUYER,
    StatusFlag.WAITING_FOR_PROVIDER,
    StatusFlag.UNDER_WAY,
}
FAILED = {StatusFlag.NOT_CHARGED, StatusFlag.REFUSED, StatusFlag.NOT_SENT}
CHARGED = OPEN | FAILED | {StatusFlag.CHARGED_WITHOUT_ORDER, StatusFlag.LAPSED}
WITH_OPERATIONS = {*OPEN, StatusFlag.REFUND_FAILED, StatusFlag.CANCELLED}
WITH_DISPUTE = {StatusFlag.DISPUTED, StatusFlag.DISPUTE_LOST, StatusFlag.INQUIRY}


class _Mode(NamedTuple):
    is_test: bool
    is_excluded: bool


def has_state(flag: StatusFlag, *, for_shipping: bool = False) -> Q:
    """Return the condition that an order is shown in a state."""
    return _first_true(flag, SHIPPING_FLAGS if for_shipping else ORDER_FLAGS)


def checkout_has_state(flag: StatusFlag) -> Q:
    """Return the condition that a checkout without an order is shown in a state."""
    return _first_true(flag, CHECKOUT_FLAGS)


def _first_true(flag: StatusFlag, flags: Mapping[StatusFlag, Q]) -> Q:
    """Return the condition that a flag is set and no more severe flag is."""
    if flag not in flags:
        return Q(pk__in=[])
    more_severe = [flags[other] for other in takewhile(flag.__ne__, StatusFlag) if other in flags]
    if not more_severe:
        return flags[flag]
    # PostgreSQL estimates that each condition matches half of the rows. Combined into one value
    # they count as one condition, so the planner correctly expects a scan of the newest rows to end
    # early.
    is_most_severe = Case(
        When(reduce(or_, more_severe), then=False), default=True, output_field=BooleanField()
    )
    return flags[flag] & Q(is_most_severe)


def states_of_orders(orders: Iterable[Order], *, zone: ZoneInfo = UTC) -> dict[str, PurchaseState]:
    """Return the state of each order by its id."""
    return {
        order_id: state_of(facts, zone=zone) for order_id, facts in facts_with_holds(orders).items()
    }


def full_state_of(order: Order, *, zone: ZoneInfo = UTC) -> PurchaseState:
    """Return one order's state, with likely duplicates in its headline even once it has shipped."""
    facts = facts_with_holds([order])[order.id]
    if facts.is_unshipped:
        details = {hold.code: hold.detail for hold in facts.holds}
        facts = replace(facts, duplicate=details.get(Code.LIKELY_DUPLICATE, ""))
    elif duplicates := unresolved_duplicates([order]).get(order.id):
        facts = replace(facts, duplicate=duplicate_warning(duplicates))
    return state_of(facts, zone=zone)


def states_of_checkouts(
    checkouts: Iterable[CheckoutSession], *, zone: ZoneInfo = UTC
) -> dict[str, PurchaseState]:
    """Return the state of each checkout that has no order, by its id."""
    facts = facts_of_checkouts(checkouts)
    return {checkout_id: state_of(each, zone=zone) for checkout_id, each in facts.items()}


def facts_with_holds(orders: Iterable[Order]) -> dict[str, PurchaseFacts]:
    """Return each order's facts for its merchant, with the shipping holds."""
    rows = list(orders)
    holds = current_holds(rows)
    return {
        order_id: replace(facts, holds=tuple(holds[order_id])) if holds[order_id] else facts
        for order_id, facts in facts_of_orders(rows).items()
    }


def facts_of_orders(orders: Iterable[Order]) -> dict[str, PurchaseFacts]:
    """Return the facts of each order by its id, as the database has them now."""
    rows = list(orders)
    prefetch_related_objects(rows, "checkout")
    flags, modes = _flags_of(Order, [row.id for row in rows])
    unsettled = [row.id for row in rows if flags[row.id] & WITH_OPERATIONS]
    operations = _operations(unsettled, by="order_id")
    authorised = _capture_deadlines(
        [row.id for row in rows if StatusFlag.AUTHORISED in flags[row.id]]
    )
    charged_twice = [row.checkout_id for row in rows if StatusFlag.CHARGED_TWICE in flags[row.id]]
    late_charges, lost = _operations(charged_twice, by="checkout_id"), _lost_charges(charged_twice)
    disputes = _disputes([row.id for row in rows if flags[row.id] & WITH_DISPUTE])
    requests = _requests([row.id for row in rows if StatusFlag.REFUND_TO_APPROVE in flags[row.id]])
    owed = amounts_owed([row.id for row in rows if StatusFlag.REFUND_FAILED in flags[row.id]])
    failures = latest_failures({order_id: operations[order_id] for order_id in owed})
    external_pending = pending_elsewhere(rows)
    unfunded = amounts_unfunded(
        [row.id for row in rows if row.amount_refund_pending or row.amount_refunded_externally]
    )
    repeated = _refunded_after_offline([row.id for row in rows if row.amount_refunded_offline])
    facts = {}
    for row in rows:
        charges = [each for each in late_charges[row.checkout_id] if each.contradicted_by]
        dispute = disputes.get(row.id)
        facts[row.id] = PurchaseFacts(
            flags=flags[row.id],
            currency=row.currency,
            amount_total=row.amount_total,
            amount_captured=row.amount_captured,
            is_test=modes[row.id].is_test,
            is_excluded=modes[row.id].is_excluded,
            amount_refunded=row.amount_refunded - external_pending.get(row.id, 0),
            amount_refund_pending=row.amount_refund_pending + external_pending.get(row.id, 0),
            amount_disputed=row.amount_disputed,
            amount_refund_failed=owed.get(row.id, 0),
            amount_to_approve=requests.get(row.id, 0),
            store_notice=store_notice(row),
            is_cancelled_in_store=is_cancelled_in_store(row),
            is_unshipped=row.status in Order.UNSHIPPED and not has_shipped(row),
            progress=progress_of(row),
            is_in_stock=row.stock_available,
            disputed_at=dispute.created_at if dispute else None,
            answer_due_at=dispute.response_due_at if dispute else None,
            is_under_review=dispute is not None and dispute.is_under_review,
            refund_failure=failures.get(row.id, ""),
            amount_refunded_offline=row.amount_refunded_offline,
            has_refund_after_offline=row.id in repeated,
            release=_release(operations[row.id]),
            has_shipped_unpaid=bool(row.checkout.shipped_order),
            dashboard=dashboard_name(row.payment_handler),
            capture_due_at=authorised.get(row.id),
            differs=row.provider_differs,
            provider=provider_name(row.payment_handler),
            fraud_warning=row.fraud_warning,
            amount_unfunded=unfunded[row.id],
            has_unconfirmed_refund=any(
                each.type == Operation.Type.REFUND and is_released_unconfirmed(each)
                for each in operations[row.id]
            ),
            **_unknown(
                charges or ([] if row.checkout_id in lost else operations[row.id]),
                amount=lost.get(row.checkout_id, 0),
            ),
        )
    return facts


def facts_of_checkouts(checkouts: Iterable[CheckoutSession]) -> dict[str, PurchaseFacts]:
    """Return the facts of each checkout that has no order, by its id."""
    rows = list(checkouts)
    flags, modes = _flags_of(CheckoutSession, [row.id for row in rows])
    charges = _operations([row.id for row in rows if flags[row.id] & CHARGED], by="checkout_id")
    return {
        row.id: PurchaseFacts(
            flags=flags[row.id],
            currency=row.currency,
            amount_total=row.amount_total,
            release=_release(charges[row.id]),
            has_shipped_unpaid=bool(row.shipped_order),
            is_test=modes[row.id].is_test,
            is_excluded=modes[row.id].is_excluded,
            **_failure(charges[row.id]),
            **_error_charge(charges[row.id]),
            **_unknown(charges[row.id], amount=row.amount_total),
        )
        for row in rows
    }


def _flags_of(
    model: type[Order | CheckoutSession], ids: list[str]
) -> tuple[dict[str, frozenset[StatusFlag]], dict[str, _Mode]]:
    """Return each row's status flags, and its mode."""
    flags, modes = {}, {}
    for row_id, is_test, is_live, *values in fetch(_statement(model), [ids]) if ids else ():
        flags[row_id] = frozenset(compress(_flag_conditions(model), values))
        modes[row_id] = _Mode(is_test=bool(is_test), is_excluded=bool(is_test and is_live))
    return flags, modes


def _flag_conditions(model: type[Order | CheckoutSession]) -> dict[StatusFlag, Q]:
    return ORDER_FLAGS if model is Order else CHECKOUT_FLAGS


@cache
def _statement(model: type[Order | CheckoutSession]) -> str:
    """Return the SQL that selects all status flags of the given rows."""
    mode = {"test": IS_TEST if model is Order else IS_TEST_CHECKOUT, "live": MERCHANT_IS_LIVE}
    conditions: dict[str, Any] = {
        f"is_{flag}": ExpressionWrapper(condition, output_field=BooleanField())
        for flag, condition in (*mode.items(), *_flag_conditions(model).items())
    }
    text = sql_of(model.objects.order_by().values_list("pk").annotate(**conditions))
    return f"SELECT * FROM ({text}) AS purchase (id) WHERE id = ANY(%s)"  # noqa: S608 (ours)


def _operations(ids: Sequence[str], *, by: str) -> Operations:
    """Return operations by the id of their order or checkout (`by`), oldest first."""
    grouped: dict[str, list[Operation]] = defaultdict(list)
    if ids:
        columns = column_list(Operation, "operation")
        rows = f"SELECT {columns} FROM orders_operation operation WHERE {by} = ANY(%s)"  # noqa: S608
        for values in fetch(f"{rows} ORDER BY id", [list(ids)]):
            operation = next_object(Operation, iter(values))
            grouped[getattr(operation, by)].append(operation)
    return grouped


def _capture_deadlines(order_ids: list[str]) -> dict[str, datetime]:
    """Return the capture deadlines that the provider has reported."""
    if not order_ids:
        return {}
    charges = Operation.objects.filter(
        order__in=order_ids, type=Operation.Type.CHARGE, payment_method__has_key="capture_before"
    )
    return {
        order_id: datetime.fromtimestamp(payment_method["capture_before"], UTC)
        for order_id, payment_method in charges.values_list("order_id", "payment_method")
    }


def _unknown(operations: Sequence[Operation], *, amount: int = 0) -> dict[str, Any]:
    """Describe the latest operation that has an unknown outcome or lacks an order."""
    for operation in reversed(operations):
        is_pending_refund = operation.is_waiting and operation.type == Operation.Type.REFUND
        is_open = not operation.is_final and not is_pending_refund
        if is_open or operation.contradicted_by:
            is_other = operation.error_code == AMOUNT_MISMATCH
            return {
                "amount_unknown": operation.amount,
                "unknown_operation_type": operation.type,
                "other_amount": operation.error_message if is_other else "",
                "action_expires_at": operation.action_expires_at,
            }
    return {"amount_unknown": amount, "unknown_operation_type": "charge"}


def _error_charge(charges: Sequence[Operation]) -> dict[str, Any]:
    """Return the newest payment made in error, unless another charge is still unresolved."""
    in_error = error_charges_among(charges)
    has_more_severe = any(
        (not charge.is_final or (charge.contradicted_by and not charge.contradiction_ended_at))
        and charge.mismatch_amount is None
        for charge in charges
    )
    if not in_error or has_more_severe:
        return {}
    held = [charge for charge in in_error if not charge.is_returned]
    return {
        "error_charge": (held or in_error)[-1],
        "dashboard": dashboard_name(charges[-1].handler),
    }


def _release(operations: Sequence[Operation]) -> Release:
    """Return why the newest released authorisation ended."""
    for operation in reversed(operations):
        if operation.type == Operation.Type.VOID and operation.status == Operation.Status.SUCCEEDED:
            return Release.VOIDED
        if operation.released_at is not None:
            has_expired = operation.reversal_reason == Operation.EXPIRED
            return Release.EXPIRED if has_expired else Release.AT_PROVIDER
    return Release.VOIDED


def _lost_charges(checkout_ids: list[str]) -> dict[str, int]:
    """Return the amount of each checkout's orphan charge."""
    if not checkout_ids:
        return {}
    rows = OrphanCharge.held().filter(checkout_session_id__in=checkout_ids)
    return dict(rows.values_list("checkout_session_id", "amount"))


def _failure(charges: Sequence[Operation]) -> dict[str, Any]:
    """Return why the last failed charge failed."""
    for charge in reversed(charges):
        if charge.status == Operation.Status.FAILED:
            return {
                "decline_reason": public_error(charge),
                "is_decline": not failure_cause(charge) and charge.error_code != "not_sent",
                "private_error": private_error(charge),
            }
    return {}


def _disputes(order_ids: list[str]) -> dict[str, ExternalMovement]:
    """Return each order's most urgent dispute: needing a response, else undecided, else newest."""
    if not order_ids:
        return {}
    rows = ExternalMovement.objects.filter(order__in=order_ids, kind=ExternalMovement.Kind.DISPUTE)
    urgent_last = sorted(
        rows.order_by("created_at", "id"),
        key=lambda row: (row.is_undecided, row.is_undecided and not row.is_under_review),
    )
    return {dispute.order_id: dispute for dispute in urgent_last}


def _requests(order_ids: list[str]) -> dict[str, int]:
    if not order_ids:
        return {}
    rows = RefundRequest.objects.filter(order__in=order_ids, status=RefundRequest.Status.WAITING)
    return dict(rows.values_list("order_id", "amount"))


def _refunded_after_offline(order_ids: list[str]) -> set[str]:
    """Return the orders with a late or dashboard refund found after a payment made another way."""
    if not order_ids:
        return set()
    refunds = ExternalMovement.objects.filter(
        order__in=order_ids,
        kind=ExternalMovement.Kind.REFUND,
        status__in=ExternalMovement.COUNTED,
        amount__gt=0,
        order__offline_refunds__created_at__lte=F("created_at"),
    )
    return {row.order_id for row in refunds.select_related("order") if not _are_both_assigned(row)}


def _are_both_assigned(refund: ExternalMovement) -> bool:
    """Whether the refund and the money paid another way are known to be for different things."""
    both = Counter({refund.reference: refund.amount, OFFLINE: refund.order.amount_refunded_offline})
    for entry in refund.order.item_refunds or ():
        both -= Counter(entry.get("covers"))
    return not both


def pending_elsewhere(orders: Iterable[Order]) -> dict[str, int]:
    """Return the part of each order's `amount_refunded` that is still pending at the provider."""
    order_ids = [order.id for order in orders if order.amount_refunded_externally]
    if not order_ids:
        return {}
    pending = ExternalMovement.objects.filter(
        order__in=order_ids,
        operation=None,
        status=ExternalMovement.Status.PENDING,
        currency=F("order__currency"),
        amount__gt=0,
    )
    return dict(pending.order_by().values_list("order_id").annotate(Sum("amount")))
