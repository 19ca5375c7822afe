"""A payment's life cycle. Each step sends its webhook and books its rows for the report."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from orders.sandbox.adyen import reports, settlement, wire
from orders.sandbox.simulator import Account

CANCEL_BY_REFERENCE_SECONDS = 24 * 3600
CHARGEBACK_FEE = 800
NO_BALANCE = "Insufficient balance on payment"


@dataclass(frozen=True, slots=True)
class Modification:
    """The ids of a step: Adyen's own, and the merchant's if the request had one."""

    id: str = field(default_factory=wire.psp_reference)
    reference: str = ""


@dataclass(frozen=True, slots=True)
class Ledger:
    """The steps of one payment. Values are in Adyen's minor units."""

    account: Account
    payment: dict[str, Any]

    def authorise(self, *, refusal: str, manual: bool) -> None:
        payment, ids = self.payment, Modification(self.payment["id"])
        value = payment["value"]
        extra = {f"metadata.{name}": text for name, text in payment["metadata"].items()}
        self._book("Received", ids, value)
        if refusal:
            payment["status"] = "declined"
            self._book("Refused", ids, value)
        else:
            payment["status"] = "authorized"
            self._book("Authorised", ids, value, authorised=value)
        self.notify(
            "AUTHORISATION", ids, value, failure=refusal, extra={**extra, "cardSummary": "1111"}
        )
        if not refusal and not manual:
            self._capture(Modification(), value)  # no webhook

    def capture(self, modification: Modification, value: int) -> None:
        """Capture once, and release the uncaptured amount."""
        is_possible = self.payment["status"] == "authorized" and value <= self.payment["value"]
        if is_possible:
            self._capture(modification, value)
        self.notify("CAPTURE", modification, value, failure="" if is_possible else NO_BALANCE)

    def fail_capture(self) -> None:
        """Simulate the card scheme's rejection of the capture."""
        if self.payment["status"] != "captured" or not self.payment["captured"]:
            raise ValueError("the payment is not captured")
        capture, value = Modification(*self.payment["capture"]), self.payment["captured"]
        self.payment.update(captured=0, failed_capture=value)
        self._book("CaptureFailed", capture, value, captured=-value)
        self.notify("CAPTURE_FAILED", capture, value, reason="Capture Failed")

    def recapture(self) -> None:
        value = self.payment.pop("failed_capture", None)
        if value is None:
            raise ValueError("no capture has failed")
        capture = Modification(*self.payment["capture"])
        self.payment["captured"] = value
        self._book("SentForSettle", capture, value, captured=value)
        self.notify("CAPTURE", capture, value, reason="Transaction Recaptured")

    def cancel(self, code: str, modification: Modification) -> None:
        """Release the authorisation. `code` is CANCELLATION, TECHNICAL_CANCEL or EXPIRE."""
        value, is_possible = self.payment["value"], self.payment["status"] == "authorized"
        if is_possible:
            self.payment["status"] = "canceled"
            record_type = "Expired" if code == "EXPIRE" else "Cancelled"
            self._book(record_type, modification, value, authorised=-value)
        self.notify(code, modification, value, failure="" if is_possible else NO_BALANCE)

    @property
    def refunds(self) -> list[dict[str, Any]]:
        """The refunds that are pending or have succeeded."""
        refunds = (self.account["refunds"][refund] for refund in self.payment["refunds"])
        return [refund for refund in refunds if refund["status"] != "failed"]

    @property
    def refundable(self) -> int:
        disputes = (self.account["disputes"][dispute] for dispute in self.payment["disputes"])
        if any(dispute["status"] in ("open", "lost") for dispute in disputes):
            return 0
        return int(self.payment["captured"] - sum(refund["value"] for refund in self.refunds))

    def refund(self, modification: Modification, value: int, *, slow: bool = False) -> None:
        if value > self.refundable:
            uncaptured = "Transaction hasn't been captured, refund not possible"
            failure = NO_BALANCE if self.payment["captured"] else uncaptured
            self.notify("REFUND", modification, value, failure=failure)
            return
        self.payment["refunds"].append(modification.id)
        self.account["refunds"][modification.id] = {
            "payment": self.payment["id"],
            "reference": modification.reference,
            "value": value,
            "status": "pending",
        }
        if not slow:
            self.end_refund(modification.id, succeeded=True)

    def end_refund(self, refund_id: str, *, succeeded: bool) -> None:
        """Decide a pending refund, or have the card scheme reject one that had succeeded."""
        refund = self.account["refunds"][refund_id]
        modification, value = Modification(refund_id, refund["reference"]), refund["value"]
        if refund["status"] == "pending":
            if succeeded:
                self._book("SentForRefund", modification, value, captured=-value)
            failure = "" if succeeded else "Insufficient in-process funds on account"
            self.notify("REFUND", modification, value, failure=failure)
        elif refund["status"] == "failed":
            raise ValueError("the refund has already failed")
        elif not succeeded:
            self._book("RefundFailed", modification, value, captured=value)
            self.notify("REFUND_FAILED", modification, value, reason="Refund Failed")
        refund["status"] = "succeeded" if succeeded else "failed"

    def dispute(self, *, inquiry: bool) -> str:
        if not self.payment["captured"]:
            raise ValueError("the payment is not captured")
        dispute, value = Modification(), self.payment["captured"]
        self.payment["disputes"].append(dispute.id)
        self.account["disputes"][dispute.id] = {
            "payment": self.payment["id"],
            "value": value,
            "status": "inquiry" if inquiry else "open",
        }
        if inquiry:
            self._dispute_stage("REQUEST_FOR_INFORMATION", dispute.id, "Unresponded")
        else:
            self._dispute_stage("NOTIFICATION_OF_CHARGEBACK", dispute.id, "Undefended")
            self._charge_back(dispute.id, "Undefended")
        return dispute.id

    def end_dispute(self, dispute_id: str, *, won: bool) -> None:
        dispute = self.account["disputes"][dispute_id]
        status, value = dispute["status"], dispute["value"]
        if status not in ("inquiry", "open"):
            raise ValueError("the dispute has already ended")
        dispute["status"] = "won" if won else "lost"
        if status == "inquiry" and won:
            self._dispute_stage("REQUEST_FOR_INFORMATION", dispute_id, "Expired")
        elif status == "inquiry":
            self._charge_back(dispute_id, "Lost")
        elif won:
            self._book("ChargebackReversed", Modification(dispute_id), value, payable=value)
            self._dispute_stage("CHARGEBACK_REVERSED", dispute_id, "Won")
        else:
            self._dispute_stage("CHARGEBACK", dispute_id, "Lost")

    def notify(
        self,
        code: str,
        modification: Modification,
        value: int,
        *,
        failure: str = "",
        reason: str = "",
        extra: dict[str, str] | None = None,
    ) -> None:
        payment = self.payment
        item = {
            "amount": {"currency": payment["currency"], "value": value},
            "eventCode": code,
            "merchantReference": modification.reference or payment["reference"],
            "paymentMethod": payment["method"],
            "pspReference": modification.id,
            "reason": failure or reason,
            "success": "false" if failure else "true",
        }
        if modification.id != payment["id"]:
            item["originalReference"] = payment["id"]
        wire.notify(self.account, item, extra)

    def _capture(self, modification: Modification, value: int) -> None:
        capture = [modification.id, modification.reference]
        self.payment.update(status="captured", captured=value, capture=capture)
        self._book("SentForSettle", modification, value, authorised=-value, captured=value)
        if uncaptured := self.payment["value"] - value:
            self._book("Cancelled", Modification(), uncaptured, authorised=-uncaptured)

    def _charge_back(self, dispute_id: str, status: str) -> None:
        net = self.account["disputes"][dispute_id]["value"] + CHARGEBACK_FEE
        self._book("Chargeback", Modification(dispute_id), net, payable=-net, fee=CHARGEBACK_FEE)
        self._dispute_stage("CHARGEBACK", dispute_id, status)

    def _dispute_stage(self, code: str, dispute_id: str, status: str) -> None:
        deadline = wire.local_time(self.payment["created"] + 30 * 24 * 3600).isoformat()
        self.notify(
            code,
            Modification(dispute_id),
            self.account["disputes"][dispute_id]["value"],
            reason="Other Fraud-Card Absent Environment",
            extra={"disputeStatus": status, "defensePeriodEndsAt": deadline},
        )

    def _book(
        self, record_type: str, modification: Modification, value: int, **registers: int
    ) -> None:
        is_payment = modification.id == self.payment["id"]
        row = {
            "type": record_type,
            "payment": self.payment["id"],
            "modification": "" if is_payment else modification.id,
            "reference": modification.reference,
            "value": value,
        }
        reports.book(self.account, {**row, **registers})
        settlement.book(self.account, self.payment, {**row, **registers})
