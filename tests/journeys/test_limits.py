"""What a viewer may not do, and what does not exist for another shop."""

from __future__ import annotations

from orders.sandbox.client import SandboxControl
from tests.journeys.browser import Visitor
from tests.journeys.goods import Bought, buy
from tests.people import member_of
from tests.shop import Shop


class TestAViewer:
    """Sees everything of the shop's, and moves nothing."""

    def test_is_offered_no_step(self, order: Bought, viewer: Visitor) -> None:
        viewer.go(f"/orders/{order.id}")
        viewer.see("Payments and refunds")
        viewer.examine()
        assert viewer.page.locator("main .purchase-head").get_by_role("button").count() == 0
        assert viewer.page.locator("main .purchase-head .button").count() == 0
        assert "…" not in viewer.page.locator("main a").all_inner_texts()
        viewer.go("/orders/keys")
        assert viewer.page.get_by_text("Create an API key").count() == 0

    def test_is_refused_by_the_server_too(
        self, acme: Shop, order: Bought, stripe: SandboxControl, viewer: Visitor
    ) -> None:
        for address, roles in [("refund", "managers"), ("ship", "shippers and managers")]:
            viewer.go("/orders/settings")
            token = viewer.page.locator("input[name=csrfmiddlewaretoken]").first.input_value()
            response = viewer.page.request.post(
                f"{viewer.url}/orders/{order.id}/{address}",
                form={"amount": "35.00", "csrfmiddlewaretoken": token},
                headers={"Referer": viewer.url, "Origin": viewer.url},
            )
            assert response.status == 403
            assert f"Only {roles} can do this" in response.text()
            assert viewer.go(f"/orders/{order.id}/{address}") == 403
        assert acme.order(order.id)["status"] == "confirmed"
        assert stripe.summary(acme.account).refunds == 0


class TestAnotherShop:
    """Does not exist."""

    def test_is_not_there_at_any_address(self, acme: Shop, rival: Shop, manager: Visitor) -> None:
        theirs = buy(rival)
        key = "_".join(rival.keys["merchant"].split("_")[:3])
        for address in (theirs.id, f"{theirs.id}/refund", f"keys/{key}/revoke"):
            assert manager.go(f"/orders/{address}") == 404
            manager.see("Page not found")

    def test_is_found_by_no_search(self, acme: Shop, rival: Shop) -> None:
        theirs = buy(rival, buyer={"name": "Åsa Lindqvist", "email": "asa@example.com"})
        manager = member_of(acme, "manager")
        for text in (theirs.id, theirs.key, theirs.payment, theirs.checkout, "asa@example.com"):
            assert "No results" in manager.see(f"/orders/?q={text}")
            page = manager.see(f"/orders/what-happened?q={text}")
            assert "No results for this key, ID or email." in page
            assert "35.00" not in page
