"""Tokens that represent a single payment, such as an approved PayPal order.

A provider may respond to a second request for such a token with the first payment. A unique index
therefore allows one live charge per token. It spans all merchants, since they can share an account.
"""

from __future__ import annotations

from hashlib import sha256

from orders.errors import ServiceError
from orders.handlers.registry import capabilities_of
from orders.payments.plans import Plan

RULE = "one_live_charge_per_exclusive_token"


class TokenInUse(ServiceError):
    """Another checkout's charge has used the token, or may have."""

    code = "payment_method_unusable"

    def __init__(self) -> None:
        message = "This token has already been used for another checkout."
        super().__init__(
            f"{message} Nothing was charged by this request.", errors={"payment.token": [message]}
        )


def digest(plan: Plan) -> str:
    """Return the value of `Operation.token_digest`; empty without a single-use token."""
    token = None if "saved_method" in plan.handler_request else plan.handler_request.get("token")
    identity = capabilities_of(plan.handler).token_identity(token) if token else ""
    return sha256(f"{plan.handler}:{identity}".encode()).hexdigest() if identity else ""
