"""The stored form of one Adyen event, whether it came by webhook or from a report."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import asdict, dataclass, replace
from datetime import datetime
from typing import Any

from orders.handlers.adyen import references
from orders.handlers.base import Outcome, ProviderEventData, Result
from orders.handlers.history import EventHistory, StoredEvent

AUTHORISATION, TECHNICAL_CANCEL, REPORT = "AUTHORISATION", "TECHNICAL_CANCEL", "REPORT_AVAILABLE"
CAPTURE, CAPTURE_FAILED = "CAPTURE", "CAPTURE_FAILED"
REFUND, CANCEL_OR_REFUND = "REFUND", "CANCEL_OR_REFUND"
FRAUD, OFFER_CLOSED = "NOTIFICATION_OF_FRAUD", "OFFER_CLOSED"
RELEASES = ("CANCELLATION", TECHNICAL_CANCEL, "EXPIRE")
# In these and in CAPTURE_FAILED, the code reports the failure and `success` is true.
REFUND_FAILURES = ("REFUND_FAILED", "REFUNDED_REVERSED")
# A dispute's stages with their statuses, from the earliest to the most final.
DISPUTE_STAGES = {
    "REQUEST_FOR_INFORMATION": "inquiry",
    "NOTIFICATION_OF_CHARGEBACK": "open",
    "CHARGEBACK": "open",
    "DISPUTE_DEFENSE_PERIOD_ENDED": "lost",
    "CHARGEBACK_REVERSED": "won",
    "PREARBITRATION_OPEN": "open",
    "PREARBITRATION_DECLINED": "open",
    "PREARBITRATION_ACCEPTED": "open",  # possibly in part; the second chargeback has the amount
    "PREARBITRATION_ISSUER_WITHDRAWN": "won",
    "SCHEME_ARBITRATION": "open",
    "ISSUER_RESPONSE_TIMEFRAME_EXPIRED": "won",
    "PREARBITRATION_WON": "won",
    "PREARBITRATION_LOST": "lost",
    "SECOND_CHARGEBACK": "lost",
    "SCHEME_ARBITRATION_WON": "won",
    "SCHEME_ARBITRATION_LOST": "lost",
}
DEFENDED = "INFORMATION_SUPPLIED"  # the merchant, or Adyen on its behalf, contested a dispute
REVERSALS = (REFUND, CANCEL_OR_REFUND, *REFUND_FAILURES, *DISPUTE_STAGES, DEFENDED)
MODIFICATIONS = (AUTHORISATION, OFFER_CLOSED, CAPTURE, CAPTURE_FAILED, *RELEASES)


@dataclass(frozen=True, slots=True, kw_only=True, order=True)
class Record:
    """One event. Records sort webhooks first, then by time. Amounts are in Sarvex's units."""

    from_report: bool = False
    at: datetime
    # The HMAC signature covers these.
    code: str
    success: bool = True
    reference: str = ""
    payment: str = ""
    merchant_reference: str = ""
    amount: int = 0
    currency: str = ""
    # It does not cover these, nor `at`.
    reason: str = ""
    method: str = ""
    last4: str = ""
    action: str = ""  # of CANCEL_OR_REFUND: `cancel` or `refund`
    dispute_status: str = ""
    defend_by: str = ""
    order_id: str = ""
    shop_order_digits: str = ""

    @property
    def sender(self) -> references.Reference:
        """The request that the event names: its own, or else the payment's."""
        return references.parse(self.merchant_reference)

    @property
    def is_recapture(self) -> bool:
        """Whether Adyen repeated a capture that the card scheme had rejected."""
        return self.code == CAPTURE and "recaptured" in self.reason.lower()

    @property
    def event_id(self) -> str:
        """An id that is the same for duplicates, since Adyen sends none."""
        parts = (
            "report" if self.from_report else "",
            self.code,
            self.reference,
            "true" if self.success else "false",
            "recaptured" if self.is_recapture else self.dispute_status,
            self.at.isoformat() if self.code == REPORT else "",  # a report can be regenerated
        )
        return ":".join(filter(None, parts))

    def to_event(self, *, merchant_id: str, body_sha256: str) -> ProviderEventData:
        """Return the event for Sarvex to store and apply."""
        evidence = {name: value for name, value in asdict(self).items() if value != ""}
        has_payment = bool(self.payment)
        is_fraud = has_payment and self.code == FRAUD
        is_dispute = self.success and DISPUTE_STAGES.get(self.code, "won") != "won"
        return ProviderEventData(
            event_id=self.event_id,
            type=self.code,
            reference=self.reference,
            payment=self.payment,
            reverses=has_payment and self.code in REVERSALS,
            modifies=(has_payment and self.code in MODIFICATIONS) or self.code == TECHNICAL_CANCEL,
            operation_id=self.sender.operation_id,
            merchant_id=self.sender.merchant_id(merchant_id),
            outcome=self._charge_outcome(),
            # Stages arrive in any order and can be reopened, so only the lowest status is certain.
            reversal_status="inquiry" if is_dispute else "",
            fraud_signal="early_fraud_warning" if is_fraud else "",
            evidence={**evidence, "at": self.at.isoformat()},
            body_sha256=body_sha256,
        )

    def _charge_outcome(self) -> Outcome | None:
        if self.code != AUTHORISATION or not self.payment:
            return None
        is_captured = self.success and self.sender.kind == references.SALE
        return Outcome(
            result=Result.SUCCEEDED if self.success else Result.DECLINED,
            reference=self.payment,
            amount=self.amount,
            captured_amount=self.amount if is_captured else 0,
            currency=self.currency,
        )


def records_of(events: Iterable[StoredEvent]) -> set[Record]:
    """Read stored events back."""
    return {_record(event.evidence) for event in events}


def about_payments(history: EventHistory, payments: Collection[str]) -> set[Record]:
    """Return payments' events, including arbitration that 0.3.0 stored without its payment."""
    found = records_of(history.about_payments(payments))
    disputed = {
        reference: event.payment
        for event in found
        if event.code in DISPUTE_STAGES
        for reference in (event.reference, event.payment)
    }
    return found | {
        replace(event, payment=payment)
        for reference, payment in disputed.items()
        for event in records_of(history.about_object(reference))
        if event.code in DISPUTE_STAGES and event.amount and not event.payment
    }


def _record(evidence: dict[str, Any]) -> Record:
    fields = {name: evidence[name] for name in Record.__dataclass_fields__.keys() & evidence.keys()}
    return Record(**{**fields, "at": datetime.fromisoformat(evidence["at"])})


def parse_time(text: object) -> datetime | None:
    """Return an ISO 8601 time with an offset, or None."""
    try:
        time = datetime.fromisoformat(str(text))
    except ValueError:
        return None
    return time if time.tzinfo and 2000 <= time.year < 3000 else None
