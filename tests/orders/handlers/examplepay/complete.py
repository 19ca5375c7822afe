"""A handler that also reports its provider's time, account and balance."""

from datetime import UTC, datetime, timedelta
from email.utils import parsedate_to_datetime
from hashlib import sha256

from orders.clock import RemoteClock, Stopwatch
from orders.handlers.balance import BalanceTransactionData
from orders.handlers.base import (
    ChargeRequest,
    Handler,
    ModificationRequest,
    Outcome,
    ProviderEventData,
    ProviderPayment,
    ProviderUnreadable,
    Result,
)
from orders.handlers.connections import send_deadline
from orders.handlers.look_up_request import LookUpRequest

from .api import Api, transport

CLOCK = RemoteClock()


def timed_transport(*request):
    sent_at = Stopwatch.now()
    status, headers, body = transport(*request)
    CLOCK.observe(parsedate_to_datetime(headers["Date"]), sent_at=sent_at)
    return status, headers, body


class ExamplePay:
    name = "examplepay"
    longest_key = 64
    key_window = timedelta(hours=24)
    replays = "stored"
    id_prefixes = {"charge": ("pi_",), "refund": ("re_",)}
    refund_reasons = frozenset()
    clock = CLOCK

    def __init__(self, merchant):
        self.api = Api(merchant, timed_transport)

    @property
    def credentials(self):
        return sha256(self.api.key.encode()).hexdigest()

    def provider_url(self, reference):
        return f"https://examplepay.example/{reference}"

    def read_account(self):
        try:
            return self.api.call("account")["id"]
        except ProviderUnreadable:
            return ""

    def ask_time(self):
        if not self.read_account():
            CLOCK.miss(is_reachable=True)

    def _send(self, action, request):
        with send_deadline(request.begin_within):
            return self.api.send(action, request)

    def charge(self, request: ChargeRequest):
        return self._send("charge", request)

    def capture(self, request: ModificationRequest):
        return self._send("capture", request)

    def void(self, request: ModificationRequest):
        return self._send("cancel", request)

    def refund(self, request: ModificationRequest):
        return self._send("refund", request)

    def _absent(self):
        return Outcome(result=Result.NOT_SENT, code="absent", absent_at=self.api.responded_at)

    def look_up_charge(self, request: LookUpRequest):
        begin = min((span.begin for span in request.spans), default=None)
        return self.api.find("payment_intents", request, begin=begin) or self._absent()

    def look_up_capture(self, request: LookUpRequest):
        return self.api.find_status(request, "succeeded") or self._absent()

    def look_up_void(self, request: LookUpRequest):
        return self.api.find_status(request, "canceled") or self._absent()

    def look_up_refund(self, request: LookUpRequest):
        if self.read_payment(request.payment) is None:
            return Outcome(result=Result.UNKNOWN)
        return self.api.find("refunds", request, payment_intent=request.payment) or self._absent()

    def _payment(self, intent):
        made_at = datetime.fromtimestamp(intent["created"], UTC)
        return ProviderPayment(made_at=made_at, **self.api.payment_fields(intent))

    def read_payment(self, reference):
        try:
            return self._payment(self.api.call(f"payment_intents/{reference}"))
        except ProviderUnreadable:
            return None

    def payments_made(self, begin, end):
        return map(self._payment, self.api.list("payment_intents", begin, end))

    def payments_reversed(self, begin, end):
        return (refund["payment_intent"] for refund in self.api.list("refunds", begin, end))

    def reservations_ended(self, begin, end):
        for event in self.api.list("events", begin, end):
            if event["type"] in ("payment_intent.succeeded", "payment_intent.canceled"):
                yield event["data"]["object"]["id"]

    def balance_transactions(self, begin, end):
        for entry in self.api.list("balance_transactions", begin, end):
            yield BalanceTransactionData(
                reference=entry["id"],
                kind=entry["type"] if entry["type"] in ("charge", "refund") else "other",
                category=entry["type"],
                gross=entry["amount"],
                fee=entry["fee"],
                fee_tax=0,
                net=entry["net"],
                currency=entry["currency"],
                source=entry["source"],
                payment="",
                merchant_id="",
                made_at=datetime.fromtimestamp(entry["created"], UTC),
                available_at=datetime.fromtimestamp(entry["available_on"], UTC),
            )

    def paid_out_with(self, payout):
        return iter(())

    def read_event(self, raw, headers, *, now):
        return ProviderEventData(**self.api.event_fields(raw, headers))


class ExamplePaySubclass(ExamplePay, Handler):
    """Inherits the protocol."""
