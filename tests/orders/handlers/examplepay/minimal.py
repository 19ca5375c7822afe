"""A handler with only the required members."""

from datetime import UTC, datetime, timedelta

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

ABSENT = Outcome(result=Result.NOT_SENT, code="absent")
SLACK = timedelta(minutes=5)


class ExamplePay:
    name = "examplepay"
    longest_key = 64
    key_window = timedelta(hours=24)
    replays = "stored"
    id_prefixes = {"charge": ("pi_",), "refund": ("re_",)}
    refund_reasons = frozenset()

    def __init__(self, merchant):
        self.api = Api(merchant, transport)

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

    def look_up_charge(self, request: LookUpRequest):
        now = datetime.now(UTC)
        begin = now - request.at.ago() - request.first_sent_ago - SLACK
        end = now - request.sent_ago + 2 * SLACK
        return self.api.find("payment_intents", request, begin=begin, end=end) or ABSENT

    def look_up_capture(self, request: LookUpRequest):
        return self.api.find_status(request, "succeeded") or ABSENT

    def look_up_void(self, request: LookUpRequest):
        return self.api.find_status(request, "canceled") or ABSENT

    def look_up_refund(self, request: LookUpRequest):
        return self.api.find("refunds", request, payment_intent=request.payment) or ABSENT

    def read_payment(self, reference):
        try:
            intent = self.api.call(f"payment_intents/{reference}")
            return ProviderPayment(**self.api.payment_fields(intent))
        except ProviderUnreadable:
            return None

    def payments_made(self, begin, end):
        for intent in self.api.list("payment_intents", begin, end):
            yield ProviderPayment(**self.api.payment_fields(intent))

    def payments_reversed(self, begin, end):
        return (refund["payment_intent"] for refund in self.api.list("refunds", begin, end))

    def read_event(self, raw, headers, *, now):
        return ProviderEventData(**self.api.event_fields(raw, headers))


class ExamplePaySubclass(ExamplePay, Handler):
    """Inherits the protocol, and has attributes with the names of optional members."""

    def __init__(self, merchant):
        super().__init__(merchant)
        self.credentials = self.api.key
        self.clock = datetime.now
        self.provider_url = "https://examplepay.example"
