"""The status and shipping advice that merchants see during refunds and captures."""

from __future__ import annotations

import pytest
from django.test import Client

from orders.models import Operation
from orders.purchases.request_status import get_request_status
from orders.purchases.verdicts import key_verdict
from orders.sandbox.client import SandboxControl
from tests.orders.api.late_money import deliver
from tests.orders.api.payments import capture_elsewhere
from tests.orders.ui.purchases.test_purchase_page import primary
from tests.support.shops.shop import Shop
from tests.support.shops.users import member_of, staff_of


def refund_with_lost_response(shop: Shop, stripe: SandboxControl, order_id: str) -> None:
    """Refund in full through Sarvex, and drop the provider's response."""
    stripe.fault("drop_after", account=shop.account, path="/v1/refunds", method="POST")
    assert shop.order_action(order_id, "refund").status == 202


def refund_in_dashboard(shop: Shop, stripe: SandboxControl, order_id: str) -> None:
    """Refund in full in the provider's dashboard. The bank has not confirmed it yet."""
    shop.refund_in_dashboard(stripe, order_id)
    shop.post_events(stripe, "refund.created")


@pytest.mark.extended
class TestRefundInProgress:
    @pytest.mark.parametrize(
        ("refund", "state"),
        [
            (refund_with_lost_response, "Being checked"),
            (refund_in_dashboard, "Refund pending: do not ship"),
        ],
    )
    def test_full_refund_warns_against_shipping(
        self, acme: Shop, stripe: SandboxControl, manager: Client, refund: object, state: str
    ) -> None:
        order_id = acme.bought("pm_card_pendingRefund")
        assert callable(refund)
        refund(acme, stripe, order_id)

        page = manager.get(f"/orders/{order_id}").content.decode()
        list_page = manager.get("/orders/").content.decode()
        sentences = get_request_status(order_id, merchant_id=acme.id).sentences

        assert acme.order(order_id)["status"] == "confirmed"
        assert (state in page, state in list_page) == (True, True)
        assert "Ship the order" not in page
        assert "Do not ship the order" in page
        assert set(primary(page)) <= {"Check refund"}
        assert "Do not ship the order" in sentences[-1]

    def test_partial_refund_holds_the_order_until_assigned(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        order_id = acme.bought("pm_card_pendingRefund")
        assert acme.order_action(order_id, "refund", {"amount": 3499}).status == 202

        page = manager.get(f"/orders/{order_id}").content.decode()

        assert "Assign it to items or call it goodwill before you ship" in page


class TestDashboardRefund:
    @pytest.mark.extended
    def test_is_pending_until_the_bank_confirms_it(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        order_id = acme.bought("pm_card_pendingRefund")
        assert acme.order_action(order_id, "ship").status == 200
        refund = acme.refund_in_dashboard(stripe, order_id)
        acme.post_events(stripe, "refund.created")
        early = manager.get(f"/orders/{order_id}").content.decode()
        stripe.end_refund(refund["id"], "succeeded")
        acme.post_events(stripe, "refund.updated")

        late = manager.get(f"/orders/{order_id}").content.decode()

        assert "Refund pending: 35.00 USD." in early
        assert "Refunded: 35.00 USD." not in early
        assert "Refunded: 35.00 USD." in late


class TestReversedRefund:
    @pytest.mark.extended
    def test_is_shown_as_failed(self, acme: Shop, stripe: SandboxControl, manager: Client) -> None:
        order_id = acme.bought()
        refund = acme.order_action(order_id, "refund").json()
        before = manager.get(f"/orders/{order_id}").content.decode()
        stripe.end_refund(refund["reference"], "failed")
        acme.post_events(stripe, "refund.failed")

        page = manager.get(f"/orders/{order_id}").content.decode()
        sentences = get_request_status(order_id, merchant_id=acme.id).sentences

        assert "Refunded: 35.00 USD." in before
        assert "Refunded: 35.00 USD." not in page
        assert "Refund failed: 35.00 USD has not reached the buyer." in page
        assert "Refund failed: 35.00 USD has not reached the buyer." in sentences


class TestAnOrderThatIsBeingRefunded:
    def test_is_excluded_from_the_to_ship_list_and_export(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        refunding, paid = acme.bought("pm_card_pendingRefund"), acme.bought()
        assert acme.order_action(refunding, "refund").status == 202

        for query, expected in {
            "status=confirmed": paid,
            "status=being_refunded": refunding,
        }.items():
            page = manager.get(f"/orders/?{query}").content.decode()
            export = b"".join(manager.post(f"/orders/export?{query}")).decode()
            assert (expected in page, expected in export) == (True, True), query
            other = refunding if expected == paid else paid
            assert (other in page, other in export) == (False, False), query

    @pytest.mark.extended
    def test_ships_only_with_an_override(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        """This also applies to a form that was opened before the refund."""
        order_id = acme.bought("pm_card_pendingRefund")
        user, path = member_of(acme, "manager"), f"/orders/{order_id}/ship"
        stale_form = user.opens(path, carrier="DHL")
        assert acme.order_action(order_id, "refund").status == 202

        response = stale_form.send()

        assert "Do not ship: a full refund is in progress." in response.text
        assert acme.order(order_id)["status"] == "confirmed"
        assert "The order is shipped." in user.do(path, despite_refund="on")


class TestPendingRefund:
    @pytest.mark.extended
    def test_is_not_shown_as_an_unknown_outcome(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        order_id = acme.bought("pm_card_pendingRefund")
        assert acme.order_action(order_id, "refund", {"amount": 1000}).status == 202
        acme.let_time_pass(3601)

        page = manager.get(f"/orders/{order_id}").content.decode()

        assert "Refund of 10.00 USD pending" in page
        assert "Usually 5 to 10 days" in page
        assert "outcome is unknown" not in page
        assert acme.get("{m}/anomalies").json()["data"] == []


class TestUnknownCapture:
    def test_is_shown_as_neither_paid_nor_unpaid(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        order_id = acme.bought(capture="manual")
        stripe.fault("drop_after", account=acme.account, method="POST")
        assert acme.order_action(order_id, "capture").status == 202

        refund = acme.order_action(order_id, "refund")
        confirmed = acme.order_action(order_id, "confirm", {"stock_available": True})
        page = manager.get(f"/orders/{order_id}").content.decode()
        key = acme.order(order_id)["idempotency_key"]
        verdict = key_verdict(acme.id, key).sentence
        capture_page = staff_of("finance").see(f"/admin/purchases/{order_id}/capture/")

        assert "may have been captured since" in verdict
        assert "Wait for its result." in capture_page
        for response in (refund, confirmed):
            assert (response.status, response.json()["code"]) == (409, "operation_in_progress")
        assert "Being checked: the authorised 35.00 USD may have been captured." in page
        assert "Not captured" not in page
        assert "<dt>Captured" not in page


class TestFailedAndCompletedRefunds:
    @pytest.mark.extended
    def test_failure_is_shown_until_the_refund_is_repeated(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        order_id = acme.bought()
        assert acme.order_action(order_id, "ship").status == 200
        refund = acme.order_action(order_id, "refund", {"amount": 1000}).json()
        stripe.end_refund(refund["reference"], "failed")
        acme.post_events(stripe, "refund.failed")
        page = manager.get(f"/orders/{order_id}").content.decode()
        acme.order_action(order_id, "refund", {"amount": 1000})

        later = manager.get(f"/orders/{order_id}").content.decode()

        warning = "Refund failed: 10.00 USD has not reached the buyer."
        assert (warning in page, warning in later) == (True, False)

    def test_bounced_dashboard_refund_is_shown_as_failed(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        order_id = acme.bought()
        assert acme.order_action(order_id, "ship").status == 200
        refund = acme.refund_in_dashboard(stripe, order_id)
        acme.post_events(stripe, "refund.created")
        stripe.end_refund(refund["id"], "failed")
        acme.post_events(stripe, "refund.failed")

        page = manager.get(f"/orders/{order_id}").content.decode()

        assert "Refund failed: 35.00 USD has not reached the buyer." in page

    @pytest.mark.extended
    def test_refund_that_never_reached_the_provider_is_shown_as_failed(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        """The user was advised to wait instead of retrying, so the failure must be visible."""
        order_id = acme.bought()
        stripe.fault("drop_before", account=acme.account, path="/v1/refunds", method="POST")
        member_of(acme, "manager").do(f"/orders/{order_id}/refund", amount="10")
        acme.let_time_pass(63)
        deliver(acme, Operation.objects.get(order_id=order_id, type="refund").idempotency_key)

        page = manager.get(f"/orders/{order_id}").content.decode()

        assert "Refund failed: 10.00 USD has not reached the buyer." in page

    @pytest.mark.extended
    def test_dashboard_refund_covers_a_failed_refund(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        order_id = acme.bought()
        refund = acme.order_action(order_id, "refund", {"amount": 1000}).json()
        stripe.end_refund(refund["reference"], "failed")
        acme.refund_in_dashboard(stripe, order_id, 1000)

        acme.post_events(stripe, "refund.failed", "refund.created")

        assert "Refund it again" not in manager.get(f"/orders/{order_id}").content.decode()

    @pytest.mark.extended
    def test_full_refund_leaves_nothing_refundable(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        order_id = acme.bought()
        assert acme.order_action(order_id, "ship").status == 200
        before = manager.get(f"/orders/{order_id}").content.decode()
        assert acme.order_action(order_id, "refund").status == 200

        page = manager.get(f"/orders/{order_id}").content.decode()

        refundable = '<dt class="sum">Refundable</dt><dd class="sum">{} USD</dd>'
        assert primary(before) == ["Refund"]
        assert refundable.format("0.00") in page
        assert "Refunded: 35.00 USD." in page


class TestRetriedRefund:
    @pytest.mark.extended
    def test_does_not_prompt_another_retry(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        order_id = acme.bought()
        refund = acme.order_action(order_id, "refund").json()
        stripe.end_refund(refund["reference"], "failed")
        acme.post_events(stripe, "refund.failed")
        refund_with_lost_response(acme, stripe, order_id)

        page = manager.get(f"/orders/{order_id}").content.decode()

        assert "Refund it again" not in page
        assert "Being checked: a refund of 35.00 USD may have been sent" in page


class TestPartialCapture:
    @pytest.mark.extended
    def test_shows_the_captured_amount(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        order_id = acme.bought(capture="manual")
        payment = acme.order(order_id)["payment"]["reference"]
        capture_elsewhere(acme, stripe, payment, 3000)
        acme.post_events(stripe, "payment_intent.succeeded")

        page = manager.get(f"/orders/{order_id}").content.decode()
        headline = get_request_status(order_id, merchant_id=acme.id).headline

        assert "Paid: 30.00 USD, of an order of 35.00 USD." in page
        assert headline.startswith(f"Charged once: 35.00 USD as {payment}")
        assert "for which 30.00 USD was captured" in headline
