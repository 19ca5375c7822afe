"""The discrepancies and counters of a reconciliation run."""

from __future__ import annotations

from dataclasses import dataclass

from orders.anomalies.anomaly_kinds import NOT_RECONCILED

# The kind of a payment that changed while it was compared. It is no finding, and needs no review.
POSTPONED = "postponed"


@dataclass(frozen=True, slots=True, kw_only=True)
class Discrepancy:
    """A discrepancy. `kind` is a machine-readable code, and `detail` is a message for users.

    `mended` means that Sarvex's records now match the provider's; otherwise it needs review.
    `is_detectable_locally` means that the anomaly checks can detect it from the database alone.
    """

    kind: str
    reference: str
    detail: str
    order_id: str = ""
    operation_id: str = ""
    repaired: bool = False
    is_detectable_locally: bool = False
    resource: str = ""  # the type of `reference`, if it is not a payment

    def line(self) -> str:
        ids = " ".join(filter(None, (self.reference, self.operation_id, self.order_id)))
        label = "mended" if self.repaired else "later" if self.kind == POSTPONED else "LOOK"
        return f"{label} {self.kind} {ids}: {self.detail}"


@dataclass(slots=True)
class ReconciliationCounts:
    """Counts of payments read, payments made through Sarvex, and discrepancies."""

    read: int = 0
    ours: int = 0
    repaired: int = 0
    for_a_person: int = 0
    not_compared: int = 0
    postponed: int = 0

    def count(self, discrepancy: Discrepancy) -> None:
        self.repaired += discrepancy.repaired
        self.for_a_person += not (discrepancy.repaired or discrepancy.kind == POSTPONED)
        self.postponed += discrepancy.kind == POSTPONED
        self.not_compared += discrepancy.kind == NOT_RECONCILED
