"""A failed refund is closed with "Paid another way", and is then not paid a second time."""

from __future__ import annotations

import pytest

from orders.models import OfflineRefund
from orders.sandbox.client import SandboxControl
from tests.orders.ui.purchases.test_refunds_owed import assert_owes, fail, refund
from tests.orders.ui.states import is_listed, purchase
from tests.orders.ui.test_exports import csv_rows
from tests.orders.ui.test_totals import FIGURE
from tests.support.shops.shop import Shop, new_key
from tests.support.shops.users import member_of, staff_of

pytestmark = pytest.mark.slow

NOTE = "Bank transfer <4711>"


def path_of(order_id: str) -> str:
    return f"/orders/{order_id}/paid-another-way"


class TestPaidAnotherWay:
    def test_closes_a_full_refund_once_and_moves_no_money(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, manager = acme.bought(), member_of(acme, "manager")
        stripe.end_refund(
            refund(acme, order_id, 3500), "failed", failure_reason="lost_or_stolen_card"
        )
        acme.post_events(stripe, "refund.failed")
        page = manager.see(f"/orders/{order_id}")
        assert "The card was reported lost or stolen." in page
        assert path_of(order_id) in page
        form = manager.form(path_of(order_id), note=NOTE)
        sent = len(stripe.requests(account=acme.account))

        for _ in range(2):
            page = manager.send(path_of(order_id), form).text

        assert len(stripe.requests(account=acme.account)) == sent
        assert OfflineRefund.objects.get(order=order_id).recorded_by == manager.actor
        assert "Bank transfer &lt;4711&gt;" in page
        assert path_of(order_id) not in page
        state = purchase(acme, order_id)
        assert (state["status_detail"], state["status_advice"] or "") == ("refunded", "")
        assert "35.00 USD was paid to the buyer another way" in state["status_message"]
        assert not is_listed(acme, order_id, "queue=refund_failed")
        order = acme.order(order_id)
        amounts = ("amount_refunded", "amount_refunded_offline", "amount_refundable")
        assert [order[name] for name in amounts] == [0, 3500, 0]
        second = acme.order_action(order_id, "refund")
        assert (second.status, "paid another way" in second.json()["detail"]) == (409, True)
        entries = [row for row in acme.mutations() if row["mutation_type"] == "offline_refund"]
        assert [row["actor"] for row in entries] == [manager.actor]

    @pytest.mark.fast
    def test_covers_only_its_amount_and_stops_a_refund_form_opened_before(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, manager = acme.bought(), member_of(acme, "manager")
        fail(acme, stripe, refund(acme, order_id, 1000))
        stale_refund = manager.opens(f"/orders/{order_id}/refund")
        stale_record = manager.opens(path_of(order_id), amount="4.00", note=NOTE)

        assert "up to the 35.00 USD" in manager.do(path_of(order_id), amount="35.01", note=NOTE)
        assert "is required" in manager.do(path_of(order_id), note=" ")
        manager.do(path_of(order_id), amount="4.00", note=NOTE)

        assert "has changed to 6.00 USD" in stale_record.send().text
        page = stale_refund.send().text
        assert "has since been paid 4.00 USD another way" in page
        assert "A refund made here is in addition to that." in page
        manager.do(path_of(order_id), note=NOTE)
        assert acme.order(order_id)["amount_refunded_offline"] == 1000
        assert_owes(acme, order_id, None)
        fail(acme, stripe, refund(acme, order_id, 500))
        assert_owes(acme, order_id, "5.00")

    @pytest.mark.extended
    def test_is_for_finance_and_stops_the_retry_of_an_unsent_refund(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, key = acme.bought(), new_key()
        stripe.fault("rate_limited", account=acme.account, method="POST")
        assert acme.order_action(order_id, "refund", {"amount": 1000}, key=key).status == 503
        path = f"/admin/purchases/{order_id}/paid-another-way/"
        staff_of("support").see(path, status=403)
        member_of(acme, "viewer").see(path_of(order_id), status=403)

        staff_of("finance").do(path, note=NOTE)

        assert acme.order_action(order_id, "refund", {"amount": 1000}, key=key).status == 409
        assert stripe.summary(acme.account).refunds == 0


def paid_another_way(shop: Shop, stripe: SandboxControl) -> str:
    """Return an order of 35.00 USD whose failed refund of 10.00 USD was paid by transfer."""
    order_id = shop.bought()
    fail(shop, stripe, refund(shop, order_id, 1000))
    member_of(shop, "manager").do(path_of(order_id), note=NOTE)
    return order_id


class TestAfterPayingAnotherWay:
    def test_a_guarded_refund_must_expect_the_payment(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = paid_another_way(acme, stripe)
        body = {"amount": 1000, "expected_amount_refunded": 0}

        for stale in (body, {"amount": 1000, "expected_amount_refunded_offline": 0}):
            response = acme.order_action(order_id, "refund", stale)
            assert response.status == 409
            assert response.json()["amount_refunded_offline"] == 1000
            assert response.json()["expected_amount_refunded_offline"] == 0
        assert acme.order(order_id)["amount_refunded"] == 0

        current = {**body, "expected_amount_refunded_offline": 1000}
        assert acme.order_action(order_id, "refund", current).status == 200
        member_of(acme, "manager").do(f"/orders/{order_id}/refund", amount="5.00")
        assert acme.order(order_id)["amount_refunded"] == 1500
        assert "paid twice" not in purchase(acme, order_id)["status_advice"]

    def test_a_dashboard_refund_shows_a_warning(self, acme: Shop, stripe: SandboxControl) -> None:
        order_id = paid_another_way(acme, stripe)

        acme.refund_in_dashboard(stripe, order_id, 1000)
        acme.post_events(stripe, "refund.created")

        page = member_of(acme, "manager").see(f"/orders/{order_id}")
        assert "The buyer may have been paid twice: 10.00 USD was paid another way" in page

    @pytest.mark.extended
    def test_the_orders_export_has_it(self, acme: Shop, stripe: SandboxControl) -> None:
        paid_another_way(acme, stripe)

        [row] = csv_rows(member_of(acme, "manager").client.post("/orders/export"))

        assert list(row.items())[38] == ("amount_refunded_offline", "10.00")

    def test_totals_show_it_apart_from_net(self, acme: Shop, stripe: SandboxControl) -> None:
        paid_another_way(acme, stripe)
        manager = member_of(acme, "manager")

        figures = dict(FIGURE.findall(manager.see("/orders/totals")))

        assert (figures["USD"], figures["Net"]) == ("10.00 USD", "35.00 USD")
        assert "paid another way" not in manager.see("/orders/totals?until=2020-01-01")
