"""Shipping and confirming an order, which move no money."""

from __future__ import annotations

import pytest

from orders.sandbox.client import SandboxControl
from tests.shop import Shop, new_key, open_shop


class TestShippingAndConfirming:
    @pytest.mark.slow
    def test_answer_with_the_order_and_repeat_it(self, stripe: SandboxControl) -> None:
        shop = open_shop("acme", confirm="manual")
        order_id, key = shop.bought(), new_key()
        parcel = {"carrier": "Post", "tracking_number": "RR1"}

        confirmed = [shop.ask(order_id, "confirm", key=key) for _ in range(2)]
        shipped = [shop.ask(order_id, "ship", parcel, key=f"{key}-ship") for _ in range(2)]

        assert [one.json()["status"] for one in confirmed] == ["confirmed"] * 2
        assert [one.json()["shipping"] for one in shipped] == [parcel] * 2
        assert [one.replayed for one in (*confirmed, *shipped)] == [False, True, False, True]
        told = [
            one for one in shop.mutations(order_id=order_id) if one["mutation_type"] != "create"
        ]
        assert [(one["mutation_type"], one["from_status"], one["to_status"]) for one in told] == [
            ("confirm", "created", "confirmed"),
            ("ship", "confirmed", "shipped"),
        ]
        assert [one["idempotency_key"] for one in told] == [key, f"{key}-ship"]

    def test_need_the_goods(self, stripe: SandboxControl) -> None:
        shop = open_shop("acme", confirm="manual")
        order_id = shop.bought()

        response = shop.ask(order_id, "confirm", {"stock_available": False})

        assert (response.status, response.json()["code"]) == (409, "invalid_transition")
        assert "stock" in response.json()["violations"][0]
        checked = shop.mutations(order_id=order_id)[-1]["preconditions"]
        assert {"name": "stock", "passed": False} in checked
        assert shop.ask(order_id, "confirm", {"stock_available": True}).status == 200

    def test_remember_that_the_goods_are_missing_until_they_are_there(
        self, stripe: SandboxControl
    ) -> None:
        shop = open_shop("acme", confirm="manual")
        order_id, key = shop.bought(), new_key()

        responses = [
            shop.ask(order_id, "confirm", body, key=key if body else "")
            for body in ({"stock_available": False}, None, {"stock_available": False}, None)
        ]

        assert [one.status for one in responses] == [409] * 4
        assert all("stock" in one.json()["violations"][0] for one in responses)
        assert shop.ask(order_id, "confirm", {"stock_available": True}).status == 200

    @pytest.mark.slow
    def test_are_not_done_by_a_capture_while_the_goods_are_missing(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        missing, found = acme.bought(capture="manual"), acme.bought(capture="manual")
        for order_id in (missing, found):
            assert acme.ask(order_id, "confirm", {"stock_available": False}).status == 409
        assert acme.ask(found, "confirm", {"stock_available": True}).status == 409

        captured = [acme.ask(order_id, "capture").json()["order"] for order_id in (missing, found)]

        assert [one["payment"]["status"] for one in captured] == ["captured"] * 2
        assert [one["status"] for one in captured] == ["created", "confirmed"]
