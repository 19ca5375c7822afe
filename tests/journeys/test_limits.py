"""Viewer permissions and tenant isolation in a browser."""

from __future__ import annotations

import pytest

from orders.sandbox.client import SandboxControl
from tests.journeys.browser import Visitor
from tests.journeys.goods import SampleOrder, buy
from tests.support.shops.shop import Shop
from tests.support.shops.users import member_of


class TestViewer:
    @pytest.mark.extended
    def test_sees_no_action_buttons(self, order: SampleOrder, viewer: Visitor) -> None:
        viewer.go(f"/orders/{order.id}")
        viewer.see("Timeline")
        viewer.examine()
        assert viewer.page.locator("main .purchase-head").get_by_role("button").count() == 0
        assert viewer.page.locator("main .purchase-head a.button").count() == 0
        assert "…" not in viewer.page.locator("main a").all_inner_texts()
        viewer.go("/orders/keys")
        assert viewer.page.get_by_text("Create an API key").count() == 0

    def test_direct_posts_are_forbidden(
        self, acme: Shop, order: SampleOrder, stripe: SandboxControl, viewer: Visitor
    ) -> None:
        for path, roles in [("refund", "managers"), ("ship", "shippers and managers")]:
            viewer.go("/orders/settings")
            token = viewer.page.locator("input[name=csrfmiddlewaretoken]").first.input_value()
            response = viewer.page.request.post(
                f"{viewer.url}/orders/{order.id}/{path}",
                form={"amount": "35.00", "csrfmiddlewaretoken": token},
                headers={"Referer": viewer.url, "Origin": viewer.url},
            )
            assert response.status == 403
            assert f"Only {roles} can do this" in response.text()
            assert viewer.go(f"/orders/{order.id}/{path}") == 403
        assert acme.order(order.id)["status"] == "confirmed"
        assert stripe.summary(acme.account).refunds == 0


@pytest.mark.extended
class TestAnotherMerchant:
    def test_pages_return_404(self, acme: Shop, rival: Shop, manager: Visitor) -> None:
        rival_order = buy(rival)
        key = "_".join(rival.keys["merchant"].split("_")[:3])
        for path in (rival_order.id, f"{rival_order.id}/refund", f"keys/{key}/revoke"):
            assert manager.go(f"/orders/{path}") == 404
            manager.see("Page not found")

    def test_orders_are_not_searchable(self, acme: Shop, rival: Shop) -> None:
        rival_order = buy(rival, buyer={"name": "Åsa Lindqvist", "email": "asa@example.com"})
        manager = member_of(acme, "manager")
        for text in (
            rival_order.id,
            rival_order.key,
            rival_order.payment,
            rival_order.checkout,
            "asa@example.com",
        ):
            assert "No results" in manager.see(f"/orders/?q={text}")
            page = manager.see(f"/orders/what-happened?q={text}")
            assert "No results for this key, ID or email." in page
            assert "35.00" not in page
