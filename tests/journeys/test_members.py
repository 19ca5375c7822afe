"""Daily tasks of a merchant's managers and viewers, in a browser."""

from __future__ import annotations

import csv
from pathlib import Path

import pytest

from orders.models import ApiKey, Operation
from tests.journeys.browser import Visitor
from tests.journeys.goods import SampleOrder, buy, order_action
from tests.support.shops.shop import Shop


class TestSearch:
    @pytest.mark.extended
    def test_opens_an_order_by_each_of_its_ids(
        self, acme: Shop, order: SampleOrder, manager: Visitor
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

    @pytest.mark.extended
    def test_filters_the_list(self, acme: Shop, order: SampleOrder, manager: Visitor) -> None:
        shipped = buy(acme)
        order_action(acme, shipped, "ship")
        manager.go("/orders/")
        manager.page.get_by_text("Filter", exact=True).click()
        manager.choose("Fulfilment status", "Shipped or collected")
        manager.press("Apply")
        manager.see("1 result")
        manager.see(shipped.name)
        assert order.name not in manager.text
        manager.follow("Remove filter Fulfilment: Shipped or collected")
        manager.see(order.name)


class TestOrderActions:
    @pytest.mark.extended
    def test_ship_an_order(self, acme: Shop, order: SampleOrder, manager: Visitor) -> None:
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
        actors = {
            entry["actor"] for entry in acme.mutations(order_id=order.id, mutation_type="ship")
        }
        assert {actor.rpartition("@")[2] for actor in actors} == {"pages"}

    @pytest.mark.extended
    @pytest.mark.parametrize(
        ("link", "button", "statuses"),
        [
            ("Capture", "Capture 35.00 USD", ("confirmed", "captured")),
            ("Void", "Release 35.00 USD and cancel the order", ("cancelled", "voided")),
        ],
    )
    def test_capture_or_void_an_authorisation(
        self, acme: Shop, manager: Visitor, link: str, button: str, statuses: tuple[str, str]
    ) -> None:
        order = buy(acme, capture="manual")
        manager.go(f"/orders/{order.id}")
        manager.follow(link)
        manager.press(button)
        manager.see("Timeline")
        updated = acme.order(order.id)
        assert (updated["status"], updated["payment"]["status"]) == statuses


class TestRequestLookUp:
    @pytest.mark.extended
    def test_opens_the_purchase(self, order: SampleOrder, viewer: Visitor) -> None:
        viewer.go("/orders/")
        viewer.follow("Request look-up")
        viewer.fill("Key, ID or email", order.key)
        viewer.press("Show")
        viewer.page.wait_for_url(f"**/orders/{order.id}")
        viewer.see("35.00 USD paid")

    @pytest.mark.extended
    def test_reports_no_results(self, acme: Shop, viewer: Visitor) -> None:
        viewer.go("/orders/what-happened?q=never-seen")
        viewer.see("No results for this key, ID or email.")


class TestExporting:
    def test_exports_the_filtered_list(
        self, acme: Shop, order: SampleOrder, viewer: Visitor, tmp_path: Path
    ) -> None:
        buy(acme, buyer={"name": "Somebody Else"})
        viewer.go("/orders/?q=lindqvist&state=to_ship")
        with viewer.page.expect_download() as download:
            viewer.press("Export")
        path = tmp_path / "orders.csv"
        download.value.save_as(path)
        assert download.value.suggested_filename.startswith(f"orders-{acme.id}-")
        [row] = csv.DictReader(path.read_text("utf-8-sig").splitlines())
        assert (row["order_id"], row["amount_total"], row["buyer_name"]) == (
            order.id,
            "35.00",
            "Åsa Lindqvist",
        )


class TestApiKeys:
    @pytest.mark.extended
    def test_are_shown_once_and_can_be_revoked(self, acme: Shop, manager: Visitor) -> None:
        manager.go("/orders/keys")
        manager.choose("Role", "Operator: read-only access")
        manager.fill("Name", "reports")
        manager.press_twice("Create key")
        manager.see("API key created")
        token = manager.page.locator(".secret").inner_text()
        assert acme.call("GET", f"/merchants/{acme.id}/orders", token=token).status == 200
        keys = ApiKey.objects.filter(merchant_id=acme.id, name="reports")
        assert [key.role for key in keys] == ["operator"]

        manager.follow("Done")
        manager.see("operator:reports")
        assert token not in manager.page.content()
        manager.follow(f"Revoke {keys[0].prefix}")
        manager.press("Revoke key")
        manager.see("is revoked. It stops working within 5 seconds.")
        assert ApiKey.objects.get(id=keys[0].id).revoked_at is not None
        entries = acme.mutations(mutation_type="revoke_api_key")
        assert [entry["handler_response"]["api_key"] for entry in entries] == [keys[0].prefix]
