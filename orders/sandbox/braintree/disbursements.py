"""Disbursements to the merchant's bank, and the payment-level fee report."""

from __future__ import annotations

import csv
import io
import re
from collections import defaultdict
from datetime import UTC, datetime
from decimal import Decimal

from .. import books
from ..simulator import Account, Response
from ..state import derived_secret
from .records import API_DECIMALS, DECIMALS, ApiError, Record

REPORT_PATH = re.compile(r"/reports/(?P<account>[\w-]+)/(?P<signature>\w+)/(?P<name>[\w-]+)\.csv")
COLUMNS = ("Merchant Account ID", "Transaction ID", "Transaction Type", "Settlement Currency")


def disburse(account: Account) -> None:
    """Disburse settled payments and chargebacks, less fees, for each merchant account."""
    day = datetime.fromtimestamp(account.clock.now(), UTC).date().isoformat()
    entries = defaultdict(list)
    for kind in ("transaction", "refund"):
        for record in account[kind].values():
            if record["status"] == "SETTLED" and "disbursement" not in record:
                entries[record["currency"]].append(_disburse_payment(account, record, day))
    for dispute in account["dispute"].values():
        for event in reversed(dispute["history"]):
            sign = {"OPEN": -1, "WON": 1}.get(event["status"])
            if sign and dispute["type"] != "RETRIEVAL" and "disbursed" not in event:
                event["disbursed"] = day
                amount, currency = _settled(account, dispute)
                entry = books.post(
                    account, "dispute", sign * amount, currency, payment=dispute["transaction"]
                )
                entries[dispute["currency"]].append(entry)
    for group in entries.values():
        for currency, amount in books.balances(group).items():
            if amount:  # a negative one is debited from the bank account
                books.post(account, "payout", -amount, currency)


def report_link(account: Account, origin: str, _: object, **arguments: str) -> Record | None:
    """Resolve `paymentLevelFees`. A report that is not ready is null."""
    if not account.options["fee_report"]:
        raise ApiError("The report is not enabled.", error_class="AUTHORIZATION")
    ready_at = datetime.fromisoformat(arguments["date"]).replace(tzinfo=UTC).timestamp()
    name = f"{arguments['merchantAccountId']}-{arguments['date']}"
    is_ready = account.clock.now() >= ready_at + account.options["fee_report_days"] * 86400
    if not (is_ready and name in account["fee_reports"]):
        return None
    origin = account.options["fee_report_origin"] or origin
    return {"url": f"{origin}/reports/{account.name}/{signature(account.name)}/{name}.csv"}


def signature(account_name: str) -> str:
    return derived_secret(account_name, "braintree reports")


def download(account: Account, name: str) -> Response:
    if name not in account["fee_reports"]:
        return Response(404, b"Not found", content_type="text/plain")
    total = "Est. Total Fee Amount" if account.options["interchange_plus"] else "Total Fee Amount"
    omitted, text = account.options["fee_report_omits"], io.StringIO()
    rows = [row for row in account["fee_reports"][name] if omitted not in row]
    csv.writer(text).writerows([(*COLUMNS, total), *rows])
    return Response(200, text.getvalue().encode(), content_type="text/csv")


def to_sarvex(amount: int, currency: str) -> int:
    return int(amount * 10 ** (API_DECIMALS[currency] - DECIMALS[currency]))


def merchant_account(record: Record) -> str:
    return f"shop_{record['currency'].lower()}"


def _disburse_payment(account: Account, record: Record, day: str) -> books.Entry:
    amount, currency = _settled(account, record)
    is_sale = record["kind"] == "transaction"
    fee = books.sale_fee(amount) if is_sale else 0
    record["disbursement"] = {
        "date": day,
        "amount": {"value": _text(amount, currency), "currencyCode": currency},
        "exchangeRate": "1" if currency == record["currency"] else account.options["exchange_rate"],
        "fundsHeld": False,
    }
    name = merchant_account(record)
    row = [name, record["id"], "sale" if is_sale else "credit", currency, _text(fee, currency)]
    account["fee_reports"].setdefault(f"{name}-{day}", []).append(row)
    if is_sale:
        return books.post(account, "charge", amount, currency, fee=fee, payment=record["id"])
    return books.post(account, "refund", -amount, currency, payment=record["transaction"])


def _settled(account: Account, record: Record) -> tuple[int, str]:
    amount = int(Decimal(record["amount"]).scaleb(DECIMALS[record["currency"]]))
    return books.convert(account, amount, record["currency"], DECIMALS.__getitem__)


def _text(amount: int, currency: str) -> str:
    return f"{Decimal(amount).scaleb(-DECIMALS[currency]):f}"
