"""One-tap approvals that the merchant's account at the provider could not make."""

from __future__ import annotations

from datetime import timedelta
from typing import Any

from django.db.models import F, Q, QuerySet
from django.db.models.functions import Now

from orders.handlers.base import SECURITY_CODE_REQUIRED, Result
from orders.models import Consent, Operation

RETRY_AFTER = timedelta(days=30)
# The provider has refused the request itself, as Adyen does by default.
_IS_ACCOUNTS_RULE = Q(error_code=Result.NOT_SENT.value, decline_code=SECURITY_CODE_REQUIRED)


def is_tap_stopped(consent: Consent, merchant_id: str) -> bool:
    """Whether the account has rejected a tap with this method, or rejects them all."""
    taps = list(_rejected().filter(merchant=merchant_id, handler=consent.handler))
    return _affect_account(taps) or any(tap["consent"] == consent.id for tap in taps)


def stops_all_taps(charge: Operation) -> bool:
    taps = list(_rejected().filter(merchant=charge.merchant_id, handler=charge.handler))
    return _affect_account(taps) and any(tap["id"] == charge.id for tap in taps)


def _affect_account(taps: list[dict[str, Any]]) -> bool:
    """Any other error may concern one method only, until it stops a second one."""
    return any(tap["is_rule"] for tap in taps) or len({tap["consent"] for tap in taps}) > 1


def _rejected() -> QuerySet[Operation, Any]:
    """A rejection counts until the merchant saves the credentials again, or `RETRY_AFTER` ends."""
    taps = Operation.objects.filter(handler_request__has_keys=["saved_method", "browser"])
    recent = taps.filter(misconfigured=True, settled_at__gt=Now() - RETRY_AFTER)
    current = recent.exclude(provider_credential__updated_at__gt=F("settled_at"))
    return current.values("id", consent=F("handler_request__consent"), is_rule=_IS_ACCOUNTS_RULE)
