"""Read buyers' requests with the state of their refunds and voids."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Final, Literal
from zoneinfo import ZoneInfo

from django.db.models import F, QuerySet
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from orders.accounting.order_units import units_of
from orders.accounting.shipments import item_names
from orders.base.inline import Inline
from orders.base.locales import local_time, use_locale
from orders.core.buyers.address_confirmations import can_email_link
from orders.core.messages.wording import address_lines
from orders.core.rules.address_request_rules import needs_buyer
from orders.core.rules.item_rules import quantities_of
from orders.core.rules.request_rules import (
    Closure,
    closure_message,
    closure_of,
    is_open,
    replaced_units,
    requested_units,
)
from orders.core.rules.withdrawal_rules import units_to_send_back
from orders.currencies import local_amount
from orders.models import Operation, Order, OrderRequest

Type, Status = OrderRequest.Type, OrderRequest.Status

CLOSED: Final = "closed"
# An order's `updated_at` is read from a web server's clock, before its lock is taken.
CLOCK_MARGIN = timedelta(minutes=10)
NOUNS: dict[str, str] = {
    Type.CANCEL: "cancellation",
    Type.RETURN: "return",
    Type.ADDRESS: "address change",
}
# Other messages use these as `request`. In each language, all three must have the same gender.
SUBJECTS: dict[str, str] = {
    Type.CANCEL: gettext_noop("cancellation request for order %(order)s"),
    Type.RETURN: gettext_noop("return request for order %(order)s"),
    Type.ADDRESS: gettext_noop("address change request for order %(order)s"),
}
# By `RequestResult.stage`.
STAGE_MESSAGES = {
    "pending": gettext_noop("The merchant has not decided on the %(request)s yet."),
    "approved": gettext_noop("The merchant approved the %(request)s."),
    "accepted": gettext_noop("The merchant accepted the %(request)s."),
    "declined": gettext_noop("The merchant declined the %(request)s."),
    CLOSED: gettext_noop("The %(request)s is closed."),
}
_RECEIVED = gettext_noop("The merchant received the withdrawal from order %(order)s on %(time)s.")
WITHDRAWAL_MESSAGES = {
    "pending": _RECEIVED,
    "approved": _RECEIVED,
    "accepted": gettext_noop("The merchant accepted the withdrawal from order %(order)s."),
    "declined": gettext_noop("The merchant declined the withdrawal from order %(order)s."),
    CLOSED: gettext_noop("The withdrawal from order %(order)s is closed."),
}
PAYMENT_MESSAGES = {
    ("refund", "pending"): gettext_noop(
        "A refund of {money} has been started, and is not confirmed yet."
    ),
    ("refund", "succeeded"): gettext_noop(
        "{money} was refunded. Banks take 5 to 10 days to show it."
    ),
    ("refund", "failed"): gettext_noop("Its refund of {money} did not go through."),
    ("void", "pending"): gettext_noop("The release of the {money} on hold is not confirmed yet."),
    ("void", "succeeded"): gettext_noop(
        "The order is cancelled, and the {money} on hold was released."
    ),
    ("void", "failed"): gettext_noop("The release of the {money} on hold did not go through."),
}


@dataclass(frozen=True, slots=True, kw_only=True)
class PaymentAction:
    """The refund or void of an accepted request. `pending` includes an unknown outcome."""

    type: str
    status: Literal["pending", "succeeded", "failed"]
    amount: int

    @classmethod
    def of(cls, operation: Operation) -> PaymentAction:
        status: Literal["pending", "succeeded", "failed"] = "failed"
        if operation.status == Operation.Status.SUCCEEDED and operation.reversed_at is None:
            status = "succeeded"
        elif not operation.is_final or (operation.contradicted_by and not operation.reversed_at):
            status = "pending"
        return cls(type=operation.type, status=status, amount=operation.amount)


@dataclass(frozen=True, slots=True)
class RequestResult:
    """A request with its `order` loaded, and the refund or void that accepting it started.

    Its messages are in the active language, except for `status_message`.
    """

    request: OrderRequest
    payment_action: PaymentAction | None = None

    @property
    def status(self) -> str:
        return CLOSED if closure_of(self.request) else str(self.request.status)

    @property
    def noun(self) -> str:
        return "withdrawal" if self.request.withdrawal else NOUNS[self.request.type]

    @property
    def subject(self) -> str:
        return _(SUBJECTS[self.request.type]) % {"order": self.request.order.public_name}

    @property
    def stage(self) -> str:
        return "approved" if self.waiting_for == "items" else self.status

    @property
    def received_at(self) -> str:
        zone = ZoneInfo(self.request.order.merchant.time_zone)
        return local_time(self.request.created_at.astimezone(zone))

    @property
    def waiting_for(self) -> Literal["merchant", "buyer", "items"] | None:
        if not is_open(self.request):
            return None
        if self.request.approved_at:
            return "items"
        return "buyer" if needs_buyer(self.request) else "merchant"

    @property
    def items(self) -> list[str]:
        """The quantity and name of each item to return or cancel."""
        return item_names(self.request.order, self.request.line_items)

    @property
    def address(self) -> list[str]:
        return address_lines(self.request.shipping_address)

    @property
    def closure_message(self) -> str:
        closure = closure_of(self.request)
        is_unshipped = self.request.withdrawal or self.request.type == Type.CANCEL
        items, lines = self.request.line_items, units_of(self.request.order)
        if closure == Closure.ITEMS_REFUNDED and is_unshipped and items:
            is_uncharged = all(
                lines[item["index"]].released - item.get("removed_before", 0) >= item["quantity"]
                for item in items
            )
            if is_uncharged:
                return _("These items were cancelled, and not charged.")
            return _("These items are already cancelled or refunded.")
        if closure == Closure.SHIPPED and not any(line.returnable for line in lines):
            return ""  # its advice no longer applies
        return _(closure_message(closure, self.request.type, self.request.order)) if closure else ""

    @property
    def shortfall_message(self) -> str:
        request, received = self.request, self.request.received_items
        if not received or quantities_of(received) == quantities_of(request.line_items):
            return ""
        items = self._names(quantities_of(received))
        return _("It is accepted only for %(items)s.") % {"items": items}

    @property
    def remainder_message(self) -> str:
        """Say what is left of an open request after other refunds, shipments and replacements."""
        request = self.request
        if request.type == Type.ADDRESS or not is_open(request):
            return ""
        units = requested_units(request)
        if not units and request.order.amount_refund_pending:
            return _("A refund of the order is in progress. Wait for its result.")
        if not (units and request.line_items) or units == quantities_of(request.line_items):
            return ""
        return _("The request is still open for %(items)s.") % {"items": self._names(units)}

    @property
    def approval_message(self) -> str:
        if self.request.withdrawal:
            return _("Send the items back. You are refunded once they have arrived.")
        return _("Send the items back. They are refunded or replaced once they have arrived.")

    @property
    def replacement_message(self) -> str:
        if self.status == CLOSED or not (units := replaced_units(self.request)):
            return ""
        items = self._names(units)
        return _("The merchant has sent a replacement for %(items)s.") % {"items": items}

    def _names(self, units: Mapping[int, int]) -> str:
        named = {line["index"]: line for line in self.request.line_items}
        lines = [named.get(i, {}) | {"index": i, "quantity": count} for i, count in units.items()]
        return ", ".join(item_names(self.request.order, lines))

    @property
    def status_message(self) -> str:
        """The API's text, which is also stored during a buyer's own request."""
        with use_locale("en"):
            return self.buyer_message

    @property
    def buyer_message(self) -> str:
        """The status text for the buyer. It quotes none of their text, so erasure leaves it."""
        stage, remainder = self.stage_message, self.remainder_message
        if remainder and self.waiting_for == "merchant" and not self.request.withdrawal:
            stage = ""  # the merchant has acted on part of it
        if self.waiting_for == "items" and requested_units(self.request):
            details = [self.approval_message]
        elif self.waiting_for != "buyer":
            details = [self.closure_message, self.shortfall_message, self.payment_message]
        elif can_email_link(self.request.order):
            details = [_("Use the link in the merchant's email to confirm the address.")]
        else:
            details = [_("Contact the merchant to confirm the address.")]
        return " ".join(filter(None, [stage, remainder, self.replacement_message, *details]))

    @property
    def stage_message(self) -> str:
        if self.request.withdrawal:
            values = {"order": self.request.order.public_name, "time": self.received_at}
            return _(WITHDRAWAL_MESSAGES[self.stage]) % values
        if self.waiting_for == "buyer":
            return _("The %(request)s needs your confirmation.") % {"request": self.subject}
        return _(STAGE_MESSAGES[self.stage]) % {"request": self.subject}

    @property
    def payment_message(self) -> str:
        action, order = self.payment_action, self.request.order
        if self.request.type == Type.ADDRESS:
            return ""
        if action is None:
            text = (
                _("There is nothing more to pay back.")
                if order.amount_refunded
                else _("There is nothing to pay back.")
            )
            return text if self.request.status == Status.ACCEPTED else ""
        money = local_amount(action.amount, order.currency)
        message = _(PAYMENT_MESSAGES[action.type, action.status]).format(money=money)
        if action.status != "failed":
            return message
        if order.status == Order.Status.CANCELLED:
            return _("The order is cancelled.")
        if refunded := order.amount_refunded + order.amount_refunded_offline:
            total = local_amount(refunded, order.currency)
            others = _("Other refunds of this order come to %(total)s.") % {"total": total}
            return f"{message} {others}"
        if order.refund_waivers.exists():
            return message
        return " ".join([message, _("The merchant must try again.")])


def operation_key(request: OrderRequest, operation_type: str) -> str:
    """Return the idempotency key of a request's refund or void, whoever accepts it."""
    return f"sarvex:request:{request.id}:{operation_type}"


def latest_operations(requests: Iterable[OrderRequest]) -> dict[str, Operation]:
    """Return the newest refund or void of each accepted request, by the request's id."""
    by_key = {
        operation_key(request, operation_type): request
        for request in requests
        if request.status == Status.ACCEPTED
        for operation_type in (Operation.Type.REFUND, Operation.Type.VOID)
    }
    if not by_key:
        return {}
    order_ids = {request.order_id for request in by_key.values()}
    rows = Operation.objects.filter(order__in=order_ids, idempotency_key__in=list(by_key))
    return {by_key[row.idempotency_key].id: row for row in rows.order_by("id")}


def results_of(requests: Sequence[OrderRequest]) -> list[RequestResult]:
    actions = {id_: PaymentAction.of(row) for id_, row in latest_operations(requests).items()}
    return [RequestResult(request, actions.get(request.id)) for request in requests]


def results_by_order(orders: Sequence[Order]) -> dict[str, list[RequestResult]]:
    """Return each order's requests, newest first, in at most two queries."""
    by_id = {order.id: order for order in orders}
    requests = list(OrderRequest.objects.filter(order__in=list(by_id)).order_by("-id"))
    for request in requests:
        request.order = by_id[request.order_id]
    results: dict[str, list[RequestResult]] = {order_id: [] for order_id in by_id}
    for result in results_of(requests):
        results[result.request.order_id].append(result)
    return results


def units_in_open_return(order: Order) -> Counter[int]:
    """Return the units, by line, that the buyer is asking to return."""
    units: Counter[int] = Counter()
    for request in filter(is_open, order.requests.filter(status=Status.PENDING)):
        if request.withdrawal:
            units |= Counter(units_to_send_back(request))
        elif request.type == Type.RETURN:
            units |= Counter(requested_units(request))
    return units


def units_to_cancel(order: Order) -> Counter[int]:
    """Return the unshipped units, by line, that open withdrawals and partial cancellations name."""
    units: Counter[int] = Counter()
    for request in filter(is_open, order.requests.filter(status=Status.PENDING)):
        is_partial = request.line_items or order.parcels
        if request.withdrawal or (request.type == Type.CANCEL and is_partial):
            units |= Counter(requested_units(request))
    return units & Counter({line.index: line.to_ship for line in units_of(order)})


def pending_requests() -> QuerySet[OrderRequest]:
    return OrderRequest.objects.filter(status=Inline(Status.PENDING))


def obsolete_requests(pending: QuerySet[OrderRequest]) -> Iterator[OrderRequest]:
    """Yield the pending requests that a change of their order has closed."""
    changed = pending.filter(order__updated_at__gte=F("created_at") - CLOCK_MARGIN)
    return filter(closure_of, changed.select_related("order").defer("order__search"))
