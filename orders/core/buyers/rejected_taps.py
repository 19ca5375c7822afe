"""One-tap approvals that the merchant's account at the provider could not make."""

from __future__ import annotations

from datetime import timedelta

from django.db.models import F, Q, QuerySet
from django.db.models.functions import Now

from orders.handlers.base import SECURITY_CODE_REQUIRED, Result
from orders.models import Consent, Operation

RETRY_AFTER = timedelta(days=30)
# Other setup errors concern one method, such as a card of a type that the account does not take.
_AFFECTS_ACCOUNT = Q(error_code=Result.NOT_SENT.value) | Q(decline_code=SECURITY_CODE_REQUIRED)


def is_tap_stopped(consent: Consent, merchant_id: str) -> bool:
    """Whether the account has rejected a tap with this method, or one for a general reason."""
    taps = _rejected().filter(merchant=merchant_id, handler=consent.handler)
    return taps.filter(_AFFECTS_ACCOUNT | Q(handler_request__consent=consent.id)).exists()


def stops_all_taps(charge: Operation) -> bool:
    return _rejected().filter(_AFFECTS_ACCOUNT, id=charge.id).exists()


def _rejected() -> QuerySet[Operation]:
    """A rejection counts until the merchant saves the credentials again, or `RETRY_AFTER` ends."""
    taps = Operation.objects.filter(handler_request__has_keys=["saved_method", "browser"])
    recent = taps.filter(misconfigured=True, settled_at__gt=Now() - RETRY_AFTER)
    return recent.exclude(provider_credential__updated_at__gt=F("settled_at"))
