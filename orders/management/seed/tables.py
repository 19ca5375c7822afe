"""Build each table's rows for a synthetic purchase.

Triggers require rows to be inserted in an initial status. `writing` then updates them to their
final status.
"""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime, timedelta
from typing import Any

import orjson

from orders.management.seed.purchases import Purchase
from orders.search.searchable_fields import total_term
from orders.search_words import vector

Row = tuple[Any, ...]
DAY, LATENCY = timedelta(days=1), timedelta(milliseconds=320)
AGENT, MERCHANT = "agent:default", "merchant:default"

CHECKOUTS = """id, merchant_id, status, currency, capture, line_items, amount_subtotal,
shipping_amount, tax_amount, discount_amount, amount_total, buyer, metadata, search, expires_at,
created_at, shipping_address"""
RECORDS = """merchant, key, generation, fingerprint, actor, route, subject, request_id, traceparent,
state, operation_id, result_id, first_seen_at, answered_at, expires_at, answer_status,
answer_headers"""
LOGGED_REQUESTS = """merchant, key, route, subject, actor, request_id, traceparent, fingerprint,
outcome, arrived_at"""
OPERATIONS = """id, merchant_id, type, status, amount, currency, handler, handler_key,
handler_request, reference, checkout_id, order_id, planned_order_id, record_id, idempotency_key,
generation, mutation_id, root_id, retry_count, actor, request_id, traceparent, error_code,
error_message, misconfigured, contradicted_by, created_at, submitted_at, looks,
payment_method, decline_code, trace_reference"""
ORDERS = """order_id, merchant_id, checkout_id, status, currency, amount_total, amount_captured,
amount_refunded, amount_refund_pending, stock_available, idempotency_key, generation, actor,
payment_handler, payment_status, payment_reference, line_items, buyer, metadata, carrier,
tracking_number, search, event_sequence, created_at, updated_at, shipping_address,
merchant_order_id"""
AUDIT_ENTRIES = """mutation_id, phase, mutation_type, merchant_id, checkout_session_id, order_id,
operation_id, idempotency_key, generation, actor, attempted_at, completed_at, local_status,
from_status, to_status, preconditions, handler_response, error_message, retry_count, request_id,
traceparent, recorded_at"""
EVENTS = """event_id, topic, merchant, subject, sequence, payload, traceparent, created_at, due_at,
attempts, delivered_at, last_error"""


def _json(value: Any) -> str:
    return orjson.dumps(value).decode()


def _items(purchase: Purchase) -> str:
    sku, name, price = purchase.goods
    return _json([{"sku": sku, "name": name, "quantity": purchase.quantity, "unit_amount": price}])


def _buyer(purchase: Purchase) -> str:
    buyer = purchase.buyer
    fields = {"email": buyer.email, "name": buyer.name, "phone": buyer.phone}
    return _json({name: value for name, value in fields.items() if value})


def _metadata(purchase: Purchase) -> str:
    return _json({"merchant_order_id": purchase.order_number})


def _search_vector(purchase: Purchase, *ids: str | None) -> str:
    sku, name, _ = purchase.goods
    buyer, number = purchase.buyer, purchase.order_number
    address = [buyer.address[part] for part in ("line1", "postal_code", "city")]
    return vector(
        merchant=purchase.merchant,
        texts=[buyer.name, buyer.email, *address, number, sku, name, "visa"],
        ids=[*ids, purchase.payment, purchase.key, number, buyer.phone],
        raw_terms=[buyer.last4, total_term(purchase.total)],
    )


def checkout(purchase: Purchase) -> Row:
    """Return the checkout session, in the status `open`."""
    manual = purchase.outcome in {"authorized", "voided"}
    opened = purchase.at - timedelta(minutes=2)
    return (
        *(purchase.checkout_id, purchase.merchant, "open"),
        *(purchase.currency, "manual" if manual else "automatic"),
        *(_items(purchase), purchase.subtotal, purchase.shipping, 0),
        *(0, purchase.total, _buyer(purchase), _metadata(purchase)),
        _search_vector(purchase, purchase.checkout_id) if purchase.outcome == "declined" else None,
        *(opened + DAY, opened, _json(purchase.buyer.address)),
    )


def records(purchase: Purchase) -> Iterator[Row]:
    """Yield the idempotency records of the charge and of any refund or void."""
    fingerprint = f"{purchase.order_id:0<64}"
    declined = purchase.outcome == "declined"
    yield (
        *(purchase.merchant, purchase.key, 0, fingerprint),
        *(AGENT, "complete_checkout", purchase.checkout_id),
        *(purchase.request_id, "", "answered"),
        *(purchase.operation_id, "" if declined else purchase.order_id),
        *(purchase.at, purchase.at + LATENCY, purchase.at + LATENCY + DAY),
        *(402 if declined else 200, "{}"),
    )
    if kind := follow_up(purchase):
        at = purchase.at + purchase.later
        yield (
            *(purchase.merchant, f"{purchase.key}-{kind}", 0),
            *(fingerprint, MERCHANT, f"{kind}_order"),
            *(purchase.order_id, purchase.request_id, ""),
            *("answered", purchase.follow_up_id, purchase.follow_up_id),
            *(at, at + LATENCY, at + LATENCY + DAY, 200, "{}"),
        )


def follow_up(purchase: Purchase) -> str:
    """Return the type of the operation after the charge, or "" if there is none."""
    return {"refunded": "refund", "partly_refunded": "refund", "voided": "void"}.get(
        purchase.outcome, ""
    )


def logged_requests(purchase: Purchase) -> Iterator[Row]:
    """Yield the logged retries and key conflicts."""
    outcomes = ["replayed"] * purchase.repeats + ["mismatch"] * purchase.has_key_conflict
    for number, outcome in enumerate(outcomes, 1):
        yield (
            *(purchase.merchant, purchase.key, "complete_checkout", purchase.checkout_id, AGENT),
            *(f"{purchase.request_id[:-2]}{number:02x}", "", "0" * 64, outcome),
            purchase.at + number * timedelta(seconds=2),
        )


def charge(purchase: Purchase, record_id: int) -> Row:
    """Return the charge, in the status `submitting`."""
    return _operation(
        purchase,
        "charge",
        purchase.operation_id,
        purchase.total,
        purchase.key,
        record_id,
        purchase.payment,
        None,
        purchase.at,
    )


def follow_up_operation(purchase: Purchase, record_id: int) -> Row:
    """Return the refund or void, in the status `submitting`."""
    kind = follow_up(purchase)
    amount, reference = (
        (purchase.refunded, purchase.refund)
        if kind == "refund"
        else (purchase.total, purchase.payment)
    )
    key, at = f"{purchase.key}-{kind}", purchase.at + purchase.later
    return _operation(
        purchase,
        kind,
        purchase.follow_up_id,
        amount,
        key,
        record_id,
        reference,
        purchase.order_id,
        at,
    )


def _operation(
    purchase: Purchase,
    kind: str,
    operation_id: str,
    amount: int,
    key: str,
    record_id: int,
    reference: str,
    order_id: str | None,
    at: datetime,
) -> Row:
    actor = AGENT if kind == "charge" else MERCHANT
    mutation = purchase.mutation_ids[1 if kind == "charge" else 3]
    declined = kind == "charge" and purchase.outcome == "declined"
    error = ("card_declined", "Your card was declined.") if declined else ("", "")
    card = {"type": "card", "brand": "visa", "last4": purchase.buyer.last4, "wallet": None}
    return (
        *(operation_id, purchase.merchant, kind, "submitting", amount, purchase.currency, "stripe"),
        *(f"{purchase.merchant}:{key}", "{}", reference),
        *(purchase.checkout_id, order_id, purchase.order_id),
        *(record_id, key, 0, mutation, operation_id, 0, actor, purchase.request_id, "", *error),
        *(False, "", at, at, 0, _json(card if kind == "charge" else {})),
        purchase.decline_code if declined else "",
        purchase.bank_reference if kind == "refund" else "",
    )


def order(purchase: Purchase) -> Row:
    """Return the order, which is confirmed if its payment was captured."""
    payment = {
        "authorized": "authorized",
        "voided": "voided",
        "refunded": "refunded",
        "partly_refunded": "partially_refunded",
    }.get(purchase.outcome, "captured")
    shipped = purchase.outcome in {"shipped", "partly_refunded"}
    carrier = ("DHL", f"JD{purchase.order_id[8:20].upper()}") if shipped else (None, None)
    return (
        *(purchase.order_id, purchase.merchant, purchase.checkout_id),
        *("confirmed" if purchase.captured else "created", purchase.currency),
        *(purchase.total, purchase.captured),
        *(purchase.refunded, 0, True, purchase.key, 0, AGENT, "stripe", payment, purchase.payment),
        *(_items(purchase), _buyer(purchase), _metadata(purchase), *carrier),
        _search_vector(purchase, purchase.checkout_id, purchase.order_id, carrier[1]),
        *(1, purchase.at + LATENCY, purchase.at + LATENCY),
        *(_json(purchase.buyer.address), purchase.order_number),
    )


def audit_entries(purchase: Purchase) -> Iterator[Row]:
    """Yield the audit entries of the charge, the confirmation and any refund or void."""
    response = _json({"id": purchase.payment, "object": "payment_intent", "amount": purchase.total})
    declined = purchase.outcome == "declined"
    status, to_status = ("failed", "") if declined else ("succeeded", "created")
    ended = purchase.at + LATENCY
    attempt = (purchase.mutation_ids[1], purchase.operation_id, purchase.key, AGENT, purchase.at)
    yield _entry(purchase, "attempted", "create", attempt, None, "submitting", "", "", "{}")
    yield _entry(purchase, "completed", "create", attempt, ended, status, "", to_status, response)
    if purchase.captured:
        confirm = (purchase.mutation_ids[2], "", purchase.key, "system:auto-confirm", ended)
        yield _entry(
            purchase,
            "completed",
            "transition",
            confirm,
            ended,
            "succeeded",
            "created",
            "confirmed",
            "{}",
        )
    if kind := follow_up(purchase):
        at = purchase.at + purchase.later
        attempt = (
            purchase.mutation_ids[3],
            purchase.follow_up_id,
            f"{purchase.key}-{kind}",
            MERCHANT,
            at,
        )
        yield _entry(purchase, "attempted", kind, attempt, None, "submitting", "", "", "{}")
        yield _entry(
            purchase, "completed", kind, attempt, at + LATENCY, "succeeded", "", "", response
        )


def _entry(
    purchase: Purchase,
    phase: str,
    kind: str,
    attempt: tuple[str, str, str, str, datetime],
    completed_at: datetime | None,
    status: str,
    before: str,
    after: str,
    response: str,
) -> Row:
    mutation_id, operation_id, key, actor, at = attempt
    return (
        *(mutation_id, phase, kind, purchase.merchant),
        *(purchase.checkout_id, purchase.order_id, operation_id),
        *(key, 0, actor, at, completed_at, status, before, after, "[]", response, "", 0),
        *(purchase.request_id, "", completed_at or at),
    )


def event(purchase: Purchase) -> Row:
    """Return the order's creation event, marked as delivered."""
    payload = _json({"order_id": purchase.order_id, "status": "created", "sequence": 1})
    return (
        *(f"evt_{purchase.operation_id[3:]}", "sync.order.created", purchase.merchant),
        *(purchase.order_id, 1),
        *(payload, "", purchase.at, purchase.at, 1, purchase.at + timedelta(seconds=1), ""),
    )
