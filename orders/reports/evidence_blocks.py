"""The readable part of an order's evidence, shared by the HTML page and the PDF."""

from __future__ import annotations

from typing import Any
from zoneinfo import ZoneInfo

from orders.accounting.price_rows import price_rows
from orders.core.messages.destinations import destinations
from orders.core.messages.operation_messages import payment_method_name
from orders.currencies import format_amount
from orders.handlers.registry import label_of
from orders.models import Order
from orders.printing.blocks import Block, Column, Facts, Heading, Table, Text
from orders.printing.contents import Dates, parcel_rows, payment_method, refund_rows
from orders.printing.receipt import unpaid_notice
from orders.purchases.actors import buyer_side_name

UNKNOWN = "not known"
MAIL_STATES = {"refused": "not sent", "queued": "not sent yet"}
_time = Dates(ZoneInfo("UTC"), "%Y-%m-%d %H:%M:%S")
_day = Dates(ZoneInfo("UTC"), "%Y-%m-%d")


def evidence_blocks(order: Order, evidence: dict[str, Any]) -> list[Block]:
    """Return the document below its title. `evidence` is the order's `purchase_evidence`."""
    test = [Text("This is a test order. No real money was paid.", is_strong=True)]
    return [
        *(test if order.livemode is False else ()),
        Text(f"{order.merchant.name}, made {_time(evidence['made_at'])}. All times are in UTC."),
        *_purchase(order),
        *_items(order),
        *_delivery(order, evidence["delivery"]),
        *_refunds(order),
        *(_consent(evidence["consent"]) if evidence["consent"] else ()),
        *_timeline(evidence["history"]),
        *_verification(evidence),
    ]


def _facts(rows: dict[str, str]) -> Facts:
    return Facts([(label, value) for label, value in rows.items() if value])


def _lines(*lines: str | None) -> str:
    return "\n".join(filter(None, lines))


def _purchase(order: Order) -> list[Block]:
    def money(amount: int) -> str:
        return format_amount(amount, order.currency)

    offline, buyer = order.amount_refunded_offline, order.buyer
    payment = "none: the order was free"
    if not order.is_free:
        payment = f"{order.payment_reference} at {label_of(order.payment_handler)}"
    facts = {
        "Order number": order.number,
        "Order ID": order.id,
        "Ordered": _time(order.created_at),
        "Seller": order.merchant.seller_address,
        "Buyer": _lines(buyer.get("name"), buyer.get("email"), buyer.get("phone")) or UNKNOWN,
        "Total": money(order.amount_total),
        "Captured": _lines(money(order.amount_captured), unpaid_notice(order)),
        "Refunded": money(order.amount_refunded),
        "Refund in progress": order.amount_refund_pending and money(order.amount_refund_pending),
        "Refunded another way": offline and f"{money(offline)}, as recorded by the merchant",
        "Payment": payment,
        "Payment method": payment_method(order),
    }
    return [Heading("The purchase"), _facts({label: str(v or "") for label, v in facts.items()})]


def _items(order: Order) -> list[Block]:
    prices = price_rows(order.checkout)
    table = Table(
        columns=[
            Column("Item", 44),
            Column("Price", 21, is_number=True),
            Column("Quantity", 13, is_number=True),
            Column("Amount", 22, is_number=True),
        ],
        rows=[
            (_lines(line.name, line.sku), line.unit_price, str(line.quantity), line.total)
            for line in prices.lines
        ],
        footer=[(row.title, row.text) for row in prices.footer],
        amounts=[line.amount for line in prices.lines],
        currency=order.currency,
    )
    return [Heading("Items"), table]


def _delivery(order: Order, delivery: dict[str, Any]) -> list[Block]:
    addresses = destinations(order.checkout.pricing, order.shipping_address)
    facts = {heading: _lines(*lines) for heading, lines in addresses.items()}
    blocks: list[Block] = [Heading("Delivery"), _facts(facts or {"Address": "none was given"})]
    zone = order.merchant.time_zone  # in UTC, a date that a user entered can be a day off
    day = Dates(ZoneInfo(zone), _day.pattern)
    parcels = [
        (
            _lines(
                f"{'Collected' if parcel.is_pickup else 'Shipped'}"
                f" {parcel.shipped_on or day(delivery['shipped_at']) or '(no date)'}",
                parcel.delivered_on and f"Delivered {parcel.delivered_on}",
            ),
            _lines(parcel.carrier, parcel.tracking_number, parcel.tracking_url) or UNKNOWN,
            _lines(*parcel.items, parcel.note),
        )
        for parcel in parcel_rows(order, day)
    ]
    columns = [Column("Parcel", 26), Column("Tracking", 40), Column("Items", 34)]
    blocks.append(
        Table(columns=columns, rows=parcels) if parcels else Text("No parcel is recorded.")
    )
    if parcels and zone != "UTC":
        blocks.append(Text(f"Shipping and delivery dates are in the time zone {zone}."))
    if rows := [(_time(row["at"]), row["description"]) for row in delivery["corrections"]]:
        blocks.append(Table(columns=[Column("Corrected", 26), Column("Change", 74)], rows=rows))
    return blocks


def _refunds(order: Order) -> list[Block]:
    refunds = refund_rows(order, _time)
    table = Table(
        columns=[Column("Time", 26), Column("Items", 52), Column("Amount", 22, is_number=True)],
        rows=[
            (row.refunded_on, _lines(*row.items) or "Not itemised", row.total) for row in refunds
        ],
        amounts=[row.amount for row in refunds],
        currency=order.currency,
    )
    return [Heading("Refunds"), table] if refunds else []


def _consent(consent: dict[str, Any]) -> list[Block]:
    def monthly(field: str) -> str:
        return f"{format_amount(consent[field], consent['currency'])} a month"

    assistant = consent["assistant"]
    facts = {
        "Given": _time(consent["given_at"]),
        "Verified email": consent["verified_email"] or "erased",
        "IP address": consent["ip_address"] or UNKNOWN,
        "Browser": consent["user_agent"] or UNKNOWN,
        "Assistant": _lines(assistant["name"], assistant["host"]),
        "Payment method": payment_method_name(consent["payment_method"]) or UNKNOWN,
        "Agreed limit": monthly("max_per_month"),
    }
    opening = "With this payment, the buyer agreed to save the payment method for an assistant."
    if approval := consent.get("approval"):
        opening = (
            "The buyer was signed in, and approved this purchase with a payment method that they"
            " had saved earlier."
        )
        facts["Purchase approved"] = _lines(
            _time(approval["approved_at"]), approval["ip_address"], approval["user_agent"]
        )
        facts["First payment"] = _first_payment(consent)
    elif consent["used_saved_method"]:
        opening = (
            "The buyer's assistant made this purchase with a payment method that the buyer had"
            " saved for it."
        )
        facts["Limit at this payment"] = monthly("max_per_month_at_charge")
        facts["First payment"] = _first_payment(consent)
    facts["Consent ended"] = _time(consent["ended_at"])
    return [
        Heading("The buyer's consent"),
        Text(
            f"{opening} The buyer signed in with a code sent by email, and accepted this wording:"
        ),
        Text(f"“{consent['wording']}”"),
        Facts([*_facts(facts).rows, *map(_mail, consent["notifications"])]),
    ]


def _first_payment(consent: dict[str, Any]) -> str:
    first = consent["first_payment"]
    if not first:
        return UNKNOWN
    return (
        f"{format_amount(first['amount'], consent['currency'])} on {_time(first['paid_at'])}, order"
        f" {first['order_id']}, {first['reference']} at {label_of(first['handler'])}"
    )


def _mail(mail: dict[str, Any]) -> tuple[str, str]:
    subject = "the consent" if mail["type"] == "budget_granted" else "this purchase"
    state = MAIL_STATES.get(mail["status"], "may have been sent")
    if mail["sent_at"]:
        state = f"sent to {mail['recipient']} on {_time(mail['sent_at'])}"
    return f"Email about {subject}", state


def _timeline(history: list[dict[str, Any]]) -> list[Block]:
    rows = [
        (
            _time(entry["at"]),
            _lines(
                entry["title"],
                entry["detail"],
                entry.get("sent_key") and f"Idempotency key: {entry['sent_key']}",
            ),
            _lines(buyer_side_name(entry["actor"]) or entry["actor"], entry.get("platform")),
        )
        for entry in history
    ]
    columns = [Column("Time", 25), Column("Event", 49), Column("Actor", 26)]
    return [Heading("Timeline"), Table(columns=columns, rows=rows)]


def _verification(evidence: dict[str, Any]) -> list[Block]:
    entries = evidence["trail"]["lines"]
    proven = sum(entry["link"] is not None for entry in entries)
    return [
        Heading("Verification"),
        Text(
            f"{proven} of {len(entries)} audit log entries have a proof that they are unchanged"
            " since they were sealed. The merchant's signed evidence archive has them in"
            " evidence.json, with the requests that arrived, the calls to the payment provider and"
            " its events. The command “sarvex verify_evidence FILE” verifies the archive, without a"
            " database."
        ),
        *(Text(f"Not included: {sentence}") for sentence in evidence["missing"]),
    ]
