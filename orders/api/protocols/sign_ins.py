"""Whether buyers can sign in at a merchant, and so connect their assistants."""

from __future__ import annotations

from django.conf import settings

from orders.api.protocols.caches import ExpiringCache
from orders.models import Merchant

_accepts_buyers: ExpiringCache[str, bool] = ExpiringCache()


def is_sign_in_enabled(merchant_id: str) -> bool:
    """Whether the merchant exists, accepts buyers, and codes can be mailed. Seconds old at most."""
    return settings.SENDS_MAIL and _accepts_buyers.load(merchant_id, _read)


def _read(merchant_id: str) -> bool:
    return Merchant.objects.filter(id=merchant_id, accepts_buyers=True).exists()
