"""The tools that read products, orders, mandates and the status of a request."""

from __future__ import annotations

from typing import Any

from django.db.models import Q

from idempotency import arrivals
from idempotency.models import Arrival, IdempotencyRecord
from orders.api.inputs import NothingInput, validated
from orders.api.mcp.arguments import (
    Arguments,
    Caller,
    MandateQuery,
    OrderQuery,
    ProductQuery,
    invalid,
    pop_key,
)
from orders.api.mcp.checkouts import current_checkout
from orders.api.products import product_page
from orders.api.protocols.checkouts import unless_lost
from orders.clock import database_now
from orders.core import access
from orders.core.documents import order_document
from orders.core.mandate_documents import mandate_document
from orders.core.mandate_usage import read_usage, read_usages
from orders.core.paging import page
from orders.errors import NotFound
from orders.models import CheckoutSession, Operation
from orders.purchases.purchases import merchant_order_document

Status = CheckoutSession.Status

COMPLETE = "complete_checkout"
ROUTES = ("create_checkout", "update_checkout", COMPLETE, "cancel_checkout")
MAX_USES = 100


def find_products(caller: Caller, arguments: Arguments) -> dict[str, Any]:
    fields = validated(ProductQuery, arguments)
    found = product_page(caller.principal, {name: str(value) for name, value in fields.items()})
    next_step = "To buy, call create_checkout with each product's `sku` and a quantity."
    if not found["data"]:
        next_step = "Nothing matches. Call find_products with fewer words, or without arguments."
    if found["next_cursor"]:
        next_step += " For more products, repeat this call with `next_cursor` as `cursor`."
    return found | {"next_step": next_step}


def get_order(caller: Caller, arguments: Arguments) -> dict[str, Any]:
    order_id = validated(OrderQuery, arguments)["order_id"]
    with unless_lost(caller.call(), order_id):
        order = access.order(caller.principal, order_id)
    return order_document(order) if caller.principal.is_agent else merchant_order_document(order)


def get_mandate(caller: Caller, arguments: Arguments) -> dict[str, Any]:
    """Return one mandate, or a page of those that the caller can see."""
    fields, now = validated(MandateQuery, arguments), database_now()
    if mandate_id := fields.get("mandate_id"):
        with unless_lost(caller.call(), mandate_id):
            mandate = access.mandate(caller.principal, mandate_id)
        return mandate_document(mandate, read_usage(mandate.id, now=now))
    rows = access.mandates(caller.principal)
    listed = page(rows, document=lambda row: {"row": row}, order=("-id",), parameters=fields)
    mandates = [item["row"] for item in listed["data"]]
    usages = read_usages((mandate.id for mandate in mandates), now=now)
    if mandates:
        next_step = "Send the id of the buyer's active mandate to complete_checkout as `mandate`."
    elif caller.principal.requires_mandate:
        next_step = "You cannot pay without a mandate. Ask the person you are acting for."
    else:
        next_step = "You have no mandate, and need none to call complete_checkout."
    documents = [mandate_document(mandate, usages[mandate.id]) for mandate in mandates]
    return listed | {"data": documents, "next_step": next_step}


def get_request_status(caller: Caller, arguments: Arguments) -> dict[str, Any]:
    """Return the state of the purchase that a key was used for, whichever key paid for it."""
    key = pop_key(arguments)
    validated(NothingInput, arguments)
    if not key:
        raise invalid("idempotency_key", "This field is required.")
    with unless_lost(caller.call(), ""):
        tool, checkout_id = _use_of(caller, key)
    checkout = current_checkout(caller, checkout_id)
    status, next_step = checkout["status"], checkout.pop("next_step")
    operation = checkout["operation"] or {}
    if status == Status.COMPLETING:
        status = "requires_action" if "action_url" in checkout else "pending"
    elif status == Status.OPEN and operation.get("status") == Operation.Status.FAILED:
        status = "payment_failed"
        next_step = f"The last payment failed: see `checkout.operation.error`. {next_step}"
    result = {"idempotency_key": key, "tool": tool, "status": status, "checkout_id": checkout_id}
    result |= {name: checkout[name] for name in ("order_id", "action_url") if checkout.get(name)}
    return result | {"checkout": checkout, "next_step": next_step}


def _use_of(caller: Caller, key: str) -> tuple[str, str]:
    """Return the tool and checkout of a key's latest use; a completion takes precedence.

    A key that only repeated another key's attempt has an arrival but no record.
    """
    principal = caller.principal
    scope = Q(merchant=principal.merchant_id, route__in=ROUTES) & (Q(sent_key=key) | Q(key=key))
    if principal.is_agent:
        scope &= Q(actor=principal.actor)
    records = IdempotencyRecord.objects.filter(scope).order_by("-id")
    uses = [
        (route, subject or result_id)
        for route, subject, result_id in records.values_list("route", "subject", "result_id")[
            :MAX_USES
        ]
    ]
    if all(route != COMPLETE for route, _ in uses):
        arrivals.flush_and_wait()
        later = Arrival.objects.filter(scope).exclude(subject="").order_by("-id")
        uses += later.exclude(outcome="refused:not_found").values_list("route", "subject")[
            :MAX_USES
        ]
    if not uses:
        raise NotFound(
            "No call with this idempotency_key is recorded. It may still be on its way.",
            next_step="Call get_checkout if you have the checkout_id. Otherwise, repeat the"
            " original call with the same arguments and key.",
        )
    return next((use for use in uses if use[0] == COMPLETE), uses[0])
