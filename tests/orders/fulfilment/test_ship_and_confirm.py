"""Shipping and confirming an order, which move no money."""

from __future__ import annotations

import pytest

from orders.sandbox.client import SandboxControl
from tests.support.shops.shop import Shop, new_key, open_shop


class TestShippingAndConfirming:
    @pytest.mark.slow
    def test_return_the_order_and_replay_it(self, stripe: SandboxControl) -> None:
        shop = open_shop("acme", confirm="manual")
        order_id, key = shop.bought(), new_key()
        parcel = {"carrier": "Post", "tracking_number": "RR1"}

        confirmed = [shop.order_action(order_id, "confirm", key=key) for _ in range(2)]
        shipped = [shop.order_action(order_id, "ship", parcel, key=f"{key}-ship") for _ in range(2)]

        assert [response.json()["status"] for response in confirmed] == ["confirmed"] * 2
        assert [response.json()["shipping"] for response in shipped] == [parcel] * 2
        assert [response.replayed for response in (*confirmed, *shipped)] == [
            False,
            True,
            False,
            True,
        ]
        entries = [
            entry
            for entry in shop.mutations(order_id=order_id)
            if entry["mutation_type"] != "create"
        ]
        assert [
            (entry["mutation_type"], entry["from_status"], entry["to_status"]) for entry in entries
        ] == [
            ("confirm", "created", "confirmed"),
            ("ship", "confirmed", "shipped"),
        ]
        assert [entry["idempotency_key"] for entry in entries] == [key, f"{key}-ship"]

    def test_require_stock(self, stripe: SandboxControl) -> None:
        shop = open_shop("acme", confirm="manual")
        order_id = shop.bought()

        response = shop.order_action(order_id, "confirm", {"stock_available": False})

        assert (response.status, response.json()["code"]) == (409, "invalid_transition")
        assert "stock" in response.json()["violations"][0]
        checked = shop.mutations(order_id=order_id)[-1]["preconditions"]
        assert {"name": "stock", "passed": False} in checked
        assert shop.order_action(order_id, "confirm", {"stock_available": True}).status == 200

    def test_remember_missing_stock_until_it_is_available(self, stripe: SandboxControl) -> None:
        shop = open_shop("acme", confirm="manual")
        order_id, key = shop.bought(), new_key()

        responses = [
            shop.order_action(order_id, "confirm", body, key=key if body else "")
            for body in ({"stock_available": False}, None, {"stock_available": False}, None)
        ]

        assert [response.status for response in responses] == [409] * 4
        assert all("stock" in response.json()["violations"][0] for response in responses)
        assert shop.order_action(order_id, "confirm", {"stock_available": True}).status == 200

    @pytest.mark.slow
    def test_do_not_follow_a_capture_while_stock_is_missing(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        missing, in_stock = acme.bought(capture="manual"), acme.bought(capture="manual")
        for order_id in (missing, in_stock):
            assert acme.order_action(order_id, "confirm", {"stock_available": False}).status == 409
        assert acme.order_action(in_stock, "confirm", {"stock_available": True}).status == 409

        captured = [
            acme.order_action(order_id, "capture").json()["order"]
            for order_id in (missing, in_stock)
        ]

        assert [order["payment"]["status"] for order in captured] == ["captured"] * 2
        assert [order["status"] for order in captured] == ["created", "confirmed"]
