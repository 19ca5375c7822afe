"""Find products that share a page but not a price."""

from __future__ import annotations

from orders.stores.quotes import ListedProduct


class SharedLinks:
    """Keeps hashes, because a large catalogue's URLs would fill the memory."""

    def __init__(self) -> None:
        self._prices: dict[int, int] = {}
        self.skus: dict[int, str] = {}  # one for each link with several prices

    def add(self, product: ListedProduct) -> None:
        link = hash(product.url)
        if self._prices.setdefault(link, product.unit_amount) != product.unit_amount:
            self.skus.setdefault(link, product.sku)
