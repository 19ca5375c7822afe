"""Give a merchant a live account at a simulator."""

from orders.api.protocols import caches
from orders.merchants.credentials import save_credentials
from tests.support.providers.variants import VARIANTS


def go_live(shop, handler="paypal"):
    """Store live credentials. Pay with them through `shop.buy(handler=handler)`."""
    if handler in ("adyen", "shop_pay"):  # their webhooks or responses include the mode
        shop.provider(handler).configure(test_mode=False)
    values = shop.provider(handler).credentials() | VARIANTS[handler].live
    save_credentials(merchant_id=shop.id, handler=handler, values=values)
    caches.clear_all()
