"""Refund a payment, and look the refund up by the operation id in its note."""

from __future__ import annotations

import re
from dataclasses import replace
from typing import Any

from orders.handlers.base import (
    NO_SUCH_ID,
    OTHER_PAYMENT,
    PROVIDER,
    REFUND_PENDING,
    ModificationRequest,
    Outcome,
    Result,
)
from orders.handlers.connections import send_deadline
from orders.handlers.look_up_request import LookUpRequest
from orders.handlers.shop_pay import documents, labels, receipts
from orders.handlers.shop_pay.client import Client
from orders.handlers.shop_pay.errors import KEY_USED, UNREADABLE, ShopifyError, parsing
from orders.handlers.shop_pay.records import AMOUNTS, FAILED, PENDING, Order, Refund

# The user errors of `refundCreate` have no code, so only their text reveals a key conflict.
KEY_CONFLICT = re.compile(r"idempoten|in progress|being processed", re.IGNORECASE)
ANOTHER_REFUND = Outcome(
    result=Result.UNKNOWN, code=OTHER_PAYMENT, message="The refund belongs to another operation."
)


def refund(client: Client, request: ModificationRequest) -> Outcome:
    """Refund an amount to the original payment method, unless this refund already exists."""
    operation_id = request.metadata["sarvex_operation"]
    digits = request.metadata.get("sarvex_request", "")
    with send_deadline(request.begin_within):
        try:
            _, order = receipts.read_paid(client, request.payment)
        except ShopifyError as error:
            return error.not_sent
        if outcome := _find(order, operation_id, digits):
            return outcome
        transactions = _allocate(order, request)
        if not transactions:
            return _exceeds_balance(order)
        fields = {
            "orderId": order.id,
            "currency": request.currency.upper(),
            "note": labels.refund_note(request.metadata, request.reason),
            "notify": False,
            "transactions": transactions,
        }
        try:
            payload = client.admin(documents.REFUND, input=fields, key=request.handler_key)
            with parsing():
                messages = [error["message"][:200] for error in payload["userErrors"]]
                if payload["refund"] is not None:
                    return _outcome(Refund.parse(payload["refund"]), operation_id)
                is_key_conflict = any(map(KEY_CONFLICT.search, messages))
        except ShopifyError as error:
            return error.outcome
        if not messages:
            return UNREADABLE
        try:
            _, order = receipts.read_paid(client, request.payment)
        except ShopifyError as error:
            return error.unknown
    outcome = _find(order, operation_id, digits)
    return outcome or (KEY_USED if is_key_conflict else _rejected(order, messages[0]))


def look_up(client: Client, request: LookUpRequest) -> Outcome:
    """Find a refund among the order's refunds."""
    try:
        _, order = receipts.read_paid(client, request.payment)
    except ShopifyError as error:
        return error.unknown
    if not request.reference:
        outcome = _find(order, request.operation_id, request.request_digits)
        return outcome or client.absence("The order has no refund for this operation.")
    for candidate in order.refunds:
        if candidate.id == request.reference:
            return _outcome(candidate, request.operation_id)
    message = "The order has no refund with this id."
    return Outcome(result=Result.UNKNOWN, code=NO_SUCH_ID, message=message)


def _find(order: Order, operation_id: str, digits: str) -> Outcome | None:
    for candidate in order.refunds:
        if candidate.metadata.get("sarvex_operation") == operation_id:
            return _outcome(candidate, operation_id)
    if digits and any(item.metadata.get("sarvex_request") == digits for item in order.refunds):
        return KEY_USED
    return None


def _allocate(order: Order, request: ModificationRequest) -> list[dict[str, Any]]:
    """Spread the amount over the order's captures; empty if they do not cover it."""
    transactions, left = [], request.amount
    for capture in order.captures:
        refunded = sum(item.amount for item in order.live_refunds if item.parent == capture.id)
        if (amount := min(left, capture.amount - refunded)) > 0:
            left -= amount
            transactions.append(
                {
                    "orderId": order.id,
                    "parentId": capture.id,
                    "kind": "REFUND",
                    "gateway": capture.gateway,
                    "amount": AMOUNTS.to_text(amount, request.currency),
                }
            )
    return [] if left else transactions


def _outcome(found: Refund, operation_id: str) -> Outcome:
    if found.metadata.get("sarvex_operation") != operation_id:
        return ANOTHER_REFUND
    outcome = Outcome(
        result=Result.SUCCEEDED,
        reference=found.id,
        amount=found.amount,
        currency=found.currency,
        response={"status": found.status},
    )
    if found.status == PENDING:
        return replace(
            outcome,
            result=Result.UNKNOWN,
            code=REFUND_PENDING,
            waiting_for=PROVIDER,
            message="Shopify is processing the refund.",
        )
    if found.status == FAILED:
        code = found.transactions[0].error_code or "refund_failed"
        return replace(outcome, result=Result.DECLINED, code=code, message="The refund failed.")
    return outcome


def _exceeds_balance(order: Order) -> Outcome:
    is_refunded = 0 < order.captured_amount <= sum(item.amount for item in order.live_refunds)
    return Outcome(
        result=Result.DECLINED,
        code="charge_already_refunded" if is_refunded else "amount_too_large",
        message="The refund exceeds the amount that is left to refund at Shopify.",
    )


def _rejected(order: Order, message: str) -> Outcome:
    is_disputed = order.disputes and re.search("chargeback|dispute", message, re.IGNORECASE)
    return Outcome(
        result=Result.DECLINED,
        code="charge_disputed" if is_disputed else "rejected",
        message=f"Shopify rejected the refund. {message}",
    )
