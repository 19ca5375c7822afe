"""Control actions that simulate the shop's admin dashboard. Amounts are decimal strings."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Sequence
from typing import Any

from ..simulator import Account, action
from . import coupons, fulfillments_api, lifecycle, orders_api, products, refunds_api, taxes
from .order_rendering import render_order, render_refund
from .shop import Record, Shop
from .wire import ApiError, Params, Reply

SHIPPING_METHODS = ("flat_rate", "free_shipping", "local_pickup")
TAX_RATE = {
    "name": "Tax",
    "country": "",
    "state": "",
    "postcode": "",
    "city": "",
    "tax_class": "",
    "priority": 1,
    "compound": False,
    "shipping": True,
}
SHIPPING = {
    "method": "flat_rate",
    "regions": [],
    "cost_per_item": "0",
    "min_amount": "0",
    "requires_coupon": False,
    "taxable": True,
}
PICKUP_ADDRESS = dict.fromkeys(("address_1", "city", "state", "postcode", "country"), "")
COUPON = {
    "discount_type": "percent",
    "minimum_amount": "0",
    "usage_limit": 0,
    "usage_limit_per_user": 0,
    "expired": False,
    "free_shipping": False,
    "individual_use": False,
    "exclude_sale_items": False,
    "email_restrictions": [],
    "used_by": [],  # emails of guests, and ids of accounts as strings
}
AMOUNTS = (
    "price",
    "sale_price",
    "rate",
    "cost",
    "cost_per_item",
    "min_amount",
    "amount",
    "minimum_amount",
)
CHOICES: dict[str, Collection[str]] = {
    "tax_class": taxes.CLASSES,
    "tax_status": ("taxable", "shipping", "none"),
    "backorders": ("no", "notify", "yes"),
    "method": SHIPPING_METHODS,
    "discount_type": coupons.TYPES,
}


def _merged(defaults: Record, fields: Record) -> Record:
    """Return the defaults with the fields applied. Raises ValueError."""
    for name, value in fields.items():
        if name not in defaults:
            raise ValueError(f"unknown field {name}; the fields are {', '.join(defaults)}")
        expected = (int, type(None)) if name == "stock" else (type(defaults[name]),)
        if type(value) not in expected:
            raise ValueError(f"{name} must be of type {expected[0].__name__}")
        may_be_empty = name.endswith("price") and value == ""
        if name in AMOUNTS and not may_be_empty and not re.fullmatch(r"\d+(\.\d+)?", value):
            raise ValueError(f'{name} must be a decimal string, such as "15.00"')
        if name in CHOICES and value not in CHOICES[name]:
            raise ValueError(f"{name} must be one of {', '.join(map(repr, CHOICES[name]))}")
    return defaults | fields


def _product(shop: Shop, sku: str) -> Record:
    product = products.find_by_sku(shop, sku)
    if product is None:
        raise ValueError(f"no product has the SKU {sku}")
    return product


class StaffActions:
    origin: str

    def _call(self, account: Account, view: Callable[..., Reply], body: Record, *ids: int) -> Any:
        try:
            return view(Shop(account, self.origin), Params(body), *ids).body
        except ApiError as error:
            raise ValueError(f"{error.code}: {error}") from None

    @action
    def add_product(
        self, account: Account, sku: str, parent: int = 0, post_id: int = 0, **fields: Any
    ) -> Record:
        """With `parent`, add a variation and make that product a variable one.

        `post_id` is the product's id, by default the next one. Ids only grow.
        """
        shop = Shop(account, self.origin)
        product = _merged(products.DEFAULTS, {"sku": sku, "name": sku, **fields})
        if products.find_by_sku(shop, sku):
            raise ValueError(f"a product with the SKU {sku} exists")
        if post_id:
            if post_id < shop.next_id("post"):
                raise ValueError(f"the id {post_id} is not higher than every id so far")
            account["sequences"]["post"] = post_id - 1
        if parent:
            owner = account["products"][str(parent)]
            owner.update(type="variable", price="", sale_price="")
            name = f"{owner['name']} - {', '.join(product['attributes'].values()) or sku}"
            product.update(type="variation", parent_id=parent, name=fields.get("name", name))
        product = shop.add("products", product | {"created": shop.now, "modified": shop.now})
        if sku:
            account["skus"][sku.lower()] = product["id"]
        return product

    @action
    def edit_product(self, account: Account, sku: str, **fields: Any) -> Record:
        shop = Shop(account, self.origin)
        product = _product(shop, sku)
        product.update(_merged(product, fields))
        return product

    @action
    def add_attribute(self, account: Account, label: str, terms: dict[str, str]) -> Record:
        """Make an attribute shop-wide. `terms` has the slug of each value."""
        record = {"name": label, "terms": terms}
        return Shop(account, self.origin).add("attributes", record, "attribute")

    @action
    def add_tax_rate(
        self, account: Account, rate: str, new_class: str = "", **fields: Any
    ) -> Record:
        """Add a rate in percent, and turn taxes on. `new_class` is a custom class for fees."""
        record = _merged({"rate": "", **TAX_RATE}, {"rate": rate, **fields})
        tax_class = record.pop("tax_class")
        record["class"] = new_class or tax_class
        account.configure({"calc_taxes": True})
        return Shop(account, self.origin).add("tax_rates", record, "tax_rate")

    @action
    def add_fee(
        self,
        account: Account,
        title: str,
        cost: str,
        tax_class: str | None = None,
        after_tax: bool = False,
    ) -> Record:
        """Add a fee to every cart, as a plugin does. Without a `tax_class`, it is untaxed.

        A negative fee lowers the tax in any class, unless the plugin applies it `after_tax`.
        """
        if not re.fullmatch(r"-?\d+(\.\d+)?", cost):
            raise ValueError('cost must be a decimal string, such as "2.50"')
        record = {"name": title, "cost": cost, "tax_class": tax_class, "after_tax": after_tax}
        return Shop(account, self.origin).add("fees", record, "fee")

    @action
    def add_shipping(self, account: Account, title: str, cost: str, **fields: Any) -> Record:
        """Methods with the same `regions` form a zone; no regions means everywhere else."""
        record = _merged(
            {"title": "", "cost": "", **SHIPPING}, {"title": title, "cost": cost, **fields}
        )
        method = Shop(account, self.origin).add("shipping_methods", record, "shipping_method")
        return {"rate_id": f"{method['method']}:{method['id']}"}

    @action
    def add_pickup_location(self, account: Account, title: str, **fields: Any) -> Record:
        defaults = {"address": {}, "details": "", "cost": "0", "taxable": True}
        record: Record = _merged(defaults, fields) | {"method": "pickup_location", "name": title}
        record.update(title=f"Pickup ({title})", address=_merged(PICKUP_ADDRESS, record["address"]))
        location = Shop(account, self.origin).add("pickup_locations", record, "pickup_location")
        return {"rate_id": f"pickup_location:{location['id'] - 1}"}

    @action
    def add_coupon(
        self, account: Account, code: str, value: str, skus: Sequence[str] = (), **fields: Any
    ) -> Record:
        shop = Shop(account, self.origin)
        record = _merged(
            {"code": "", "amount": "", **COUPON}, {"code": code, "amount": value, **fields}
        )
        ids = [_product(shop, sku)["id"] for sku in skus]
        record.update(code=code.lower(), product_ids=ids, used_by=list(record["used_by"]))
        return shop.add("coupons", record | {"created": shop.now, "modified": shop.now})

    @action
    def add_customer(
        self, account: Account, email: str, billing_email: str = "", role: str = "customer"
    ) -> Record:
        record = {"email": email, "role": role, "billing": {"email": billing_email}}
        return Shop(account, self.origin).add("customers", record, "user")

    @action
    def orders(self, account: Account) -> Record:
        """List all orders, oldest first, including drafts and the trash."""
        shop = Shop(account, self.origin)
        return {"data": [render_order(shop, order, shop.decimals) for order in shop.all("orders")]}

    @action
    def order(self, account: Account, order: int) -> Any:
        return self._call(account, orders_api.show_order, {}, order)

    @action
    def refunds(self, account: Account) -> Record:
        shop = Shop(account, self.origin)
        return {
            "data": [
                render_refund(shop, refund, shop.decimals) | {"parent_id": refund["parent_id"]}
                for refund in shop.all("refunds")
            ]
        }

    @action
    def emails(self, account: Account) -> Record:
        """List the emails that the shop sent to buyers."""
        return {"data": Shop(account, self.origin).all("emails")}

    @action
    def create_order(self, account: Account, **fields: Any) -> Any:
        return self._call(account, orders_api.create_order, {"created_via": "admin", **fields})

    @action
    def edit_order(self, account: Account, order: int, **fields: Any) -> Any:
        return self._call(account, orders_api.update_order, fields, order)

    @action
    def set_order_status(self, account: Account, order: int, status: str) -> None:
        """Register the status first if it is a custom one."""
        custom = account.options["custom_statuses"]
        if status not in (*lifecycle.STATUSES, *custom):
            account.configure({"custom_statuses": [*custom, status]})
        lifecycle.set_status(Shop(account, self.origin), account["orders"][str(order)], status)

    @action
    def fulfil_order(
        self, account: Account, order: int, meta: Record, fulfillment: int = 0, draft: bool = False
    ) -> Record:
        """Turn Fulfillments on, and add or replace one. It has every item by default."""
        account.configure({"fulfillments": True})
        shop, record = Shop(account, self.origin), account["orders"][str(order)]
        items = [{"item_id": line["id"], "qty": line["quantity"]} for line in record["line_items"]]
        meta = {"_items": items} | meta
        return {"id": fulfillments_api.save(shop, record, fulfillment, meta, is_draft=draft)}

    @action
    def delete_fulfillment(self, account: Account, order: int, fulfillment: int) -> None:
        record = account["orders"][str(order)]
        del record["fulfillments"][str(fulfillment)]
        fulfillments_api.update_order(Shop(account, self.origin), record)

    @action
    def delete_order(self, account: Account, order: int, force: bool = False) -> None:
        self._call(account, orders_api.delete_order, {"force": force}, order)

    @action
    def refund_order(
        self, account: Account, order: int, total: str, reason: str = "", **fields: Any
    ) -> Any:
        body = {"amount": total, "reason": reason, "api_refund": False, **fields}
        return self._call(account, refunds_api.create_refund, body, order)
