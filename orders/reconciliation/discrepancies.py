"""The discrepancies and counters of a reconciliation run."""

from __future__ import annotations

from dataclasses import dataclass

from orders.anomalies.anomaly_kinds import NOT_RECONCILED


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
        return f"{'mended' if self.repaired else 'LOOK'} {self.kind} {ids}: {self.detail}"


@dataclass(slots=True)
class ReconciliationCounts:
    """Counts of payments read, payments made through Sarvex, and discrepancies."""

    read: int = 0
    ours: int = 0
    repaired: int = 0
    for_a_person: int = 0
    not_compared: int = 0

    def count(self, discrepancy: Discrepancy) -> None:
        self.repaired += discrepancy.repaired
        self.for_a_person += not discrepancy.repaired
        self.not_compared += discrepancy.kind == NOT_RECONCILED
