"""The daily Payment accounting report."""

from __future__ import annotations

import csv
import io
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from typing import Any

from orders.sandbox.adyen import wire
from orders.sandbox.simulator import Account


def book(account: Account, row: dict[str, Any]) -> None:
    """Add a row to today's report, which is published after midnight."""
    _schedule_day_end(account)
    account["bookings"][str(len(account["bookings"]))] = {**row, "at": account.clock.now()}


def _schedule_day_end(account: Account) -> None:
    now = account.clock.now()
    today = wire.local_time(now).date()
    if _name(today) not in account["report_days"]:
        account["report_days"][_name(today)] = True
        midnight = datetime.combine(today + timedelta(days=1), time(), wire.ZONE)
        account.later(midnight.timestamp() - now + 60, "publish_reports")
        account.later(midnight.timestamp() - now + 120, "pay_out")


def publish(account: Account, origin: str) -> None:
    """Generate and announce the reports of today so far and of earlier days with bookings."""
    if account.options["automatic"]:  # the reports continue on days without payments
        _schedule_day_end(account)
    now = wire.local_time(account.clock.time())
    days: dict[date, list[dict[str, Any]]] = {now.date(): []}
    for booking in account["bookings"].records.values():
        days.setdefault(wire.local_time(booking["at"]).date(), []).append(booking)
    for day, bookings in sorted(days.items()):
        name = _name(day)
        if account["reports"].get(name, {}).get("is_complete"):
            continue
        rows = [_row(account, booking) for booking in bookings]
        account["reports"][name] = {"text": _csv(rows), "is_complete": day < now.date()}
        announce(account, origin, name)


def announce(account: Account, origin: str, name: str) -> None:
    item = {
        "amount": {"currency": "EUR", "value": 0},
        "eventCode": "REPORT_AVAILABLE",
        "eventDate": wire.local_time(account.clock.time()).isoformat(),
        "merchantReference": "",
        "pspReference": name,
        "reason": f"{origin}{folder(account)}{name}",
        "success": "true",
    }
    wire.notify(account, item)


def folder(account: Account) -> str:
    return f"/reports/download/MerchantAccount/{wire.merchant_account(account)}/"


def _name(day: date) -> str:
    return f"payments_accounting_report_{day:%Y_%m_%d}.csv"


COLUMNS = (
    "Company Account",
    "Merchant Account",
    "Psp Reference",
    "Merchant Reference",
    "Payment Method",
    "Booking Date",
    "TimeZone",
    "Main Currency",
    "Main Amount",
    "Record Type",
    "Payment Currency",
    "Authorised (PC)",
    "Captured (PC)",
    "Settlement Currency",
    "Payable (SC)",
    "Markup (SC)",
    "Modification Merchant Reference",
    "Modification Psp Reference",
)


def _row(account: Account, booking: dict[str, Any]) -> list[str]:
    payment, at = account["payments"].records[booking["payment"]], wire.local_time(booking["at"])
    currency = payment["currency"]
    main, authorised, captured, payable, fee = (
        f"{Decimal(booking[name]).scaleb(-wire.decimals(currency)):f}" if name in booking else ""
        for name in ("value", "authorised", "captured", "payable", "fee")
    )
    return [
        "SandboxCompany",
        wire.merchant_account(account),
        payment["id"],
        payment["reference"],
        payment["method"],
        f"{at:%Y-%m-%d %H:%M:%S}",
        f"{at:%Z}",
        currency,
        main,
        booking["type"],
        currency,
        authorised,
        captured,
        currency if payable else "",
        payable,
        fee,
        booking["reference"],
        booking["modification"],
    ]


def _csv(rows: list[list[str]]) -> str:
    text = io.StringIO()
    csv.writer(text).writerows([COLUMNS, *rows])
    return text.getvalue()
