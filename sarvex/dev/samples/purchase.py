"""One sample purchase and its steps. Every step can be repeated after an interruption."""

from __future__ import annotations

import json
from dataclasses import dataclass, field
from typing import Any

from orders.sandbox.client import SandboxControl
from sarvex.dev.client import Api, ApiResponse, DemoError, is_retryable, keyed_headers
from sarvex.dev.demo import GALLERY_MERCHANT

Document = dict[str, Any]
EXPECTED_STATUSES = {200, 201, 202, 402}  # the last two: pending, and declined


@dataclass(frozen=True)
class Clients:
    """The gallery merchant's API clients, and its account at Stripe's simulator."""

    merchant: Api
    agent: Api
    sandbox: SandboxControl
    account: str

    def stripe_list(self, path: str, **filters: str) -> list[Document]:
        return self.sandbox.connect(self.account).list_all(path, **filters)


@dataclass
class Purchase:
    """A checkout and, once it is paid, its order. Idempotency keys derive from `number`."""

    clients: Clients
    number: int
    checkout_id: str = ""
    order: Document = field(default_factory=dict)
    stays_pending: bool = False

    def open(self, checkout: Document) -> None:
        response = self._post(self.clients.merchant, "/checkout", checkout, step="checkout")
        self.checkout_id = json.loads(response.body)["id"]

    def pay(self, token: str, *, attempt: int = 1, retries: int = 0, **payment: str) -> None:
        """Complete the checkout, then repeat the request `retries` times under the same key."""
        path = f"/checkout/{self.checkout_id}/complete"
        body = {"payment": {"handler": "stripe", "token": token, **payment}}
        for _ in range(1 + retries):
            response = self._post(self.clients.agent, path, body, step=f"payment-{attempt}")
        if response.status == 200:
            self.order = json.loads(response.body)

    def expect_pending(self) -> None:
        """Accept a 202 from the next steps, whose outcome is meant to stay open."""
        self.stays_pending = True

    def cancel(self) -> None:
        self._post(self.clients.merchant, f"/checkout/{self.checkout_id}/cancel", {}, step="cancel")

    def act(self, action: str, **body: Any) -> None:
        """Capture, void, ship or refund the order."""
        path = f"/merchants/{GALLERY_MERCHANT}/orders/{self._paid['order_id']}/{action}"
        self._post(self.clients.merchant, path, body, step=action)

    def ship(self, carrier: str, tracking_number: str) -> None:
        self.act("ship", carrier=carrier, tracking_number=tracking_number)

    def expire_authorisation(self) -> None:
        stripe = self.clients.sandbox.connect(self.clients.account)
        if stripe.request("GET", f"payment_intents/{self._payment}")["status"] != "canceled":
            self.clients.sandbox.expire(self._payment)

    def refund_in_stripe_dashboard(self, amount: int) -> None:
        if not self._refunds():
            self.clients.sandbox.dashboard_refund(self._payment, amount)

    def keep_refund_pending(self) -> None:
        """Keep the refund pending, even if the account is settled."""
        [refund] = self._refunds()
        if refund["status"] == "pending":
            self.clients.sandbox.end_refund(refund["id"], "pending")

    def fail_refund(self, reason: str) -> None:
        [refund] = self._refunds()
        if refund["status"] != "failed":
            self.clients.sandbox.end_refund(refund["id"], "failed", failure_reason=reason)

    def dispute(self, reason: str, *, status: str = "") -> None:
        """Open a dispute, and move it on to `status` if one is given."""
        sandbox = self.clients.sandbox
        disputes = self.clients.stripe_list("disputes", payment_intent=self._payment)
        dispute = disputes[0] if disputes else sandbox.dispute(self._payment, reason=reason)
        if status and dispute["status"] != status:
            sandbox.move_dispute(dispute["id"], status)

    @property
    def _payment(self) -> str:
        return str(self._paid["payment"]["reference"])

    @property
    def _paid(self) -> Document:
        if not self.order:
            raise DemoError(f"the payment of purchase {self.number} has not succeeded yet")
        return self.order

    def _refunds(self) -> list[Document]:
        return self.clients.stripe_list("refunds", payment_intent=self._payment)

    def _post(self, api: Api, path: str, body: Document, *, step: str) -> ApiResponse:
        headers = keyed_headers(f"sample-{self.number}-{step}")
        response = api.send(
            "POST", path, json.dumps(body).encode(), headers, retry_if=self._retries
        )
        if response.status not in EXPECTED_STATUSES or self._retries(response):
            raise DemoError(f"POST {path} returned {response}", response.code)
        return response

    def _retries(self, response: ApiResponse) -> bool:
        return is_retryable(response) and not (self.stays_pending and response.status == 202)
