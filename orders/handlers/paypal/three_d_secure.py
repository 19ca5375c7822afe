"""PayPal's recommended action for a 3-D Secure result. PayPal leaves enforcement to the merchant.

https://developer.paypal.com/docs/checkout/advanced/customize/3d-secure/response-parameters/
"""

from __future__ import annotations

from dataclasses import replace

from orders.handlers.base import Outcome
from orders.handlers.paypal import errors
from orders.handlers.paypal.fields import text

SHIFTED = ("POSSIBLE", "YES")
EXEMPT = ("N", "U", "B")  # the card is not enrolled, or the system is unavailable or bypassed
FAILED = ("N", "R")


def decline(result: object) -> Outcome | None:
    """Return the decline for an `authentication_result`, or None if the charge may continue."""
    if not result:
        return None
    shift = text(result, "liability_shift")
    enrolment = text(result, "three_d_secure", "enrollment_status")
    status = text(result, "three_d_secure", "authentication_status")
    if status in FAILED:
        message = "The card failed 3-D Secure authentication. Use another way to pay."
    elif shift in SHIFTED or (shift == "NO" and enrolment in EXEMPT):
        return None
    else:
        message = "3-D Secure authentication was not completed. Try again."
    evidence = {
        "liability_shift": shift[:40],
        "enrollment_status": enrolment[:40],
        "authentication_status": status[:40],
    }
    return replace(errors.declined("authentication_failed"), message=message, response=evidence)
