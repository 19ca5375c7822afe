"""Merchants are warned before they capture or ship a suspect payment; buyers are not."""

import pytest

from tests.orders.api.payments import payment_of
from tests.orders.ui.purchases.test_purchase_page import headline
from tests.orders.ui.states import (
    is_listed,
    purchase,
)
from tests.support.shops.users import member_of


def warn(shop, stripe, order_id, kind="review"):
    report = stripe.open_review if kind == "review" else stripe.early_fraud_warning
    warning = report(payment_of(shop, order_id))
    shop.post_events(stripe)
    return warning


class TestAFraudWarning:
    @pytest.mark.extended
    @pytest.mark.parametrize("kind", ["review", "early_fraud_warning"])
    def test_replaces_the_advice_to_ship(self, acme, stripe, reader, kind):
        order_id = acme.bought()
        warn(acme, stripe, order_id, kind)

        page, state = reader.see(order_id), purchase(acme, order_id)

        assert headline(page)[1].startswith("Fraud warning")
        assert "Ship the order" not in page
        assert state["status_detail"] == "fraud_warning"
        for order in (state["order"], acme.order(order_id), acme.orders()[0]):
            assert order["fraud_warning"] == kind
        assert is_listed(acme, order_id, "queue=fraud_warning")
        assert not is_listed(acme, order_id, "queue=to_ship")
        for_agent = acme.get(f"{{m}}/orders/{order_id}", role="agent").content.decode()
        for text in (for_agent, state["status_message"]):
            assert "fraud" not in text.lower()

    def test_is_on_the_capture_form_until_the_review_closes(self, acme, stripe, ui_user):
        order_id = acme.bought(capture="manual")
        review = warn(acme, stripe, order_id)
        assert "Fraud warning" in ui_user.session.see(ui_user.path(order_id, "capture"))

        stripe.close_review(review["id"])
        acme.post_events(stripe)

        assert "Fraud warning cleared" in ui_user.session.see(ui_user.order(order_id))
        assert "Fraud warning" not in ui_user.session.see(ui_user.path(order_id, "capture"))

    @pytest.mark.extended
    def test_must_be_acknowledged_even_on_a_ship_form_opened_earlier(self, acme, stripe, ui_user):
        order_id = acme.bought()
        form = ui_user.session.opens(ui_user.path(order_id, "ship"))
        warn(acme, stripe, order_id)

        assert form.send().status_code == 422
        form.fields["despite_fraud_warning"] = "on"
        assert "Fraud warning" in headline(form.send().text)[1]
        assert acme.order(order_id)["status"] == "shipped"

    @pytest.mark.extended
    def test_keeps_an_order_out_of_a_batch_prepared_earlier(self, acme, stripe):
        order_id, manager = acme.bought(), member_of(acme, "manager")
        batch = manager.client.post("/orders/ship", {"lines": order_id})["Location"]
        warn(acme, stripe, order_id)

        assert "Fraud warning: do not ship" in manager.send(batch, {}).text
        assert acme.order(order_id)["status"] == "confirmed"
