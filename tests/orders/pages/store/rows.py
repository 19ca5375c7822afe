"""Stores, store orders and catalogue entries for the tests of the Store pages."""

import re
from collections import defaultdict
from datetime import timedelta
from html import unescape

from django.utils import timezone

from orders.models import (
    DiscountCode,
    Merchant,
    Order,
    Product,
    ShippingOption,
    Store,
    StoreOrder,
    TaxRate,
)

BASE = "/orders/store"
SECRET = "cs_kept_secret"
# Nothing can call this URL, because the store's credentials cannot be decrypted.
STORE_URL = "http://127.0.0.1:9/shop"


def later():
    return timezone.now() + timedelta(days=400)


def connect_store(shop, **fields):
    store = Store.objects.create(
        merchant_id=shop.id,
        kind="woocommerce",
        url=STORE_URL,
        sealed={"consumer_secret": SECRET},
        **{"poll_due_at": later(), "reconcile_due_at": later(), **fields},
    )
    Merchant.objects.filter(id=shop.id).update(store=store)
    return store


def forget_stores():
    """Leave nothing for the senders and anomaly checks of later tests."""
    StoreOrder.objects.filter(store__url=STORE_URL).delete()
    Merchant.objects.filter(store__url=STORE_URL).update(store=None)
    Store.objects.filter(url=STORE_URL).delete()


def store_order(order_id, store, *, number=None, **fields):
    """Give an order that was bought without a store a sync state."""
    if number:
        Order.objects.filter(id=order_id).update(merchant_order_id=number)
        fields = {"stored_id": number, "synced_at": timezone.now(), **fields}
    is_open = fields.get("state", "pending") in ("pending", "rejected")
    fields = {"due_at": later() if is_open else None, **fields}
    return StoreOrder.objects.create(order_id=order_id, store=store, **fields)


def entries(shop, name="Mug"):
    """Create one entry of each kind, by the last part of its list's URL."""
    owner = {"merchant_id": shop.id}
    return {
        "products": Product.objects.create(**owner, sku=name, name=name, unit_amount=1500, stock=5),
        "shipping-options": ShippingOption.objects.create(**owner, name=name, amount=500),
        "tax-rates": TaxRate.objects.create(**owner, country="DE", percentage=19),
        "discount-codes": DiscountCode.objects.create(**owner, code=name.upper(), percent_off=10),
    }


def form_of(page):
    """Return what a browser would send for the page's action form."""
    form = page[page.index('aria-labelledby="step"') :].partition("</form>")[0]
    fields = dict(re.findall(r'<textarea name="([^"]+)"[^>]*>\n(.*?)</textarea>', form, re.DOTALL))
    for name, options in re.findall(r'<select name="([^"]+)"(.*?)</select>', form, re.DOTALL):
        selected = re.findall(r'value="([^"]*)" selected', options)
        fields[name] = (selected or re.findall(r'<option value="([^"]*)"', options))[0]
    ticked = defaultdict(list)
    for tag in re.findall(r"<(?:input|button) [^>]+>", form):
        attributes = dict(re.findall(r'([\w-]+)="([^"]*)"', tag))
        if "name" not in attributes:
            continue
        if attributes.get("type") != "checkbox":
            fields[attributes["name"]] = attributes.get("value", "")
        elif " checked" in tag and "value" in attributes:
            ticked[attributes["name"]].append(attributes["value"])
        elif " checked" in tag:
            fields[attributes["name"]] = "on"
    return {name: unescape(value) for name, value in fields.items()} | ticked


def submit(user, url, /, **changes):
    """Open a form, change some of its fields, and return the next page."""
    return user.send(url, form_of(user.see(url)) | changes)
