"""Payments made in error: a wrong amount or currency, or a second payment for one order."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from django.utils.translation import gettext as _

from orders.currencies import format_amount, local_amount
from orders.models import Operation

AUTHORISED, CAPTURED, VOIDED = "authorized", "captured", "voided"
RETURNED = "returned"  # refunded or voided: earlier releases did not record which


@dataclass(frozen=True, slots=True, kw_only=True)
class ErrorCharge:
    """A payment without an order, as last read from the provider. Amounts are in minor units."""

    amount: int
    currency: str
    status: str
    refunded: int = 0

    @property
    def money(self) -> str:
        return format_amount(self.amount, self.currency)

    @property
    def was_charged(self) -> bool:
        """Whether money was, or may have been, captured."""
        return self.status in (CAPTURED, RETURNED)

    @property
    def is_returned(self) -> bool:
        """Whether the payment has been voided or fully refunded."""
        return self.status in (VOIDED, RETURNED) or self.refunded >= self.amount

    @property
    def outcome(self) -> str:
        """Return a phrase such as "refunded" or "not voided yet"."""
        if not self.was_charged:
            return "voided" if self.is_returned else "not voided yet"
        if self.is_returned:
            return "refunded" if self.status == CAPTURED else "refunded or voided"
        if self.refunded:
            return f"{format_amount(self.refunded, self.currency)} refunded so far"
        return "not refunded yet"

    @property
    def label(self) -> str:
        """Return the status for lists, such as "Charged in error, refunded"."""
        return f"{self._verb} in error" + (f", {self.outcome}" if self.is_returned else "")

    @property
    def summary(self) -> str:
        """Return "Charged 89.00 USD in error, refunded", without a full stop."""
        return f"{self._verb} {self.money} in error, {self.outcome}"

    @property
    def local_summary(self) -> str:
        """Return `summary` in the active language."""
        summaries = {
            "voided": _("Authorised %(amount)s in error, voided"),
            "not voided yet": _("Authorised %(amount)s in error, not voided yet"),
            "refunded": _("Charged %(amount)s in error, refunded"),
            "refunded or voided": _("Charged %(amount)s in error, refunded or voided"),
            "not refunded yet": _("Charged %(amount)s in error, not refunded yet"),
        }
        partly = _("Charged %(amount)s in error, %(refunded)s refunded so far")
        return summaries.get(self.outcome, partly) % {
            "amount": local_amount(self.amount, self.currency),
            "refunded": local_amount(self.refunded, self.currency),
        }

    @property
    def event(self) -> str:
        """Return the summary for the purchase history, without any outstanding refund or void."""
        if self.is_returned or self.refunded:
            return self.summary.removesuffix(" so far")
        return f"{self._verb} {self.money} in error"

    @property
    def _verb(self) -> str:
        return "Charged" if self.was_charged else "Authorised"


def error_charge_of(operation: Operation) -> ErrorCharge | None:
    """Return the payment that the provider made in error for a charge, if any."""
    if operation.type != Operation.Type.CHARGE:
        return None
    if operation.status == Operation.Status.SUCCEEDED and not operation.contradicted_by:
        return None  # the provider has corrected its report
    if operation.mismatch_amount is not None:
        return ErrorCharge(
            amount=operation.mismatch_amount,
            currency=operation.mismatch_currency,
            status=operation.mismatch_status,
            refunded=operation.mismatch_refunded or 0,
        )
    if operation.contradiction_ended_at is not None:
        return ErrorCharge(amount=operation.amount, currency=operation.currency, status=RETURNED)
    return None


def is_owed_to_buyer(operation: Operation) -> bool:
    """Whether the provider last reported a payment in error that has not been returned."""
    charge = error_charge_of(operation)
    return charge is not None and not charge.is_returned


def error_charges_among(operations: Iterable[Operation]) -> list[ErrorCharge]:
    """Return the payments made in error, without those that a retry turned into an order."""
    operations = list(operations)
    order_references = {
        attempt.reference for attempt in operations if attempt.order_id and attempt.reference
    }
    return [
        charge
        for operation in operations
        if (charge := error_charge_of(operation))
        and operation.contradicted_by not in order_references
    ]
