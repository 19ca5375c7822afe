"""The purchase status in the buyer's language, derived from the same data as the merchant's."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from datetime import datetime
from functools import partial
from zoneinfo import ZoneInfo

from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from orders.base.locales import local_time
from orders.clock import database_now
from orders.core.buyers.buyer_links import BuyerLink
from orders.core.pending import IS_UNCONFIRMED
from orders.core.purchase_status import labels as words
from orders.core.purchase_status.flags import IN_DOUBT, PurchaseFacts, StatusFlag
from orders.core.purchase_status.states import IN_ERROR, state_of
from orders.handlers.base import BANK_UNANSWERED
from orders.models import CheckoutSession, Operation, Order, OrphanCharge
from orders.models.orders import CAPTURE_FAILED
from orders.payments.end_hand_off import why_cannot_end
from orders.payments.outcomes import hand_offs
from orders.purchases.buyer_declines import failure_text, money_text
from orders.purchases.purchase_facts import facts_of_checkouts, facts_of_orders
from orders.purchases.purchases import order_of_checkout

Status = CheckoutSession.Status

DO_NOT_PAY = gettext_noop("Do not pay again.")
RETURN_TO_AGENT = gettext_noop("To finish this purchase, return to the app where you started it.")
CONTACT_SHOP = gettext_noop("To finish this purchase, contact the shop.")
MERCHANT_ONLY = {StatusFlag.FRAUD_WARNING, StatusFlag.REFUND_TO_APPROVE, StatusFlag.RESTORING}
# Other states keep the label and tone that the merchant sees.
ORDER_TITLES = {
    StatusFlag.AUTHORISED: (gettext_noop("Order received"), "good"),
    StatusFlag.OUT_OF_STOCK: (gettext_noop("Order received"), "warn"),
    StatusFlag.TO_CONFIRM: (gettext_noop("Order received"), "good"),
    StatusFlag.TO_SHIP: (gettext_noop("Order confirmed"), "good"),
    StatusFlag.SHIPPED: (gettext_noop("Order shipped"), "good"),
    StatusFlag.PARTIALLY_REFUNDED: (gettext_noop("Order shipped"), "good"),
    StatusFlag.REFUND_TO_APPROVE: (gettext_noop("Refund not sent yet"), "warn"),
    StatusFlag.REFUNDED: (gettext_noop("Order refunded"), "idle"),
    StatusFlag.CANCELLED: (gettext_noop("Order cancelled"), "idle"),
}
_PROGRESS_TITLES = {
    "Partially collected": gettext_noop("Order partially collected"),
    "Collected": gettext_noop("Order collected"),
    "Partially shipped": gettext_noop("Order partially shipped"),
    "Delivered": gettext_noop("Order delivered"),
    "Shipped": gettext_noop("Order shipped"),
}
FULFILLING = {StatusFlag.TO_SHIP, StatusFlag.SHIPPED, StatusFlag.PARTIALLY_REFUNDED}
UNPAID_TITLES: dict[str, str] = {
    Status.OPEN: gettext_noop("Not paid yet"),
    Status.CANCELED: gettext_noop("Checkout cancelled"),
    Status.EXPIRED: gettext_noop("Checkout expired"),
}
SECOND_PERSON = (
    ("The buyer's", "Your"),
    ("the buyer's", "your"),
    ("The buyer did", "You did"),
    ("The buyer is", "You are"),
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
    bank_deadline: str = ""  # if that charge is a bank payment, which only the bank can end
    order: Order | None = None
    # Deferred, because the payment page reads the status before it can choose a language.
    describe_payment: Callable[[], str] = field(default=str, compare=False)

    @property
    def last_payment(self) -> str:
        """The reason that an open checkout's last payment failed, or "" if there was none."""
        return self.describe_payment()


CONFIRMING = BuyerStatus(
    code=StatusFlag.BEING_CHECKED.value,
    title=gettext_noop("Payment being confirmed"),
    tone="warn",
    message=gettext_noop(
        "A payment for this purchase is being confirmed, and may have gone through."
    ),
    advice=DO_NOT_PAY,
    is_pending=True,
)
CANCELLING = replace(
    CONFIRMING,
    title=gettext_noop("Cancelling your payment"),
    message=gettext_noop(
        "The payment provider has not confirmed the cancellation, so it may still charge you."
    ),
    advice=gettext_noop(
        "You can pay another way once it has confirmed. Contact the shop if this takes long."
    ),
)
COMPLETED_ELSEWHERE = BuyerStatus(
    title=gettext_noop("Checkout completed"),
    tone="idle",
    message=gettext_noop("This checkout was completed in another app or by the shop."),
    advice=gettext_noop("Do not pay again. This link cannot show the order."),
)


def buyer_status(checkout: CheckoutSession, link: BuyerLink, *, now: datetime) -> BuyerStatus:
    """Return the checkout's state, with the payment and order of the link's actor only.

    Call it inside one snapshot, or a payment that settles meanwhile can look unpaid.
    """
    zone = ZoneInfo(checkout.merchant.time_zone)
    if order := order_of_checkout(checkout):
        if not link.is_for(order.actor):
            is_recovered = OrphanCharge.recovered().filter(operation__order=order).exists()
            return _recovered(order) if is_recovered else _translated(COMPLETED_ELSEWHERE)
        status = order_status(facts_of_orders([order])[order.id], zone)
        return replace(status, order=order)
    facts = facts_of_checkouts([checkout])[checkout.id]
    charge = Operation.ranked_charges(checkout).first()
    own_charge = charge if charge and link.is_for(charge.actor) else None
    is_held = facts.error_charge is not None and not facts.error_charge.is_returned
    doubts = facts.flags & IN_DOUBT
    # The provider has cancelled an unanswered bank payment, so the buyer can pay another way.
    if doubts == {StatusFlag.RELEASED_UNCONFIRMED}:
        unconfirmed = checkout.operations.filter(IS_UNCONFIRMED)
        doubts = doubts if unconfirmed.exclude(error_code=BANK_UNANSWERED) else frozenset()
    if doubts or is_held:
        return _in_doubt(facts, own_charge, zone)
    if checkout.status == Status.COMPLETED or OrphanCharge.held_for(checkout).exists():
        return _translated(CONFIRMING)
    status = _not_paid(facts, own_charge, checkout.status_at(now), zone)
    advice = CONTACT_SHOP if checkout.link_creator else RETURN_TO_AGENT
    return replace(status, advice=_(advice)) if status.is_open else status


def order_status(facts: PurchaseFacts, zone: ZoneInfo) -> BuyerStatus:
    """Return the state of the buyer's own order."""
    is_restoring = StatusFlag.RESTORING in facts.flags
    has_failed_capture = facts.differs.startswith(CAPTURE_FAILED)
    if is_restoring and (StatusFlag.CANCELLED in facts.flags or has_failed_capture):
        return _translated(CONFIRMING)  # the restore may have lost a later payment
    # The store has already told the buyer about its own refund.
    hidden = MERCHANT_ONLY - {StatusFlag.REFUND_TO_APPROVE} if facts.store_notice else MERCHANT_ONLY
    # `is_unshipped` only adds "do not ship" to the message.
    visible = replace(facts, flags=facts.flags - hidden, is_unshipped=False)
    state = state_of(visible, zone=zone)
    flag = StatusFlag(state.code)
    if flag == StatusFlag.DIFFERS_AT_PROVIDER and not has_failed_capture:
        return replace(
            _translated(CONFIRMING),
            message=_("The shop is checking this payment."),
            is_pending=False,
        )
    title, tone, message = state.label, state.tone, _to_buyer(state.headline)
    if flag in ORDER_TITLES:
        title, tone = _(ORDER_TITLES[flag][0]), ORDER_TITLES[flag][1]
    if flag == StatusFlag.BEING_CHECKED and facts.other_amount:  # which is stored in English
        message = _("Being checked: the payment provider reported a different amount.")
    if flag in {*FULFILLING, StatusFlag.AUTHORISED} and facts.progress.label:
        title = _(_PROGRESS_TITLES[facts.progress.label])
    if facts.is_cancelled_in_store and flag in ORDER_TITLES and tone != "idle":
        title, tone = _("Order cancelled by the shop"), "warn"
    advice = _("Contact the shop about this order.") if tone == "bad" else ""
    return BuyerStatus(
        title=title,
        tone=tone,
        code=flag.value,
        message=message,
        advice=_("Recent changes may not be shown yet.") if is_restoring else advice,
        is_pending=flag
        in (StatusFlag.BEING_CHECKED, StatusFlag.WAITING_FOR_PROVIDER, StatusFlag.UNDER_WAY),
    )


def _recovered(order: Order) -> BuyerStatus:
    """The provider does not know who paid, so no link can prove that the order is its own."""
    message = _("The shop lost some of its records, and has recovered your order as %(order)s.")
    return BuyerStatus(
        title=_("Order recovered"),
        tone="warn",
        message=message % {"order": order.public_name},
        advice=_("Do not pay again. Contact the shop about its delivery or a refund."),
    )


def _in_doubt(facts: PurchaseFacts, charge: Operation | None, zone: ZoneInfo) -> BuyerStatus:
    if charge is None:
        return _translated(CONFIRMING)
    state = state_of(facts, zone=zone)
    needs_review = facts.error_charge or StatusFlag.RESTORING in facts.flags
    can_end = not (charge.is_final or needs_review or why_cannot_end(charge))
    if can_end and not hand_offs.is_open(charge, now=database_now()):
        return replace(_translated(CANCELLING), challenge_id=charge.id)
    if state.code == StatusFlag.WAITING_FOR_BUYER and charge.hand_off_url:
        message, bank = _("Your bank needs you to confirm this payment."), charge.bank_method
        if bank:
            message = _("Confirm this %(method)s payment with your bank or in its app.")
            message %= {"method": bank.name}
        return BuyerStatus(
            title=_("Confirm your payment"),
            tone="warn",
            message=message,
            advice=_("Do not pay another way while it is open. This page updates by itself."),
            authentication_url="" if bank and not bank.has_page else charge.hand_off_url,
            bank_deadline=local_time(hand_offs.deadline(charge).astimezone(zone)) if bank else "",
            challenge_id=charge.id,
            can_end_challenge=can_end,
        )
    if facts.error_charge or state.code == StatusFlag.CHARGED_WITHOUT_ORDER:
        advice = _("Do not pay again. Contact the shop if this does not change.")
        message = _to_buyer(state.headline) if state.code in IN_ERROR else _(CONFIRMING.message)
        return replace(_translated(CONFIRMING), message=message, advice=advice)
    return _translated(CONFIRMING)


def _not_paid(
    facts: PurchaseFacts, charge: Operation | None, status: str, zone: ZoneInfo
) -> BuyerStatus:
    is_open = status == Status.OPEN
    has_failed = bool(
        is_open
        and charge
        and charge.status == Operation.Status.FAILED
        and not (facts.error_charge or charge.released_at or charge.contradicted_by)
    )
    describe = partial(_last_payment, facts, charge, zone, has_failed=has_failed)
    return BuyerStatus(
        title=_("Payment not completed") if has_failed else _(UNPAID_TITLES[status]),
        tone="bad" if has_failed else "idle",
        message=describe() or money_text(charge),
        describe_payment=describe,
        is_open=is_open,
    )


def _last_payment(
    facts: PurchaseFacts, charge: Operation | None, zone: ZoneInfo, *, has_failed: bool
) -> str:
    if charge is None:
        return ""
    if has_failed:
        return f"{failure_text(charge)} {money_text(charge)}".strip()
    if facts.error_charge:
        return words.charged_in_error(facts, zone).headline
    if charge.released_at:
        return words.lapsed(facts, zone).headline
    return _("An earlier payment was returned to you.") if charge.contradicted_by else ""


def _translated(status: BuyerStatus) -> BuyerStatus:
    return replace(
        status, title=_(status.title), message=_(status.message), advice=_(status.advice)
    )


def _to_buyer(sentence: str) -> str:
    for third, second in SECOND_PERSON:
        sentence = sentence.replace(third, second)
    return sentence
