"""Apply a provider's webhook about a payout or a beneficiary. An event only triggers a read."""

from __future__ import annotations

from orders.handlers.base import ProviderEventData, ProviderUnreadable
from orders.models import Beneficiary, Merchant, Operation
from orders.payments.sync.provider_changes import PaymentUnreadable
from orders.payouts.recipients import refresh_beneficiary
from orders.payouts.sync import Sync, read_payout, sync_payout


def apply_event(merchant: Merchant, handler: str, notice: ProviderEventData, *, actor: str) -> str:
    """Sync the event's resource, and describe the effect. Raises `PaymentUnreadable` to retry."""
    if notice.resource == "beneficiary":
        return _refresh(merchant, handler, notice.reference)
    known = Operation.objects.filter(merchant=merchant, handler=handler, reference=notice.reference)
    if not notice.reference or not (notice.operation_id or known.exists()):
        return Sync.NOT_OURS
    current = read_payout(merchant, handler, notice.reference)
    result = sync_payout(merchant, handler, current, actor=actor)
    if result is Sync.UNSETTLED:
        raise PaymentUnreadable("The payout is being sent or looked up.")
    return result


def _refresh(merchant: Merchant, handler: str, destination: str) -> str:
    saved = Beneficiary.objects.filter(merchant=merchant, handler=handler, destination=destination)
    try:
        statuses = {refresh_beneficiary(beneficiary).status for beneficiary in saved}
    except ProviderUnreadable as error:
        raise PaymentUnreadable(
            "The account cannot be read from the provider right now."
        ) from error
    return f"beneficiary is {', '.join(sorted(statuses))}" if statuses else "no beneficiary of ours"
