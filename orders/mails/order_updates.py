"""The text of the emails that tell a buyer about an order, a parcel or a refund."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from orders.accounting.order_units import digital_lines, parcels_of, units_of
from orders.accounting.owed_units import owed_units
from orders.accounting.refund_wording import refund_texts
from orders.accounting.shipments import is_pickup, item_names, parcel_names
from orders.accounting.split_refunds import SplitRefund
from orders.base.locales import labelled
from orders.base.order_items import RELEASED, ItemQuantity, ItemRefund, Parcel, price_of
from orders.core.purchase_status.labels import ALREADY_SHIPPED
from orders.currencies import local_amount
from orders.mails.receipts import receipt
from orders.mails.write import MailContent
from orders.models import Mail, Operation, Order

_PARCEL_SUBJECTS = {
    "shipped": {
        "all": gettext_noop("Your order %(number)s from %(shop)s has shipped"),
        "part": gettext_noop("Part of your order %(number)s from %(shop)s has shipped"),
        "rest": gettext_noop("The rest of your order %(number)s from %(shop)s has shipped"),
        "replacement": gettext_noop(
            "A replacement for your order %(number)s from %(shop)s has shipped"
        ),
        "box": gettext_noop("Another box of your order %(number)s from %(shop)s has shipped"),
    },
    "fulfilled": {
        "all": gettext_noop("Your order %(number)s from %(shop)s has been fulfilled"),
        "part": gettext_noop("Part of your order %(number)s from %(shop)s has been fulfilled"),
        "rest": gettext_noop("The rest of your order %(number)s from %(shop)s has been fulfilled"),
        "replacement": gettext_noop(
            "A replacement for your order %(number)s from %(shop)s has been fulfilled"
        ),
        "box": gettext_noop(
            "Another box of your order %(number)s from %(shop)s has been fulfilled"
        ),
    },
    "collected": {
        "all": gettext_noop("Your order %(number)s from %(shop)s has been collected"),
        "part": gettext_noop("Part of your order %(number)s from %(shop)s has been collected"),
        "rest": gettext_noop("The rest of your order %(number)s from %(shop)s has been collected"),
        "replacement": gettext_noop(
            "A replacement for your order %(number)s from %(shop)s has been collected"
        ),
        "box": gettext_noop(
            "Another box of your order %(number)s from %(shop)s has been collected"
        ),
    },
}


def placed(order: Order) -> MailContent:
    """Return the confirmation of an order whose payment is only authorised."""
    content = receipt(order)
    return replace(
        content,
        kind=Mail.Kind.ORDER_PLACED,
        subject=_fill(_("Your order %(number)s from %(shop)s"), order),
        template="order_placed",
        context={**content.context, "paid": [], "card": ""},
    )


def placed_in_store(order: Order) -> MailContent:
    """Return the email that carries the links of an order whose store sends the receipt."""
    subject = _fill(_("Your order %(number)s from %(shop)s"), order)
    summary = _("Keep this email. Its links let you view your order or withdraw from the contract.")
    return update_content(Mail.Kind.ORDER_PLACED, order, subject, summary=summary)


def cancelled(order: Order) -> MailContent:
    """Return the notice of a voided or expired authorisation."""
    subject = _fill(_("Your order %(number)s from %(shop)s was cancelled"), order)
    summary = f"{subject}."
    if order.operations.filter(reversal_reason=Operation.EXPIRED).exists():
        summary += " " + _("The payment's authorisation expired before the shop charged it.")
    if order.checkout.shipped_order:
        summary += " " + _(ALREADY_SHIPPED)
    return update_content(
        Mail.Kind.ORDER_CANCELLED,
        order,
        subject,
        summary=summary,
        paragraphs=[release_message(order)],
        destinations={},
    )


def release_message(order: Order) -> str:
    return _(
        "The %(amount)s reserved for this order was released, and will not be charged. Your bank"
        " can take several days to show this."
    ) % {"amount": local_amount(order.amount_total, order.currency)}


def shipped(order: Order, parcel: Parcel) -> MailContent:
    lines, digital = units_of(order), digital_lines(order)
    goods, owed = [line for line in lines if line.index not in digital] or lines, owed_units(order)
    packed = [p["id"] for p in parcels_of(order) if p["line_items"] and "replaces" not in p]
    is_more_due = any(line.to_ship > owed.get(line.index, 0) for line in goods)
    if is_more_due or parcel["id"] not in packed[-1:]:
        contents = "part"
    else:
        contents = "rest" if len(packed) > 1 else "all"
    if "replaces" in parcel:
        contents = "replacement"
    elif not parcel["line_items"]:
        contents = "box"
    has_tracking = parcel["carrier"] or parcel["tracking_number"] or parcel["tracking_url"]
    has_address = (order.shipping_address or {}).get("line1")
    state = "shipped" if has_tracking or has_address else "fulfilled"
    if is_pickup(order, parcel):
        state = "collected"
    subject = _fill(_(_PARCEL_SUBJECTS[state][contents]), order)
    note = _("There is nothing more to pay.") if "replaces" in parcel else ""
    return _parcel_email(order, parcel, subject, f"{subject}. {note}".rstrip())


def new_tracking(order: Order, parcel: Parcel) -> MailContent:
    subject = _fill(_("New tracking details for your order %(number)s from %(shop)s"), order)
    summary = _fill(
        _("%(shop)s has updated the tracking details for a parcel of your order %(number)s."), order
    )
    return _parcel_email(order, parcel, subject, summary)


def _parcel_email(order: Order, parcel: Parcel, subject: str, summary: str) -> MailContent:
    details = {_("Carrier"): parcel["carrier"], _("Tracking number"): parcel["tracking_number"]}
    return update_content(
        Mail.Kind.SHIPMENT,
        order,
        subject,
        summary=summary,
        items=parcel_names(order, parcel),
        paragraphs=[labelled(label, value) for label, value in details.items() if value],
        tracking_url=parcel["tracking_url"],
    )


def refunded(order: Order, refund: SplitRefund, currency: str = "") -> MailContent:
    """Return the notice of a refund. It has the merchant's message, and never their reason."""
    money = local_amount(refund.amount, currency or order.currency)
    way = _("It goes back to your original payment method, and can take several days to appear.")
    if refund.is_offline:
        way = _("The shop has paid it another way, and not to your original payment method.")
    return update_content(
        Mail.Kind.REFUND,
        order,
        _fill(_("Refund of %(amount)s for your order %(number)s from %(shop)s"), order, money),
        summary=_fill(
            _("%(shop)s has refunded %(amount)s for your order %(number)s."), order, money
        ),
        items=refund_texts(order, refund.lines),
        paragraphs=[refund.message, way] if refund.message else [way],
    )


def refund_reversed(order: Order, amount: int, currency: str) -> MailContent:
    """Return the notice of a failed refund. Its reason can mention the merchant's balance."""
    money = local_amount(amount, currency)
    return update_content(
        Mail.Kind.REFUND_REVERSED,
        order,
        _fill(
            _("Refund of %(amount)s failed for your order %(number)s from %(shop)s"), order, money
        ),
        summary=_fill(
            _("The refund of %(amount)s for your order %(number)s failed and did not reach you."),
            order,
            money,
        ),
        paragraphs=[_fill(_("Contact %(shop)s unless you have received the money since."), order)],
    )


def items_removed(order: Order, items: ItemRefund) -> MailContent:
    units = [
        ItemQuantity(index=line["index"], quantity=line["unshipped"])
        for line in items["lines"]
        if line["unshipped"]
    ]
    covered = min(sum(items.get("covers", {}).values()), price_of(items))
    money = local_amount(covered, order.currency)
    payment = (
        _("Your payment was reduced by %(amount)s for this.")
        if items["status"] == RELEASED
        else _("%(amount)s has already been refunded for this. There is no new refund.")
    )
    return update_content(
        Mail.Kind.ITEMS_REMOVED,
        order,
        _fill(_("A change to your order %(number)s from %(shop)s"), order),
        summary=_fill(_("These items of your order %(number)s will not be sent:"), order),
        items=item_names(order, units),
        paragraphs=[payment % {"amount": money}] if covered else [],
    )


def _fill(message: str, order: Order, amount: str = "") -> str:
    return message % {"number": order.public_name, "shop": order.merchant.name, "amount": amount}


def update_content(kind: Mail.Kind, order: Order, subject: str, **context: Any) -> MailContent:
    return MailContent(
        kind=kind,
        subject=subject,
        template="order_update",
        is_test=order.livemode is False,
        context={"buyer": order.buyer.get("name") or "", **context},
    )
