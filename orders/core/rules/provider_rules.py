"""Decide whether a provider can take a new operation. Pure: no database, no clock."""

from __future__ import annotations

from orders.errors import Invalid
from orders.handlers.registry import label_of
from orders.models import Operation, ProviderCredential
from orders.models.operations import CREATIONS

# The other types act on something that exists at the provider, and are always allowed.
NEW_BUSINESS = (Operation.Type.CHARGE, *CREATIONS)
# The actors who can use a live merchant's test providers.
TESTERS = ("merchant:", "operator:", "staff:")
MODE_CHANGED = "The merchant has switched between test and live credentials."


class ProviderNotOffered(Invalid):
    """The merchant does not take this payment through this provider."""

    code = "payment_method_unusable"


def has_other_mode(operation: Operation, livemode: bool | None) -> bool:
    """Return whether a new operation was accepted in a different mode from `livemode`."""
    is_new = operation.type in NEW_BUSINESS and not operation.reference
    return is_new and {operation.livemode, livemode} == {True, False}


def require_offered_provider(operation: Operation, credential: ProviderCredential) -> None:
    """Raise `Invalid` if the provider is disabled, or in test mode at a live merchant.

    An operation with a reference recovers money that has moved, so it is never rejected.
    """
    if operation.type not in NEW_BUSINESS or operation.reference:
        return
    if credential.is_disabled:
        reason = f"The merchant has disabled {label_of(operation.handler)}."
    elif operation.is_excluded and not operation.actor.startswith(TESTERS):
        reason = f"The merchant is live, and {label_of(operation.handler)} is in test mode."
    else:
        return
    if operation.type == Operation.Type.CHARGE:
        raise ProviderNotOffered(
            f"{reason} Nothing was charged. Use another payment handler.",
            errors={"payment.handler": [reason]},
        )
    raise Invalid(f"{reason} Nothing was sent.", errors={"handler": [reason]})
