"""An action adds entries to a purchase's history and never changes an earlier one."""

from __future__ import annotations

import pytest

from orders.clock import database_now
from orders.models import Order
from orders.payments import look_up
from orders.sandbox.client import SandboxControl
from tests.orders.admin.test_manual_resolution import EVIDENCE, fail_look_ups, resolve_path
from tests.orders.purchases.histories import History
from tests.support.shops.shop import Shop, addressed, new_key
from tests.support.shops.users import staff_of

pytestmark = pytest.mark.slow


@pytest.mark.extended
def test_throughout_the_order_lifecycle(acme: Shop, stripe: SandboxControl) -> None:
    checkout = acme.checkout(capture="manual", **addressed({"buyer": {"email": "zoe@example.com"}}))
    history = History(checkout)
    history.check()
    acme.complete(checkout, new_key(), "pm_card_chargeDeclined")
    history.check()
    charge = acme.complete(checkout, new_key(), "pm_sandbox_drop_after").json()
    history.check()
    look_up.look_up(charge["id"], actor="system:test", now=database_now())
    history.check()
    order = Order.objects.get(checkout=checkout)
    for action, body in (
        ("capture", {}),
        ("ship", {"carrier": "DHL"}),
        ("refund", {"amount": 500}),
    ):
        response = acme.order_action(order.id, action, body)
        assert response.status == 200
        history.check()
    stripe.end_refund(response.json()["reference"], "failed")
    acme.refund_in_dashboard(stripe, order.id, 700)
    acme.post_events(stripe)
    history.check()
    assert acme.order_action(order.id, "shipping", {"carrier": "UPS"}).status == 200

    titles = history.check()

    assert "Refund of 5.00 USD failed" in titles
    assert "7.00 USD refunded in the Stripe Dashboard" in titles
    assert titles[-1] == "Shipping details updated"


def test_when_a_failed_payment_is_later_reported_as_succeeded(
    acme: Shop, stripe: SandboxControl
) -> None:
    checkout = acme.checkout()
    history = History(checkout)
    charge = acme.complete(checkout, new_key(), "pm_sandbox_drop_after").json()
    history.check()
    acme.let_time_pass(120)
    history = History(checkout)  # ageing the operation moves the time at which it was sent
    history.check()
    fail_look_ups(acme, stripe)
    staff_of("finance").do(resolve_path(charge), verdict="failed", reference="", reason=EVIDENCE)
    history.check()

    acme.post_events(stripe, "payment_intent.succeeded")

    titles = history.check()
    assert "Payment of 35.00 USD marked as failed" in titles
    assert "Stripe reported an unexpected transaction" in titles
