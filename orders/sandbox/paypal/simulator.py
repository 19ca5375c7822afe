"""PayPal's simulator. A token is an order that the buyer has approved."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from http import HTTPStatus
from typing import Any, ClassVar

from .. import books
from ..simulator import (
    Account,
    Classification,
    Event,
    Payment,
    Rejected,
    Request,
    Response,
    Simulator,
    TokenRequest,
    action,
)
from . import (
    approval_page,
    balance,
    formats,
    ledger,
    oauth,
    orders_api,
    payments_api,
    payouts_api,
    routes,
    searches,
    vault_api,
    webhooks,
)
from .formats import Record


class PayPalSimulator(Simulator):
    behaviours = (
        "succeed",
        "decline",
        "slow_refund",
        "decline_in_response",
        "pending",
        "pending_then_decline",
    )
    options: ClassVar[Mapping[str, Any]] = {
        "capture_status": "COMPLETED",  # of the capture of an authorisation
        "intent_changes": True,
        "transaction_search": True,
        "disputes": True,
        "cards": True,
        "vault": True,
        "vaults_late": False,
        "customer_ids": "accepted",  # a merchant's own ids; or "rejected" or "ignored"
        "lists_tokens": True,
        "vault_id_at_capture": True,
        "payouts": True,
        "payout_status": "SUCCESS",  # a pending item's status once it is read or settled
        "payout_balance": None,  # for all payouts in one currency, in minor units
        "report_delay": searches.REPORT_DELAY,
        "dispute_list_delay": 0,  # seconds until the list has a new dispute
        "report_limit": 10_000,
        "page_size": 500,
        "secret_version": 1,  # a change rotates the secret
        "token_version": 1,  # a change revokes all access tokens
        **books.OPTIONS,
    }

    def credentials(self, account: Account) -> dict[str, Any]:
        return {
            "environment": "sandbox",
            "client_id": oauth.CLIENT_PREFIX + account.name,
            "client_secret": oauth.client_secret(account),
            "merchant_id": formats.merchant_id(account),
            "webhook_id": webhooks.webhook_id(account),
        }

    def public(self, request: Request) -> Response | None:
        if not request.path.startswith(webhooks.CERTIFICATES):
            return None
        if request.path != webhooks.certificate_path():
            return formats.error(404)
        return Response(200, webhooks.certificate(), content_type="application/x-pem-file")

    def authenticate(self, request: Request) -> str | None:
        if request.path.startswith(approval_page.PATH):
            return request.path.removeprefix(approval_page.PATH)
        return oauth.account_name(request)

    def classify(self, account: Account, request: Request) -> Classification:
        return routes.classify(request)

    def handle(self, account: Account, request: Request) -> Response:
        if request.path == oauth.PATH:
            return oauth.issue_token(account, request)
        if request.path.startswith(approval_page.PATH):
            return approval_page.serve(account, request)
        oauth.check_token(account, request)
        response = routes.handle(account, request)
        response.headers["Paypal-Debug-Id"] = formats.new_id().lower()
        return response

    def error(self, request: Request, status: int) -> Response:
        if status == HTTPStatus.UNAUTHORIZED and request.path == oauth.PATH:
            return Response.json(status, oauth.INVALID_CLIENT)
        in_use = "PREVIOUS_REQUEST_IN_PROGRESS" if status == HTTPStatus.CONFLICT else None
        return formats.error(status, request.error_code or in_use)

    def sign(self, account: Account, event: Event) -> tuple[bytes, dict[str, str]]:
        return event.body, webhooks.signature_headers(account, event.body, self.origin)

    def create_token(self, account: Account, token: TokenRequest) -> str:
        if token.currency in ("HUF", "TWD") and token.amount % 100:
            raise ValueError(f"PayPal takes only whole {token.currency}")
        unit = {"amount": formats.money(token.amount, token.currency)}
        order_id: str = self.create_order(account, purchase_units=[unit])["payment"]
        self.approve(account, order_id, behaviour=token.behaviour, source=token.method)
        return order_id

    def payments(self, account: Account) -> list[Payment]:
        return [_payment(account, attempt) for attempt in account["attempts"].records.values()]

    @action
    def create_order(
        self,
        account: Account,
        purchase_units: list[Record],
        intent: str = "CAPTURE",
        other_app: bool = False,
    ) -> Record:
        """Create an order as a browser does. It still needs `approve`."""
        with _as_action():
            order = orders_api.create(account, {"intent": intent, "purchase_units": purchase_units})
        order["other_app"] = other_app
        return {"payment": order["id"]}

    @action
    def approve(
        self,
        account: Account,
        payment: str,
        behaviour: str = "succeed",
        source: str = "paypal",
        authentication_result: Record | None = None,
    ) -> None:
        """Approve an order as the buyer, also after a decline."""
        order = _record(account, "orders", payment)
        if behaviour not in self.behaviours or source not in ("paypal", "card_3ds", *self.methods):
            raise ValueError("unknown behaviour or source")
        if ledger.live(account, order, "captures") or ledger.live(account, order, "authorizations"):
            raise ValueError("the order is already paid")
        orders_api.approve(order, behaviour, source, authentication_result)

    @action
    def capture_outside(self, account: Account, payment: str, amount: int | None = None) -> None:
        """Capture an approved order or its authorisation without Sarvex."""
        order = _record(account, "orders", payment)
        with _as_action():
            if order["authorizations"]:
                body = {**_amount(order, amount), "final_capture": True}
                payments_api.capture(account, order["authorizations"][-1], body)
            else:
                orders_api.charge(account, payment, "CAPTURE")

    @action
    def cancel_agreement(self, account: Account, token: str) -> None:
        """Cancel a saved wallet as its buyer does at PayPal."""
        _record(account, "vault", token)["status"] = "cancelled"

    @action
    def purge_order(self, account: Account, payment: str) -> None:
        """Stop showing an old order. Its transactions stay readable by id."""
        _record(account, "orders", payment)["purged"] = True

    @action
    def fail_capture(self, account: Account, payment: str) -> None:
        """Deny a pending or completed capture."""
        _decline(account, _latest(account, payment, "captures"))

    @action
    def reverse(self, account: Account, payment: str) -> None:
        """Reverse a capture without a dispute, as after a bank return."""
        capture = _latest(account, payment, "captures")
        reversal = {
            **capture,
            "id": formats.new_id(),
            "collection": "refunds",
            "status": "COMPLETED",
            "amount": ledger.refundable(account, capture),
            "parent": ["captures", capture["id"]],
            "fields": ledger.inherited(capture["fields"]),
        }
        capture["status"] = "REFUNDED"
        account["refunds"][reversal["id"]] = reversal
        ledger.add_row(account, "T1106", reversal)
        balance.post(account, "T1106", "dispute", -reversal["amount"], capture, id=reversal["id"])
        webhooks.emit(account, "PAYMENT.CAPTURE.REVERSED", "refunds", reversal)

    @action
    def expire(self, account: Account, payment: str) -> None:
        authorization = _latest(account, payment, "authorizations")
        with _as_action():
            payments_api.void(account, authorization["id"])["expired"] = True

    @action
    def dispute(
        self, account: Account, payment: str, inquiry: bool = False, reason: str = ""
    ) -> Record:
        capture, now = _latest(account, payment, "captures"), account.clock.now()
        dispute = {
            "id": f"PP-D-{formats.new_id()}",
            "capture": capture["id"],
            "order": payment,
            "amount": ledger.refundable(account, capture) or capture["amount"],
            "currency": capture["currency"],
            "reason": reason,
            "stage": "INQUIRY" if inquiry else "CHARGEBACK",
            "outcome": None,
            "created": now,
            "updated": now,
        }
        account["disputes"][dispute["id"]] = dispute
        if not inquiry:
            dispute["is_held"] = True
            balance.post(account, "T1110", "dispute", -dispute["amount"], capture)
            balance.post(account, "T0114", "fee", -balance.DISPUTE_FEE, capture)
        webhooks.emit(account, "CUSTOMER.DISPUTE.CREATED", "disputes", dispute)
        return {"dispute": dispute["id"]}

    @action
    def end_dispute(self, account: Account, dispute: str, won: bool) -> None:
        record = _record(account, "disputes", dispute)
        if record["outcome"]:
            raise ValueError("the dispute has ended")
        record["outcome"] = "RESOLVED_SELLER_FAVOUR" if won else "RESOLVED_BUYER_FAVOUR"
        record["updated"] = account.clock.now()
        if record.get("is_held"):
            capture = account["captures"][record["capture"]]
            balance.post(account, "T1111", "dispute", record["amount"], capture)
        if won:
            release = {
                **account["captures"][record["capture"]],
                "id": formats.new_id(),
                "collection": "holds",
                "amount": record["amount"],
                "parent": ["captures", record["capture"]],
            }
            account["holds"][release["id"]] = release
            ledger.add_row(account, "T1111", release)
        else:
            record["stage"] = "CHARGEBACK"
            if ledger.refundable(account, account["captures"][record["capture"]]):
                self.reverse(account, record["order"])
        webhooks.emit(account, "CUSTOMER.DISPUTE.RESOLVED", "disputes", record)

    @action
    def refund_outside(self, account: Account, payment: str, amount: int | None = None) -> Record:
        capture = _latest(account, payment, "captures")
        with _as_action():
            refund = payments_api.refund(account, capture["id"], _amount(capture, amount))
        return {"refund": refund["id"]}

    @action
    def end_refund(self, account: Account, refund: str, succeeded: bool) -> None:
        record = _record(account, "refunds", refund)
        if record["status"] not in (("PENDING",) if succeeded else ("PENDING", "COMPLETED")):
            raise ValueError(f"the refund is {record['status']}")
        ledger.set_status(account, record, "COMPLETED" if succeeded else "FAILED")
        ledger.add_row(account, "T1107", record)

    @action
    def list_payouts(self, account: Account) -> Record:
        """List the batches, oldest first, without processing them."""
        records = account["payouts"].records.values()
        return {"payouts": [_payout_summary(record) for record in records]}

    @action
    def process_payout(self, account: Account, payout: str) -> None:
        """Process a pending batch, as a read does."""
        payouts_api.process(account, _record(account, "payouts", payout))

    @action
    def set_payout_status(self, account: Account, payout: str, status: str) -> None:
        """Change the item of the batch `payout`."""
        payouts_api.set_status(account, _record(account, "payouts", payout), status)

    @action
    def settle(self, account: Account, payment: str | None = None) -> None:
        """End pending payments and refunds. Without `payment`, also payouts and the report."""
        for order_id in [payment] if payment else list(account["orders"]):
            order = _record(account, "orders", order_id)
            vault_api.finish_saving(account, order)
            for collection in ("authorizations", "captures", "refunds"):
                for record in ledger.live(account, order, collection):
                    if record["status"] != "PENDING":
                        continue
                    if order["behaviour"] == "pending_then_decline":
                        _decline(account, record)
                    else:
                        status = "CREATED" if collection == "authorizations" else "COMPLETED"
                        ledger.set_status(account, record, status)
        if payment is None:
            searches.refresh_report(account)
            for record in account["payouts"].values():
                payouts_api.process(account, record)

    @action
    def pay_out(self, account: Account) -> None:
        """Settle, and withdraw every positive balance to the merchant's bank."""
        self.settle(account)
        balance.withdraw(account)
        searches.refresh_report(account)

    @action
    def return_withdrawal(self, account: Account) -> None:
        """Simulate a bank return of the newest withdrawal."""
        balance.return_withdrawal(account)

    @action
    def charge_fee(self, account: Account, amount: int, currency: str = "USD") -> None:
        balance.post_to_account(account, "T0101", "fee", -amount, currency.upper())

    @action
    def books(self, account: Account) -> Record:
        return books.listing(account, lambda amount, _: amount)


def _payment(account: Account, attempt: Record) -> Payment:
    order = account["orders"][attempt["order"]]
    base = {"reference": order["id"], "amount": attempt["amount"], "currency": order["currency"]}
    record = attempt["record"] and account[attempt["record"][0]][attempt["record"][1]]
    if not record or record["status"] in ledger.FAILED:
        return Payment(status="declined", **base)
    if record["status"] == "PENDING":
        return Payment(status="pending", **base)
    captures = ledger.live(account, order, "captures")
    captured = sum(item["amount"] for item in captures if item["status"] != "PENDING")
    if not captured:
        return Payment(status="canceled" if record["status"] == "VOIDED" else "authorized", **base)
    refunds = ledger.live(account, order, "refunds")
    return Payment(
        status="captured",
        captured=captured,
        refunded=sum(refund["amount"] for refund in refunds),
        refunds=len(refunds),
        disputes=sum(item["order"] == order["id"] for item in account["disputes"].values()),
        **base,
    )


def _payout_summary(record: Record) -> Record:
    return {
        **{name: record[name] for name in ("id", "item_id", "status", "amount", "currency")},
        "sender_batch_id": record["header"].get("sender_batch_id"),
        "recipient_type": record["item"]["recipient_type"],
        "receiver": record["item"]["receiver"],
    }


def _decline(account: Account, record: Record) -> None:
    is_capture = record["collection"] == "captures"
    ledger.set_status(account, record, "DECLINED" if is_capture else "DENIED")
    if record["parent"][0] == "authorizations":
        account["authorizations"][record["parent"][1]]["status"] = "CREATED"


def _record(account: Account, collection: str, record_id: str) -> Record:
    if record_id not in account[collection]:
        raise ValueError(f"{record_id} is not among the account's {collection}")
    return formats.find(account, collection, record_id)


def _latest(account: Account, order_id: str, collection: str) -> Record:
    records = ledger.live(account, _record(account, "orders", order_id), collection)
    if not records:
        raise ValueError(f"the order has no {collection}")
    return records[-1]


def _amount(record: Record, amount: int | None) -> Record:
    return {} if amount is None else {"amount": formats.money(amount, record["currency"])}


@contextmanager
def _as_action() -> Iterator[None]:
    try:
        yield
    except Rejected as rejected:
        raise ValueError(f"PayPal rejects this: {rejected.response.body.decode()}") from rejected
