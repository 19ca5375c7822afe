"""Render a checkout as an ACP session."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import orjson

from orders.api.acp.contacts import Fields, render_buyer, render_details
from orders.api.acp.discovery import DISCOUNT_EXTENSION, VERSION
from orders.api.acp.fulfillment import render_options
from orders.api.acp.inputs import unused_fields
from orders.api.acp.messages import rejected_codes, render_messages
from orders.api.acp.sellers import render_handlers, render_links, seller_of
from orders.api.acp.totals import render_line_totals, render_totals
from orders.api.protocols.sessions import Session, Status
from orders.api.protocols.shops import Shop
from orders.base.json_documents import time_text
from orders.base.locales import use_locale
from orders.base.text import plain_lines
from orders.checkouts import contact_details
from orders.models import CheckoutSession, Order
from orders.stores.quotes import Message, Quote, QuotedLine

NAMESPACE = "acp"


def kept_fields(checkout: CheckoutSession, *, actor: str) -> Fields:
    """Return the fields stored by earlier ACP requests, unless another agent sent them."""
    if checkout.belongs_to_other_agent(actor):
        return {}
    kept: Fields = (checkout.client_data or {}).get(NAMESPACE, {})
    return kept


def render_session(
    session: Session,
    *,
    actor: str,
    shop: Shop,
    body: Fields,
    errors: Sequence[Message] = (),
) -> Fields:
    """`body` is the request's. `errors` replace those that the store last reported."""
    checkout, quote = session.checkout, session.quote
    kept = kept_fields(checkout, actor=actor)
    # A completed session must not change with the merchant's settings.
    seller = (session.status == Status.COMPLETED and kept.get("seller")) or seller_of(shop)
    reported = [message for message in session.messages if message.type == "error"]
    # A client may send `buyer` only with the completion, which is rejected without these details.
    blocking = errors or [
        error for error in reported if error not in contact_details.REQUIRED.values()
    ]
    errors = errors or reported
    with use_locale(checkout.locale):  # messages are for the agent, and stay English
        line_items = [_line_item(number, line) for number, line in enumerate(quote.lines, start=1)]
        options, selected_id = render_options(checkout, quote)
        shown_at_zero = ("fee", "tax", "fulfillment" if selected_id else "")
        totals = render_totals(quote, shown_at_zero=shown_at_zero)
    uses_discounts = kept.get("uses_discounts") or session.discount_codes or quote.discounts
    unused = sorted({*kept.get("unused", ()), *unused_fields(body)})
    if (note := plain_lines(body.get("order_notes") or "")) and note != checkout.note:
        unused.append("$.order_notes")
    is_active = session.status in (Status.OPEN, Status.COMPLETING)
    optional = {
        "buyer": render_buyer(session.buyer, body.get("buyer") or kept.get("buyer")),
        "fulfillment_details": render_details(
            checkout.shipping_address, kept.get("fulfillment_details")
        ),
        "selected_fulfillment_options": [
            {
                "type": option["type"],
                "option_id": selected_id,
                "item_ids": [item["id"] for item in line_items],
            }
            for option in options
            if option["id"] == selected_id
        ],
        "discounts": uses_discounts and _discounts(session.discount_codes, quote),
        "locale": kept.get("locale"),
        "timezone": kept.get("timezone"),
        "metadata": orjson.loads(kept.get("metadata", "{}")),
        "continue_url": (is_active or session.has_late_payment) and session.buyer_url,
        "order": session.order_id and _order(session),
    }
    return {
        "id": checkout.id,
        "protocol": {"version": VERSION},
        "status": _status(session, has_errors=bool(blocking)),
        "currency": checkout.currency,
        "capabilities": {
            "payment": {"handlers": render_handlers(seller)},
            "interventions": {"supported": []},
            # An empty list would fail the published schema.
            **({"extensions": [DISCOUNT_EXTENSION]} if uses_discounts else {}),
        },
        "line_items": line_items,
        "fulfillment_options": options,
        "totals": totals,
        "messages": render_messages(session, errors=errors, unused=unused, shop=shop),
        "links": render_links(seller),
        "expires_at": time_text(checkout.expires_at),
        **{name: value for name, value in optional.items() if value},
    }


def _status(session: Session, *, has_errors: bool) -> str:
    if session.status == Status.OPEN:
        if session.has_late_payment:
            return "requires_escalation"
        return "not_ready_for_payment" if has_errors else "ready_for_payment"
    if session.status == Status.COMPLETING:
        return "requires_escalation" if session.awaits_buyer else "complete_in_progress"
    return str(session.status)


def _line_item(number: int, line: QuotedLine) -> Fields:
    line_id = f"li_{number}"
    return {
        "id": line_id,
        "item": {"id": line.sku or line_id},
        "quantity": line.quantity,
        "name": line.title,
        "unit_amount": line.unit_amount,
        "totals": render_line_totals(line),
    }


def _discounts(codes: list[str], quote: Quote) -> Fields:
    applied: list[dict[str, Any]] = [
        {
            "id": f"di_{number}",
            "code": discount.code,
            "coupon": {"id": discount.code, "name": discount.code},
            "amount": discount.amount,
        }
        for number, discount in enumerate(quote.discounts, start=1)
    ]
    rejected = [entry for _, entry in rejected_codes(codes, quote.messages)]
    return {"codes": codes, "applied": applied, "rejected": rejected}


def _order(session: Session) -> Fields:
    # ACP has no status for a refunded order, which will not be shipped any more.
    is_canceled = session.order_status in (Order.Status.CANCELLED, Order.Status.REFUNDED)
    return {
        "id": session.order_id,
        "checkout_session_id": session.checkout.id,
        "permalink_url": session.buyer_url,
        "status": "canceled" if is_canceled else session.order_status,
        **({"order_number": session.order_number} if session.order_number else {}),
    }
