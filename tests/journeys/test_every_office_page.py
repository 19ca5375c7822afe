"""A tour of the back office, by desk and by phone: everybody can use each of its pages.

`make screenshots` takes the tour and keeps the screenshots that the docs embed.
"""

from __future__ import annotations

import pytest
from playwright.sync_api import ViewportSize

from orders.anomalies.watch_anomalies import watch_anomalies
from orders.models import Finding, Merchant, Operation, RefundRequest
from orders.sandbox.client import SandboxControl
from tests import proof
from tests.journeys.browser import WIDTHS
from tests.journeys.conftest import Visit
from tests.journeys.goods import Bought, buy, fill, webhook_of
from tests.people import staff_of
from tests.shop import open_shop

# All lists are one page with other columns; the full proof looks at each.
LISTS = (
    "orders/order",
    "orders/operation",
    "idempotency/arrival",
    "audit/mutationattempt",
)
EVERY_LIST = (
    "orders/order",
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


def addresses(sold: dict[str, Bought], shop_id: str) -> dict[str, str]:
    """Return every page of the tour by the name of its picture."""
    order, unknown = sold["shipped"], sold["unknown"]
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
        "nothing": "/admin/orders/order/000000000000000000000000/",
        **{
            f"list-{one.partition('/')[2]}": f"/admin/{one}/?merchant={shop_id}"
            for one in (EVERY_LIST if proof.IS_FULL else LISTS)
        },
    }


@pytest.mark.timeout(300)
class TestEveryPageOfTheOffice:
    """What axe and the ruler say."""

    @pytest.mark.parametrize("size", WIDTHS)
    def test_can_be_used_by_everybody(
        self, stripe: SandboxControl, visit: Visit, size: ViewportSize
    ) -> None:
        shop = open_shop("nordljus", time_zone="Europe/Stockholm")
        sold = fill(shop, stripe)
        for _ in range(2):
            buy(shop, buyer={"name": "Noor Haddad", "email": "noor.h@example.com"})
        Merchant.objects.filter(id=shop.id).update(support_refund_limits={"usd": 1000})
        asker, someone = visit(size=size), visit(size=size)
        asker.go("/admin/")
        asker.examine()
        asker.show("office-sign-in")
        asker.act_as(staff_of("support"))
        asker.go(f"/admin/purchases/{sold['to ship'].id}/refund/")
        asker.fill("Reason", "Never arrived")
        asker.press("Ask finance to refund 23.90 USD")
        asker.see("is awaiting approval")
        request = RefundRequest.objects.get(order_id=sold["to ship"].id)
        someone.act_as(staff_of("finance"))
        pages = addresses(sold, shop.id)
        webhook = webhook_of(shop)
        pages["webhook"] = f"/admin/orders/webhookendpoint/{webhook.endpoint_id}/"
        pages["webhook-delivery"] = f"/admin/orders/webhookdelivery/{webhook.id}/"
        pages["request"] = f"/admin/orders/refundrequest/{request.id}/"

        for name, address in pages.items():
            assert someone.go(address) == (404 if name == "nothing" else 200), address
            someone.examine()
            someone.show(f"office-{name}")
