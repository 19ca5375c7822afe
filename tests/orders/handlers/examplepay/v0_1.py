"""A handler for Sarvex 0.1.0. It uses only the names of that release."""

from datetime import UTC, datetime, timedelta

from orders.handlers.base import (
    ChargeOrder,
    FollowUp,
    Handler,
    Notice,
    Outcome,
    PaymentSeen,
    ProviderUnreadable,
    Result,
    Sighting,
)
from orders.handlers.connections import deadline, session_for

from .api import Api

ABSENT = Outcome(result=Result.NOT_SENT, code="absent")
SLACK = timedelta(minutes=5)


def transport(method, url, headers, body):
    with session_for(url) as session:
        response = session.request(method, url, headers=headers, data=body, timeout=20)
    return response.status_code, response.headers, response.content


class ExamplePay:
    name = "examplepay"
    longest_key = 64
    key_window = timedelta(hours=24)
    replays = "stored"
    id_prefixes = {"charge": ("pi_",), "refund": ("re_",)}
    refund_reasons = frozenset()

    def __init__(self, merchant):
        self.api = Api(merchant, transport)

    def _send(self, action, order):
        with deadline(order.begin_within.total_seconds()):
            return self.api.send(action, order)

    def charge(self, order: ChargeOrder):
        return self._send("charge", order)

    def capture(self, order: FollowUp):
        return self._send("capture", order)

    def void(self, order: FollowUp):
        return self._send("cancel", order)

    def refund(self, order: FollowUp):
        return self._send("refund", order)

    def look_up_charge(self, sighting: Sighting):
        now = datetime.now(UTC)
        begin = now - sighting.at.ago() - sighting.first_sent_ago - SLACK
        end = now - sighting.sent_ago + 2 * SLACK
        return self.api.find("payment_intents", sighting, begin=begin, end=end) or ABSENT

    def look_up_capture(self, sighting: Sighting):
        return self.api.find_status(sighting, "succeeded") or ABSENT

    def look_up_void(self, sighting: Sighting):
        return self.api.find_status(sighting, "canceled") or ABSENT

    def look_up_refund(self, sighting: Sighting):
        return self.api.find("refunds", sighting, payment_intent=sighting.payment) or ABSENT

    def read_payment(self, reference):
        try:
            intent = self.api.call(f"payment_intents/{reference}")
            return PaymentSeen(**self.api.payment_fields(intent))
        except ProviderUnreadable:
            return None

    def payments_made(self, begin, end):
        for intent in self.api.list("payment_intents", begin, end):
            yield PaymentSeen(**self.api.payment_fields(intent))

    def payments_reversed(self, begin, end):
        return (refund["payment_intent"] for refund in self.api.list("refunds", begin, end))

    def read_event(self, raw, headers, *, now):
        return Notice(**self.api.event_fields(raw, headers))


class ExamplePaySubclass(ExamplePay, Handler):
    """Inherits the protocol, and has attributes whose names later releases added to it."""

    def __init__(self, merchant):
        super().__init__(merchant)
        self.credentials = self.api.key
        self.clock = datetime.now
        self.provider_url = "https://examplepay.example"
