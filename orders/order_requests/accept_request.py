"""Accept a buyer's request, and commit the decision together with its refund or void."""

from __future__ import annotations

from dataclasses import dataclass, replace
from datetime import datetime

from django.db import transaction

from idempotency.fingerprints import fingerprint
from idempotency.responses import ActionResponse, Claim
from idempotency.rows import Rows, write
from orders.core.api_objects.request_documents import request_document
from orders.core.request_results import (
    PaymentAction,
    RequestResult,
    latest_operations,
    operation_key,
)
from orders.core.responses import success_response
from orders.core.rules.item_rules import ItemChoice, quantities_of
from orders.core.rules.order_rules import (
    AmountRefundedChanged,
    InvalidTransition,
    amount_to_capture_or_void,
)
from orders.core.rules.request_rules import (
    cancelled_units,
    is_full_cancellation,
    is_open,
    requested_units,
)
from orders.currencies import format_amount
from orders.errors import Invalid, first_or_404
from orders.fulfilment.restock_items import restock_replaced
from orders.fulfilment.update_shipping import change_address
from orders.models import Operation, Order, OrderRequest
from orders.order_requests.acceptance import (
    ANOTHER_REFUND,
    Acceptance,
    Options,
    acceptance_obstacle,
    plan_acceptance,
)
from orders.order_requests.records import OrderRequestError, origin_of, recorded, request_of
from orders.payments.accept import move_money
from orders.payments.effects import balance, refunded_items
from orders.payments.modify import Modification, order_of
from orders.refunds.refund_command import RefundCommand, require_clear_restock
from orders.refunds.refund_request_rules import RefundTotalsSnapshot
from orders.refunds.send_refund import send_refund
from orders.refunds.store_request_rules import confirm_goods_with_store

REFUND, VOID = Operation.Type.REFUND, Operation.Type.VOID


@dataclass(frozen=True, slots=True, kw_only=True)
class Decision:
    """The merchant's choices, and expected values. `is_limited` applies support's refund limit."""

    options: Options
    message: str = ""
    expected_action: str | None = None
    expected_amount: int | None = None
    seen: RefundTotalsSnapshot | None = None
    is_limited: bool = False
    despite_replacement: bool = False


def accept_request(
    *, claim: Claim, request_id: str, decision: Decision, now: datetime
) -> ActionResponse:
    """Accept a request of the claim's order. Respond as its refund or void does.

    That operation has the request's own key, so any number of callers send it once, and all get
    the first one's result. Accepting again sends an operation that did not reach the provider.
    If nothing is to be paid back, the response is the request.

    Raises:
        OrderRequestError, AmountRefundedChanged, AboveLimit, NotFound, RequestInProgress
        Any error of a refund or void. A pending request then stays pending.
    """
    requests = OrderRequest.objects.filter(order=claim.subject, merchant=claim.merchant)
    requests = requests.select_related("order__checkout").filter(id=request_id)
    request = first_or_404(requests, "No such request.")
    decision = _with_implied_choice(request, decision)
    action = _action_of(request, decision)
    accept = _Accept(replace(claim, key=""), request_id, decision, action, now)
    if not action:
        return accept.without_payment()
    try:
        if _would_send(request):
            confirm_goods_with_store(request.order)
    except InvalidTransition:
        if _would_send(requests.get()):  # otherwise a duplicate has sent it, and has the result
            raise
    route = f"{action}_order"
    own_claim = replace(
        claim,
        key=operation_key(request, action),
        route=route,
        fingerprint=fingerprint(
            method="POST", route=route, path={"request_id": request_id}, actor="", body={}
        ),
    )
    if action == VOID:
        return move_money(Modification(type=VOID, hold=accept.void, now=now), own_claim, now=now)
    return send_refund(
        accept.command, claim=own_claim, prepare=accept.prepare, on_held=accept.on_held, now=now
    )


def _would_send(request: OrderRequest) -> bool:
    """Whether accepting may move money, instead of replaying an earlier result."""
    latest = latest_operations([request]).get(request.id)
    return PaymentAction.of(latest).status == "failed" if latest else is_open(request)


def _with_implied_choice(request: OrderRequest, decision: Decision) -> Decision:
    """Infer `deduct` from the expected amount, except for a form, which must ask explicitly."""
    options, expected = decision.options, decision.expected_amount
    if options.deduct is not None or expected is None or decision.seen:
        return decision
    plan = plan_acceptance(request, options)
    if not plan.needs_choice:
        return decision
    return replace(decision, options=replace(options, deduct=expected == plan.if_deducted))


def _check_deduction(request: OrderRequest, plan: Acceptance, decision: Decision) -> None:
    order = request.order
    if plan.needs_choice and plan.items and decision.options.deduct is None:
        amounts = (plan.doubtful, plan.if_deducted, plan.in_full)
        doubtful, reduced, full = (format_amount(amount, order.currency) for amount in amounts)
        raise OrderRequestError(
            f"{doubtful} that was refunded or not captured may have been for these items. Choose"
            f" whether to deduct it (deduct_unassigned): the refund is {reduced}, or else {full}.",
            order,
            amount_if_deducted=plan.if_deducted,
            amount_in_full=plan.in_full,
        )
    if plan.deducts_pending and not plan.action:  # the buyer would read that nothing is owed
        raise OrderRequestError(ANOTHER_REFUND, order)


def _action_of(request: OrderRequest, decision: Decision) -> str:
    """Choose the operation without a lock. `_Accept` checks the choice under the lock."""
    latest = latest_operations([request]).get(request.id)
    if latest is None and request.status == OrderRequest.Status.ACCEPTED:
        return ""
    if latest is None:
        return plan_acceptance(request, decision.options).action
    has_failed = PaymentAction.of(latest).status == "failed"
    return REFUND if has_failed and request.order.amount_captured else latest.type


def _check_received(request: OrderRequest, options: Options) -> None:
    expected = requested_units(request)
    for index, quantity in (options.received or {}).items():
        if quantity > (limit := expected.get(index, 0)):
            message = f"The request has {limit} of line {index} left, not {quantity}."
            raise Invalid(message, errors={"line_items": [message]})
    is_authorised = request.order.payment_status == Order.Payment.AUTHORIZED
    if is_authorised and options.received and options.received != expected:
        raise OrderRequestError(
            "A void releases every item. Capture the payment first.", request.order
        )


@dataclass(frozen=True, slots=True)
class _Accept:
    claim: Claim
    request_id: str
    decision: Decision
    action: str
    now: datetime

    @transaction.atomic(durable=True)
    def without_payment(self) -> ActionResponse:
        request = request_of(order_of(self.claim), self.request_id)
        if request.status != OrderRequest.Status.ACCEPTED or latest_operations([request]):
            items, rows = self._checked_plan(request, None).items, []
            if items:
                require_clear_restock(request.order, items)
                refunded_items.without_refund(request.order, items)
                rows = balance.items_changed(
                    request.order, origin=origin_of(self.claim, now=self.now)
                )
            elif request.shipping_address:
                origin = origin_of(self.claim, now=self.now)
                rows = change_address(request, origin=origin)
            elif self.decision.options.chosen and self.decision.options.restock:
                origin = origin_of(self.claim, now=self.now)
                rows = restock_replaced(request.order, requested_units(request), origin)
            write([*rows, *self._accepted(request, None)])
        return success_response(request_document(RequestResult(request)))

    @property
    def command(self) -> RefundCommand:
        decision = self.decision
        return RefundCommand(
            snapshot=decision.seen,
            is_limited=decision.is_limited,
            despite_replacement=decision.despite_replacement,
            despite_repeat=True,  # a request has one refund
        )

    def prepare(self, order: Order, earlier: Operation | None) -> RefundCommand:
        request = request_of(order, self.request_id)
        if earlier is None or not earlier.contradicted_by:
            plan = self._checked_plan(request, earlier)
            return replace(self.command, amount=plan.amount, items=plan.items)
        if held := earlier.handler_request.get("items"):  # the provider has made it, for these
            return replace(self.command, items=ItemChoice.of(held))
        return replace(self.command, items=plan_acceptance(request, self.decision.options).items)

    def void(self, order: Order, earlier: Operation | None) -> tuple[int, Rows]:
        self.prepare(order, earlier)
        amount, rows = amount_to_capture_or_void(order, earlier, action="void")
        return amount, [*rows, *self.on_held(order, amount)]

    def on_held(self, order: Order, amount: int) -> Rows:
        request = request_of(order, self.request_id)
        if request.status != OrderRequest.Status.PENDING:
            return []
        action = PaymentAction(type=self.action, status="pending", amount=amount)
        return self._accepted(request, action)

    def _checked_plan(self, request: OrderRequest, earlier: Operation | None) -> Acceptance:
        order, decision = request.order, self.decision
        if obstacle := acceptance_obstacle(request, latest_operations([request]).get(request.id)):
            raise OrderRequestError(obstacle, order)
        if request.status == OrderRequest.Status.PENDING:
            _check_received(request, decision.options)
        plan = plan_acceptance(request, decision.options, earlier=earlier)
        _check_deduction(request, plan, decision)
        money = format_amount(plan.amount, order.currency)
        is_same_action = plan.action == self.action and decision.expected_action in (
            None,
            plan.action,
        )
        if not is_same_action or decision.expected_amount not in (None, plan.amount):
            violation = f"Accepting now means a {plan.action or 'refund'} of {money}."
            raise AmountRefundedChanged(
                f"{violation} Nothing was done. Check the order and accept again.",
                order=order,
                preconditions=[{"name": "amount_as_expected", "passed": False}],
                violations=[violation],
            )
        return plan

    def _accepted(self, request: OrderRequest, action: PaymentAction | None) -> Rows:
        request.accept()
        request.decided_by, request.decided_at = self.claim.actor, self.now
        request.message = self.decision.message
        received = self.decision.options.received
        is_cancellation = request.type == OrderRequest.Type.CANCEL and not request.withdrawal
        if is_cancellation and not received and self.action != VOID:
            named, cancelled = quantities_of(request.line_items), cancelled_units(request)
            if cancelled != named or not is_full_cancellation(request):
                received = cancelled or named  # the other units have shipped, or still will
        if received:
            request.received_items = [
                {"index": i, "quantity": received[i]} for i in sorted(received)
            ]
        origin = origin_of(self.claim, now=self.now)
        return recorded(request, payment_action=action, origin=origin)
