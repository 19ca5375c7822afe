"""The Braintree simulator: authentication, errors and control actions."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, ClassVar

from .. import books
from ..identifiers import new_id
from ..simulator import (
    Account,
    Classification,
    Kind,
    Payment,
    Request,
    Response,
    Simulator,
    TokenRequest,
    action,
)
from . import client_api, disbursements, gateway, nodes, nonces, records
from .records import MERCHANT_ACCOUNTS, SUBMITTED, ApiError, Record, move
from .webhooks import PUBLIC_PREFIX, notify, private_key

MUTATIONS: dict[str, Kind] = {
    "chargePaymentMethod": "charge",
    "authorizePaymentMethod": "charge",
    "chargeCreditCard": "charge",
    "authorizeCreditCard": "charge",
    "captureTransaction": "capture",
    "reverseTransaction": "void",
    "refundTransaction": "refund",
}
ERROR_CLASSES = {
    400: "VALIDATION",
    401: "AUTHENTICATION",
    403: "AUTHORIZATION",
    404: "NOT_FOUND",
    409: "VALIDATION",
    422: "VALIDATION",
    429: "RESOURCE_LIMIT",
    503: "SERVICE_AVAILABILITY",
}
PANEL = "CONTROL_PANEL"
DISBURSED_AFTER = 86400  # seconds
# Card nonces with these behaviours have skipped 3-D Secure.
UNVERIFIED = ("unverified", "challenge", "delegated", "vaulted")
# These cards pay once and can be vaulted. Later charges need 3-D Secure, or are declined.
REUSE_BEHAVIOURS = ("challenge_later", "decline_later")


class BraintreeSimulator(Simulator):
    behaviours = (
        "succeed",
        "decline",
        "slow_refund",
        "pending",
        "retried",
        *UNVERIFIED,
        *REUSE_BEHAVIOURS,
    )
    options: ClassVar[Mapping[str, Any]] = {
        "api_request_key": False,
        "three_d_secure": True,
        # The account's AVS rules need a postal code.
        "postal_code": False,
        "vault_needs_cvv": False,  # the account's CVV rules also apply to vaulted cards
        # Braintree documents `createdAt` only for vaulted payment methods.
        "nonce_times": True,
        # Braintree documents a transaction's `paymentMethod` only for cards vaulted before it.
        "links_vaulted_cards": True,
        # While on, new objects are missing from the search.
        "search_lags": False,
        # Braintree sends these for bank payments, but not for cards.
        "settlement_webhooks": False,
        "decline_code": None,  # the processor declines every sale with it
        "fee_report": True,
        "fee_report_days": 3,  # after a disbursement, until its report exists
        "fee_report_omits": None,  # the id of a transaction
        "fee_report_origin": None,  # replaces the simulator's own in a report's URL
        "interchange_plus": False,
        **books.OPTIONS,
    }

    def credentials(self, account: Account) -> dict[str, Any]:
        return {
            "environment": "sandbox",
            "merchant_id": f"merchant_{account.name}",
            "public_key": f"{PUBLIC_PREFIX}{account.name}",
            "private_key": private_key(account.name),
            "merchant_accounts": ",".join(
                f"{currency}={name}" for name, currency in MERCHANT_ACCOUNTS.items()
            ),
            "api_request_key": account.options["api_request_key"],
        }

    def public(self, request: Request) -> Response | None:
        if client_api.SCRIPT.fullmatch(request.path):
            return client_api.script()
        if disbursements.REPORT_PATH.fullmatch(request.path):
            return None
        if request.path not in ("/graphql", *client_api.PATHS):
            return Response.json(404, {"errors": [{"message": "The endpoint is /graphql."}]})
        return None if request.method == "POST" else self.error(request, 401)

    def authenticate(self, request: Request) -> str | None:
        if request.path in client_api.PATHS:
            return client_api.authenticate(request)
        if link := disbursements.REPORT_PATH.fullmatch(request.path):
            is_signed = link["signature"] == disbursements.signature(link["account"])
            return link["account"] if is_signed else None
        public_key, secret = request.basic_auth() or ("", "")
        name = public_key.removeprefix(PUBLIC_PREFIX)
        return name if secret == private_key(name) else None

    def classify(self, account: Account, request: Request) -> Classification:
        body = request.json() or {}
        query, variables = str(body.get("query")), body.get("variables")
        if query.startswith("query") or request.method == "GET":
            return Classification("read")
        kind = next((kind for name, kind in MUTATIONS.items() if f"{name}(" in query), None)
        fields = variables.get("input") if isinstance(variables, dict) else None
        if kind is None or not isinstance(fields, dict):
            return Classification("other")
        if kind == "void" and _was_captured(account, str(fields.get("transactionId"))):
            kind = "refund"
        key = fields.get("apiRequestKey") if account.options["api_request_key"] else None
        token = fields.get("paymentMethodId")
        return Classification(kind, key and str(key), token and str(token))

    def handle(self, account: Account, request: Request) -> Response:
        from .api import execute

        if request.path in client_api.PATHS:
            return client_api.handle(account, request)
        if link := disbursements.REPORT_PATH.fullmatch(request.path):
            return disbursements.download(account, link["name"])
        if "Braintree-Version" not in request.headers:
            return self.error(request, 400)
        return execute(account, request)

    def error(self, request: Request, status: int) -> Response:
        code = request.error_code or ("915233" if status == 409 else "")
        error = ApiError("The request failed.", code, ERROR_CLASSES.get(status, "INTERNAL"))
        errors = [{"message": str(error), "extensions": error.extensions}]
        return Response.json(200, {"errors": errors, "extensions": {"requestId": new_id("req")}})

    def create_token(self, account: Account, token: TokenRequest) -> str:
        extra: Record = {}
        if token.behaviour == "delegated":
            if token.currency not in records.DECIMALS:
                raise ValueError("no merchant account has this currency")
            extra["allowance"] = [records.to_text(token.amount, token.currency), token.currency]
        elif token.behaviour == "vaulted":
            extra["customer"] = "customer_1"
        elif token.method == "card" and token.behaviour not in UNVERIFIED:
            extra["authenticated"] = account.options["three_d_secure"] or None
        return nonces.create(account, token.behaviour, token.method, **extra)

    def payments(self, account: Account) -> list[Payment]:
        sales = account["transaction"].records.values()
        return [records.to_payment(account, sale) for sale in sales]

    @action
    def settle(self, account: Account, payment: str | None = None) -> None:
        """Finish pending authorisations, and settle submitted transactions."""
        for legacy_id in [payment] if payment else list(account["transaction"]):
            transaction = records.find(account, "transaction", legacy_id)
            if transaction["status"] == "AUTHORIZING":
                gateway.authorize(account, transaction)
            if transaction["status"] == SUBMITTED:
                _end_settlement(account, transaction, "SETTLED")

    @action
    def pay_out(self, account: Account) -> None:
        """Settle transactions and refunds, and disburse them today."""
        self.settle(account)
        for refund in account["refund"].values():
            if refund["status"] in (SUBMITTED, "SETTLEMENT_PENDING"):
                _end_settlement(account, refund, "SETTLED")
        disbursements.disburse(account)

    @action
    def books(self, account: Account) -> Record:
        return books.listing(account, disbursements.to_sarvex)

    @action
    def decline_settlement(self, account: Account, payment: str) -> None:
        _end_settlement(account, _sale(account, payment, SUBMITTED), "SETTLEMENT_DECLINED")

    @action
    def expire(self, account: Account, payment: str) -> None:
        move(account, _sale(account, payment, "AUTHORIZED"), "AUTHORIZATION_EXPIRED", "UNKNOWN")

    @action
    def capture_outside(self, account: Account, payment: str, amount: int | None = None) -> None:
        transaction = _sale(account, payment, "AUTHORIZED")
        gateway.capture(account, transaction, _text(amount, transaction), PANEL)

    @action
    def void_outside(self, account: Account, payment: str) -> None:
        gateway.reverse(account, _sale(account, payment, "AUTHORIZED", SUBMITTED), PANEL)

    @action
    def refund_outside(self, account: Account, payment: str, amount: int | None = None) -> Record:
        """Settle the transaction, and refund it in the Control Panel."""
        self.settle(account, payment)
        transaction = _sale(account, payment, "SETTLED")
        fields = {"amount": _text(amount, transaction)}
        return {"refund": gateway.refund(account, transaction, fields, PANEL)["id"]}

    @action
    def end_refund(self, account: Account, refund: str, *, succeeded: bool) -> None:
        record = records.find(account, "refund", refund)
        if record["status"] not in (SUBMITTED, "SETTLEMENT_PENDING"):
            raise ValueError("the refund has ended")
        _end_settlement(account, record, "SETTLED" if succeeded else "SETTLEMENT_DECLINED")
        if not succeeded:
            notify(account, "refund_failed", record)

    @action
    def dispute(self, account: Account, payment: str, *, inquiry: bool = False) -> Record:
        """Settle the transaction, and open a chargeback or a retrieval."""
        self.settle(account, payment)
        transaction = _sale(account, payment, "SETTLED")
        dispute = gateway.open_dispute(account, transaction, inquiry=inquiry)
        return {"dispute": dispute["id"]}

    @action
    def end_dispute(self, account: Account, dispute: str, *, won: bool) -> None:
        record = records.find(account, "dispute", dispute)
        if record["status"] != "OPEN":
            raise ValueError("the dispute has ended")
        move(account, record, "WON" if won else "LOST")
        notify(account, "dispute_won" if won else "dispute_lost", record)


def _sale(account: Account, legacy_id: str, *statuses: str) -> Record:
    transaction = records.find(account, "transaction", legacy_id)
    if transaction["status"] not in statuses:
        raise ValueError(f"the transaction is {transaction['status']}")
    return transaction


def _text(amount: int | None, transaction: Record) -> str | None:
    return None if amount is None else records.to_text(amount, transaction["currency"])


def _end_settlement(account: Account, record: Record, status: str) -> None:
    move(account, record, status, "UNKNOWN")
    account.later(DISBURSED_AFTER, "pay_out")
    if account.options["settlement_webhooks"]:
        notify(account, f"transaction_{status.lower()}", record)


def _was_captured(account: Account, global_id: str) -> bool:
    try:
        transaction = nodes.by_global_id(account, global_id, "transaction")
    except ApiError:
        return False
    return any(event["status"] == SUBMITTED for event in transaction["history"])
