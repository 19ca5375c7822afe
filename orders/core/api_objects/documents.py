"""API objects for checkouts, orders, operations and audit entries.

Each field is declared once (see `orders.base.json_documents`). A field added here appears in
responses, webhooks and the OpenAPI document. Class docstrings are the OpenAPI descriptions.
"""

from __future__ import annotations

from datetime import datetime
from typing import Annotated, Any, Literal

from audit.models import MutationAttempt
from orders.base.decline_codes import visible_code
from orders.base.json_documents import (
    GIVEN,
    OPTIONAL,
    SAME_ROW,
    Component,
    Document,
    source,
    time_text,
)
from orders.core.order_account import Account, account_of
from orders.core.purchase_status.flags import Sign
from orders.core.shipments import paid_option, shipments_of
from orders.core.shipping_holds import Code, Hold, shipping_holds
from orders.models import (
    CheckoutSession,
    ExternalMovement,
    Operation,
    Order,
)

Amount = Annotated[int, "In minor units of the currency."]
Currency = Annotated[str, "A lower-case ISO 4217 code."]
# A string, not an enum, so that adding a state does not break existing clients.
StatusDetail = Annotated[
    str,
    "The most significant current state across payment, fulfilment, refunds and disputes. One of"
    f" {', '.join(Sign)}. New values may be added.",
]
SentKey = Annotated[
    str, "The key as the agent sent it. Present if the request is stored under another key."
]
Platform = Annotated[str, "The agent's protocol and platform. Present for agent protocols."]
Livemode = Annotated[
    bool | None,
    "True for real money, false for the provider's test mode, null if unknown. Absent from"
    " responses that earlier releases stored.",
]
Metadata = dict[str, str]
# These have the shapes that `orders.api.validation.inputs` accepts.
LineItem = Annotated[dict[str, Any], Component("LineItem")]
Buyer = Annotated[dict[str, Any], Component("Buyer")]
Address = Annotated[dict[str, Any], Component("Address")]


class PaymentDocument(Document):
    """An order's payment at the provider."""

    handler: str = source("payment_handler")
    status: Order.Payment = source("payment_status")
    reference: str = source("payment_reference")


class ShippingDocument(Document):
    """The carrier and tracking number of an order's newest parcel."""

    carrier: str | None
    tracking_number: str | None


class ItemQuantityDocument(Document):
    """Some units of one of an order's lines."""

    index: Annotated[int, "The line's position in the order's line_items, counted from 0."]
    quantity: int


class ShipmentDocument(Document):
    """One parcel of an order."""

    id: str
    line_items: list[ItemQuantityDocument]
    carrier: str | None
    tracking_number: str | None
    tracking_url: Annotated[str | None, "The link that was given, or else a known carrier's."]
    shipped_at: Annotated[datetime | None, "Null if an earlier release shipped the order."]
    delivered_at: datetime | None
    replaces: Annotated[str, "The lost or broken shipment whose units this one repeats."] = OPTIONAL


class PaidShippingOptionDocument(Document):
    """The shipping option that the buyer paid for."""

    id: str
    name: str
    description: str
    pickup: Annotated[bool, "Whether the buyer collects the items."]


class RefundedItemDocument(ItemQuantityDocument):
    """Units that a refund pays back."""

    amount: Annotated[int, "What the buyer paid for them, after discounts and including tax."]


class ShippingHoldDocument(Document):
    """A reason not to ship an order."""

    code: Annotated[str, f"One of {', '.join(Code)}. New values may be added."]
    message: str


class OrderDocument(Document):
    """A purchase whose payment has been authorised or captured."""

    object: Literal["order"]
    order_id: str = source("id")
    merchant_id: str
    checkout_session_id: str = source("checkout_id")
    status: Order.Status
    currency: Currency
    amount_total: Amount
    amount_captured: Amount
    amount_refunded: Amount
    amount_refund_pending: Amount
    amount_refunded_externally: Amount
    amount_disputed: Amount
    amount_refundable: Amount
    idempotency_key: str
    generation: int
    merchant_order_id: str | None
    payment: PaymentDocument = SAME_ROW
    line_items: list[LineItem] = GIVEN
    buyer: Buyer
    shipping_address: Address | None
    shipping: ShippingDocument = SAME_ROW
    metadata: Metadata
    created_at: datetime
    updated_at: datetime
    livemode: Livemode = OPTIONAL
    # Always rendered, but absent from responses that earlier releases stored.
    number: Annotated[
        str, "The number to tell the buyer: merchant_order_id if there is one, or else Sarvex's."
    ] = OPTIONAL
    shipments: Annotated[list[ShipmentDocument], "Oldest first."] = OPTIONAL
    shipping_option: Annotated[
        PaidShippingOptionDocument | None, "Null unless the store offered shipping options."
    ] = OPTIONAL
    shipping_holds: Annotated[
        list[ShippingHoldDocument],
        "Empty if nothing is in the way. Agents, and the response that completes a checkout, get"
        " only those that a buyer may know of.",
    ] = OPTIONAL
    fraud_warning: Annotated[
        str, "Not returned to agents. Check before shipping. Values: review, early_fraud_warning."
    ] = OPTIONAL
    mandate_id: Annotated[str, "Present if the order was paid under a mandate."] = OPTIONAL
    capture_failed: Annotated[
        bool, "Present if the provider failed the capture later, so the order is not paid."
    ] = OPTIONAL
    amount_unassigned: Annotated[
        int, "Present if money that was refunded or not captured names no items, in minor units."
    ] = OPTIONAL
    amount_refunded_offline: Annotated[
        int, "Present if failed refunds were paid to the buyer another way, in minor units."
    ] = OPTIONAL
    status_detail: StatusDetail = OPTIONAL
    status_message: Annotated[str, "A description of the state that you can show to the buyer."] = (
        OPTIONAL
    )


def order_document(
    order: Order, *, holds: list[Hold] | None = None, **given: Any
) -> dict[str, Any]:
    """Serialise an order for the API. Without `holds`, it has those that an agent may see."""
    if holds is None:
        holds = [hold for hold in shipping_holds(order) if hold.is_public]
    if order.capture_failed:
        given["capture_failed"] = True
    if order.mandate_id:
        given["mandate_id"] = order.mandate_id
    if order.amount_refunded_offline:
        given["amount_refunded_offline"] = order.amount_refunded_offline
    account = account_of(order)
    if account.amount_unassigned:
        given["amount_unassigned"] = account.amount_unassigned
    option = paid_option(order.checkout)
    return OrderDocument.of(
        order,
        line_items=_order_lines(order, account),
        livemode=order.livemode,
        number=order.number,
        shipments=[
            {
                name: value
                for name, value in parcel.items()
                if name not in ("source", "despite_refund")
            }
            for parcel in shipments_of(order)
        ],
        shipping_holds=[{"code": hold.code.value, "message": hold.message} for hold in holds],
        shipping_option=option and PaidShippingOptionDocument.of(option),
        **given,
    )


def _order_lines(order: Order, account: Account) -> list[dict[str, Any]]:
    lines = zip(order.line_items, account.ordered[:-1], account.lines, strict=True)
    return [
        item
        | {
            "amount_total": paid.total,
            "amount_tax": paid.tax,
            "quantity_shipped": units.shipped,
            "quantity_refunded": units.refunded,
        }
        | ({"quantity_released": units.released} if units.released else {})
        | ({"quantity_returned": units.returned} if units.returned else {})
        for item, paid, units in lines
    ]


class OperationErrorDocument(Document):
    """The reason why an operation failed or has an unknown outcome."""

    code: str = source("error_code")
    message: str = source("error_message")


class NextActionDocument(Document):
    """The URL where the buyer authenticates the payment, and its expiry time."""

    url: str = source("hand_off_url")
    expires_at: datetime = source("action_expires_at")


class OperationSummaryDocument(Document):
    """The limited view of an operation that is returned to other agents."""

    object: Literal["operation"]
    id: str
    type: Operation.Type
    status: Operation.Status


class OperationDocument(Document):
    """An attempt to change a payment, card, beneficiary or payout at a provider."""

    object: Literal["operation"]
    id: str
    merchant_id: str
    type: Operation.Type
    status: Operation.Status
    amount: Amount
    currency: Currency
    handler: str
    handler_key: str
    reference: str | None
    order_id: str | None
    checkout_session_id: Annotated[
        str | None, "Null only for operations on a card, beneficiary or payout."
    ] = source("checkout_id")
    idempotency_key: str
    retry_count: int
    error: OperationErrorDocument | None = source(lambda row: row if row.error_code else None)
    created_at: datetime
    submitted_at: datetime | None
    settled_at: datetime | None
    livemode: Livemode = OPTIONAL
    # Always rendered, but absent from responses that earlier releases stored.
    waiting_for: Annotated[
        str | None,
        "`buyer` or `provider` while an `indeterminate` operation is known to be pending.",
    ] = OPTIONAL
    next_action: NextActionDocument | None = OPTIONAL
    decline_code: Annotated[
        str, "Declines only. Agents get generic_decline for fraud-related reasons."
    ] = OPTIONAL
    mandate_id: Annotated[str, "Present if a mandate allowed it."] = OPTIONAL
    card_id: Annotated[str, "Card operations only."] = OPTIONAL
    beneficiary_id: Annotated[str, "Onboarding only."] = OPTIONAL
    payout_id: Annotated[str, "Payouts only."] = OPTIONAL
    reason: Annotated[str | None, "Refunds only."] = OPTIONAL
    reversed_at: Annotated[
        datetime | None, "Refunds only. The time when the refund was reversed."
    ] = OPTIONAL
    line_items: Annotated[list[RefundedItemDocument], "Refunds by item only."] = OPTIONAL
    shipping_amount: Annotated[int, "Refunds by item only. Includes its tax."] = OPTIONAL
    restock: Annotated[bool, "Refunds by item only."] = OPTIONAL


class OperationWithOrderDocument(OperationDocument):
    """A capture, void or refund, including its order."""

    order: OrderDocument = GIVEN


def spending_ids(operation: Operation) -> dict[str, str]:
    """Return the ids of the operation's mandate and subject, other than a checkout."""
    ids = {"mandate_id": operation.mandate_id} if operation.mandate_id else {}
    if not operation.checkout_id:
        ids[f"{operation.subject_field}_id"] = operation.subject_id
    return ids


def operation_document(
    operation: Operation, *, for_merchant: bool = False, **given: Any
) -> dict[str, Any]:
    """Serialise an operation for the API. A refund also has `reason` and `reversed_at`."""
    waiting_for = operation.waiting_for if operation.is_waiting else None
    has_link = waiting_for == Operation.WaitingFor.BUYER and operation.hand_off_url
    given = {
        "livemode": operation.livemode,
        "waiting_for": waiting_for,
        "next_action": NextActionDocument.of(operation) if has_link else None,
        **given,
    }
    if operation.decline_code:
        given["decline_code"] = visible_code(operation.decline_code, for_merchant=for_merchant)
    given |= spending_ids(operation)
    if operation.type == Operation.Type.REFUND:
        given = {
            "reason": operation.handler_request.get("reason") or None,
            "reversed_at": time_text(operation.reversed_at),
            **given,
        }
    if items := operation.handler_request.get("items"):
        given |= {name: items[name] for name in ("shipping_amount", "restock")}
        given["line_items"] = [
            {name: line[name] for name in RefundedItemDocument.members} for line in items["lines"]
        ]
    return OperationDocument.of(operation, **given)


def operation_and_order_document(operation: Operation, order: Order | None) -> dict[str, Any]:
    """Serialise an operation. A capture, void or refund includes its current order."""
    if order is None or operation.type == Operation.Type.CHARGE:
        return operation_document(operation)
    # Agents can neither request nor read these operations.
    return operation_document(operation, order=order_document(order, holds=shipping_holds(order)))


class ExternalMovementDocument(Document):
    """A refund or dispute that was created outside Sarvex."""

    object: Literal["external_movement"]
    merchant_id: str
    order_id: str
    kind: ExternalMovement.Kind
    status: ExternalMovement.Status
    amount: Amount
    currency: Currency
    handler: str
    reference: str
    reason: str | None
    overlaps: bool
    created_at: datetime
    updated_at: datetime


class ExternalMovementWithOrderDocument(ExternalMovementDocument):
    """A refund or dispute that was created outside Sarvex, including its order."""

    order: OrderDocument = GIVEN


class OrphanChargeDocument(Document):
    """A charge that exists at the provider, but whose operation was lost from the database."""

    object: Literal["orphan_charge"]
    merchant_id: str
    handler: str
    reference: str
    amount: Amount
    currency: Currency
    checkout_session_id: str | None
    operation_id: str | None
    made_at: datetime
    released_at: datetime | None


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


class AppliedDiscountDocument(Document):
    """A discount code that the store applied, and the amount that it saves."""

    code: str
    amount: Amount


class CheckoutMessageDocument(Document):
    """A problem that the store found when it priced a checkout."""

    type: Annotated[str, "An `error` prevents completion, and a `warning` does not."]
    code: Annotated[
        str,
        "One of out_of_stock, item_unavailable, address_required, address_undeliverable,"
        " email_required, shipping_option_unavailable, discount_code_invalid, item_backordered."
        " New values may be added.",
    ]
    field: Annotated[str, "The request field to change."]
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
    shipping_amount: Amount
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
    complete_attempts: Annotated[
        list[CompleteAttemptDocument], "Oldest first. Not returned to agents."
    ] = OPTIONAL
    version: Annotated[
        int, "Counts the changes. This and the fields below are present if the store sets prices."
    ] = OPTIONAL
    shipping_option: Annotated[str | None, "The id of the option in the total."] = OPTIONAL
    shipping_options: list[ShippingRateDocument] = OPTIONAL
    discount_codes: Annotated[list[str], "The codes that were submitted."] = OPTIONAL
    discounts: list[AppliedDiscountDocument] = OPTIONAL
    messages: list[CheckoutMessageDocument] = OPTIONAL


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
    if checkout.pricing is not None:
        quote, pickups = checkout.pricing["quote"], checkout.pricing.get("pickup_options", ())
        document |= {
            "version": checkout.version,
            "shipping_option": quote["shipping_option"] or None,
            "shipping_options": [
                rate | {"pickup": True} if rate["id"] in pickups else rate
                for rate in quote["shipping_options"]
            ],
            "discount_codes": checkout.pricing["discount_codes"],
            "discounts": quote["discounts"],
            "messages": checkout.pricing["messages"],
        }
    return document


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


class ProviderEventReceivedDocument(Document):
    """The result of processing a provider event."""

    received: Literal[True]
    effect: str = GIVEN


class PreconditionDocument(Document):
    """A precondition of an action, and whether it was met."""

    name: str
    passed: bool


class MutationDocument(Document):
    """An audit log entry for an attempted change."""

    object: Literal["mutation"]
    mutation_id: str
    merchant_id: str
    checkout_session_id: str | None
    order_id: str | None
    operation_id: str | None
    idempotency_key: str | None
    generation: int
    mutation_type: str
    actor: str
    attempted_at: datetime
    completed_at: datetime | None
    local_status: str
    from_status: str | None
    to_status: str | None
    preconditions: list[PreconditionDocument] = GIVEN
    handler_response: dict[str, Any]
    error_message: str | None
    retry_count: int
    request_id: str
    traceparent: str | None


def mutation_document(line: MutationAttempt) -> dict[str, Any]:
    """Serialise an audit log entry for the API."""
    preconditions = line.preconditions or getattr(line, "checked_when_asked", None) or []
    return MutationDocument.of(line, preconditions=preconditions)
