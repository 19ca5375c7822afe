"""The sentences of a purchase's history, as people read them."""

from __future__ import annotations

from typing import Any, NamedTuple

from audit.models import MutationAttempt
from orders.base.actor_names import PEOPLE
from orders.base.verbs import VERBS
from orders.core.operation_messages import (
    RELEASED_UNCONFIRMED,
    failure_cause,
    pending_message,
    public_error,
)
from orders.core.purchase_words import BANKS_TAKE, NO_MONEY_TAKEN, reason_of_refusal
from orders.core.wording import provider_name
from orders.currencies import format_amount
from orders.handlers.base import AMOUNT_MISMATCH, BY_HAND, INSUFFICIENT_FUNDS, NOT_SETTLED
from orders.models import CheckoutSession, Operation, Order
from orders.purchases.store_history import store_entry
from orders.stores.results import ACTOR as STORE

Type = Operation.Type
BEING_CHECKED = "It is being looked up, and is not sent a second time meanwhile."

# What an operation did, by its type; of a charge that only reserves money see `_done`.
DONE = {
    Type.CHARGE: "{money} paid",
    Type.CAPTURE: "{money} captured",
    Type.REFUND: "{money} refunded",
    Type.VOID: "Authorisation of {money} released",
}
# The audit log's names of movements of money.
MOVEMENTS = {VERBS[kind].trail for kind in Type.values}
# What somebody tried that was not possible.
ATTEMPTS = {
    **{verb.trail: verb.entry for verb in VERBS.values()},
    "update_checkout": "Changing the checkout",
    "cancel_checkout": "Cancelling the checkout",
    "cancel_operation": "Cancelling it",
    "resolve_operation": "Settling it by hand",
    "send_receipt": "Sending a receipt",
}
# What became known of an operation after its end, by the line's status.
LATER = {
    "reversed": "Refund of {money} came back: the buyer's bank did not take it",
    "contradicted": "{money} moved at {provider} after all",
    "contradiction_ended": "{money} is back with the buyer",
    "contradicted_again": "{money} that had gone back has returned",
}
STATUSES: dict[str, str] = {
    Order.Status.CONFIRMED: "Order confirmed",
    Order.Status.SHIPPED: "Order shipped",
    Order.Status.CANCELLED: "Order cancelled",
    Order.Status.REFUNDED: "Order closed as refunded",
}
EXTERNAL = {
    ("external_refund", "pending"): "Refund of {money} made at {provider}, pending",
    ("external_refund", "succeeded"): "{money} refunded at {provider}",
    ("external_refund", "failed"): "Refund of {money}, made at {provider}, came back",
    ("external_dispute", "inquiry"): "The buyer's bank asks about {money}",
    ("external_dispute", "open"): "Disputed: the buyer's bank took back {money}",
    ("external_dispute", "won"): "Dispute won: {money} is back with the merchant",
    ("external_dispute", "lost"): "Dispute lost: {money} stays with the buyer",
    ("external_capture", "succeeded"): "{money} captured at {provider}",
}
# What people of the back office decide about a refund that one of them may not send alone.
DECISIONS = {
    "request_refund": "Refund of {money} requested; it waits for a second person",
    "approve_refund": "Refund of {money} approved",
    "refuse_refund": "Refund of {money} not approved",
}
FRAUD_WARNINGS = {
    "review": "Fraud review opened",
    "early_fraud_warning": "Early fraud warning from the card's issuer",
    "cleared": "Fraud warning cleared",
}
OTHERS = {
    "create_checkout": "Checkout opened",
    "cancel_checkout": "Checkout cancelled",
    "cancel_operation": "Cancelled before it was sent",
    "resolve_operation": "Settled by hand",
    "export_list": "Evidence taken away",
}
# A charge whose operation the database has lost.
LOST = {
    "held": "{money} found at the provider: its records here were lost",
    "released": "Payment of {money} given up: the checkout can be paid again",
}


class Sentence(NamedTuple):
    """What happened, and what is to be known besides."""

    title: str
    detail: str = ""


def actor_name(actor: str) -> str:
    """Return who did something, as people call them."""
    kind, _, name = actor.partition(":")
    if actor == "system:hand-off":
        return "The buyer"
    if actor == STORE:
        return "Store sync"
    if kind == "system":
        return provider_name(name.removesuffix("-event")) if name.endswith("-event") else "Sarvex"
    if name.endswith(PEOPLE):
        return name.removesuffix(PEOPLE)
    kinds = {"staff": "Sarvex staff", "agent": "agent", "merchant": "API key"}
    return f"{name} ({kinds[kind]})" if kind in kinds else actor


def opened(checkout: CheckoutSession) -> str:
    """Return that a checkout was opened, and for how much unless it has changed since."""
    if checkout.version > 1:
        return "Checkout opened"
    return f"Checkout of {format_amount(checkout.amount_total, checkout.currency)} opened"


def sent(operation: Operation) -> str:
    """Return that the provider was asked."""
    money = format_amount(operation.amount, operation.currency)
    return f"{VERBS[operation.type].entry} of {money} sent to {provider_name(operation.handler)}"


def of_operation(
    line: MutationAttempt, operation: Operation, checkout: CheckoutSession
) -> Sentence:
    """Return what a line of the audit log says about a movement of money."""
    money = format_amount(operation.amount, operation.currency)
    provider = provider_name(operation.handler)
    noun = f"{VERBS[operation.type].entry} of {money}"
    match line.local_status:
        case "succeeded":
            return Sentence(_done(operation, checkout, money), reason_of(operation))
        case "failed":
            return _failed(line, operation, noun)
        case "refused":
            return Sentence(f"{noun} not possible", line.error_message)
        case "cancelled":
            return Sentence(f"{noun} cancelled before it was sent")
        case "indeterminate" if _is_on_its_way(line, operation):
            reasons = (operation.pending_reason, line.handler_response.get("pending_reason"))
            if INSUFFICIENT_FUNDS in reasons:
                return Sentence(f"{noun} delayed", f"The {provider} balance did not cover it.")
            return Sentence(f"{noun} on its way to the buyer", BANKS_TAKE)
        case "indeterminate" if waiting_for := line.handler_response.get("waiting_for"):
            return Sentence(f"{noun} {pending_message(waiting_for)}")
        case "indeterminate" if operation.error_code == AMOUNT_MISMATCH:
            return Sentence(f"{noun}: {provider} has another amount", line.error_message)
        case "indeterminate":
            return Sentence(f"{noun}: {provider} gave no clear answer", BEING_CHECKED)
    title = LATER.get(line.local_status, "{noun}: {status}")
    status = line.local_status.replace("_", " ")
    return Sentence(title.format(money=money, provider=provider, noun=noun, status=status))


def _done(operation: Operation, checkout: CheckoutSession, money: str) -> str:
    is_reserved = checkout.capture == CheckoutSession.Capture.MANUAL
    if operation.type == Type.CHARGE and is_reserved:
        return f"{money} authorised"
    if operation.type == Type.CAPTURE and (rest := checkout.amount_total - operation.amount) > 0:
        return f"{money} captured, {format_amount(rest, operation.currency)} released"
    return DONE[Type(operation.type)].format(money=money)


def _failed(line: MutationAttempt, operation: Operation, noun: str) -> Sentence:
    message = line.error_message
    if operation.may_complete_late and line.handler_response.get(BY_HAND):
        return Sentence(f"{noun} not confirmed", RELEASED_UNCONFIRMED)
    if operation.error_code == BY_HAND:
        return Sentence(f"{noun} settled by hand: no money moved", message)
    if operation.pending_reason == NOT_SETTLED:
        return Sentence(f"{noun} not possible yet", after_settlement(operation.handler))
    was_refused = line.handler_response.get("result") == "declined"
    title = f"{noun} refused" if was_refused else f"{noun} not sent"
    if failure_cause(operation):
        title = f"{noun} failed"
    if operation.type != Type.CHARGE or operation.contradicted_by:
        return Sentence(title, message)
    return Sentence(title, f"{why_refused(public_error(operation))} {NO_MONEY_TAKEN}")


def after_settlement(handler: str) -> str:
    """Return the advice for a refund that the provider allows only after settlement."""
    return (
        f"{provider_name(handler)} allows this refund only after the payment has settled, usually"
        " within a day. No money moved. Try again after settlement."
    )


def why_refused(message: str) -> str:
    """Return why a payment was refused, as a sentence of its own."""
    reason = reason_of_refusal(message)
    return f"{reason[0].upper()}{reason[1:]}"


def _is_on_its_way(line: MutationAttempt, operation: Operation) -> bool:
    """Whether the provider has made a refund that the bank has yet to confirm."""
    has_made_it = bool({"id", "reference"} & line.handler_response.keys())
    return operation.type == Type.REFUND and has_made_it


def reason_of(operation: Operation) -> str:
    """Return why somebody asked for a movement of money, where they said so."""
    reason = operation.handler_request.get("reason")
    return f"Reason: {reason}" if reason else ""


def of_order(line: MutationAttempt, order: Order | None) -> Sentence:
    """Return what a line of the audit log says about an order or a checkout."""
    if entry := store_entry(line):
        return Sentence(*entry)
    if line.mutation_type in DECISIONS:
        return _decision(line)
    if line.mutation_type.startswith("external_"):
        return _external(line, order)
    if line.mutation_type == "orphan_charge" and line.local_status in LOST:
        return Sentence(LOST[line.local_status].format(money=_amount(line)), line.error_message)
    if (
        line.mutation_type == "create"
        and line.local_status == "succeeded"
        and order
        and order.is_free
    ):
        return Sentence("Free order placed")
    if line.order_id and line.to_status in STATUSES and line.local_status == "succeeded":
        is_shipped = line.to_status == Order.Status.SHIPPED
        title = STATUSES[line.to_status]
        if is_shipped and line.actor == STORE:
            title = "Order shipped in the store"
        return Sentence(title, _shipment(order) if is_shipped else "")
    name = line.mutation_type.replace("_", " ").capitalize()
    if line.local_status == "refused":
        attempt = ATTEMPTS.get(line.mutation_type, name)
        return Sentence(f"{attempt} not possible", line.error_message)
    if line.mutation_type == "fraud_warning":
        name = FRAUD_WARNINGS.get(line.to_status, name)
    return Sentence(OTHERS.get(line.mutation_type, name), line.error_message)


def _decision(line: MutationAttempt) -> Sentence:
    facts, money = line.handler_response, _amount(line)
    if line.mutation_type == "refuse_refund" and facts.get("asked_by") == line.actor:
        return Sentence(f"Request for a refund of {money} taken back", line.error_message)
    return Sentence(DECISIONS[line.mutation_type].format(money=money), line.error_message)


def _external(line: MutationAttempt, order: Order | None) -> Sentence:
    kind = line.mutation_type.removeprefix("external_").capitalize()
    words = EXTERNAL.get((line.mutation_type, line.to_status), f"{kind} of {{money}}")
    provider = provider_name(order.payment_handler) if order else "the provider"
    return Sentence(words.format(money=_amount(line), provider=provider))


def _amount(line: MutationAttempt) -> str:
    facts: dict[str, Any] = line.handler_response
    amount = facts.get("amount", facts.get("amount_captured"))
    return "money" if amount is None else format_amount(amount, facts["currency"])


def _shipment(order: Order | None) -> str:
    if order is None:
        return ""
    parts = [order.carrier, order.tracking_number and f"tracking number {order.tracking_number}"]
    return ", ".join(part for part in parts if part)
