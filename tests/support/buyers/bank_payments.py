"""A shop whose buyers pay at their bank."""

from orders.api.protocols import caches
from orders.models import Merchant

CURRENCIES = {
    "ideal": "eur",
    "bancontact": "eur",
    "eps": "eur",
    "p24": "pln",
    "twint": "chf",
    "blik": "pln",
}
NAMES = dict(
    zip(CURRENCIES, ("iDEAL", "Bancontact", "EPS", "Przelewy24", "TWINT", "BLIK"), strict=True)
)


def sell_in(shop, currency):
    Merchant.objects.filter(id=shop.id).update(currency=currency)
    caches.clear_all()
    return shop


def open_at_bank(shop):
    """Return the ids of the payments that wait for their buyer."""
    return [each.reference for each in shop.provider().payments() if each.status == "pending"]
