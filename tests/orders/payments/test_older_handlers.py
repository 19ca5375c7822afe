"""A handler written before partial captures and `waiting_for` still works."""

from dataclasses import replace

from orders.handlers.stripe import StripeHandler


def test_is_never_asked_for_a_partial_capture(acme, monkeypatch):
    monkeypatch.delattr(StripeHandler, "supports_partial_capture", raising=False)
    order_id = acme.bought(capture="manual")

    assert acme.order_action(order_id, "capture", {"amount": 1000}).status == 400
    assert acme.order_action(order_id, "capture", {"amount": 3500}).status == 200


def test_reports_a_pending_refund_by_its_code(acme, monkeypatch):
    send = StripeHandler.refund
    monkeypatch.setattr(StripeHandler, "refund", lambda *args: replace(send(*args), waiting_for=""))

    response = acme.order_action(acme.bought("pm_card_pendingRefund"), "refund")

    assert response.json()["waiting_for"] == "provider"
