"""Send a returning buyer's `redirectResult` to `/payments/details`, which can move money.

The result is opaque and untrusted. Only the response says which payment it belongs to.
"""

from __future__ import annotations

from dataclasses import replace
from hashlib import sha256
from typing import Any

from orders.handlers.adyen import cards, movements, references
from orders.handlers.adyen.client import Client
from orders.handlers.base import OTHER_PAYMENT, Outcome, Result
from orders.handlers.look_up_request import LookUpRequest

MAX_LENGTH = 20_000
NOT_THIS_CHARGE = Outcome(
    result=Result.NOT_SENT,
    code=OTHER_PAYMENT,
    message="The authentication result does not belong to this payment.",
)


def submit(client: Client, request: LookUpRequest, result: str, *, reference: str) -> Outcome:
    """Continue the charge that was sent with the merchant reference `reference`."""
    if not 0 < len(result) <= MAX_LENGTH:
        return NOT_THIS_CHARGE
    # One key per result: a reload replays the response, and a wrong result cannot spend the key.
    key = sha256(f"details:{result}".encode()).hexdigest()
    response = client.call("details", {"details": {"redirectResult": result}}, key=key)
    if not isinstance(response, Outcome):
        return movements.with_result_code(_outcome(response, request, reference), response)
    if response.code == "key_in_use":
        return movements.pending(references.SALE)
    # A validation error rejects the result, and leaves the payment open.
    return NOT_THIS_CHARGE if response.result is Result.DECLINED else response


def _outcome(response: dict[str, Any], request: LookUpRequest, reference: str) -> Outcome:
    result_code, reported = response.get("resultCode"), response.get("merchantReference")
    if not result_code:
        return movements.UNREADABLE
    if reported and reported != reference and not _is_lost_attempt(reported, reference):
        return NOT_THIS_CHARGE
    if reported == reference and result_code in movements.UNDECIDED:
        return movements.charge_outcome(response, request, reference)
    is_final = result_code in movements.REFUSED or (
        result_code == "Authorised" and "amount" in response
    )
    if not (reported and is_final):
        return movements.pending(references.SALE)
    return cards.after_challenge(movements.charge_outcome(response, request, reference))


def _is_lost_attempt(reported: object, reference: str) -> bool:
    """Whether only the operation id differs: after a restore, Adyen replays the lost redirect."""
    own = references.parse(reference)
    other = replace(references.parse(reported), operation_id=own.operation_id)
    return bool(own.request_digits) and other == own
