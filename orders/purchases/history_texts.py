"""The text of a purchase's history entries.

An entry never changes, so its text uses only its audit entry and fields that are fixed by then.
"""

from __future__ import annotations

import re
from typing import Any, NamedTuple

from audit.models import MutationAttempt
from orders.accounting.shipments import is_pickup
from orders.base.actor_names import USER_SUFFIX
from orders.base.decline_codes import CONFIDENTIAL_CODES, GENERIC_MESSAGE
from orders.base.operation_types import ACTION_LABELS
from orders.core.error_charges import ErrorCharge
from orders.core.messages.dashboards import dashboard_name
from orders.core.messages.operation_messages import (
    CAUSES,
    MISCONFIGURED,
    RELEASED_UNCONFIRMED,
    pending_message,
)
from orders.core.messages.wording import provider_name
from orders.core.purchase_status.labels import (
    BANK_DELAY_NOTICE,
    NO_MONEY_TAKEN,
    format_decline_reason,
)
from orders.currencies import format_amount
from orders.handlers.base import BANK_UNANSWERED, INSUFFICIENT_FUNDS, NOT_SETTLED, SETTLED_MANUALLY
from orders.models import CheckoutSession, Operation, Order
from orders.payments.outcomes.mismatches import CHARGED_IN_ERROR
from orders.purchases.actors import buyer_side_name
from orders.purchases.refund_history import describe_removal, refunded_items
from orders.purchases.store_history import store_entry
from orders.stores.results import ACTOR as STORE

Type = Operation.Type
BEING_CHECKED = "Sarvex is checking with the provider and does not send it again."
MISMATCH = re.compile(r"The payment provider has .+ instead of ")
# A sentence that tells an API client which fields to send.
FOR_CLIENTS = re.compile(
    r"\b(despite_|expected_|deduct_|line_items|shipment_id|repeat_of|restock:)"
)

# The result of each operation type. See `_success_text` for a charge that only authorises.
DONE = {
    Type.CHARGE: "{money} paid",
    Type.CAPTURE: "{money} captured",
    Type.REFUND: "{money} refunded",
    Type.VOID: "Authorisation of {money} voided",
}
# The mutation types that move money.
MONEY_MUTATIONS = {ACTION_LABELS[kind].audit_type for kind in Type.values}
# Labels for rejected attempts.
ATTEMPTS = {
    **{verb.audit_type: verb.entry for verb in ACTION_LABELS.values()},
    "update_checkout": "Changing the checkout",
    "cancel_checkout": "Cancelling the checkout",
    "cancel_operation": "Cancelling the operation",
    "end_authentication": "Cancelling the payment",
    "resolve_operation": "Manual resolution",
    "offline_refund": "Recording a payment made another way",
    "update_shipping": "Updating the shipping details",
    "send_receipt": "Sending a receipt",
}
# Titles for changes reported after an operation ended, by the audit entry's status.
LATE_CHANGE_TITLES = {
    "reversed": "Refund of {money} failed",
    "contradicted": "{provider} reported an unexpected transaction",
    "contradiction_ended": "Unexpected transaction returned to the buyer",
    "contradicted_again": "Refund of the unexpected transaction failed",
}
STATUSES: dict[str, str] = {
    Order.Status.CONFIRMED: "Order confirmed",
    Order.Status.SHIPPED: "Order shipped",
    Order.Status.CANCELLED: "Order cancelled",
    Order.Status.REFUNDED: "Order refunded",
}
EXTERNAL = {
    ("external_refund", "pending"): "Refund of {money} made in the {dashboard}, pending",
    ("external_refund", "succeeded"): "{money} refunded in the {dashboard}",
    ("external_refund", "failed"): "Refund of {money} made in the {dashboard} failed",
    ("external_dispute", "inquiry"): "Inquiry opened for {money}",
    ("external_dispute", "open"): "Dispute opened: {money} withdrawn",
    ("external_dispute", "won"): "Dispute won: {money} returned to the merchant",
    ("external_dispute", "lost"): "Dispute lost: {money} returned to the buyer",
    ("external_capture", "succeeded"): "{money} captured in the {dashboard}",
}
# Titles for refund requests and the decisions on them.
DECISIONS = {
    "request_refund": "Refund of {money} requested, awaiting approval",
    "approve_refund": "Refund of {money} approved",
    "refuse_refund": "Refund of {money} rejected",
    "store_payment": "{money} paid to the shop another way",
    "waive_refund": "Failed refund of {money} waived",
}
FRAUD_WARNINGS = {
    "review": "Fraud review opened",
    "early_fraud_warning": "Early fraud warning from the card issuer",
    "cleared": "Fraud warning cleared",
}
OTHERS = {
    "create_checkout": "Checkout created",
    "cancel_checkout": "Checkout cancelled",
    "cancel_operation": "Cancelled before it was sent",
    "end_authentication": "Cancellation of the payment requested",
    "resolve_operation": "Resolved manually",
    "update_shipping": "Shipping details updated",
    "override_holds": "Shipping hold overridden",
    "export_list": "Evidence exported",
    "request_cancellation": "Cancellation requested",
    "request_return": "Return requested",
    "approve_return": "Return approved",
    "request_address_change": "Address change requested",
    "request_withdrawal": "Withdrawal received",
    "add_reason": "Buyer added a reason to their request",
    "confirm_address": "New address confirmed by the buyer",
    "accept_request": "Buyer's request accepted",
    "decline_request": "Buyer's request declined",
    "close_request": "Buyer's request closed: it no longer applies",
    "erase_buyer": "Buyer's personal data erased",
}
# A charge whose operation the database has lost.
LOST = {
    "held": "Payment of {money} found at the provider with no record in Sarvex",
    "rebuilt": "Order of {money} recovered after a loss of records",
    "released": "Payment of {money} released: the checkout can be paid again",
}


class EntryText(NamedTuple):
    """The title and detail of a history entry."""

    title: str
    detail: str = ""


def actor_name(actor: str) -> str:
    """Return an actor's display name."""
    kind, _, name = actor.partition(":")
    if actor == "system:hand-off":
        return "The buyer"
    if readable := buyer_side_name(actor):
        return readable
    if actor == STORE:
        return "Store sync"
    if kind == "system":
        return provider_name(name.removesuffix("-event")) if name.endswith("-event") else "Sarvex"
    if name.endswith(USER_SUFFIX):
        return name.removesuffix(USER_SUFFIX)
    kinds = {"staff": "Sarvex staff", "agent": "agent", "merchant": "API key", "store": "plugin"}
    return f"{name} ({kinds[kind]})" if kind in kinds else actor


def checkout_title(checkout: CheckoutSession) -> str:
    """Return the title for a new checkout, with its total unless that can change."""
    if checkout.pricing is not None:
        return "Checkout created"
    return f"Checkout created for {format_amount(checkout.amount_total, checkout.currency)}"


def submission_title(operation: Operation) -> str:
    """Return the title for an operation's submission to the provider."""
    money = format_amount(operation.amount, operation.currency)
    label = ACTION_LABELS[operation.type].entry
    return f"{label} of {money} sent to {provider_name(operation.handler)}"


def describe_operation_entry(
    entry: MutationAttempt, operation: Operation, checkout: CheckoutSession
) -> EntryText:
    """Describe an audit entry about an operation."""
    money = format_amount(operation.amount, operation.currency)
    provider = provider_name(operation.handler)
    noun = f"{ACTION_LABELS[operation.type].entry} of {money}"
    match entry.local_status:
        case "succeeded":
            detail = f"{refunded_items(operation, is_done=True)} {reason_of(operation)}"
            return EntryText(_success_text(operation, checkout, money), detail.strip())
        case "failed":
            return _failed(entry, operation, noun)
        case "refused":
            return EntryText(f"{noun} not possible", _rejection(entry))
        case "cancelled":
            return EntryText(f"{noun} cancelled before it was sent")
        case "indeterminate" if MISMATCH.match(entry.error_message):
            return EntryText(f"{noun}: {provider} reported a different amount", entry.error_message)
        case "indeterminate" if _is_refund_pending(entry, operation):
            if entry.handler_response.get("pending_reason") == INSUFFICIENT_FUNDS:
                return EntryText(f"{noun} delayed", f"The {provider} balance did not cover it.")
            return EntryText(f"{noun} pending", BANK_DELAY_NOTICE)
        case "indeterminate" if waiting_for := entry.handler_response.get("waiting_for"):
            return EntryText(f"{noun} {pending_message(waiting_for)}")
        case "indeterminate":
            return EntryText(f"{noun}: outcome unknown", BEING_CHECKED)
    title = LATE_CHANGE_TITLES.get(entry.local_status, "{noun}: {status}")
    status = entry.local_status.replace("_", " ")
    return EntryText(title.format(money=money, provider=provider, noun=noun, status=status))


def _success_text(operation: Operation, checkout: CheckoutSession, money: str) -> str:
    is_authorisation = checkout.capture == CheckoutSession.Capture.MANUAL
    if operation.type == Type.CHARGE and is_authorisation:
        return f"{money} authorised"
    if (
        operation.type == Type.CAPTURE
        and (released := checkout.amount_total - operation.amount) > 0
    ):
        return f"{money} captured, {format_amount(released, operation.currency)} released"
    return DONE[Type(operation.type)].format(money=money)


def _failed(audit_entry: MutationAttempt, operation: Operation, noun: str) -> EntryText:
    facts, message = audit_entry.handler_response, audit_entry.error_message
    is_unanswered = facts.get("failure") == BANK_UNANSWERED
    if is_unanswered or (facts.get(SETTLED_MANUALLY) and operation.may_complete_late):
        return EntryText(f"{noun} not confirmed", RELEASED_UNCONFIRMED)
    if facts.get(SETTLED_MANUALLY):
        return EntryText(f"{noun} marked as failed", message)
    if charge := facts.get(CHARGED_IN_ERROR):
        return EntryText(f"{noun} failed", f"{ErrorCharge(**charge).summary}.")
    if operation.pending_reason == NOT_SETTLED:
        return EntryText(f"{noun} not possible yet", after_settlement(operation.handler))
    # Entries of earlier releases have no `failure`.
    cause = CAUSES.get(facts.get("failure") or operation.error_code, "")
    cause = MISCONFIGURED if operation.misconfigured else cause
    outcome = "declined" if facts.get("result") == "declined" else "not sent"
    title = f"{noun} {'failed' if cause else outcome}"
    if operation.type != Type.CHARGE:
        return EntryText(title, message)
    reason = GENERIC_MESSAGE if operation.decline_code in CONFIDENTIAL_CODES else cause or message
    if facts.get("result") != "declined":
        # A request that seemed lost can still arrive, and this entry must stay true if it does.
        return EntryText(title, describe_decline(reason))
    return EntryText(title, f"{describe_decline(reason)} {NO_MONEY_TAKEN}")


def after_settlement(handler: str) -> str:
    """Return the advice for a refund that the provider allows only after settlement."""
    return (
        f"{provider_name(handler)} allows this refund only after the payment has settled, usually"
        " within a day. No money moved. Try again after settlement."
    )


def describe_decline(message: str) -> str:
    """Return a payment's decline reason as a sentence."""
    reason = format_decline_reason(message)
    return f"{reason[0].upper()}{reason[1:]}"


def _is_refund_pending(audit_entry: MutationAttempt, operation: Operation) -> bool:
    """Whether the provider has made a refund that the bank has yet to confirm."""
    is_accepted = bool({"id", "reference"} & audit_entry.handler_response.keys())
    return operation.type == Type.REFUND and is_accepted


def reason_of(operation: Operation) -> str:
    """Return the reason and the message that were given for an operation, if any."""
    labels = {"reason": "Reason", "message": "Message to the buyer"}
    given = operation.handler_request
    return " · ".join(f"{labels[name]}: {given[name]}" for name in labels if given.get(name))


def describe_order_entry(line: MutationAttempt, order: Order | None) -> EntryText:
    """Describe an audit entry about an order or a checkout."""
    if entry := store_entry(line):
        return EntryText(*entry)
    if sentence := _without_operation(line):
        return sentence
    if line.mutation_type in DECISIONS:
        return _decision(line)
    if line.mutation_type.startswith("external_"):
        return _external(line, order)
    if (
        line.mutation_type == "create"
        and line.local_status == "succeeded"
        and order
        and order.is_free
    ):
        return EntryText("Free order placed")
    is_done = line.order_id and line.local_status == "succeeded"
    if is_done and (title := _progress_title(line, order)):
        return EntryText(title)
    name = line.mutation_type.replace("_", " ").capitalize()
    if line.local_status == "refused":
        attempt = ATTEMPTS.get(line.mutation_type, name)
        return EntryText(f"{attempt} not possible", _rejection(line))
    if line.mutation_type == "fraud_warning":
        name = FRAUD_WARNINGS.get(line.to_status, name)
    return EntryText(OTHERS.get(line.mutation_type, name), line.message)


def _rejection(entry: MutationAttempt) -> str:
    """Return why a request was rejected. The audit log also has the advice to its sender."""
    sentences = re.split(r"(?<=\.) (?=[A-Z])", entry.error_message)
    return " ".join(sentence for sentence in sentences if not FOR_CLIENTS.search(sentence))


def _progress_title(audit_entry: MutationAttempt, order: Order | None) -> str:
    """Return the title of a change of status, a parcel or a delivery; "" for other entries."""
    facts, is_last = audit_entry.handler_response, audit_entry.to_status == Order.Status.SHIPPED
    if audit_entry.mutation_type == "ship":
        location = " in the store" if audit_entry.actor == STORE else ""
        if order and is_pickup(order):
            return f"{'Order' if is_last else 'Items'} collected{location}"
        return f"{'Order' if is_last else 'Parcel'} shipped{location}"
    if order and (title := describe_removal(audit_entry, order)):
        return title
    if is_last and order and order.item_refunds:
        return "Nothing left to ship: the other items were refunded or released"
    if facts.get("delivered_at") and facts.get("previous") == {"delivered_at": None}:
        return "Parcel delivered"
    return STATUSES.get(audit_entry.to_status, "")


def _without_operation(audit_entry: MutationAttempt) -> EntryText | None:
    """Return the entry for money that no operation accounts for."""
    if audit_entry.mutation_type == CHARGED_IN_ERROR:
        return EntryText(ErrorCharge(**audit_entry.handler_response).event)
    if audit_entry.mutation_type == "offline_refund" and audit_entry.local_status == "succeeded":
        return EntryText(
            f"{_amount(audit_entry)} paid to the buyer another way", audit_entry.message
        )
    if audit_entry.mutation_type == "orphan_charge" and audit_entry.local_status in LOST:
        return EntryText(
            LOST[audit_entry.local_status].format(money=_amount(audit_entry)),
            audit_entry.message,
        )
    return None


def _decision(audit_entry: MutationAttempt) -> EntryText:
    facts, money = audit_entry.handler_response, _amount(audit_entry)
    if audit_entry.mutation_type == "refuse_refund" and facts.get("asked_by") == audit_entry.actor:
        return EntryText(f"Refund request for {money} withdrawn", audit_entry.message)
    return EntryText(DECISIONS[audit_entry.mutation_type].format(money=money), audit_entry.message)


def _external(audit_entry: MutationAttempt, order: Order | None) -> EntryText:
    kind = audit_entry.mutation_type.removeprefix("external_").capitalize()
    text = EXTERNAL.get((audit_entry.mutation_type, audit_entry.to_status), f"{kind} of {{money}}")
    dashboard = dashboard_name(order.payment_handler) if order else "provider's dashboard"
    return EntryText(text.format(money=_amount(audit_entry), dashboard=dashboard))


def _amount(audit_entry: MutationAttempt) -> str:
    facts: dict[str, Any] = audit_entry.handler_response
    amount = facts.get("amount", facts.get("amount_captured"))
    return "money" if amount is None else format_amount(amount, facts["currency"])
