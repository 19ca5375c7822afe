"""The Admin API's queries, and records as GraphQL objects."""

from __future__ import annotations

import operator
import re
from collections.abc import Callable, Iterable
from datetime import datetime
from typing import Any

from ..simulator import Account
from . import balance, ledger
from .execution import Record
from .formats import gid, iso, money

TERM = re.compile(r"""(\w+):(>=|<=|>|<)?(?:"((?:[^"\\]|\\.)*)"|'([^']*)'|(\S+))""")
COMPARISONS = {">=": operator.ge, "<=": operator.le, ">": operator.gt, "<": operator.lt}
TIME_FILTERS = {
    "created_at": "created",
    "initiated_at": "created",
    "processed_at": "created",
    "updated_at": "updated",
}
EVIDENCE_PERIOD = 7 * 86400  # seconds
ADDRESS = {
    "firstName": "Sam",
    "lastName": "Buyer",
    "address1": "1 Main Street",
    "city": "Boston",
    "provinceCode": "MA",
    "postalCode": "02134",
    "countryCode": "US",
    **dict.fromkeys(("companyName", "address2", "phone")),
}


def transaction_node(order: Record, transaction: Record) -> Record:
    return {
        **{name: transaction[name] for name in ("id", "kind", "status")},
        "gateway": ledger.GATEWAY,
        "errorCode": "PROCESSING_ERROR" if transaction["status"] == "FAILURE" else None,
        "multiCapturable": transaction["kind"] == "AUTHORIZATION",
        "amountSet": {"presentmentMoney": money(transaction["amount"], order["currency"])},
        "parentTransaction": transaction["parent"] and {"id": transaction["parent"]},
    }


def refund_node(order: Record, refund: Record) -> Record:
    transactions = [item for item in order["transactions"] if item["id"] in refund["transactions"]]
    return {
        "id": refund["id"],
        "note": refund["note"],
        "createdAt": iso(refund["created"]),
        "transactions": lambda arguments: _page(
            transactions, arguments, lambda item: transaction_node(order, item)
        ),
    }


def order_node(order: Record) -> Record:
    metafields = order["metafields"]
    return {
        "id": order["id"],
        "name": order["name"],
        "email": "buyer@example.com",
        "sourceIdentifier": order["source"],
        "createdAt": iso(order["created"]),
        "updatedAt": iso(order["updated"]),
        "test": order.get("test", True),
        "displayFinancialStatus": ledger.financial_status(order),
        "metafields": lambda arguments: {
            "nodes": [{"value": metafields[key]} for key in arguments["keys"] if key in metafields]
        },
        "transactions": [transaction_node(order, item) for item in order["transactions"]],
        "refunds": [refund_node(order, refund) for refund in order["refunds"]],
        "disputes": [{"id": dispute} for dispute in order["disputes"]],
    }


def _request_node(receipt: Record) -> Record:
    """Return the submitted payment request, with the address that the buyer chose in the pop-up."""
    request = receipt.get("request", {})
    return {
        **{name: request.get(name) for name in ("discounts", "totalShippingPrice", "totalTax")},
        "lineItems": [{"sku": None, **item} for item in request.get("lineItems", ())],
        "shippingAddress": ADDRESS,
        "total": money(receipt["amount"], receipt["currency"]),
    }


def _receipt_node(account: Account, receipt: Record) -> Record:
    return {
        "token": receipt["id"],
        "sourceIdentifier": receipt["source"],
        "createdAt": iso(receipt["created"]),
        "processingStatus": {"state": receipt["state"], "errorCode": receipt["error_code"]},
        "paymentRequest": _request_node(receipt),
        "order": order(account, {"id": receipt["order"]}),
    }


def _dispute_node(account: Account, dispute: Record) -> Record:
    return {
        **{name: dispute[name] for name in ("id", "type", "status")},
        "amount": money(dispute["amount"], dispute["currency"]),
        "reasonDetails": {"reason": "FRAUDULENT"},
        "initiatedAt": iso(dispute["created"]),
        "evidenceDueBy": iso(dispute["created"] + EVIDENCE_PERIOD),
        "finalizedOn": iso(dispute["ended"]),
        "order": order(account, {"id": dispute["order"]}),
    }


def order(account: Account, arguments: Record) -> Record | None:
    found = account["orders"].records.get(arguments["id"])
    return order_node(found) if found else None


def receipt(account: Account, arguments: Record) -> Record | None:
    found = account["receipts"].records.get(arguments["token"])
    return _receipt_node(account, found) if found else None


def dispute(account: Account, arguments: Record) -> Record | None:
    found = account["disputes"].records.get(arguments["id"])
    return _dispute_node(account, found) if found else None


def orders(account: Account, arguments: Record) -> Record:
    return _search(account["orders"].records.values(), arguments, order_node)


def receipts(account: Account, arguments: Record) -> Record:
    indexed = [item for item in account["receipts"].records.values() if item["indexed"]]
    return _search(indexed, arguments, lambda item: _receipt_node(account, item))


def disputes(account: Account, arguments: Record) -> Record:
    records = account["disputes"].records.values()
    return _search(records, arguments, lambda item: _dispute_node(account, item))


def payments_account(account: Account, arguments: Record) -> Record:
    records = account["balance"].records.values()
    return {
        "balanceTransactions": lambda search: _search(
            records, search, lambda item: balance.entry_node(account, item)
        )
    }


def _search(records: Iterable[Record], arguments: Record, node: Callable[[Record], Any]) -> Record:
    """Like Shopify, ignore unknown filters, and match text without regard to case."""
    found = list(records)
    for name, comparison, *value_groups in TERM.findall(arguments.get("query") or ""):
        value = re.sub(r"\\(.)", r"\1", "".join(value_groups))
        if name == "source_identifier":
            found = [item for item in found if item["source"].lower() == value.lower()]
        elif name == "payments_transfer_id":
            found = [item for item in found if item["payout"] == gid(balance.PAYOUT, int(value))]
        elif name in TIME_FILTERS:
            compare = COMPARISONS.get(comparison, operator.eq)
            timestamp = datetime.fromisoformat(value).timestamp()
            found = [item for item in found if compare(item[TIME_FILTERS[name]], timestamp)]
    sort_key = "updated" if arguments.get("sortKey") == "UPDATED_AT" else "created"
    found.sort(key=operator.itemgetter(sort_key))
    return _page(found[::-1] if arguments.get("reverse") else found, arguments, node)


def _page(records: list[Record], arguments: Record, node: Callable[[Record], Any]) -> Record:
    after = arguments.get("after")
    start = [record["id"] for record in records].index(after) + 1 if after else 0
    page = records[start : start + arguments["first"]]
    return {
        "nodes": [node(record) for record in page],
        "pageInfo": {
            "hasNextPage": start + len(page) < len(records),
            "endCursor": page[-1]["id"] if page else None,
        },
    }
