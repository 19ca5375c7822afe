"""A request names items, and a newer one replaces it."""

import re

import pytest
from django.test import Client

from tests.orders.order_requests.test_pages import decision_path, link_of, requests_of
from tests.support.buyers.order_requests import current, decide, requested, send_request
from tests.support.shops.bookshop import BOOK, MUG, TEE, buy, line, sold
from tests.support.shops.users import filled_in, member_of

pytestmark = pytest.mark.slow


class TestCancellingOneItem:
    @pytest.mark.sample("rest")
    @pytest.mark.parametrize("way", [pytest.param("rest", marks=pytest.mark.fast), "pages"])
    def test_refunds_it_and_lets_the_others_ship(self, acme, way):
        order_id = buy(acme)
        if way == "rest":
            request = requested(acme, order_id, line_items=line(MUG))
        else:
            link = link_of(order_id)
            form = filled_in(Client().get(link).text) | {"quantity_0": "0", "quantity_2": "0"}
            assert Client().post(f"{link}/requests", form | {"type": "cancel"}).status_code == 303
            [request] = requests_of(acme, order_id)
        assert request["line_items"] == line(MUG)
        [hold] = acme.order(order_id)["shipping_holds"]
        assert hold["code"] == "cancellation_requested"
        assert "or some of its items" in hold["message"]

        if way == "rest":
            decide(acme, request, "accept")
        else:
            member_of(acme, "manager").do(decision_path(request, "accept"), restock="on")

        order = acme.order(order_id)
        assert (order["amount_refunded"], order["shipping_holds"]) == (910, [])
        assert sold(acme) == {"BOOK": 1, "TEE-M": 1}
        assert (
            decide(acme, requested(acme, order_id, line_items=line(BOOK)), "accept").status == 200
        )
        assert acme.order_action(order_id, "ship").json()["shipments"][0]["line_items"] == line(TEE)

    @pytest.mark.extended
    def test_never_voids_the_other_items(self, acme):
        order_id = buy(acme, capture="manual")
        body = {"type": "cancel", "line_items": line(MUG)}
        request = acme.order_action(order_id, "requests", body).json()

        response = decide(acme, request, "accept")
        assert (response.status, "Capture the items" in response.json()["detail"]) == (409, True)
        acme.order_action(order_id, "capture", {"line_items": [*line(BOOK), *line(TEE)]})

        [request] = requests_of(acme, order_id)
        assert "were cancelled, and not charged" in request["status_message"]
        assert acme.order(order_id)["shipping_holds"] == []

    def test_leads_to_a_capture_of_the_kept_items(self, acme):
        order_id, manager = buy(acme, mugs=2, capture="manual"), member_of(acme, "manager")
        request = requested(acme, order_id, line_items=line(MUG))
        page = manager.see(f"/orders/{order_id}")
        assert re.findall(r'button primary" href="(.*?)"', page) == [
            f"/orders/{order_id}/capture-items"
        ]
        assert f'"/orders/{order_id}/capture"' not in page
        assert "Capture 44.70 EUR" in manager.see(f"/orders/{order_id}/capture-items")

        page = manager.do(f"/orders/{order_id}/capture-items", restock="on")

        assert "44.70 EUR captured, 9.10 EUR released" in page
        message = current(acme, request)["status_message"]
        assert "is closed. These items were cancelled, and not charged." in message
        assert (acme.order(order_id)["shipping_holds"], sold(acme)["MUG"]) == ([], 1)

    @pytest.mark.sample("rest-shipped1")
    @pytest.mark.parametrize("shipped", [[BOOK], [BOOK, TEE]])
    @pytest.mark.parametrize("way", ["rest", "page"])
    def test_is_not_reported_as_accepted_for_an_item_that_has_shipped(self, acme, way, shipped):
        order_id = buy(acme)
        request = requested(acme, order_id, line_items=[*line(BOOK), *line(MUG)])
        parcel = [item for index in shipped for item in line(index)]
        body = {"line_items": parcel, "despite_holds": ["cancellation_requested"]}
        acme.order_action(order_id, "ship", body)

        if way == "rest":
            decide(acme, request, "accept")
        else:
            member_of(acme, "manager").do(decision_path(request, "accept"))

        message = current(acme, request)["status_message"]
        assert "It is accepted only for 1 × Mug. 9.10 EUR was refunded." in message

    def test_closes_when_the_item_ships(self, acme):
        order_id = buy(acme)
        request = requested(acme, order_id, line_items=line(MUG))

        body = {"line_items": line(MUG), "despite_holds": ["cancellation_requested"]}
        acme.order_action(order_id, "ship", body)

        assert "Ask for a return instead" in current(acme, request)["status_message"]
        assert acme.order(order_id)["shipping_holds"] == []
        assert send_request(acme, order_id, line_items=line(MUG)).status == 409


class TestANewerRequest:
    @pytest.mark.fast
    def test_adds_an_item_to_a_pending_return(self, acme):
        order_id = buy(acme, ships=True)
        first = requested(acme, order_id, 1)

        second = requested(acme, order_id, 1, 1)

        assert current(acme, first)["status"] == "closed"
        assert decide(acme, first, "accept").status == 409
        assert decide(acme, second, "accept").json()["amount"] == 1980

    def test_starts_from_the_pending_items_on_the_buyers_page(self, acme):
        order_id = buy(acme, ships=True)
        requested(acme, order_id, 1)
        link = link_of(order_id)

        form = filled_in(Client().get(link).text) | {"type": "return", "quantity_1": "1"}
        Client().post(f"{link}/requests", form)

        assert requests_of(acme, order_id)[0]["line_items"] == [*line(BOOK), *line(MUG)]

    def test_keeps_the_items_of_an_approved_return(self, acme):
        order_id = buy(acme, ships=True)
        decide(acme, requested(acme, order_id, 1), "approve")

        assert "Include its items" in send_request(acme, order_id, 0, 1).json()["detail"]
        assert requested(acme, order_id, 1, 1)["waiting_for"] == "merchant"

    def test_widens_a_cancellation_and_keeps_the_order_on_hold(self, acme):
        order_id = buy(acme)
        requested(acme, order_id, line_items=line(MUG))

        whole = requested(acme, order_id)

        assert len(acme.order(order_id)["shipping_holds"]) == 1
        assert decide(acme, whole, "accept").json()["amount"] == 4470
