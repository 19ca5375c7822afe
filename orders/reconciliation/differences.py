"""What a comparison with a provider finds, and how far it has come."""

from __future__ import annotations

from dataclasses import dataclass

from orders.anomalies.anomaly_kinds import NOT_COMPARED


@dataclass(frozen=True, slots=True, kw_only=True)
class Difference:
    """One difference. `kind` is a word for programs, `detail` a sentence for people.

    `mended` says that we now know what the provider knows; otherwise a person should look.
    `is_in_rows` says that our own rows show it from now on, so that the anomalies have it.
    """

    kind: str
    reference: str
    detail: str
    order_id: str = ""
    operation_id: str = ""
    mended: bool = False
    is_in_rows: bool = False
    resource: str = ""  # what `reference` names, if it is not a payment

    def line(self) -> str:
        ids = " ".join(filter(None, (self.reference, self.operation_id, self.order_id)))
        return f"{'mended' if self.mended else 'LOOK'} {self.kind} {ids}: {self.detail}"


@dataclass(slots=True)
class Comparison:
    """How far it has come: payments read, those made through Sarvex, and what was found."""

    read: int = 0
    ours: int = 0
    mended: int = 0
    for_a_person: int = 0
    not_compared: int = 0

    def count(self, difference: Difference) -> None:
        """Count one more difference."""
        self.mended += difference.mended
        self.for_a_person += not difference.mended
        self.not_compared += difference.kind == NOT_COMPARED
