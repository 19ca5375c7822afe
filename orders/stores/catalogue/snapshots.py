"""Read the catalogue entries needed to price one cart, in one statement."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from decimal import Decimal
from typing import Any

import orjson
from django.db import models
from django.utils import timezone

from idempotency.statements import fetch_row
from orders.base.discount_codes import fold_code
from orders.models import DiscountCode, Merchant, Product, ShippingOption, TaxRate
from orders.stores.base import UnknownProducts
from orders.stores.catalogue.fields import normal_code
from orders.stores.catalogue.pricing import PriceList, price_cart
from orders.stores.catalogue.regions import rate_countries
from orders.stores.catalogue.sales import SALE_TIMES
from orders.stores.catalogue.unrated import IS_UNRATED
from orders.stores.quotes import Cart, Quote

# A column of any query on `orders_merchant AS m` whose first parameters are `parameters_for`.
# Lists are JSON and each lookup has an OFFSET, so that one prepared plan serves every cart.
SNAPSHOT = f"""json_build_array(
    statement_timestamp(),
    (SELECT to_json(own) FROM (SELECT m.had_shipping_option, m.is_live, m.skipped_steps) AS own),
    EXISTS (SELECT FROM orders_taxrate WHERE merchant_id = m.id),
    ARRAY(
        SELECT to_json(product) FROM json_array_elements_text($1::json) AS wanted(sku), LATERAL (
            SELECT sku, name, options, unit_amount, stock, requires_shipping, taxable, tax_class,
                shop_sku, sale_amount, sale_starts_at, sale_ends_at, {IS_UNRATED} AS is_unrated,
                CASE WHEN stock IS NOT NULL THEN (
                    SELECT sum(quantity) FROM orders_stockhold AS hold
                    WHERE hold.merchant_id = m.id AND hold.sku = wanted.sku
                    AND taken_at IS NULL AND store_id IS NULL
                ) END AS held
            FROM orders_product WHERE merchant_id = m.id AND sku = wanted.sku AND is_active OFFSET 0
        ) AS product
    ),
    ARRAY(SELECT to_json(option) FROM orders_shippingoption AS option WHERE merchant_id = m.id),
    ARRAY(
        SELECT to_json(rate) FROM (
            SELECT country, state, percentage::text, applies_to_shipping, included_in_prices,
                tax_class
            FROM orders_taxrate WHERE merchant_id = m.id
            -- Without an address, it only matters whether there is any rate.
            AND (country = ANY(string_to_array(coalesce(
                $2, (SELECT min(country) FROM orders_taxrate WHERE merchant_id = m.id)
            ), ',')) OR EXISTS (  -- a pickup can be in another country than the buyer
                SELECT FROM orders_shippingoption WHERE merchant_id = m.id AND pickup
            ))
        ) AS rate
    ),
    ARRAY(
        SELECT to_json(discount) FROM json_array_elements_text($3::json) AS wanted(code), LATERAL (
            SELECT id, code, percent_off::text, amount_off, minimum_subtotal, expires_at, max_uses,
                combinable
            FROM (  -- with OR, the plan may read all of a merchant's codes
                SELECT * FROM orders_discountcode WHERE merchant_id = m.id AND code = wanted.code
                UNION ALL
                SELECT * FROM orders_discountcode WHERE merchant_id = m.id AND folded = wanted.code
            ) AS found OFFSET 0
        ) AS discount
    )
)::text"""  # noqa: S608 (a constant)
_READ = f"SELECT {SNAPSHOT} FROM orders_merchant AS m WHERE m.id = $4"  # noqa: S608 (a constant)


@dataclass(frozen=True, slots=True, kw_only=True)
class Snapshot:
    """A cart's entries, and how many of its tracked SKUs are held, at the database's `read_at`."""

    prices: PriceList
    held: dict[str, int]
    read_at: datetime

    def quote(self, cart: Cart) -> Quote:
        """Price the cart that was read, with all or some of its codes. Raises `UnknownProducts`."""
        if unknown := [item.sku for item in cart.items if item.sku not in self.prices.products]:
            raise UnknownProducts(unknown)
        return price_cart(cart, self.prices, now=timezone.now())


def read_snapshot(merchant: Merchant, cart: Cart) -> Snapshot:
    (column,) = fetch_row(_READ, [*parameters_for(cart), merchant.id])
    return load_snapshot(column, currency=merchant.currency)


def parameters_for(cart: Cart) -> list[str | None]:
    """Return the three parameters of `SNAPSHOT`."""
    codes = [spell(code) for code in cart.discount_codes for spell in (normal_code, fold_code)]
    return [
        orjson.dumps([item.sku for item in cart.items]).decode(),
        ",".join(rate_countries(cart.address)) if cart.address else None,
        orjson.dumps(codes).decode(),
    ]


def load_snapshot(column: str, *, currency: str) -> Snapshot:
    """Decode the value of `SNAPSHOT`."""
    read_at, own, has_rates, products, options, rates, codes = orjson.loads(column)
    merchant = _entry(Merchant, own)
    for product in products:
        if product["sale_amount"] is not None:
            for name in SALE_TIMES:
                product[name] = product[name] and datetime.fromisoformat(product[name])
    for rate in rates:
        rate["percentage"] = Decimal(rate["percentage"])
    for code in codes:
        code["percent_off"] = code["percent_off"] and Decimal(code["percent_off"])
        code["expires_at"] = code["expires_at"] and datetime.fromisoformat(code["expires_at"])
    prices = PriceList(
        currency=currency,
        products={product["sku"]: _entry(Product, product) for product in products},
        shipping_options=[_entry(ShippingOption, option) for option in options],
        tax_rates=[_entry(TaxRate, rate) for rate in rates],
        unrated_skus={product["sku"] for product in products if product["is_unrated"]},
        delivers=bool(options) or merchant.ships_without_option,
        sells_taxable=has_rates or merchant.sells_without_rates,
        discount_codes={code["code"]: _entry(DiscountCode, code) for code in codes},
    )
    held = {product["sku"]: product["held"] for product in products if product["held"]}
    return Snapshot(prices=prices, held=held, read_at=datetime.fromisoformat(read_at))


def _entry[Entry: models.Model](model: type[Entry], fields: dict[str, Any]) -> Entry:
    """Return an instance that is only for reading. `Model.__init__` costs more than pricing it."""
    entry = object.__new__(model)
    vars(entry).update(fields)
    return entry
