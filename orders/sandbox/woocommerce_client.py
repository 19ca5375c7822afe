"""The controls of one simulated WooCommerce shop. Amounts are decimal strings."""

from __future__ import annotations

import secrets
import time
from typing import TYPE_CHECKING, Any

from requests import Response, request

from .woocommerce.authentication import signature

if TYPE_CHECKING:
    from .client import SandboxControl

HANDLER = "woocommerce"
Record = dict[str, Any]


class ShopControl:
    def __init__(self, sandbox: SandboxControl, name: str) -> None:
        self.sandbox = sandbox
        self.name = name
        self.url = f"{sandbox.api_base(HANDLER)}/{name}"
        self._provider = sandbox.provider(HANDLER, name)
        self._act = self._provider.act

    def credentials(self) -> Record:
        """Return the JSON that `set_store` takes."""
        return self._provider.credentials()

    def configure(self, **options: Any) -> Record:
        return self._provider.configure(**options)

    def add_product(self, sku: str, price: str, **fields: Any) -> int:
        """Return the product's id. Without `stock`, its stock is not counted."""
        return int(self._act("add_product", sku=sku, price=price, **fields)["id"])

    def edit_product(self, sku: str, **fields: Any) -> None:
        self._act("edit_product", sku=sku, **fields)

    def stock(self, sku: str) -> int | None:
        stock: int | None = self._act("edit_product", sku=sku)["stock"]
        return stock

    def add_attribute(self, label: str, terms: dict[str, str]) -> None:
        """Make an attribute shop-wide. `terms` has the slug of each value."""
        self._act("add_attribute", label=label, terms=terms)

    def add_tax_rate(self, rate: str, **fields: Any) -> None:
        """Add a rate in percent, and turn taxes on."""
        self._act("add_tax_rate", rate=rate, **fields)

    def add_fee(self, title: str, cost: str, tax_class: str | None = "", **fields: Any) -> None:
        self._act("add_fee", title=title, cost=cost, tax_class=tax_class, **fields)

    def add_shipping(self, title: str, cost: str, **fields: Any) -> str:
        """Return the id of the new rate, such as `flat_rate:1`."""
        return str(self._act("add_shipping", title=title, cost=cost, **fields)["rate_id"])

    def add_pickup_location(self, title: str, **fields: Any) -> str:
        """Return the id of the new rate, such as `pickup_location:0`."""
        return str(self._act("add_pickup_location", title=title, **fields)["rate_id"])

    def add_coupon(self, code: str, value: str, **fields: Any) -> None:
        self._act("add_coupon", code=code, value=value, **fields)

    def add_customer(self, email: str, **fields: Any) -> int:
        return int(self._act("add_customer", email=email, **fields)["id"])

    def orders(self) -> list[Record]:
        """List all orders, oldest first, including drafts and the trash."""
        return list(self._act("orders")["data"])

    def order(self, order_id: int | str) -> Record:
        return self._act("order", order=order_id)

    def refunds(self, order_id: int | str | None = None) -> list[Record]:
        """List refunds, oldest first. Each names its order in `parent_id`."""
        return [
            refund
            for refund in self._act("refunds")["data"]
            if order_id is None or refund["parent_id"] == int(order_id)
        ]

    def gateway_refunds(self) -> int:
        """Count the refunds for which the shop's own gateway paid money back."""
        return sum(refund["refunded_payment"] for refund in self.refunds())

    def emails(self) -> list[Record]:
        return list(self._act("emails")["data"])

    def create_order(self, **fields: Any) -> Record:
        return self._act("create_order", **fields)

    def edit_order(self, order_id: int | str, **fields: Any) -> Record:
        """Change an order with the fields that `PUT wc/v3/orders/<id>` takes."""
        return self._act("edit_order", order=order_id, **fields)

    def complete(self, order_id: int | str) -> None:
        self.edit_order(order_id, status="completed")

    def set_status(self, order_id: int | str, status: str) -> None:
        """Set any status by its slug, including a custom one such as `shipped`."""
        self._act("set_order_status", order=order_id, status=status)

    def fulfil(
        self,
        order_id: int | str,
        quantities: dict[int, int] | None = None,
        *,
        draft: bool = False,
        replacing: int = 0,
        **tracking: str,
    ) -> int:
        """Save a fulfilment of these units, by their line's position, or of all. Return its id.

        `tracking` takes `tracking_number`, `tracking_url`, `shipment_provider` and `provider_name`.
        """
        meta: Record = {"_shipping_option": "manual-entry" if tracking else "no-info"}
        meta |= {f"_{name}": value for name, value in tracking.items()}
        if quantities:
            lines = self.order(order_id)["line_items"]
            meta["_items"] = [{"item_id": lines[i]["id"], "qty": n} for i, n in quantities.items()]
        fields = {"meta": meta, "fulfillment": replacing, "draft": draft}
        return int(self._act("fulfil_order", order=order_id, **fields)["id"])

    def delete_fulfilment(self, order_id: int | str, fulfilment_id: int) -> None:
        self._act("delete_fulfillment", order=order_id, fulfillment=fulfilment_id)

    def cancel(self, order_id: int | str) -> None:
        self.edit_order(order_id, status="cancelled")

    def trash(self, order_id: int | str) -> None:
        self._act("delete_order", order=order_id)

    def delete(self, order_id: int | str) -> None:
        self._act("delete_order", order=order_id, force=True)

    def refund(
        self,
        order_id: int | str,
        total: str,
        *,
        reason: str = "",
        line_items: list[Record] | None = None,
        restock: bool = True,
    ) -> Record:
        """Press Refund. `line_items` are those that `POST wc/v3/orders/<id>/refunds` takes."""
        fields = {"reason": reason, "line_items": line_items or [], "api_restock": restock}
        return self._act("refund_order", order=order_id, total=total, **fields)

    def fault(self, action: str, *, route: str | None = None, **settings: Any) -> str:
        """Set a fault. `route` is a pattern below `wc/v3` or `wc/store/v1`, such as `orders/*`."""
        return self._provider.fault(action, path=route and f"*/v[13]/{route}", **settings)

    def gate(self, name: str, *, times: int | None = None, **settings: Any) -> str:
        return self.fault("gate", gate=name, times=times, **settings)

    def down(self, status: int | None = None) -> None:
        """Close every connection, or respond with a proxy's HTML error page, until `up`."""
        if status is None:
            self.fault("drop_before", times=None)
        else:
            self.fault("error_before", times=None, status=status, html=True)

    def up(self) -> None:
        """Clear all of this shop's faults."""
        for fault in self.sandbox.faults():
            if (fault["handler"], fault["account"]) == (HANDLER, self.name):
                self.sandbox.clear_faults(fault["id"])

    def requests(self, **match: Any) -> list[Record]:
        return self._provider.requests(**match)

    def request(
        self, method: str, route: str, *, params: Record | None = None, json: Any = None
    ) -> Response:
        """Send a request with an OAuth signature. `route` is such as `wc/v3/orders`."""
        credentials = self.credentials()
        url = f"{credentials['url']}/wp-json/{route}"
        query = {
            "oauth_consumer_key": credentials["consumer_key"],
            "oauth_nonce": secrets.token_hex(16),
            "oauth_signature_method": "HMAC-SHA256",
            "oauth_timestamp": str(int(time.time())),
            **{name: str(value) for name, value in (params or {}).items()},
        }
        query["oauth_signature"] = signature(method, url, query, credentials["consumer_secret"])
        return request(method, url, params=query, json=json, timeout=60)
