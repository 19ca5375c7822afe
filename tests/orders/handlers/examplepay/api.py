"""The example provider's client. The provider is a separate account in the Stripe sandbox."""

import hmac
import json
from email.utils import parsedate_to_datetime
from hashlib import sha256
from urllib.parse import urlencode

import certifi
import urllib3
from django.conf import settings

from orders.handlers.base import ForgedEvent, Outcome, ProviderUnreadable, Result, Reversal
from orders.handlers.connections import deadline_pools
from orders.models import ProviderCredential

STATUSES = {"requires_capture": "authorized", "succeeded": "captured", "canceled": "voided"}


class RateLimited(ProviderUnreadable):
    pass


def transport(method, url, headers, body):
    with deadline_pools(url, ca_bundle=certifi.where()) as pools:
        response = pools.request(method, url, headers=headers, body=body, retries=False, timeout=20)
    return response.status, response.headers, response.data


def operation_of(document):
    return document["metadata"].get("sarvex_operation", "")


def outcome_of(document):
    if "error" in document or document.get("last_payment_error"):
        return Outcome(result=Result.DECLINED, code="card_declined", message="Declined.")
    return Outcome(
        result=Result.SUCCEEDED if document["status"] in STATUSES else Result.UNKNOWN,
        reference=document["id"],
        amount=document["amount"],
        captured_amount=document.get("amount_received", 0),
        currency=document["currency"],
    )


class Api:
    """`transport(method, url, headers, body)` returns the status, headers and body."""

    def __init__(self, merchant, transport):
        stored = ProviderCredential.of(merchant, "stripe")
        self.key = f"{stored.value('secret_key')}examplepay"
        self.signing_secret = stored.value("webhook_secret")
        self.transport = transport
        self.responded_at = None

    def call(self, path, key="", **params):
        url, form = f"{settings.STRIPE_API_BASE}/v1/{path}", urlencode(params)
        headers = {
            "Authorization": f"Bearer {self.key}",
            "Content-Type": "application/x-www-form-urlencoded",
        }
        if key:
            request = ("POST", url, headers | {"Idempotency-Key": key}, form)
        else:
            request = ("GET", f"{url}?{form}", headers, None)
        try:
            status, headers, body = self.transport(*request)
        except (OSError, urllib3.exceptions.HTTPError) as error:
            raise ProviderUnreadable("No response.") from error
        if status not in (200, 402):
            raise (RateLimited if status == 429 else ProviderUnreadable)(f"HTTP {status}.")
        self.responded_at = parsedate_to_datetime(headers["Date"])
        return json.loads(body)

    def list(self, path, begin=None, end=None, **params):
        for name, limit in (("created[gte]", begin), ("created[lte]", end)):
            if limit:
                params[name] = int(limit.timestamp())
        page = self.call(path, limit=100, **params)
        if page["has_more"]:
            raise ProviderUnreadable("This example reads one page.")
        return page["data"]

    def send(self, action, request):
        params = {f"metadata[{name}]": value for name, value in request.metadata.items()}
        params["amount"] = request.amount
        if action == "charge":
            path = "payment_intents"
            params |= {
                "currency": request.currency,
                "payment_method": request.token,
                "allowed_payment_method_types[0]": "card",
                "confirm": "true",
                "error_on_requires_action": "true",
                "capture_method": "automatic" if request.capture else "manual",
            }
        elif action == "refund":
            path, params["payment_intent"] = "refunds", request.payment
        else:
            path, params = f"payment_intents/{request.payment}/{action}", {}
        try:
            return outcome_of(self.call(path, request.handler_key, **params))
        except RateLimited:
            return Outcome(result=Result.NOT_SENT, code="rate_limited")
        except ProviderUnreadable:
            return Outcome(result=Result.UNKNOWN, code="no_answer")

    def find(self, path, request, **filters):
        """Return the outcome of a charge or refund, or None if the list does not have it."""
        try:
            documents = self.list(path, **filters)
        except ProviderUnreadable:
            return Outcome(result=Result.UNKNOWN, code="no_answer")
        matches = [item for item in documents if operation_of(item) == request.operation_id]
        return outcome_of(matches[0]) if matches else None

    def find_status(self, request, status):
        """Return the outcome of a capture or void, or None if the payment is still authorised."""
        try:
            intent = self.call(f"payment_intents/{request.payment}")
        except ProviderUnreadable:
            return Outcome(result=Result.UNKNOWN, code="no_answer")
        if intent["status"] == "requires_capture":
            return None
        return outcome_of(intent) if intent["status"] == status else Outcome(result=Result.UNKNOWN)

    def payment_fields(self, intent):
        is_captured = intent["status"] == "succeeded"
        refunds = self.list("refunds", payment_intent=intent["id"]) if is_captured else []
        return {
            "reference": intent["id"],
            "status": STATUSES.get(intent["status"], "other"),
            "amount": intent["amount"],
            "captured_amount": intent["amount_received"],
            "currency": intent["currency"],
            "operation_id": operation_of(intent),
            "refunded_amount": sum(refund["amount"] for refund in refunds),
            "reversals": tuple(
                Reversal(
                    kind="refund",
                    reference=refund["id"],
                    amount=refund["amount"],
                    currency=refund["currency"],
                    status=refund["status"],
                    operation_id=operation_of(refund),
                )
                for refund in refunds
            ),
        }

    def event_fields(self, raw, headers):
        signature = hmac.new(self.signing_secret.encode(), raw, sha256).hexdigest()
        if not hmac.compare_digest(signature, headers.get("Example-Signature", "")):
            raise ForgedEvent("Wrong signature.", reason="wrong_signature")
        event = json.loads(raw)
        document = event["data"]["object"]
        is_payment = document["object"] == "payment_intent"
        return {
            "event_id": event["id"],
            "type": event["type"],
            "reference": document["id"],
            "payment": document["id" if is_payment else "payment_intent"],
            "reverses": "refund" in event["type"],
            "operation_id": operation_of(document),
            "outcome": outcome_of(document) if is_payment else None,
            "evidence": {},
            "body_sha256": sha256(raw).hexdigest(),
        }
