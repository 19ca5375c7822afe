"""The demo's products: a built-in catalogue, and a simulated WooCommerce shop."""

from __future__ import annotations

from typing import Any

from django.utils import timezone

from orders.models import DiscountCode, Merchant, Product
from orders.sandbox.client import SandboxControl
from orders.sandbox.woocommerce_client import ShopControl
from orders.stores.catalogue.entries import create_entry, update_entry
from orders.stores.connect import set_store
from sarvex.dev.demo import DISCOUNT_CODE, MERCHANT, WOO_MERCHANT, WooDemo
from sarvex.dev.demos.demo_catalogue import CATALOGUE, DETAILS
from sarvex.dev.demos.demo_providers import connect_stripe

ACTOR = "system:command"
PICTURES = "/static/sarvex/demo/"
# The demo has no storefront, so its product pages are at a domain that is reserved for examples.
PAGES = "https://shop.example/products/"


def seed_catalogue() -> None:
    """Add the products and the discount code that the demo merchant lacks."""
    merchant = Merchant.objects.get(id=MERCHANT)
    common: dict[str, Any] = {"merchant": merchant, "actor": ACTOR, "now": timezone.now()}
    for sku, name, unit_amount, stock in CATALOGUE:
        if not merchant.products.filter(sku=sku).exists():
            values = {"sku": sku, "name": name, "unit_amount": unit_amount, "stock": stock}
            values |= DETAILS[sku] | {"brand": "Demo Goods", "url": PAGES + sku.lower()}
            create_entry(Product, values=values, **common)
    if not merchant.discount_codes.filter(code=DISCOUNT_CODE).exists():
        create_entry(DiscountCode, values={"code": DISCOUNT_CODE, "percent_off": "10"}, **common)


def seed_pictures(service_url: str) -> None:
    """Point the demo's products at the bundled pictures, unless a developer chose others."""
    for product in Product.objects.filter(merchant=MERCHANT, sku__in=[row[0] for row in CATALOGUE]):
        if not product.image_url or PICTURES in product.image_url:
            name = product.sku.partition("-")[0].lower()
            url = f"{service_url.rstrip('/')}{PICTURES}{name}.svg"
            update_entry(product, changes={"image_url": url}, actor=ACTOR, now=timezone.now())


def connect_shop(sandbox: SandboxControl, woo: WooDemo, *, service_url: str) -> None:
    """Connect the second merchant to its shop and to Stripe's webhooks, at today's ports.

    A merchant that was since connected to another store stays with it.
    """
    shop = sandbox.woocommerce(WOO_MERCHANT)
    if not woo.credentials:  # an interrupted start may have filled half of it
        sandbox.call("POST", "reset", {"handler": "woocommerce", "account": WOO_MERCHANT})
    if not shop.request("GET", "wc/v3/products").json():
        _fill(shop)
    credentials = shop.credentials()
    merchant = Merchant.objects.get(id=WOO_MERCHANT)
    store = merchant.store
    has_moved = store is not None and store.url == woo.credentials.get("url") != credentials["url"]
    if has_moved or not woo.credentials:
        set_store(
            merchant_id=WOO_MERCHANT,
            kind="woocommerce",
            options=credentials,
            actor=ACTOR,
            now=timezone.now(),
            check=False,
            moved=has_moved,
        )
    woo.credentials = credentials
    connect_stripe(sandbox, WOO_MERCHANT, woo, service_url=service_url)


def _fill(shop: ShopControl) -> None:
    shop.add_product("MUG-1", "15.00", name="Blue mug", stock=1000)
    shop.add_product("GUIDE", "9.00", name="Field guide, PDF", virtual=True, downloadable=True)
    hoodie = shop.add_product("HOODIE", "", name="Hoodie")
    for size in "SML":
        variation = {"parent": hoodie, "attributes": {"Size": size}}
        shop.add_product(f"HOODIE-{size}", "42.00", stock=100, **variation)
    shop.add_shipping("Standard", "5.00")
    shop.add_shipping("Express", "12.00")
    shop.add_tax_rate("7.25", country="US", state="CA", name="Sales tax")
    shop.add_coupon(DISCOUNT_CODE, "10")
