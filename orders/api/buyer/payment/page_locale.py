"""Keep the locale in which a buyer pays, for the order's emails."""

from __future__ import annotations

from orders.base.locales import active_locale
from orders.models import CheckoutSession


def keep_locale(checkout: CheckoutSession) -> None:
    """Call it before the payment, whose emails may be written at once."""
    if not checkout.locale:
        unpaid = CheckoutSession.objects.filter(id=checkout.id, status=CheckoutSession.Status.OPEN)
        unpaid.filter(locale="").update(locale=active_locale())
