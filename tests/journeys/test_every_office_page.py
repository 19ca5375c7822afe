"""Accessibility and layout of every back office page, on a desktop and a phone.

`make screenshots` runs this tour to take the screenshots for the docs.
"""

from __future__ import annotations

import pytest
from playwright.sync_api import ViewportSize

from orders.anomalies.watch_anomalies import watch_anomalies
from orders.models import Finding, Merchant, Operation, RefundRequest
from orders.sandbox.client import SandboxControl
from tests.journeys.browser import WIDTHS
from tests.journeys.conftest import Visit
from tests.journeys.goods import SampleOrder, buy, fill, webhook_of
from tests.support.runner import proof
from tests.support.shops.shop import open_shop
from tests.support.shops.users import staff_of

# The lists share one template, so only a full run checks all of them.
LISTS = (
    "purchases",
    "orders/operation",
    "idempotency/arrival",
    "audit/mutationattempt",
)
EVERY_LIST = (
    "purchases",
    "orders/operation",
    "orders/checkoutsession",
    "orders/refundrequest",
    "orders/externalmovement",
    "orders/orphancharge",
    "orders/finding",
    "orders/providerevent",
    "orders/merchant",
    "orders/apikey",
    "orders/member",
    "orders/webhookendpoint",
    "orders/webhookdelivery",
    "idempotency/idempotencyrecord",
    "idempotency/arrival",
    "idempotency/outboxevent",
    "audit/mutationattempt",
)


def page_paths(orders: dict[str, SampleOrder], shop_id: str) -> dict[str, str]:
    """Return each page's path, keyed by screenshot name."""
    order, unknown = orders["shipped"], orders["unknown"]
    operation = Operation.objects.get(order_id=unknown.id, status="indeterminate")
    watch_anomalies()
    finding = Finding.still_open().filter(merchant=shop_id).latest("id")
    return {
        "front": "/admin/",
        "search": "/admin/purchases/search/?q=example.com",
        "purchase": f"/admin/purchases/{order.id}/",
        "purchase-unknown": f"/admin/purchases/{unknown.id}/",
        "customer": f"/admin/purchases/{order.id}/customer/",
        "refund": f"/admin/purchases/{order.id}/refund/",
        "operation": f"/admin/orders/operation/{operation.id}/",
        "settle": f"/admin/orders/operation/{operation.id}/settle/",
        "merchant": f"/admin/orders/merchant/{shop_id}/",
        "anomalies": "/admin/anomalies/",
        "finding": f"/admin/orders/finding/{finding.id}/",
        "close-finding": f"/admin/orders/finding/{finding.id}/close/",
        "runbook": "/admin/docs/runbook.md",
        "account": "/admin/account/",
        "second-factor": "/admin/second-factor/",
        "password": "/admin/password/",
        "nothing": "/admin/purchases/000000000000000000000000/",
        **{
            f"list-{model.rpartition('/')[2]}": f"/admin/{model}/?merchant={shop_id}"
            for model in (EVERY_LIST if proof.IS_FULL else LISTS)
        },
    }


class TestEveryPageOfTheBackOffice:
    """`make screenshots` selects this class by its name."""

    @pytest.mark.parametrize("size", WIDTHS)
    def test_is_accessible(self, stripe: SandboxControl, visit: Visit, size: ViewportSize) -> None:
        shop = open_shop("nordljus", time_zone="Europe/Stockholm")
        orders = fill(shop, stripe)
        for _ in range(2):
            buy(shop, buyer={"name": "Noor Haddad", "email": "noor.h@example.com"})
        Merchant.objects.filter(id=shop.id).update(support_refund_limits={"usd": 1000})
        support, finance = visit(size=size), visit(size=size)
        support.go("/admin/")
        support.examine()
        support.show("office-sign-in")
        support.act_as(staff_of("support"))
        support.go(f"/admin/purchases/{orders['to ship'].id}/refund-all/")
        support.fill("Reason", "Never arrived")
        support.press("Ask finance to refund 23.90 USD")
        support.see("is awaiting approval")
        request = RefundRequest.objects.get(order_id=orders["to ship"].id)
        finance.act_as(staff_of("finance"))
        pages = page_paths(orders, shop.id)
        webhook = webhook_of(shop)
        pages["webhook"] = f"/admin/orders/webhookendpoint/{webhook.endpoint_id}/"
        pages["webhook-delivery"] = f"/admin/orders/webhookdelivery/{webhook.id}/"
        pages["request"] = f"/admin/orders/refundrequest/{request.id}/"

        for name, path in pages.items():
            assert finance.go(path) == (404 if name == "nothing" else 200), path
            finance.examine()
            finance.show(f"office-{name}")
