"""The Shop Pay simulator: authentication, routing and controls."""

from __future__ import annotations

import base64
import hmac
from collections.abc import Callable, Mapping
from typing import Any, ClassVar
from urllib.parse import parse_qsl

from ..simulator import (
    Account,
    Classification,
    Event,
    Kind,
    Payment,
    Request,
    Response,
    Simulator,
    TokenRequest,
    action,
)
from ..state import derived_secret
from . import balance, ledger, mutations, queries, sessions
from .execution import Operation, Record, failure, withhold
from .formats import gid, new_number

VERSION = "2026-10"
ADMIN, STOREFRONT = f"/admin/api/{VERSION}/graphql.json", f"/api/{VERSION}/graphql.json"
OAUTH = "/admin/oauth/access_token"
SUBMIT = "shopPayPaymentRequestSessionSubmit"
QUERIES: dict[tuple[str, str], Callable[[Account, Record], Any]] = {
    (STOREFRONT, "shop"): lambda account, _: {"id": gid("Shop", _shop_number(account.name))},
    (ADMIN, "shopPayPaymentRequestReceipt"): queries.receipt,
    (ADMIN, "shopPayPaymentRequestReceipts"): queries.receipts,
    (ADMIN, "order"): queries.order,
    (ADMIN, "orders"): queries.orders,
    (ADMIN, "dispute"): queries.dispute,
    (ADMIN, "disputes"): queries.disputes,
    (ADMIN, "shopifyPaymentsAccount"): queries.payments_account,
}
MUTATIONS: dict[tuple[str, str], tuple[Kind, Callable[[Account, Record, Request], Record]]] = {
    (STOREFRONT, SUBMIT): ("charge", sessions.submit),
    (ADMIN, "orderCapture"): ("capture", mutations.capture),
    (ADMIN, "transactionVoid"): ("void", mutations.void),
    (ADMIN, "refundCreate"): ("refund", mutations.refund),
    (ADMIN, "orderUpdate"): ("other", mutations.update_order),
}
CHOICES = {
    "capture_mode": ("automatic", "manual"),
    "transaction_status": ("SUCCESS", "PENDING", "FAILURE"),
}


class ShopPaySimulator(Simulator):
    behaviours = (
        "succeed",
        "decline",
        "slow_refund",
        "fraud",
        # These three wait for `settle`.
        "pending",
        "action_required",
        "pending_transaction",
    )
    methods = ("card",)
    options: ClassVar[Mapping[str, Any]] = {
        "keeps_order_names": True,
        "test_mode": True,  # the Shopify Payments setting, which new orders report as `test`
        "capture_mode": "automatic",  # the shop's setting; `credentials` reports it
        "search_lags": False,  # searches miss new receipts until `settle`
        "transaction_status": "SUCCESS",  # of captures, voids and transactions after `settle`
        "protected_fields": [],  # nested fields with customer data that the app may not read
        "denied_fields": [],  # root fields for which the app lacks the scope
    }

    def credentials(self, account: Account) -> dict[str, Any]:
        return {
            "shop_domain": _domain(account.name),
            "storefront_token": _secret(account.name, "storefront"),
            "client_id": derived_secret(account.name, "shop_pay client")[:32],
            "client_secret": _secret(account.name, "shpss"),
            "capture_mode": account.options["capture_mode"],
            "environment": "test",
        }

    def public(self, request: Request) -> Response | None:
        return self.error(request, 401) if request.method == "GET" else None

    def authenticate(self, request: Request) -> str | None:
        if request.path == OAUTH:
            form = dict(parse_qsl(request.body.decode(errors="replace")))
            secret, prefix = form.get("client_secret", ""), "shpss"
        elif request.path == STOREFRONT:
            secret = request.headers.get("X-Shopify-Storefront-Access-Token", "")
            prefix = "storefront"
        else:
            secret, prefix = request.headers.get("X-Shopify-Access-Token", ""), "shpat"
        name = secret.removeprefix(f"{prefix}_").rpartition("_")[0]
        return name if secret.isascii() and secret == _secret(name, prefix) else None

    def classify(self, account: Account, request: Request) -> Classification:
        operation = Operation.of(request)
        if operation and (request.path, operation.field) in QUERIES:
            return Classification("read")
        if not operation or (request.path, operation.field) not in MUTATIONS:
            return Classification("other")
        session = account["sessions"].records.get(str(operation.arguments.get("token")), {})
        key = operation.key if isinstance(operation.key, str) else None
        return Classification(MUTATIONS[request.path, operation.field][0], key, session.get("text"))

    def handle(self, account: Account, request: Request) -> Response:
        if request.path == OAUTH:
            grant = {"access_token": _secret(account.name, "shpat"), "expires_in": 86399}
            return Response.json(200, grant)
        if (operation := Operation.of(request)) is None:
            return self.error(request, 400)
        route = (request.path, operation.field)
        if operation.field in account.options["denied_fields"]:
            error = {
                "message": f"Access denied for {operation.field} field.",
                "path": [operation.field],
                "extensions": {"code": "ACCESS_DENIED"},
            }
            return Response.json(200, {"data": {operation.field: None}, "errors": [error]})
        if route in QUERIES:
            value = QUERIES[route](account, operation.arguments)
        elif route in MUTATIONS:
            value = MUTATIONS[route][1](account, operation.arguments, request)
        else:
            return failure(f"Field '{operation.field}' doesn't exist", "undefinedField")
        body = {"data": operation.select(value)}
        denials = list(withhold(body["data"], account.options["protected_fields"]))
        response = Response.json(200, {**body, "errors": denials} if denials else body)
        response.headers["X-Request-Id"] = f"{new_number():x}"
        return response

    def error(self, request: Request, status: int) -> Response:
        if request.path == OAUTH and status == 401:
            return Response.json(400, {"error": "invalid_client"})
        if status == 409 and (operation := Operation.of(request)):
            if operation.field == SUBMIT:
                payload = sessions.rejection("IDEMPOTENCY_KEY_ALREADY_USED", "idempotencyKey")
                return Response.json(200, {"data": operation.select(payload)})
            return failure(mutations.IN_PROGRESS, "IDEMPOTENCY_CONCURRENT_REQUEST")
        if status == 429 and request.path != OAUTH:
            return failure("Throttled", "THROTTLED")
        if status == 500 and request.path != OAUTH:
            return failure("Internal error.", "INTERNAL_SERVER_ERROR")
        message = "Invalid API key or access token" if status == 401 else f"Status {status}"
        return Response.json(status, {"errors": message})

    def create_token(self, account: Account, token: TokenRequest) -> str:
        return sessions.create(account, token)

    def payments(self, account: Account) -> list[Payment]:
        return [_payment(account, receipt) for receipt in account["receipts"].records.values()]

    def sign(self, account: Account, event: Event) -> tuple[bytes, dict[str, str]]:
        signature = hmac.digest(_secret(account.name, "shpss").encode(), event.body, "sha256")
        return event.body, {
            "X-Shopify-Hmac-Sha256": base64.b64encode(signature).decode(),
            "X-Shopify-Topic": event.type,
            "X-Shopify-Shop-Domain": _domain(account.name),
            "X-Shopify-API-Version": VERSION,
            "X-Shopify-Webhook-Id": event.id,
        }

    @action
    def configure(self, account: Account, **options: Any) -> dict[str, Any]:
        for name, choices in CHOICES.items():
            if options.get(name, choices[0]) not in choices:
                raise ValueError(f"{name} must be one of {', '.join(choices)}")
        return super().configure(account, **options)

    @action
    def confirm(self, account: Account, session: str, behaviour: str = "succeed") -> Record:
        """Have the buyer choose another payment method in the same session; returns the token."""
        return {"token": sessions.confirm(_record(account, "sessions", session), behaviour)}

    @action
    def settle(self, account: Account, payment: str | None = None) -> None:
        """Finish and index receipts, and end pending transactions other than refunds."""
        status = "FAILURE" if account.options["transaction_status"] == "FAILURE" else "SUCCESS"
        for token in [payment] if payment else list(account["receipts"]):
            receipt = _record(account, "receipts", token)
            sessions.finish(account, receipt)
            receipt["indexed"] = True
            order = account["orders"].get(receipt["order"], {"transactions": []})
            for transaction in order["transactions"]:
                if transaction["status"] == "PENDING" and transaction["kind"] != "REFUND":
                    ledger.set_status(account, order, transaction, status)

    @action
    def expire(self, account: Account, payment: str) -> None:
        """Let an authorisation lapse, which adds no transaction."""
        order = _order(account, payment)
        if not ledger.capturable(order):
            raise ValueError("the payment is not authorised")
        order["expired"] = True
        ledger.emit_order(account, order, "orders/updated")

    @action
    def capture_outside(self, account: Account, payment: str, amount: int) -> None:
        """Capture part of an authorisation in the Shopify admin, and keep the rest."""
        order = _order(account, payment)
        if amount > ledger.capturable(order):
            raise ValueError("the amount exceeds the authorisation")
        parent = order["transactions"][0]["id"]
        ledger.add_transaction(account, order, "CAPTURE", amount, parent=parent)

    @action
    def refund_outside(self, account: Account, payment: str, amount: int | None = None) -> Record:
        order = _order(account, payment)
        if not (captures := ledger.find(order, "SALE", "CAPTURE")):
            raise ValueError("the payment is not captured")
        parts = [(captures[0]["id"], amount or ledger.refundable(order, captures[0]))]
        if problem := mutations.refund_problem(account, order, parts):
            raise ValueError(problem)
        return {
            "refund": ledger.add_refund(account, order, parts, note=None, status="SUCCESS")["id"]
        }

    @action
    def end_refund(self, account: Account, refund: str, succeeded: bool) -> None:
        for order in account["orders"].values():
            for found in (item for item in order["refunds"] if item["id"] == refund):
                for transaction in order["transactions"]:
                    if transaction["id"] in found["transactions"]:
                        status = "SUCCESS" if succeeded else "FAILURE"
                        ledger.set_status(account, order, transaction, status)
                return
        raise ValueError(f"no such refund: {refund}")

    @action
    def dispute(self, account: Account, payment: str, inquiry: bool = False) -> Record:
        order = _order(account, payment)
        if not ledger.captured(order):
            raise ValueError("the payment is not captured")
        dispute: Record = {
            "id": gid("ShopifyPaymentsDispute", new_number()),
            "order": order["id"],
            "type": "INQUIRY" if inquiry else "CHARGEBACK",
            "status": "NEEDS_RESPONSE",
            "amount": ledger.captured(order),
            "currency": order["currency"],
            "created": account.clock.now(),
            "ended": None,
        }
        account["disputes"][dispute["id"]] = dispute
        order["disputes"].append(dispute["id"])
        balance.book_dispute(account, dispute)
        ledger.emit_dispute(account, dispute, "disputes/create")
        return {"dispute": dispute["id"]}

    @action
    def end_dispute(self, account: Account, dispute: str, won: bool) -> None:
        """Decide a dispute. An inquiry must become a chargeback to be lost."""
        record = _record(account, "disputes", dispute)
        result = {"status": "WON"} if won else {"status": "LOST", "type": "CHARGEBACK"}
        record.update(result, ended=account.clock.now())
        balance.book_dispute(account, record)
        ledger.emit_dispute(account, record, "disputes/update")

    @action
    def pay_out(self, account: Account) -> Record:
        return {"payouts": balance.pay_out(account)}

    @action
    def fail_payout(self, account: Account, payout: str) -> None:
        balance.fail_payout(account, payout)

    @action
    def books(self, account: Account) -> Record:
        return {"entries": balance.books(account)}


def _payment(account: Account, receipt: Record) -> Payment:
    order = account["orders"].records.get(receipt["order"])
    base = {
        "reference": receipt["id"],
        "amount": receipt["charged"],
        "currency": receipt["currency"],
    }
    if order is None or ledger.financial_status(order) == "PENDING":
        status = order["transactions"][0]["status"] if order else receipt["state"]
        return Payment(status="declined" if status in ("FAILED", "FAILURE") else "pending", **base)
    if not ledger.captured(order):
        is_held = ledger.financial_status(order) == "AUTHORIZED"
        return Payment(status="authorized" if is_held else "canceled", **base)
    refunds = ledger.live_refunds(order)
    return Payment(
        status="captured",
        captured=ledger.captured(order),
        refunded=sum(refund["amount"] for refund in refunds),
        refunds=len(refunds),
        disputes=len(order["disputes"]),
        **base,
    )


def _record(account: Account, collection: str, record_id: Any) -> Record:
    if record_id not in account[collection]:
        raise ValueError(f"{record_id} is not among the {collection}")
    record: Record = account[collection][record_id]
    return record


def _order(account: Account, payment: str) -> Record:
    return _record(account, "orders", _record(account, "receipts", payment)["order"])


def _secret(account_name: str, prefix: str) -> str:
    return f"{prefix}_{account_name}_{derived_secret(account_name, prefix)[:32]}"


def _shop_number(account_name: str) -> int:
    return int(derived_secret(account_name, "shop")[:9], 16)


def _domain(account_name: str) -> str:
    return f"sandbox-{_shop_number(account_name)}.myshopify.com"
