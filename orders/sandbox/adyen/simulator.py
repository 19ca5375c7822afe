"""Adyen's Checkout API, standard webhooks and reports."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, ClassVar

import orjson

from orders.sandbox import books
from orders.sandbox.adyen import (
    challenges,
    checkout,
    reports,
    settlement,
    shopper_data,
    stored_cards,
    web,
    wire,
)
from orders.sandbox.adyen.ledger import Ledger, Modification
from orders.sandbox.simulator import (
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
from orders.sandbox.state import derived_secret

MODIFICATION = re.compile(r"/v72/payments/([^/]+)/(captures|cancels|refunds)")
KINDS: dict[str, Kind] = {"captures": "capture", "cancels": "void", "refunds": "refund"}
DETAILS = "/v72/payments/details"
KEY_SECONDS = 7 * 24 * 3600


class AdyenSimulator(Simulator):
    behaviours = (
        "succeed",
        "decline",
        "slow_refund",
        "fraud",
        "challenge",
        *stored_cards.REUSE_BEHAVIOURS,
    )
    options: ClassVar[Mapping[str, Any]] = {
        "manual_capture": False,  # the account's capture setting, which a request can override
        "test_mode": True,
        "recurring": True,  # the account and its API credential may store cards
        "skips_cvc": False,  # `CardOnFile` needs no security code, which Adyen enables on request
        # Adyen's documentation leaves these three open.
        "needs_browser_info": False,  # a challenge without it is rejected
        "needs_details": True,  # only `/payments/details` authorises after a challenge
        "cancels_challenges": True,  # `/cancels` ends an open challenge
        "settlement_report": True,  # generated automatically for each payout batch
        **books.OPTIONS,
    }

    def credentials(self, account: Account) -> dict[str, Any]:
        return {
            "environment": "test",
            "merchant_account": wire.merchant_account(account),
            "api_key": _api_key(account.name, "checkout"),
            "report_api_key": _api_key(account.name, "report"),
            "hmac_key": wire.hmac_key(account),
        }

    @action
    def public_keys(self, account: Account) -> dict[str, str]:
        return {"publishable_key": f"test_{derived_secret(account.name, 'adyen-client')[:32]}"}

    def public(self, request: Request) -> Response | None:
        return web.asset(request)

    def authenticate(self, request: Request) -> str | None:
        if page := challenges.PAGE_PATH.fullmatch(request.path):
            return page["account"]
        key = request.headers.get("X-API-Key", "")
        name, role = key.partition(".")[2], "report" if _is_download(request) else "checkout"
        return name if key.isascii() and key == _api_key(name, role) else None

    def classify(self, account: Account, request: Request) -> Classification:
        key = request.headers.get("Idempotency-Key")
        if request.path == "/v72/payments":
            token = checkout.find_token(account, request.json() or {})
            return Classification("charge", key, token["token"] if token else None)
        if request.path == DETAILS:
            return Classification("charge", key)
        if match := MODIFICATION.fullmatch(request.path):
            return Classification(KINDS[match[2]], key)
        if request.path == "/v72/cancels":
            return Classification("void", key)
        is_read = _is_download(request) or request.path in (
            "/v72/paymentMethods",
            stored_cards.PATH,
        )
        return Classification("read" if is_read else "other")

    def handle(self, account: Account, request: Request) -> Response:
        if _is_download(request):
            report = account["reports"].get(request.path.removeprefix(reports.folder(account)))
            if report is None:
                return Response(404, b"Not found", content_type="text/plain")
            return Response(200, report["text"].encode(), content_type="text/csv")
        if page := challenges.PAGE_PATH.fullmatch(request.path):
            return challenges.serve_page(account, request, page["challenge"])
        if request.path.startswith(stored_cards.PATH):
            return stored_cards.handle(account, request)
        body = request.json()
        if body is None:
            return wire.error(400, "702", "Unexpected input", "validation")
        if request.path != DETAILS and body.get("merchantAccount") != wire.merchant_account(
            account
        ):
            return wire.error(403, "901", "Invalid Merchant Account", "security")
        if len(request.key or "") > 64:
            return wire.error(422, "702", "The idempotency key is too long", "validation")
        stored = account.keys.get(request.key or "")
        if stored and account.clock.now() < stored["at"] + KEY_SECONDS:
            # The bodies are not compared.
            return Response(stored["status"], stored["body"].encode(), replayed=True)
        response = _route(account, request, body)
        _store_response(account, request, response)
        return response

    def error(self, request: Request, status: int) -> Response:
        if status == 401:
            return wire.error(401, "000", "HTTP Status Response - Unauthorized", "security")
        if status == 403:
            return wire.error(403, "010", "Not allowed", "security")
        if status == 409 or request.error_code == "704":
            message = "request already processed or in progress"
            return wire.error(status, "704", message, "validation")
        if request.error_code == "703":
            message = "required resource temporarily unavailable"
            return wire.error(503, "703", message, "internal", transient=True)
        kind = "validation" if status in (400, 422) else "internal"
        is_transient = request.error_code == "transient"
        return wire.error(status, "903", "Request failed", kind, transient=is_transient)

    def store_error(self, account: Account, request: Request, response: Response) -> None:
        if "transient-error" not in response.headers:
            _store_response(account, request, response)

    def create_token(self, account: Account, token: TokenRequest) -> str:
        secret = f"test_{wire.psp_reference()}"
        document = {
            "card": {
                "type": "scheme",
                "encryptedCardNumber": secret,
                "encryptedExpiryMonth": "test_03",
                "encryptedExpiryYear": "test_2030",
                "encryptedSecurityCode": "test_737",
            },
            "google_pay": {"protocolVersion": "ECv2", "signature": "x", "signedMessage": secret},
            "apple_pay": {"version": "EC_v1", "signature": "x", "header": {}, "data": secret},
        }[token.method]
        text = orjson.dumps(document).decode()
        account["tokens"][secret] = {"token": text, "behaviour": token.behaviour, "shopper": None}
        return text

    def payments(self, account: Account) -> list[Payment]:
        return [
            _summary(Ledger(account, payment)) for payment in account["payments"].records.values()
        ]

    @action
    def store_card(self, account: Account, shopper: str) -> dict[str, Any]:
        """Store a card for a shopper reference, and return its id as `token`."""
        token = wire.psp_reference()
        account["tokens"][token] = {"token": token, "behaviour": "succeed", "shopper": shopper}
        return {"token": token}

    @action
    def expire(self, account: Account, payment: str) -> None:
        ledger = _ledger(account, payment)
        if ledger.payment["status"] != "authorized":
            raise ValueError("the payment is not an open authorisation")
        ledger.cancel("EXPIRE", Modification(payment))

    @action
    def close_offers(self, account: Account) -> None:
        """End every open challenge with `OFFER_CLOSED`."""
        challenges.close_all(account)

    @action
    def fail_capture(self, account: Account, payment: str) -> None:
        _ledger(account, payment).fail_capture()

    @action
    def recapture(self, account: Account, payment: str) -> None:
        _ledger(account, payment).recapture()

    @action
    def dispute(self, account: Account, payment: str, inquiry: bool = False) -> dict[str, Any]:
        return {"dispute": _ledger(account, payment).dispute(inquiry=inquiry)}

    @action
    def end_dispute(self, account: Account, dispute: str, won: bool) -> None:
        payment = _find(account, "disputes", dispute)["payment"]
        _ledger(account, payment).end_dispute(dispute, won=won)

    @action
    def refund_outside(
        self, account: Account, payment: str, amount: int | None = None
    ) -> dict[str, Any]:
        ledger, refund = _ledger(account, payment), Modification()
        currency = ledger.payment["currency"]
        value = ledger.refundable if amount is None else wire.from_sarvex(amount, currency)
        if not 0 < value <= ledger.refundable:
            raise ValueError("the payment does not have this much left to refund")
        ledger.refund(refund, value)
        return {"refund": refund.id}

    @action
    def end_refund(self, account: Account, refund: str, succeeded: bool) -> None:
        payment = _find(account, "refunds", refund)["payment"]
        _ledger(account, payment).end_refund(refund, succeeded=succeeded)

    @action
    def settle(self, account: Account, payment: str | None = None) -> None:
        """Finish pending refunds and, for the whole account, publish the reports up to now."""
        if payment is not None:
            _ledger(account, payment)
        for refund_id, refund in list(account["refunds"].records.items()):
            if refund["status"] == "pending" and payment in (None, refund["payment"]):
                self.end_refund(account, refund_id, succeeded=True)
        if payment is None:
            self.publish_reports(account)

    @action
    def publish_reports(self, account: Account) -> None:
        reports.publish(account, self.origin)

    @action
    def pay_out(self, account: Account) -> None:
        """Settle, and close the payout batch."""
        self.settle(account)
        settlement.close_batch(account, self.origin)

    @action
    def generate_report(self, account: Account, batch: int) -> None:
        """Generate a closed batch's Settlement details report, as in the Customer Area."""
        settlement.publish(account, self.origin, batch)

    @action
    def charge_fee(self, account: Account, amount: int, currency: str = "USD") -> None:
        value = wire.from_sarvex(amount, currency.upper())
        books.post(account, "fee", -value, currency.upper(), journal="Fee")

    @action
    def books(self, account: Account) -> dict[str, Any]:
        return books.listing(account, wire.to_sarvex)


def _api_key(name: str, role: str) -> str:
    return f"AQE{derived_secret(name, f'adyen-{role}')}.{name}"


def _is_download(request: Request) -> bool:
    return request.method == "GET" and request.path.startswith("/reports/")


def _route(account: Account, request: Request, body: dict[str, Any]) -> Response:
    path = request.path if request.method == "POST" else ""
    if path == "/v72/payments":
        shopper_data.validate(body)
        web.register_declined_card(account)
        return checkout.pay(account, body, wrong_amount=request.wrong_amount, origin=request.origin)
    if path == DETAILS:
        return challenges.submit_details(account, body, wrong_amount=request.wrong_amount)
    if match := MODIFICATION.fullmatch(path):
        return checkout.modify(account, match[1], match[2], body, wrong_amount=request.wrong_amount)
    if path == "/v72/cancels":
        return checkout.cancel_by_reference(account, body)
    if path == "/v72/paymentMethods":
        cards = {"name": "Cards", "type": "scheme", "brands": ["amex", "discover", "mc", "visa"]}
        return Response.json(200, {"paymentMethods": [cards]})
    return wire.error(404, "000", "HTTP Status Response - Not Found", "security")


def _store_response(account: Account, request: Request, response: Response) -> None:
    if request.key:
        stored = {"status": response.status, "body": response.body.decode()}
        account.keys[request.key] = {**stored, "at": account.clock.now()}


def _find(account: Account, collection: str, record_id: str) -> dict[str, Any]:
    if record_id not in account[collection]:
        raise ValueError(f"{record_id} is not among the account's {collection}")
    record: dict[str, Any] = account[collection][record_id]
    return record


def _ledger(account: Account, payment: str) -> Ledger:
    return Ledger(account, _find(account, "payments", payment))


def _summary(ledger: Ledger) -> Payment:
    payment, refunds = ledger.payment, ledger.refunds
    currency = payment["currency"]
    return Payment(
        reference=payment["id"],
        status=payment["status"],
        amount=wire.to_sarvex(payment["value"], currency),
        captured=wire.to_sarvex(payment["captured"], currency),
        refunded=wire.to_sarvex(sum(refund["value"] for refund in refunds), currency),
        refunds=len(refunds),
        disputes=len(payment["disputes"]),
        currency=currency,
    )
