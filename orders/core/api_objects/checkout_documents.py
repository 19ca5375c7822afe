"""API objects for checkout sessions and purchases."""

from __future__ import annotations

from datetime import datetime
from typing import Annotated, Any, Literal

from orders.accounting.stored_quotes import added_fields
from orders.base.json_documents import GIVEN, OPTIONAL, Document, source
from orders.core.api_objects.documents import (
    Address,
    Amount,
    Buyer,
    Currency,
    LineItem,
    Metadata,
    Platform,
    SentKey,
    StatusDetail,
)
from orders.core.api_objects.fee_documents import Fees, OptionAmount, fee_fields
from orders.core.api_objects.operation_documents import OperationDocument, operation_document
from orders.core.api_objects.order_documents import OrderDocument
from orders.models import CheckoutSession, Operation


class CompleteAttemptDocument(Document):
    """A request to complete a checkout."""

    time: datetime = source("arrived_at")
    actor: str
    idempotency_key: str | None = source("key")
    outcome: str
    request_id: str
    sent_key: SentKey = OPTIONAL
    platform: Platform = OPTIONAL


class ShippingRateDocument(Document):
    """A shipping option that the store offers for a checkout. `amount` excludes tax."""

    id: str
    name: str
    amount: Amount
    description: str
    pickup: Annotated[bool, "Present and true if the buyer collects the items."] = OPTIONAL
    address: Annotated[Address, "Where a pickup is collected and taxed, if known."] = OPTIONAL


class AppliedDiscountDocument(Document):
    """A discount code that the store applied, and the amount that it saves."""

    code: str
    amount: Amount


class CheckoutMessageDocument(Document):
    """A problem that the store found when it priced a checkout, or a warning about a repeat."""

    type: Annotated[str, "An `error` prevents completion, and a `warning` does not."]
    code: Annotated[
        str,
        "One of out_of_stock, item_unavailable, address_required, address_undeliverable,"
        " email_required, name_required, phone_required, shipping_option_unavailable,"
        " discount_code_invalid, item_backordered, total_not_chargeable, repeated_purchase."
        " New values may be added.",
    ]
    field: Annotated[str, "The request field to change, or `amount_total`."]
    message: str


class CheckoutSessionDocument(Document):
    """A set of line items with their total, and the status of its payment."""

    object: Literal["checkout_session"]
    id: str
    merchant_id: str
    status: CheckoutSession.Status = GIVEN
    currency: Currency
    capture: CheckoutSession.Capture
    line_items: list[LineItem]
    amount_subtotal: Amount
    shipping_amount: Annotated[int, "In minor units of the currency. Includes a store's fees."]
    tax_amount: Amount
    discount_amount: Amount
    amount_total: Amount
    buyer: Buyer
    shipping_address: Address | None
    metadata: Metadata
    expires_at: datetime
    created_at: datetime
    order_id: str | None = GIVEN
    operation: OperationDocument | None = GIVEN
    buyer_url: Annotated[
        str | None,
        "The page where the buyer pays, if the merchant has set that up, and then sees the order."
        " Its holder acts on this checkout as you, so give it only to the buyer. Null for an"
        " operator's key, or if the installation has no public URL.",
    ] = OPTIONAL
    provider_customers: Annotated[
        dict[str, str], "Present only if set. Not returned to agents."
    ] = OPTIONAL
    locale: Annotated[
        str, "The language of the buyer's pages and emails. Present only if it is known."
    ] = OPTIONAL
    complete_attempts: Annotated[
        list[CompleteAttemptDocument], "Oldest first. Not returned to agents."
    ] = OPTIONAL
    repeat_of: Annotated[
        str,
        "Present, with a warning in `messages`, if this open checkout repeats a recent purchase."
        " Complete with this value only if the buyer wants the items again.",
    ] = OPTIONAL
    version: Annotated[
        int, "Counts the changes. This and the fields below are present if the store sets prices."
    ] = OPTIONAL
    shipping_option: Annotated[str | None, "The id of the option in the total."] = OPTIONAL
    shipping_options: list[ShippingRateDocument] = OPTIONAL
    discount_codes: Annotated[list[str], "The codes that were submitted."] = OPTIONAL
    discounts: list[AppliedDiscountDocument] = OPTIONAL
    messages: list[CheckoutMessageDocument] = OPTIONAL
    fees: Fees = OPTIONAL
    shipping_option_amount: OptionAmount = OPTIONAL
    success_url: Annotated[str, "Present only if set. Not returned to agents."] = OPTIONAL
    note: Annotated[str, "The buyer's words to the shop. Present only if set."] = OPTIONAL


def checkout_document(
    checkout: CheckoutSession,
    *,
    now: datetime,
    order_id: str | None = None,
    operation: Operation | None = None,
    for_merchant: bool = False,
) -> dict[str, Any]:
    """Serialise a checkout session for the API, with its order or operation if any."""
    document = CheckoutSessionDocument.of(
        checkout,
        status=checkout.status_at(now),
        order_id=order_id,
        operation=operation_document(operation, for_merchant=for_merchant) if operation else None,
    )
    if for_merchant and checkout.provider_customers:
        document["provider_customers"] = checkout.provider_customers
    if for_merchant and checkout.success_url:
        document["success_url"] = checkout.success_url
    if checkout.note:
        document["note"] = checkout.note
    if checkout.locale:
        document["locale"] = checkout.locale
    if checkout.pricing is not None:
        quote = checkout.pricing["quote"]
        document |= {
            "version": checkout.version,
            "shipping_option": quote["shipping_option"] or None,
            "shipping_options": _shipping_options(checkout.pricing),
            "discount_codes": checkout.pricing["discount_codes"],
            "discounts": quote["discounts"],
            "messages": checkout.pricing["messages"],
            **fee_fields(checkout),
        }
    return document


def _shipping_options(pricing: dict[str, Any]) -> list[dict[str, Any]]:
    quote = pricing["quote"]
    pickups = {name: {"pickup": True} for name in pricing.get("pickup_options", ())}
    for name, address in added_fields(pricing).get("pickup_addresses", {}).items():
        pickups[name]["address"] = address
    return [rate | pickups.get(rate["id"], {}) for rate in quote["shipping_options"]]


class PurchaseDocument(Document):
    """A checkout session with its order and current state, as shown in the UI."""

    object: Literal["purchase"]
    merchant_id: str
    checkout_session_id: str = source("id")
    status_detail: StatusDetail = GIVEN
    status_message: Annotated[str, "A description of the state that you can show to the buyer."] = (
        GIVEN
    )
    status_advice: Annotated[str, "The merchant's next step. Do not show it to the buyer."] = (
        OPTIONAL
    )
    order: OrderDocument | None = GIVEN
