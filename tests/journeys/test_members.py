"""A shop's people at their work: a manager, a viewer, and somebody of another shop."""

from __future__ import annotations

import csv
from pathlib import Path

import pytest

from orders.models import ApiKey, Operation
from tests.journeys.browser import Visitor
from tests.journeys.goods import Bought, buy, do
from tests.shop import Shop


class TestFinding:
    """An order, by whatever one has of it."""

    def test_leads_to_it_by_each_of_its_ids(
        self, acme: Shop, order: Bought, manager: Visitor
    ) -> None:
        charge = Operation.objects.get(order_id=order.id, type="charge")
        for text in (
            order.id,
            order.key,
            order.checkout,
            order.payment,
            charge.id,
            charge.request_id,
        ):
            response = manager.page.request.get(f"{manager.url}/orders/search", params={"q": text})
            assert response.url.endswith(f"/orders/{order.id}")

    def test_narrows_the_list_down(self, acme: Shop, order: Bought, manager: Visitor) -> None:
        shipped = buy(acme)
        do(acme, shipped, "ship")
        manager.go("/orders/")
        manager.page.get_by_text("Filter", exact=True).click()
        manager.choose("Fulfilment status", "Shipped or collected")
        manager.press("Apply")
        manager.see("1 result")
        manager.see(shipped.name)
        assert order.name not in manager.text
        manager.follow("Remove filter Fulfilment: Shipped or collected")
        manager.see(order.name)


class TestOtherSteps:
    """Each asked on one page."""

    def test_ship_an_order(self, acme: Shop, order: Bought, manager: Visitor) -> None:
        manager.go(f"/orders/{order.id}")
        manager.follow("Ship")
        manager.fill("Carrier", "PostNord")
        manager.fill("Tracking number", "373501")
        manager.press("Mark as shipped")
        manager.see("The order is shipped.")
        assert acme.order(order.id)["shipping"] == {
            "carrier": "PostNord",
            "tracking_number": "373501",
        }
        actors = {line["actor"] for line in acme.mutations(order_id=order.id, mutation_type="ship")}
        assert {actor.rpartition("@")[2] for actor in actors} == {"pages"}

    @pytest.mark.parametrize(
        ("leads", "button", "ends"),
        [
            ("Capture", "Capture 35.00 USD", ("confirmed", "captured")),
            ("Void", "Release 35.00 USD and cancel the order", ("cancelled", "voided")),
        ],
    )
    def test_take_or_release_what_is_reserved(
        self, acme: Shop, manager: Visitor, leads: str, button: str, ends: tuple[str, str]
    ) -> None:
        order = buy(acme, capture="manual")
        manager.go(f"/orders/{order.id}")
        manager.follow(leads)
        manager.press(button)
        manager.see("Payments and refunds")
        seen = acme.order(order.id)
        assert (seen["status"], seen["payment"]["status"]) == ends


class TestAnswering:
    """What happened to my request?"""

    def test_leads_to_the_purchase(self, order: Bought, viewer: Visitor) -> None:
        viewer.go("/orders/")
        viewer.follow("Request look-up")
        viewer.fill("Key, ID or email", order.key)
        viewer.press("Show")
        viewer.page.wait_for_url(f"**/orders/{order.id}")
        viewer.see("No. 35.00 USD was charged once.")

    def test_says_when_there_is_nothing(self, acme: Shop, viewer: Visitor) -> None:
        viewer.go("/orders/what-happened?q=never-seen")
        viewer.see("No results for this key, ID or email.")


class TestExporting:
    """The list, taken along."""

    def test_takes_what_the_list_shows(
        self, acme: Shop, order: Bought, viewer: Visitor, tmp_path: Path
    ) -> None:
        buy(acme, buyer={"name": "Somebody Else"})
        viewer.go("/orders/?q=lindqvist&state=to_ship")
        with viewer.page.expect_download() as waiting:
            viewer.press("Export")
        path = tmp_path / "orders.csv"
        waiting.value.save_as(path)
        assert waiting.value.suggested_filename.startswith(f"orders-{acme.id}-")
        [line] = csv.DictReader(path.read_text("utf-8-sig").splitlines())
        assert (line["order_id"], line["amount_total"], line["buyer_name"]) == (
            order.id,
            "35.00",
            "Åsa Lindqvist",
        )


class TestApiKeys:
    """For the shop's programs."""

    def test_are_shown_once_and_revoked_for_good(self, acme: Shop, manager: Visitor) -> None:
        manager.go("/orders/keys")
        manager.choose("Role", "Operator: read-only access")
        manager.fill("Name", "reports")
        manager.press_twice("Create key")
        manager.see("API key created")
        token = manager.page.locator(".secret").inner_text()
        assert acme.call("GET", f"/merchants/{acme.id}/orders", token=token).status == 200
        made = ApiKey.objects.filter(merchant_id=acme.id, name="reports")
        assert [one.role for one in made] == ["operator"]

        manager.follow("Done")
        manager.see("operator:reports")
        assert token not in manager.page.content()
        manager.follow(f"Revoke {made[0].prefix}")
        manager.press("Revoke key")
        manager.see("is revoked. It stops working within 5 seconds.")
        assert ApiKey.objects.get(id=made[0].id).revoked_at is not None
        lines = acme.mutations(mutation_type="revoke_api_key")
        assert [line["handler_response"]["api_key"] for line in lines] == [made[0].prefix]
