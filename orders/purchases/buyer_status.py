"""The purchase status shown to the buyer, derived from the same data as the merchant's."""

from __future__ import annotations

from dataclasses import dataclass, replace
from datetime import datetime
from zoneinfo import ZoneInfo

from orders.clock import database_now
from orders.core.buyer_links import BuyerLink
from orders.core.operation_messages import public_error
from orders.core.purchase_status import labels as words
from orders.core.purchase_status.flags import IN_DOUBT, PurchaseFacts, Sign
from orders.core.purchase_status.states import state_of
from orders.handlers.base import Result
from orders.models import CheckoutSession, Operation, Order, OrphanCharge
from orders.models.orders import CAPTURE_FAILED
from orders.payments.end_hand_off import why_cannot_end
from orders.payments.outcomes import hand_offs
from orders.purchases.purchase_facts import facts_of_checkouts, facts_of_orders
from orders.purchases.purchases import order_of_checkout

Status = CheckoutSession.Status

DO_NOT_PAY = "Do not pay again."
RETURN_TO_AGENT = "To finish this purchase, return to the app where you started it."
MERCHANT_ONLY = {Sign.FRAUD_WARNING, Sign.REFUND_TO_APPROVE, Sign.RESTORING}
# Other states keep the label and tone that the merchant sees.
ORDER_TITLES = {
    Sign.AUTHORISED: ("Order received", "good"),
    Sign.OUT_OF_STOCK: ("Order received", "warn"),
    Sign.TO_CONFIRM: ("Order received", "good"),
    Sign.TO_SHIP: ("Order confirmed", "good"),
    Sign.SHIPPED: ("Order shipped", "good"),
    Sign.PARTIALLY_REFUNDED: ("Order shipped", "good"),
    Sign.REFUND_TO_APPROVE: ("Refund not sent yet", "warn"),
    Sign.REFUNDED: ("Order refunded", "idle"),
    Sign.CANCELLED: ("Order cancelled", "idle"),
}
FULFILLING = {Sign.TO_SHIP, Sign.SHIPPED, Sign.PARTIALLY_REFUNDED}
UNPAID_TITLES: dict[str, str] = {
    Status.OPEN: "Not paid yet",
    Status.CANCELED: "Checkout cancelled",
    Status.EXPIRED: "Checkout expired",
}
SECOND_PERSON = (
    ("The buyer's", "Your"),
    ("the buyer's", "your"),
    ("The buyer did", "You did"),
    ("reached the buyer", "reached you"),
    ("to the buyer", "to you"),
)


@dataclass(frozen=True, slots=True, kw_only=True)
class BuyerStatus:
    """`is_pending` means that the state will change without the buyer. `order` is their own."""

    title: str
    tone: str
    message: str
    code: str = ""  # an order's `status_detail`
    advice: str = ""
    is_pending: bool = False
    is_open: bool = False
    authentication_url: str = ""
    challenge_id: str = ""  # the charge, while its challenge is open or being cancelled
    can_end_challenge: bool = False
    order: Order | None = None

    @property
    def last_payment(self) -> str:
        """The reason that an open checkout's last payment failed, or "" if there was none."""
        return self.message if self.tone == "bad" or self.message != words.NO_MONEY_TAKEN else ""


CONFIRMING = BuyerStatus(
    code=Sign.BEING_CHECKED.value,
    title="Payment being confirmed",
    tone="warn",
    message="A payment for this purchase is being confirmed, and may have gone through.",
    advice=DO_NOT_PAY,
    is_pending=True,
)
CANCELLING = replace(
    CONFIRMING,
    title="Cancelling your payment",
    message="The payment provider has not confirmed the cancellation, so it may still charge you.",
    advice="You can pay another way once it has confirmed. Contact the shop if this takes long.",
)
COMPLETED_ELSEWHERE = BuyerStatus(
    title="Checkout completed",
    tone="idle",
    message="This checkout was completed in another app or by the shop.",
    advice=f"{DO_NOT_PAY} This link cannot show the order.",
)


def buyer_status(checkout: CheckoutSession, link: BuyerLink, *, now: datetime) -> BuyerStatus:
    """Return the checkout's state, with the payment and order of the link's actor only.

    Call it inside one snapshot, or a payment that settles meanwhile can look unpaid.
    """
    zone = ZoneInfo(checkout.merchant.time_zone)
    if order := order_of_checkout(checkout):
        if not link.is_for(order.actor):
            return COMPLETED_ELSEWHERE
        status = order_status(facts_of_orders([order])[order.id], zone)
        return replace(status, order=order)
    facts = facts_of_checkouts([checkout])[checkout.id]
    charge = Operation.speaking_for(checkout).first()
    own_charge = charge if charge and link.is_for(charge.actor) else None
    is_held = facts.error_charge is not None and not facts.error_charge.is_returned
    if facts.signs & IN_DOUBT or is_held:
        return _in_doubt(facts, own_charge, zone)
    if checkout.status == Status.COMPLETED or OrphanCharge.held_for(checkout).exists():
        return CONFIRMING
    return _not_paid(facts, own_charge, checkout.status_at(now), zone)


def order_status(facts: PurchaseFacts, zone: ZoneInfo) -> BuyerStatus:
    """Return the state of the buyer's own order."""
    is_restoring = Sign.RESTORING in facts.signs
    has_failed_capture = facts.differs.startswith(CAPTURE_FAILED)
    if is_restoring and (Sign.CANCELLED in facts.signs or has_failed_capture):
        return CONFIRMING  # the restore may have lost a later payment
    # The store has already told the buyer about its own refund.
    hidden = MERCHANT_ONLY - {Sign.REFUND_TO_APPROVE} if facts.store_notice else MERCHANT_ONLY
    # `is_unshipped` only adds "do not ship" to the message.
    visible = replace(facts, signs=facts.signs - hidden, is_unshipped=False)
    state = state_of(visible, zone=zone)
    flag = Sign(state.code)
    if flag == Sign.DIFFERS_AT_PROVIDER and not has_failed_capture:
        return replace(CONFIRMING, message="The shop is checking this payment.", is_pending=False)
    title, tone = ORDER_TITLES.get(flag, (state.word, state.tone))
    if flag in FULFILLING and facts.progress.label:
        title = f"Order {facts.progress.label.lower()}"
    if facts.is_cancelled_in_store and flag in ORDER_TITLES and tone != "idle":
        title, tone = "Order cancelled by the shop", "warn"
    advice = "Contact the shop about this order." if tone == "bad" else ""
    return BuyerStatus(
        title=title,
        tone=tone,
        code=flag.value,
        message=_to_buyer(state.headline),
        advice="Recent changes may not be shown yet." if is_restoring else advice,
        is_pending=flag in (Sign.BEING_CHECKED, Sign.WAITING_FOR_PROVIDER, Sign.UNDER_WAY),
    )


def _in_doubt(facts: PurchaseFacts, charge: Operation | None, zone: ZoneInfo) -> BuyerStatus:
    if charge is None:
        return CONFIRMING
    state = state_of(facts, zone=zone)
    needs_review = facts.error_charge or Sign.RESTORING in facts.signs
    can_end = not (charge.is_final or needs_review or why_cannot_end(charge))
    if can_end and not hand_offs.is_open(charge, now=database_now()):
        return replace(CANCELLING, challenge_id=charge.id)
    if state.code == Sign.WAITING_FOR_BUYER and charge.hand_off_url:
        return BuyerStatus(
            title="Confirm your payment",
            tone="warn",
            message="Your bank needs you to confirm this payment.",
            advice="Do not pay another way while it is open. This page updates by itself.",
            authentication_url=charge.hand_off_url,
            challenge_id=charge.id,
            can_end_challenge=can_end,
        )
    if facts.error_charge or state.code == Sign.CHARGED_WITHOUT_ORDER:
        advice = f"{DO_NOT_PAY} Contact the shop if this does not change."
        return replace(CONFIRMING, message=_to_buyer(state.headline), advice=advice)
    return CONFIRMING


def _not_paid(
    facts: PurchaseFacts, charge: Operation | None, status: str, zone: ZoneInfo
) -> BuyerStatus:
    title, tone, message = UNPAID_TITLES[status], "idle", words.NO_MONEY_TAKEN
    is_open = status == Status.OPEN
    if charge is not None and facts.error_charge:
        message = words.charged_in_error(facts, zone).headline
    elif charge is not None and charge.released_at:
        message = words.lapsed(facts, zone).headline
    elif charge is not None and charge.contradicted_by:
        message = "An earlier payment was returned to you."
    elif charge is not None and charge.status == Operation.Status.FAILED and is_open:
        title, tone = "Payment not completed", "bad"
        message = f"{_failure_reason(charge)} {words.NO_MONEY_TAKEN}".strip()
    return BuyerStatus(
        title=title,
        tone=tone,
        message=_to_buyer(message),
        advice=RETURN_TO_AGENT if is_open else "",
        is_open=is_open,
    )


def _failure_reason(charge: Operation) -> str:
    if charge.error_code == Result.NOT_SENT.value and not charge.misconfigured:
        return "The payment did not reach the payment provider."
    return public_error(charge)


def _to_buyer(sentence: str) -> str:
    for third, second in SECOND_PERSON:
        sentence = sentence.replace(third, second)
    return sentence
