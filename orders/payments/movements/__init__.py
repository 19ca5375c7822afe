"""One module for each type of operation."""

from __future__ import annotations

from orders.models import Operation
from orders.models.operations import CARD_WRITES
from orders.payments.movements import (
    capture,
    card_spend,
    card_write,
    charge,
    onboarding,
    payout,
    refund,
    void,
)
from orders.payments.movements.base import Movement, SubjectMovement

SUBJECT_MOVEMENTS: dict[str, SubjectMovement] = {
    Operation.Type.PAYOUT: payout,
    Operation.Type.ONBOARDING: onboarding,
    Operation.Type.CARD_SPEND: card_spend,
    **dict.fromkeys(CARD_WRITES, card_write),
}
MOVEMENTS: dict[str, Movement] = {
    Operation.Type.CHARGE: charge,
    Operation.Type.CAPTURE: capture,
    Operation.Type.VOID: void,
    Operation.Type.REFUND: refund,
    **SUBJECT_MOVEMENTS,
}
