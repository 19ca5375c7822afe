"""Derive a purchase's displayed state from its status flags.

`orders.purchases.purchase_facts` reads the flags, and several can apply at once. The first one in
`StatusFlag` order determines the state everywhere: on pages, in lists, filters and exports, and as
`status_detail` in the API.

A new state needs:

- a `StatusFlag` value, positioned by severity
- its text in `orders.core.purchase_status.labels`
- an entry in `STATES`
- its condition in `orders.purchases.purchase_facts`
- a row in the table in `tests/orders/core/test_purchase_states.py`
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import NamedTuple
from zoneinfo import ZoneInfo

from orders.accounting.shipping_holds import Code, Hold
from orders.core.purchase_status import labels
from orders.core.purchase_status.flags import UNCHARGED_FLAGS, PurchaseFacts, StatusFlag
from orders.core.purchase_status.labels import StatusText
from orders.core.purchase_status.warnings import may_be_paid_twice, warnings_of

UTC = ZoneInfo("UTC")


@dataclass(frozen=True, slots=True, kw_only=True)
class PurchaseState:
    """A purchase's most significant state. `code` is for programs, and `label` for lists.

    `tone` is good, warn, bad, busy or idle. `mark` is the icon: check, half, ring, cross, back or
    dot. `headline` can be read out to the buyer. `advice` is the merchant's next action, or empty
    if there is none.
    """

    code: str
    label: str
    tone: str
    mark: str
    headline: str
    advice: str
    was_never_charged: bool = False  # the buyer was definitely never charged
    is_likely_duplicate: bool = False
    holds: tuple[Hold, ...] = ()
    export_label: str = ""  # programs read it, so holds and pickups do not change it
    is_test: bool = False
    is_excluded: bool = False  # a test purchase of a live merchant
    is_routine: bool = False  # paid in full, and its text has no warning, hold or notice
    needs_refund: bool = False  # a refund has failed, and no other may have paid the buyer


class StateDisplay(NamedTuple):
    """A state's presentation: its tone, its icon and the function that builds its text."""

    tone: str
    mark: str
    build_text: Callable[[PurchaseFacts, ZoneInfo], StatusText]


STATES: dict[StatusFlag, StateDisplay] = {
    StatusFlag.CHARGED_TWICE: StateDisplay("bad", "dot", labels.charged_twice),
    StatusFlag.CHARGED_WITHOUT_ORDER: StateDisplay("bad", "dot", labels.charged_without_order),
    StatusFlag.DISPUTED: StateDisplay("bad", "dot", labels.disputed),
    StatusFlag.DISPUTE_LOST: StateDisplay("bad", "cross", labels.dispute_lost),
    StatusFlag.BEING_CHECKED: StateDisplay("warn", "dot", labels.being_checked),
    StatusFlag.DIFFERS_AT_PROVIDER: StateDisplay("bad", "dot", labels.differs),
    StatusFlag.REFUND_FAILED: StateDisplay("bad", "back", labels.refund_failed),
    StatusFlag.RESTORING: StateDisplay("warn", "dot", labels.restoring),
    StatusFlag.REFUND_TO_APPROVE: StateDisplay("warn", "back", labels.to_approve),
    StatusFlag.INQUIRY: StateDisplay("warn", "dot", labels.inquiry),
    StatusFlag.WAITING_FOR_BUYER: StateDisplay("busy", "ring", labels.waiting_for_buyer),
    StatusFlag.WAITING_FOR_PROVIDER: StateDisplay("busy", "half", labels.waiting_for_provider),
    StatusFlag.UNDER_WAY: StateDisplay("busy", "half", labels.in_progress),
    StatusFlag.REFUND_PENDING: StateDisplay("warn", "back", labels.refund_pending),
    StatusFlag.REFUNDED: StateDisplay("idle", "back", labels.refunded),
    StatusFlag.CANCELLED: StateDisplay("idle", "cross", labels.cancelled),
    StatusFlag.ITEMS_REFUNDED: StateDisplay("idle", "back", labels.items_refunded),
    StatusFlag.FRAUD_WARNING: StateDisplay("bad", "dot", labels.fraud_warning),
    StatusFlag.AUTHORISED: StateDisplay("warn", "ring", labels.authorised),
    StatusFlag.OUT_OF_STOCK: StateDisplay("warn", "ring", labels.out_of_stock),
    StatusFlag.TO_CONFIRM: StateDisplay("busy", "ring", labels.to_confirm),
    StatusFlag.TO_SHIP: StateDisplay("busy", "half", labels.to_ship),
    StatusFlag.PARTIALLY_REFUNDED: StateDisplay("good", "half", labels.partially_refunded),
    StatusFlag.SHIPPED: StateDisplay("good", "check", labels.shipped),
    StatusFlag.RELEASED_UNCONFIRMED: StateDisplay("warn", "dot", labels.released_unconfirmed),
    StatusFlag.LAPSED: StateDisplay("idle", "cross", labels.lapsed),
    StatusFlag.NOT_CHARGED: StateDisplay("idle", "cross", labels.not_charged),
    StatusFlag.REFUSED: StateDisplay("bad", "cross", labels.declined),
    StatusFlag.NOT_SENT: StateDisplay("warn", "cross", labels.not_sent),
    StatusFlag.CANCELED: StateDisplay("idle", "cross", labels.canceled),
    StatusFlag.EXPIRED: StateDisplay("idle", "cross", labels.expired),
    StatusFlag.UNPAID: StateDisplay("idle", "ring", labels.unpaid),
}


# States whose text is replaced if the checkout has a payment made in error.
IN_ERROR = {*UNCHARGED_FLAGS, StatusFlag.BEING_CHECKED, StatusFlag.CHARGED_WITHOUT_ORDER}
ROUTINE = {StatusFlag.TO_SHIP, StatusFlag.PARTIALLY_REFUNDED, StatusFlag.SHIPPED}
CHECK_FIRST = "Check with the customer before you ship or capture."
CHECK_BEFORE_SHIPPING = "Check with the customer before you ship."
CHECK_AFTERWARDS = "Check with the customer."
# Replaces the usual advice for a likely duplicate.
DUPLICATE_ADVICE = {
    StatusFlag.AUTHORISED: CHECK_FIRST,
    StatusFlag.OUT_OF_STOCK: CHECK_BEFORE_SHIPPING,
    StatusFlag.TO_CONFIRM: CHECK_BEFORE_SHIPPING,
    StatusFlag.TO_SHIP: CHECK_BEFORE_SHIPPING,
    StatusFlag.PARTIALLY_REFUNDED: CHECK_AFTERWARDS,
    StatusFlag.SHIPPED: CHECK_AFTERWARDS,
}
RESOLVE_DUPLICATE = "Then refund or void one order, or choose “Not a duplicate”."
# A state's own text explains the hold with the same code, and these.
EXPLAINS = {
    StatusFlag.DISPUTE_LOST: Code.DISPUTED,
    StatusFlag.DIFFERS_AT_PROVIDER: Code.CAPTURE_FAILED,
}


def state_of(facts: PurchaseFacts, *, zone: ZoneInfo = UTC) -> PurchaseState:
    """Return the state of a purchase, with the dates in its text shown in `zone`."""
    flag = next(flag for flag in StatusFlag if flag in facts.flags)
    display = STATES[flag]
    charge = facts.error_charge
    if charge is not None and flag in IN_ERROR:
        tone = "warn" if flag == StatusFlag.BEING_CHECKED else "idle"
        display = StateDisplay(
            tone if charge.is_returned else "bad", "back", labels.charged_in_error
        )
    plain = display.build_text(facts, zone)
    text = _with_store_notice(plain, flag, facts)
    if facts.duplicate and flag in DUPLICATE_ADVICE:
        display = display._replace(tone="warn")
        advice = f"{DUPLICATE_ADVICE[flag]} {RESOLVE_DUPLICATE}"
        if flag == StatusFlag.AUTHORISED:
            advice = f"{advice} {text.advice}"  # keep the capture deadline
        text = text._replace(headline=f"{facts.duplicate} {text.headline}", advice=advice)
    elif facts.duplicate:
        text = text._replace(advice=f"{text.advice} {facts.duplicate}".strip())
    if facts.holds and not facts.is_excluded:
        text = _with_holds(text, flag, facts)
        if flag in (StatusFlag.TO_CONFIRM, StatusFlag.TO_SHIP):
            display = display._replace(tone="warn")
    if facts.is_excluded and facts.is_unshipped:
        # The second payment of an order that was charged twice may be real.
        kept = text.advice if flag == StatusFlag.CHARGED_TWICE else ""
        text = text._replace(advice=f"{labels.EXCLUDED} {kept}")
        if flag in (StatusFlag.TO_CONFIRM, StatusFlag.TO_SHIP):
            text, display = (
                text._replace(label="Do not ship"),
                display._replace(tone="idle", mark="cross"),
            )
    if may_be_paid_twice(facts):
        display = display._replace(tone="bad")
    warnings = warnings_of(facts)
    is_settled = facts.amount_captured == facts.amount_total and not facts.amount_refund_pending
    return PurchaseState(
        code=flag.value,
        label=text.label,
        tone=display.tone,
        mark=display.mark,
        headline=text.headline,
        advice=" ".join([*warnings, text.advice]).strip(),
        was_never_charged=flag in UNCHARGED_FLAGS and charge is None,
        is_likely_duplicate=bool(facts.duplicate),
        holds=facts.holds,
        export_label=_export_label(facts, flag, text),
        is_test=facts.is_test,
        is_excluded=facts.is_excluded,
        is_routine=flag in ROUTINE and is_settled and text == plain and not warnings,
        needs_refund=flag == StatusFlag.REFUND_FAILED and _can_repeat_refund(facts),
    )


def _can_repeat_refund(facts: PurchaseFacts) -> bool:
    may_be_paid = facts.has_unconfirmed_refund or facts.amount_refund_pending
    return not (may_be_paid or facts.amount_refunded or facts.progress.has_shipped_despite_refund)


def _export_label(facts: PurchaseFacts, flag: StatusFlag, text: StatusText) -> str:
    if flag == StatusFlag.AUTHORISED:
        return "Authorised"
    if not (facts.holds or facts.progress.is_pickup):
        return text.label
    progress = replace(facts.progress, is_pickup=False)
    return state_of(replace(facts, holds=(), progress=progress)).label


def _with_store_notice(text: StatusText, flag: StatusFlag, facts: PurchaseFacts) -> StatusText:
    if not facts.store_notice or flag in (
        StatusFlag.REFUNDED,
        StatusFlag.CANCELLED,
        StatusFlag.REFUND_FAILED,
    ):
        return text
    if flag == StatusFlag.AUTHORISED and facts.is_cancelled_in_store:
        text = text._replace(advice="Do not capture the payment.")
    return text._replace(headline=f"{text.headline} {facts.store_notice}")


def _with_holds(text: StatusText, flag: StatusFlag, facts: PurchaseFacts) -> StatusText:
    """Add the shipping holds that the text does not explain yet."""
    if flag in (StatusFlag.REFUNDED, StatusFlag.ITEMS_REFUNDED):
        return text
    explained = {flag, EXPLAINS.get(flag), Code.FRAUD_WARNING}
    if facts.duplicate:
        explained.add(Code.LIKELY_DUPLICATE)
    if flag == StatusFlag.REFUND_TO_APPROVE:
        explained.add(Code.CANCELLED_IN_STORE)
    reasons = [str(hold) for hold in facts.holds if hold.code not in explained]
    if flag == StatusFlag.TO_SHIP:
        text = StatusText(labels.ON_HOLD, text.headline, text.advice if facts.duplicate else "")
        if reasons:
            text = text._replace(headline=f"{text.headline} The order is on hold.")
    return text._replace(advice=" ".join([*reasons, text.advice]).strip())
