"""Find the method that a consent's payment saved, and remove it once the consent has ended.

The method is read after the charge has settled, however its outcome became known.
"""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import Any

import structlog
from django.db import connection as database
from django.db.models import QuerySet
from django.db.models.lookups import Exact

from orders.buyers.consents import activate, vault_of
from orders.clock import Stopwatch, database_now
from orders.handlers.modes import is_in_current_mode
from orders.handlers.vaults import SavedMethod, SavingCharge, Vault, VaultUnavailable
from orders.models import Consent, Operation
from orders.models.buyers import PayingAccount
from orders.models.compiled import one_row
from orders.payments.settle import look_up_backoff

log = structlog.get_logger(__name__)

# How long a provider may take to report the method, or the late success of a failed charge.
ACTIVATION_TIMEOUT = timedelta(days=3)
# The maximum backoff while a payment's outcome is unknown. That check makes no provider call.
RECHECK = timedelta(minutes=1)


def sync_due(*, time_limit: timedelta) -> None:
    """Sync each consent that is due. Concurrent callers take different ones."""
    started = Stopwatch.now()
    while started.ago() < time_limit:
        now = database_now()
        consent = Consent.objects.filter(next_sync_at__lte=now).order_by("next_sync_at").first()
        if consent is None:
            return
        backoff = look_up_backoff(now - (consent.ended_at or consent.given_at))
        unchanged = Consent.objects.filter(id=consent.id, next_sync_at=consent.next_sync_at)
        if unchanged.update(next_sync_at=now + backoff):
            _sync(consent, now=now)


def activate_pending(connection_id: str) -> None:
    """Grant the budgets whose payments have just succeeded, without waiting for the worker."""
    if one_row(_pending_query, connection=connection_id) is None:
        return
    for consent in _pending(connection_id).order_by("given_at"):
        if consent.has_fresh_charge():
            _sync(consent, now=database_now())


def _pending(connection_id: str) -> QuerySet[Consent]:
    return Consent.objects.filter(
        connection=connection_id, mandate=None, ended_at=None, checkout__status="completed"
    )


def _pending_query() -> QuerySet[Any, Any]:
    """Each of an assistant's purchases runs this twice, and almost always finds nothing."""
    return _pending(":connection").values_list("id")


def _sync(consent: Consent, *, now: datetime) -> None:
    try:
        if not consent.token:
            _find(consent, now=now)
        elif consent.ended_at:
            _remove(consent)
    except VaultUnavailable as error:
        log.warning("vault_unavailable", consent=consent.id, reason=str(error))


def _find(consent: Consent, *, now: datetime) -> None:
    charges = list(consent.charges())
    paid = next((charge for charge in charges if charge.status == Operation.Status.SUCCEEDED), None)
    if paid:
        saving = SavingCharge(
            customer=consent.customer,
            reference=paid.reference,
            token=paid.handler_request["token"],
            prepared=paid.prepared,
            reported=consent.reported,
        )
        if method := _vault(consent).find(saving):
            activate(consent, method, now=now)
            return
    elif charges:  # its outcome is not known yet
        soon = now + RECHECK
        Consent.objects.filter(id=consent.id, next_sync_at__gt=soon).update(next_sync_at=soon)
        return
    if now - ((paid and paid.settled_at) or consent.given_at) > ACTIVATION_TIMEOUT:
        unsaved = Consent.objects.filter(id=consent.id, token="")
        unsaved.update(ended_at=consent.ended_at or now, next_sync_at=None)


def _remove(consent: Consent) -> None:
    """Wait for the method's charges to end: a provider may need it to finish or find them."""
    if consent.mandate_id and _unfinished_charges(consent).exists():
        return
    # A provider can return one id for a method that is saved twice.
    same = Consent.objects.filter(handler=consent.handler, token=consent.token, ended_at=None)
    if not same.exists():
        _vault(consent).remove(SavedMethod(token=consent.token, customer=consent.customer))
    Consent.objects.filter(id=consent.id).update(removed_at=database_now(), next_sync_at=None)


def _unfinished_charges(consent: Consent) -> QuerySet[Operation]:
    same_method = Consent.objects.filter(mandate=consent.mandate_id, token=consent.token)
    charges = Operation.objects.filter(handler_request__consent__in=[row.id for row in same_method])
    unfinished = charges.exclude(status__in=Operation.FINAL)
    by_buyer = Exact(PayingAccount("handler_request"), consent.connection.buyer_id)
    return unfinished.filter(reservation__mandate=consent.mandate_id).union(
        unfinished.filter(by_buyer), all=True
    )


def _vault(consent: Consent) -> Vault:
    merchant = consent.checkout.merchant
    if not is_in_current_mode(consent, merchant):
        # The other mode's account would report the method as gone.
        raise VaultUnavailable("The provider's credentials are for another mode.")
    vault = vault_of(consent.handler, merchant)
    database.close()
    return vault
