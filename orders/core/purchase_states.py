"""The state of a purchase: one word, one sentence that can be read out, and what to do next.

A purchase has signs: what is true of it (`orders.purchases.purchase_facts` reads them). Several can
be true at once. The first member of `Sign` that is true is the state that matters most, everywhere:
on pages, in lists and their filters, in files, and as `status_detail` in the API.

To add a state: a member of `Sign` at its place, its words in `orders.core.purchase_words`, its row
in `STATES`, its condition in `orders.purchases.purchase_facts`, and its row in the table of
`tests/orders/core/test_purchase_states.py`.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import NamedTuple
from zoneinfo import ZoneInfo

from orders.core import purchase_words as words
from orders.core.purchase_signs import PurchaseFacts, Sign
from orders.core.purchase_warnings import warnings_of
from orders.core.purchase_words import Words

UTC = ZoneInfo("UTC")


@dataclass(frozen=True, slots=True, kw_only=True)
class PurchaseState:
    """The state that matters most. `code` is for programs, `word` for lists.

    `tone` is good, warn, bad, busy or idle, and `mark` the sign that says the same to the eye:
    check, half, ring, cross, back or dot. `headline` can be read out to the buyer, `advice` says
    to the merchant's people what comes next; it is empty where nothing does.
    """

    code: str
    word: str
    tone: str
    mark: str
    headline: str
    advice: str


class Telling(NamedTuple):
    """A state's look, and the function that puts it into words."""

    tone: str
    mark: str
    say: Callable[[PurchaseFacts, ZoneInfo], Words]


STATES: dict[Sign, Telling] = {
    Sign.CHARGED_TWICE: Telling("bad", "dot", words.charged_twice),
    Sign.CHARGED_WITHOUT_ORDER: Telling("bad", "dot", words.charged_without_order),
    Sign.DISPUTED: Telling("bad", "dot", words.disputed),
    Sign.DISPUTE_LOST: Telling("bad", "cross", words.dispute_lost),
    Sign.BEING_CHECKED: Telling("warn", "dot", words.being_checked),
    Sign.DIFFERS_AT_PROVIDER: Telling("bad", "dot", words.differs),
    Sign.REFUND_FAILED: Telling("bad", "back", words.refund_failed),
    Sign.RESTORING: Telling("warn", "dot", words.restoring),
    Sign.REFUND_TO_APPROVE: Telling("warn", "back", words.to_approve),
    Sign.INQUIRY: Telling("warn", "dot", words.inquiry),
    Sign.WAITING_FOR_BUYER: Telling("busy", "ring", words.waiting_for_buyer),
    Sign.WAITING_FOR_PROVIDER: Telling("busy", "half", words.waiting_for_provider),
    Sign.UNDER_WAY: Telling("busy", "half", words.under_way),
    Sign.REFUND_PENDING: Telling("warn", "back", words.refund_pending),
    Sign.REFUNDED: Telling("idle", "back", words.refunded),
    Sign.CANCELLED: Telling("idle", "cross", words.cancelled),
    Sign.FRAUD_WARNING: Telling("bad", "dot", words.fraud_warning),
    Sign.AUTHORISED: Telling("warn", "ring", words.authorised),
    Sign.OUT_OF_STOCK: Telling("warn", "ring", words.out_of_stock),
    Sign.TO_CONFIRM: Telling("busy", "ring", words.to_confirm),
    Sign.TO_SHIP: Telling("busy", "half", words.to_ship),
    Sign.PARTIALLY_REFUNDED: Telling("good", "half", words.partially_refunded),
    Sign.SHIPPED: Telling("good", "check", words.shipped),
    Sign.RELEASED_UNCONFIRMED: Telling("warn", "dot", words.released_unconfirmed),
    Sign.LAPSED: Telling("idle", "cross", words.lapsed),
    Sign.REFUSED: Telling("bad", "cross", words.refused),
    Sign.NOT_SENT: Telling("warn", "cross", words.not_sent),
    Sign.CANCELED: Telling("idle", "cross", words.canceled),
    Sign.EXPIRED: Telling("idle", "cross", words.expired),
    Sign.UNPAID: Telling("idle", "ring", words.unpaid),
}


def state_of(facts: PurchaseFacts, *, zone: ZoneInfo = UTC) -> PurchaseState:
    """Return the state of a purchase; dates in its sentences are those of `zone`."""
    sign = next(sign for sign in Sign if sign in facts.signs)
    telling = STATES[sign]
    text = telling.say(facts, zone)
    return PurchaseState(
        code=sign.value,
        word=text.word,
        tone=telling.tone,
        mark=telling.mark,
        headline=text.headline,
        advice=" ".join([*warnings_of(facts), text.advice]).strip(),
    )
