"""Give a merchant a live account at a simulator."""

from orders.api.protocols import caches
from orders.merchants.credentials import save_credentials
from tests.variants import VARIANTS


def go_live(shop, handler="paypal"):
    """Store live credentials. Pay with them through `shop.buy(handler=handler)`."""
    values = shop.provider(handler).credentials() | VARIANTS[handler].live
    save_credentials(merchant_id=shop.id, handler=handler, values=values)
    caches.forget()
