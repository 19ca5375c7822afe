"""Send, look up and settle a charge: create its order, or reopen its checkout."""

from __future__ import annotations

from datetime import datetime, timedelta

from django.conf import settings

from idempotency.rows import Rows, write
from orders.core import events, mail_events
from orders.core.buyers.address_books import approve_paid_address
from orders.core.charge_details import order_details, shipping_details
from orders.core.rules.decline_limits import count_decline
from orders.handlers.base import ChargeRequest, Handler, Outcome
from orders.handlers.defaults import implements
from orders.handlers.look_up_request import LookUpRequest
from orders.handlers.payment_forms import Browser
from orders.models import CheckoutSession, Operation, Order
from orders.payments.effects import balance, budget_events, reservations, saved_methods
from orders.payments.effects.merchant_orders import sync_merchant_order_hold
from orders.payments.effects.new_orders import create_order
from orders.payments.movements.base import Effect, origin_of
from orders.payments.prepared_charges import prepare_and_charge


def send(operation: Operation, handler: Handler, *, begin_within: timedelta) -> Outcome:
    """Charge the request's payment method, or only authorise it if capture is manual."""
    details, link = operation.handler_request, operation.hand_off_url
    checkout, reference = operation.purchase, details.get("order_reference")
    buyer = checkout.buyer | operation.buyer
    browser = Browser(**details["browser"]) if "browser" in details else None
    # A link alone must not reach the saved methods of the merchant's customer.
    customer = "" if browser else checkout.provider_customers.get(operation.handler, "")
    request = ChargeRequest(
        handler_key=operation.handler_key,
        amount=operation.amount,
        currency=operation.currency,
        token=details["token"],
        capture=checkout.capture == CheckoutSession.Capture.AUTOMATIC,
        metadata=operation.provider_metadata,
        begin_within=begin_within,
        method=details.get("method", "card"),
        customer=details.get("customer", "") if "consent" in details else customer,
        return_url=f"{link}/return" if link else "",
        description=details.get("description", ""),
        # Earlier releases sent fewer details, and their requests must not change.
        shipping=shipping_details(checkout, buyer) if "description" in details else None,
        order=order_details(checkout, buyer, reference) if reference else None,
        browser=browser,
        prepared=operation.prepared,
        saves_method="consent" in details and not operation.uses_saved_method,
        is_saved_method=operation.uses_saved_method,
        needs_challenge="needs_challenge" in details,
        sealed_cart=details.get("sealed_cart", ""),
    )
    if implements(handler, "prepare_charge"):
        outcome = prepare_and_charge(operation, handler, request)
    else:
        outcome = handler.charge(request)
    if request.saves_method:
        saved_methods.store_reported_ids(operation, outcome)
    return outcome


def look_up(handler: Handler, request: LookUpRequest) -> Outcome:
    """Ask the provider for a charge's outcome."""
    return handler.look_up_charge(request)


def amount_captured(operation: Operation) -> int:
    """Return the full amount, or zero if the charge only authorises."""
    automatic = operation.purchase.capture == CheckoutSession.Capture.AUTOMATIC
    return operation.amount if automatic else 0


def may_have_captured(operation: Operation, amount: int) -> bool:
    """Whether the full amount was captured. With manual capture, any amount is valid.

    The authorisation may have been captured externally since, and some accounts allow overcapture.
    """
    automatic = operation.purchase.capture == CheckoutSession.Capture.AUTOMATIC
    return amount == operation.amount or (not automatic and amount >= 0)


def succeed(operation: Operation, outcome: Outcome, *, now: datetime) -> Effect:
    """Create the order, confirm it if auto-confirm applies, and complete the checkout."""
    approve_paid_address(operation)  # first, so that the stock is not locked during its queries
    is_waived = outcome.was_challenged and "browser" in operation.handler_request
    order, document, rows = create_order(
        operation.purchase,
        operation,
        origin=origin_of(operation, now=now),
        id=operation.planned_order_id,
        merchant=operation.merchant,
        buyer=operation.buyer,
        amount_captured=outcome.captured_amount,
        mandate_id=None if is_waived else operation.mandate_id,
        payment_handler=operation.handler,
        payment_reference=outcome.reference,
        fraud_warning=Order.FraudWarning.REVIEW if outcome.under_review else "",
    )
    operation.order = order
    if is_waived:
        rows += reservations.release(operation)
    elif operation.mandate_id:
        captured = order.amount_captured
        rows += reservations.count(
            operation, held=0 if captured else operation.amount, spent=captured
        )
    # A late charge may have been refunded before its order existed. No further webhook will come.
    is_late = operation.was_found_late or operation.is_recovery
    if operation.action_expires_at and not order.amount_captured:
        # A cancellation that is still in flight would release this authorisation.
        rows.append(events.payment_check(operation, due_in=settings.SARVEX_STALE_AFTER))
    elif is_late:
        rows.append(events.payment_check(operation))
    return Effect(
        rows=rows,
        document=document,
        result_id=order.id,
        to_status=Order.Status.CREATED,
    )


def fail(operation: Operation, outcome: Outcome | None, *, now: datetime) -> Rows:
    """Reopen the checkout, unless a payment under another key holds it."""
    if operation.recovers_lost_operation:
        balance.give_up_lost_charges(operation.purchase)
    balance.reopen_unless_held(operation.purchase, ended_charge=operation)
    reindex_checkout(operation)
    count_decline(operation, outcome, now=now)
    return [
        operation.purchase,
        *mail_events.charge_failed(operation),
        *budget_events.charge_failed(operation, outcome),
    ]


def reindex_checkout(operation: Operation) -> None:
    """Reindex a checkout without an order, so that search finds it by its charge's details."""
    operation.purchase.queue_for_indexing()


def hold_late_charge(operation: Operation) -> None:
    """Hold the checkout of a late charge, so that no other request can charge for it."""
    checkout = operation.purchase
    if checkout.status == CheckoutSession.Status.OPEN:
        checkout.begin()
    write([checkout, *sync_merchant_order_hold(checkout)])


def complete_reopened(checkout: CheckoutSession) -> None:
    """Complete a reopened checkout whose released charge turns out to have a second payment."""
    if checkout.status == CheckoutSession.Status.OPEN:
        for transition in (checkout.begin, checkout.complete):
            transition()
            write([checkout])
