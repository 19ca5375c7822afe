"""The label, headline and advice for each purchase state.

`headline` can be read out to the buyer; `advice` is for the merchant's users. The text that buyers
see follows the active language, so never store it. Translations address the buyer directly.
"""

from __future__ import annotations

import re
from datetime import datetime
from typing import NamedTuple
from zoneinfo import ZoneInfo

from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop, ngettext

from orders.accounting.shipped_refunds import CHECK_PARCELS
from orders.base.locales import active_formats, labelled, local_date
from orders.core.messages.operation_messages import NOT_CHARGED
from orders.core.purchase_status.flags import PurchaseFacts, Release, StatusFlag
from orders.core.purchase_status.progress import count_items
from orders.currencies import local_amount
from orders.models.orders import CAPTURE_FAILED

BANK_DELAY_NOTICE = gettext_noop("Banks usually take 5 to 10 days.")
NO_MONEY_TAKEN = gettext_noop("No money was taken.")
ALREADY_SHIPPED = gettext_noop("Items of this purchase have already shipped.")
SETTLE_TO_RELEASE = "The buyer cannot pay again until the payment is resolved."
FREE_ORDER = gettext_noop("Free order: there is nothing to pay.")
DECLINED = "Declined"
UNDER_REVIEW = gettext_noop("Under review")
NO_RESPONSE_NEEDED = "You do not need to respond now. Wait for the decision."
ON_HOLD = "On hold"
DO_NOT_SHIP = "Do not ship the order."
EXCLUDED = "Do not ship this test order. It is not included in your totals or work queues."


class StatusText(NamedTuple):
    """A state's display text: a label for lists, a headline and the next action."""

    label: str
    headline: str
    advice: str = ""


def _money(amount: int, facts: PurchaseFacts) -> str:
    return local_amount(amount, facts.currency)


def _day(moment: datetime, zone: ZoneInfo) -> str:
    local = moment.astimezone(zone)
    return local_date(local) if active_formats() else f"{local.day} {local:%B}"


def _with_shipping_warning(facts: PurchaseFacts, label: str) -> str:
    """Append "do not ship" to the label if the order has not shipped."""
    return f"{label}: do not ship" if facts.is_unshipped else label


def charged_twice(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    advice = f"Refund the extra payment in the {facts.dashboard}"
    if 0 < facts.amount_captured <= facts.amount_refunded:
        advice += " only if the buyer keeps no goods: the order's own payment is refunded"
    return StatusText(
        _("Charged twice"),
        _("Charged twice: %(amount)s was paid a second time.")
        % {"amount": _money(facts.amount_unknown, facts)},
        f"{advice}.",
    )


def charged_without_order(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    return StatusText(
        "Charged, no order",
        _("Charged without an order: %(amount)s was taken, but no order was created.")
        % {"amount": _money(facts.amount_unknown, facts)},
        f"Create the order, or refund the payment in the {facts.dashboard}.",
    )


def charged_in_error(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    charge = facts.error_charge
    assert charge is not None
    no_order = _("The checkout was for %(amount)s, and no order was created.") % {
        "amount": _money(facts.amount_total, facts)
    }
    headline = f"{charge.local_summary}. {no_order}"
    is_open = StatusFlag.BEING_CHECKED in facts.flags
    if charge.is_returned:
        return StatusText(charge.label, headline, SETTLE_TO_RELEASE if is_open else "")
    action = "Refund it in full" if charge.was_charged else "Void it"
    advice = f"{action} in the {facts.dashboard}."
    return StatusText(
        charge.label, headline, f"{advice} {SETTLE_TO_RELEASE}" if is_open else advice
    )


def being_checked(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    if facts.other_amount:
        return StatusText(
            _("Being checked"),
            f"Being checked: {facts.other_amount[0].lower()}{facts.other_amount[1:]}",
            "Check the payment at the provider. Sarvex does not send it again.",
        )
    money = _money(facts.amount_unknown, facts)
    total = _money(facts.amount_total, facts)
    headlines = {
        "charge": _(
            "Being checked: %(amount)s may have been taken. The buyer is not charged again."
        ),
        "capture": _("Being checked: the authorised %(total)s may have been captured.")
        if money == total
        else _("Being checked: %(amount)s of the authorised %(total)s may have been captured."),
        "void": _("Being checked: the authorisation of %(amount)s may have been voided."),
        "refund": _(
            "Being checked: a refund of %(amount)s may have been sent. It is not sent again."
        ),
    }
    headline = headlines[facts.unknown_operation_type] % {"amount": money, "total": total}
    advice = "Do not ship the order until the outcome is known." if facts.is_unshipped else ""
    return StatusText(_("Being checked"), headline, advice)


def disputed(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    label = _("Disputed")
    if facts.disputed_at:
        label = _("Disputed since %(date)s") % {"date": _day(facts.disputed_at, zone)}
    due = f" by {_day(facts.answer_due_at, zone)}" if facts.answer_due_at else ""
    held = _("%(status)s: the buyer's bank holds %(amount)s until the dispute is decided.")
    money = _money(facts.amount_disputed, facts)
    shipping_advice = f"{DO_NOT_SHIP} " if facts.is_unshipped else ""
    if facts.is_under_review:
        return StatusText(
            _with_shipping_warning(facts, _(UNDER_REVIEW)),
            held % {"status": _(UNDER_REVIEW), "amount": money},
            f"{shipping_advice}{NO_RESPONSE_NEEDED}",
        )
    return StatusText(
        _with_shipping_warning(facts, _("Disputed")),
        held % {"status": label, "amount": money},
        f"{shipping_advice}Respond to the dispute in the {facts.dashboard}{due}.",
    )


def dispute_lost(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    advice = DO_NOT_SHIP if facts.is_unshipped else ""
    money = _money(facts.amount_disputed, facts)
    headline = _("Dispute lost: the buyer's bank returned %(amount)s to the buyer.") % {
        "amount": money
    }
    if facts.amount_refunded:
        headline += " " + _("Refunded: %(amount)s.") % {
            "amount": _money(facts.amount_refunded, facts)
        }
    return StatusText(_with_shipping_warning(facts, _("Dispute lost")), headline, advice)


def inquiry(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    due = f" by {_day(facts.answer_due_at, zone)}" if facts.answer_due_at else ""
    headline = _("The buyer's bank opened an inquiry about this payment. No money was withdrawn.")
    if facts.is_under_review:
        return StatusText(
            _("Inquiry under review"), f"{_(UNDER_REVIEW)}. {headline}", NO_RESPONSE_NEEDED
        )
    return StatusText(
        _("Bank inquiry"),
        headline,
        f"Respond to the inquiry in the {facts.dashboard}{due}, or it may become a dispute.",
    )


def differs(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    if facts.differs.startswith(CAPTURE_FAILED):
        return StatusText(
            _("Capture failed"),
            _(
                "%(provider)s failed the capture after reporting it as successful, so this order "
                "is not paid."
            )
            % {"provider": facts.provider},
            "Do not ship it. Check the payment there."
            if facts.is_unshipped
            else "Check the payment there, and ask the buyer to pay again.",
        )
    return StatusText(
        "Check at the provider",
        f"The payment provider's record of this payment differs: {facts.differs}.",
        f"Check the payment in the {facts.dashboard} before you act on this order.",
    )


def refund_failed(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    money = _money(facts.amount_refund_failed, facts)
    shipping_advice = f" {DO_NOT_SHIP}" if facts.holds else ""
    if StatusFlag.TO_SHIP in facts.flags and facts.progress.to_ship and not facts.holds:
        shipping_advice = f" {to_ship(facts, zone).advice}"
    if facts.has_unconfirmed_refund:
        return StatusText(
            _("Refund not confirmed"),
            _("Refund not confirmed: %(amount)s may not have reached the buyer.")
            % {"amount": money},
            f"A refund was marked as failed, but {facts.provider} may still complete it. If you"
            f" repeat it, the buyer may be refunded twice.{shipping_advice}",
        )
    remedy = "Refund it again, or pay the buyer directly and choose “Paid another way”."
    if facts.progress.has_shipped_despite_refund:
        remedy = CHECK_PARCELS
    advice = f"{facts.refund_failure} {remedy}".lstrip()
    if others := facts.amount_refunded + facts.amount_refund_pending:
        # The merchant may have repeated it before the provider reported the failure.
        advice += f" First check whether the other refunds ({_money(others, facts)}) replaced it."
    return StatusText(
        _("Refund failed"),
        _("Refund failed: %(amount)s has not reached the buyer.") % {"amount": money},
        f"{advice}{shipping_advice}",
    )


def restoring(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    return StatusText(
        "Reconciling: do not ship",
        "The database was restored, and this payment is still being reconciled with the provider.",
        "Do not ship the order yet: it may have been refunded.",
    )


def to_approve(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    money = _money(facts.amount_to_approve, facts)
    return StatusText(
        "Refund to approve",
        _fulfilment(facts)
        if facts.store_notice
        else f"A refund of {money} is awaiting approval. It has not been sent yet.",
        "Do not ship the order until it is decided." if facts.is_unshipped else "",
    )


def waiting_for_buyer(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    deadline = facts.action_expires_at
    due = f" by {_day(deadline, zone)}, {deadline.astimezone(zone):%H:%M %Z}" if deadline else ""
    return StatusText(
        "Waiting for the buyer",
        f"Waiting for the buyer to authenticate the payment of {_money(facts.amount_total, facts)}"
        f" with their bank{due}.",
        "If they do not, the payment is cancelled automatically.",
    )


def waiting_for_provider(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    headlines = {
        "charge": _("Waiting for the payment provider to process a charge of %(amount)s."),
        "capture": _("Waiting for the payment provider to process a capture of %(amount)s."),
        "refund": _("Waiting for the payment provider to process a refund of %(amount)s."),
        "void": _("Waiting for the payment provider to process a release of %(amount)s."),
    }
    return StatusText(
        _("Waiting for the provider"),
        headlines[facts.unknown_operation_type] % {"amount": _money(facts.amount_unknown, facts)},
        "Do not ship the order yet." if facts.is_unshipped else "",
    )


def in_progress(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    headlines = {
        "charge": _("In progress: a charge of %(amount)s is being sent to the payment provider."),
        "capture": _("In progress: a capture of %(amount)s is being sent to the payment provider."),
        "refund": _("In progress: a refund of %(amount)s is being sent to the payment provider."),
        "void": _("In progress: a void of %(amount)s is being sent to the payment provider."),
    }
    return StatusText(
        _("In progress"),
        headlines[facts.unknown_operation_type] % {"amount": _money(facts.amount_unknown, facts)},
    )


def refund_pending(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    label, timing = _("Refund pending"), _(BANK_DELAY_NOTICE)
    if facts.amount_unfunded:
        label, timing = _("Refund delayed"), _("It has not been sent to the bank yet.")
    amount = _money(facts.amount_unfunded or facts.amount_refund_pending, facts)
    return StatusText(
        _with_shipping_warning(facts, label),
        labelled(label, f"{amount}. {timing}"),
        DO_NOT_SHIP if facts.is_unshipped else "",
    )


def refunded(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    offline = {"amount": _money(facts.amount_refunded_offline, facts)}
    if facts.amount_refunded_offline and not facts.amount_refunded:
        headline = _("Refunded: %(amount)s was paid to the buyer another way.") % offline
        return StatusText("Refunded", headline)
    sentences = [
        _("Refunded: %(amount)s.") % {"amount": _money(facts.amount_refunded, facts)},
        _(BANK_DELAY_NOTICE),
    ]
    if facts.amount_refunded_offline:
        sentences.append(_("%(amount)s was paid to the buyer another way.") % offline)
    return StatusText("Refunded", " ".join(sentences))


def cancelled(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    if facts.release == Release.VOIDED:
        money = _money(facts.amount_total, facts)
        headline = _("Cancelled: the authorisation of %(amount)s was voided.") % {"amount": money}
        return StatusText(_("Cancelled"), f"{headline} {_(NO_MONEY_TAKEN)}")
    text = lapsed(facts, zone)
    return text if facts.release == Release.EXPIRED else text._replace(label=_("Cancelled"))


def fraud_warning(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    payment = _paid(facts) if facts.amount_captured else authorised(facts, zone).headline
    deadline = facts.capture_due_at
    due = f" The authorisation expires on {_day(deadline, zone)}." if deadline else ""
    return StatusText(
        _with_shipping_warning(facts, "Fraud warning"),
        f"{payment} The order is on hold.",
        f"Do not ship until you have checked the payment.{due}",
    )


def authorised(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    due = f" by {_day(facts.capture_due_at, zone)}" if facts.capture_due_at else ""
    stock = "" if facts.is_in_stock else "The items are out of stock. "
    headline = _("Authorised: %(amount)s is on hold and has not been captured.")
    headline %= {"amount": _money(facts.amount_total, facts)}
    if label := facts.progress.label:
        advice = f"Capture the payment{due}. If the authorisation expires, you are not paid."
        return StatusText(f"{label}, not captured", f"{facts.progress.sentence} {headline}", advice)
    advice = f"{stock}Capture the payment{due}, or void the order to release it."
    return StatusText("Authorised", headline, advice)


def out_of_stock(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    return StatusText(
        "Out of stock",
        " ".join([_paid(facts), _("The items are out of stock.")]),
        "Confirm the order when they are back in stock, or refund it.",
    )


def to_confirm(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    return StatusText("To confirm", _paid(facts), "Confirm the order when you can fulfil it.")


def to_ship(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    progress = facts.progress
    advice = "Ship the order."
    if (left := progress.to_ship - progress.owed) < progress.ordered:
        advice = f"Ship the remaining {count_items(left)}."
    if progress.is_pickup:
        advice = f"Choose “Mark collected” when the buyer has collected {count_items(left)}."
    return StatusText(
        progress.label or ("To collect" if progress.is_pickup else "To ship"),
        _fulfilment(facts),
        advice,
    )


def items_refunded(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    headline = " ".join([_fulfilment(facts), _("No further items will be sent.")])
    if facts.amount_refund_pending:
        return StatusText(
            _("Refund pending"), headline, "Do not ship the items that are being refunded."
        )
    return StatusText(_("Items refunded") if facts.amount_total else _("Cancelled"), headline)


def partially_refunded(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    is_pending = facts.amount_refund_pending and not (
        facts.amount_refunded or facts.amount_refunded_offline
    )
    return StatusText(
        _("Refund pending") if is_pending else "Partially refunded", _fulfilment(facts)
    )


def shipped(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    return StatusText(facts.progress.label or "Shipped", _fulfilment(facts))


def _fulfilment(facts: PurchaseFacts) -> str:
    """Describe what was paid, shipped and refunded."""
    sentences = [_paid(facts), facts.progress.sentence]
    if returned := facts.amount_refunded + facts.amount_refunded_offline:
        units = facts.progress.refunded
        sentence = _("%(amount)s was refunded.")
        if units:
            sentence = ngettext(
                "%(amount)s was refunded, covering %(count)s item.",
                "%(amount)s was refunded, covering %(count)s items.",
                units,
            )
        sentences.append(sentence % {"amount": _money(returned, facts), "count": units})
    if facts.amount_refund_pending:
        pending = _money(facts.amount_refund_pending, facts)
        sentences.append(_("A refund of %(amount)s is pending.") % {"amount": pending})
    return " ".join(filter(None, sentences))


def _paid(facts: PurchaseFacts) -> str:
    """Describe the amount paid, and the order's total if it differs."""
    if not facts.amount_total:
        return _(FREE_ORDER)
    if facts.amount_captured == facts.amount_total:
        return _("Paid: %(amount)s.") % {"amount": _money(facts.amount_captured, facts)}
    captured, total = (
        _money(amount, facts) for amount in (facts.amount_captured, facts.amount_total)
    )
    return _("Paid: %(amount)s, of an order of %(total)s.") % {"amount": captured, "total": total}


def released_unconfirmed(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    return StatusText(
        "Not confirmed",
        f"Not confirmed: the payment provider may still take {_money(facts.amount_total, facts)}.",
        "The payment was marked as failed. If the buyer pays again, they may be charged twice.",
    )


def lapsed(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    money = _money(facts.amount_total, facts)
    advice = "To keep the sale, ask the buyer to pay again."
    if facts.release == Release.EXPIRED:
        label = "Authorisation expired"
        reason = _("Authorisation expired: %(amount)s was not captured in time.")
    else:
        label = "Authorisation released"
        reason = _(
            "Not paid: the authorisation of %(amount)s expired or was cancelled at the "
            "payment provider before it was captured."
        )
    sentences = [reason % {"amount": money}, _(NO_MONEY_TAKEN)]
    if facts.has_shipped_unpaid:
        sentences.append(_(ALREADY_SHIPPED))
        advice = (
            "Ask the buyer to pay for them, if they have not yet. A new order from the same"
            " checkout is put on hold. Any other order for them is not, so do not ship them twice."
        )
    return StatusText(label, " ".join(sentences), advice)


def not_charged(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    return StatusText(
        "Not paid",
        f"Not paid: {format_decline_reason(NOT_CHARGED)} {NO_MONEY_TAKEN}",
        "To keep the sale, ask the buyer to pay again.",
    )


def declined(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    label = DECLINED if facts.is_decline else "Not paid"
    reason = format_decline_reason(facts.decline_reason)
    return StatusText(label, f"{label}: {reason} {NO_MONEY_TAKEN}", facts.private_error)


def format_decline_reason(message: str) -> str:
    """Rewrite a provider's decline message to follow "Declined:".

    Providers address the buyer ("Your card has insufficient funds."), but the reader here is not
    the cardholder, so "your" becomes "the".
    """
    if not message:
        return "the payment provider gave no reason."
    reason = re.sub(r"\b[Yy]our\b", "the", message.strip())
    return f"{reason[0].lower()}{reason[1:]}".rstrip(".") + "."


def not_sent(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    if facts.private_error:
        return declined(facts, zone)
    return StatusText(
        "Not paid",
        "Not paid: the payment did not reach the payment provider. No money was taken.",
        "The same request can be sent again.",
    )


def canceled(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    return StatusText("Checkout cancelled", "The checkout was cancelled. No money was taken.")


def expired(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    return StatusText("Expired", "The checkout expired. No money was taken.")


def unpaid(facts: PurchaseFacts, zone: ZoneInfo) -> StatusText:
    return StatusText("Not paid yet", "Not paid yet. No money was taken.")
