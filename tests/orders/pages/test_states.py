"""What a merchant reads of an order whose money goes back: never to send its goods for nothing."""

from __future__ import annotations

import pytest
from django.test import Client

from orders.models import Operation
from orders.purchases.request_status import what_happened
from orders.purchases.verdicts import key_verdict
from orders.sandbox.client import SandboxControl
from tests.orders.api.late_money import deliver
from tests.orders.api.payments import capture_elsewhere
from tests.people import member_of, staff_of
from tests.shop import Shop


def at_our_hand(shop: Shop, stripe: SandboxControl, order_id: str) -> None:
    """Refund all of it, and lose the answer."""
    stripe.fault("drop_after", account=shop.account, path="/v1/refunds", method="POST")
    assert shop.ask(order_id, "refund").status == 202


def at_the_providers_desk(shop: Shop, stripe: SandboxControl, order_id: str) -> None:
    """Refund all of it, which the bank has yet to confirm."""
    shop.refund_at_the_desk(stripe, order_id)
    shop.hear_all(stripe, "refund.created")


class TestAnOrderWhoseMoneyIsOnItsWayBack:
    @pytest.mark.parametrize(
        ("refund", "state"),
        [(at_our_hand, "Being checked"), (at_the_providers_desk, "Refund pending: do not ship")],
    )
    def test_is_not_said_to_be_shipped(
        self, acme: Shop, stripe: SandboxControl, manager: Client, refund: object, state: str
    ) -> None:
        order_id = acme.bought("pm_card_pendingRefund")
        assert callable(refund)
        refund(acme, stripe, order_id)

        page = manager.get(f"/orders/{order_id}").content.decode()
        listed = manager.get("/orders/").content.decode()
        sentences = what_happened(order_id, merchant_id=acme.id).sentences

        assert acme.order(order_id)["status"] == "confirmed"
        assert (state in page, state in listed) == (True, True)
        assert "Ship the order" not in page
        assert "Do not ship the order" in page
        assert 'class="button primary"' not in page
        assert "Do not ship the order" in sentences[-1]

    def test_in_part_is_held_until_it_is_assigned(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        order_id = acme.bought("pm_card_pendingRefund")
        assert acme.ask(order_id, "refund", {"amount": 3499}).status == 202

        page = manager.get(f"/orders/{order_id}").content.decode()

        assert "Assign it to items or call it goodwill before you ship" in page


class TestAnOrderThatWasRefundedAtTheProvidersDesk:
    def test_is_not_said_to_be_paid_back_before_the_bank_has_confirmed_it(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        order_id = acme.bought("pm_card_pendingRefund")
        assert acme.ask(order_id, "ship").status == 200
        made = acme.refund_at_the_desk(stripe, order_id)
        acme.hear_all(stripe, "refund.created")
        early = manager.get(f"/orders/{order_id}").content.decode()
        stripe.end_refund(made["id"], "succeeded")
        acme.hear_all(stripe, "refund.updated")

        late = manager.get(f"/orders/{order_id}").content.decode()

        assert "Refund pending: 35.00 USD." in early
        assert "Refunded: 35.00 USD." not in early
        assert "Refunded: 35.00 USD." in late


class TestAnOrderWhoseRefundWasTurnedBack:
    def test_is_not_said_to_be_paid_back(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        order_id = acme.bought()
        refund = acme.ask(order_id, "refund").json()
        gone = manager.get(f"/orders/{order_id}").content.decode()
        stripe.end_refund(refund["reference"], "failed")
        acme.hear_all(stripe, "refund.failed")

        page = manager.get(f"/orders/{order_id}").content.decode()
        sentences = what_happened(order_id, merchant_id=acme.id).sentences

        assert "Refunded: 35.00 USD." in gone
        assert "Refunded: 35.00 USD." not in page
        assert "Refund failed: 35.00 USD has not reached the buyer." in page
        assert "Refund failed: 35.00 USD has not reached the buyer." in sentences


class TestAnOrderThatIsBeingRefunded:
    def test_is_not_among_those_to_ship_nor_in_their_file(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        going, sound = acme.bought("pm_card_pendingRefund"), acme.bought()
        assert acme.ask(going, "refund").status == 202

        for query, expected in {"status=confirmed": sound, "status=being_refunded": going}.items():
            page = manager.get(f"/orders/?{query}").content.decode()
            taken_along = b"".join(manager.post(f"/orders/export?{query}")).decode()
            assert (expected in page, expected in taken_along) == (True, True), query
            other = going if expected == sound else sound
            assert (other in page, other in taken_along) == (False, False), query

    def test_is_shipped_only_by_who_says_so(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        """Also where the form was opened the evening before."""
        order_id = acme.bought("pm_card_pendingRefund")
        person, path = member_of(acme, "manager"), f"/orders/{order_id}/ship"
        before = person.opens(path, carrier="DHL")
        assert acme.ask(order_id, "refund").status == 202

        refused = before.send()

        assert "Do not ship: a full refund is in progress." in refused.text
        assert acme.order(order_id)["status"] == "confirmed"
        assert "The order is shipped." in person.do(path, despite_refund="on")


class TestARefundThatTheBankHasYetToConfirm:
    def test_is_not_said_to_have_got_no_answer(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        order_id = acme.bought("pm_card_pendingRefund")
        assert acme.ask(order_id, "refund", {"amount": 1000}).status == 202
        acme.let_time_pass(3601)

        page = manager.get(f"/orders/{order_id}").content.decode()

        assert "Refund of 10.00 USD pending" in page
        assert "Usually 5 to 10 days" in page
        assert "outcome is unknown" not in page
        assert acme.get("{m}/anomalies").json()["data"] == []


class TestAnOrderWhoseCaptureIsNotKnownToHaveHappened:
    def test_is_neither_said_to_be_paid_nor_unpaid(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        order_id = acme.bought(capture="manual")
        stripe.fault("drop_after", account=acme.account, method="POST")
        assert acme.ask(order_id, "capture").status == 202

        refund = acme.ask(order_id, "refund", {"amount": 1000})
        confirmed = acme.ask(order_id, "confirm", {"stock_available": True})
        page = manager.get(f"/orders/{order_id}").content.decode()
        key = acme.order(order_id)["idempotency_key"]
        verdict = key_verdict(acme.id, key).sentence
        step = staff_of("finance").see(f"/admin/purchases/{order_id}/capture/")

        assert "may have been captured since" in verdict
        assert "Wait for its result." in step
        for answer in (refund, confirmed):
            assert (answer.status, answer.json()["code"]) == (409, "operation_in_progress")
        assert "Being checked: the authorised 35.00 USD may have been captured." in page
        assert "Not captured" not in page
        assert "<dt>Captured" not in page


class TestAnOrderThatWasShipped:
    def test_and_whose_refund_was_turned_back_says_so_until_it_is_made_again(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        order_id = acme.bought()
        assert acme.ask(order_id, "ship").status == 200
        refund = acme.ask(order_id, "refund", {"amount": 1000}).json()
        stripe.end_refund(refund["reference"], "failed")
        acme.hear_all(stripe, "refund.failed")
        page = manager.get(f"/orders/{order_id}").content.decode()
        acme.ask(order_id, "refund", {"amount": 1000})

        later = manager.get(f"/orders/{order_id}").content.decode()

        words = "Refund failed: 10.00 USD has not reached the buyer."
        assert (words in page, words in later) == (True, False)

    def test_and_whose_refund_bounced_that_was_made_at_the_providers_desk_says_so(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        order_id = acme.bought()
        assert acme.ask(order_id, "ship").status == 200
        made = acme.refund_at_the_desk(stripe, order_id)
        acme.hear_all(stripe, "refund.created")
        stripe.end_refund(made["id"], "failed")
        acme.hear_all(stripe, "refund.failed")

        page = manager.get(f"/orders/{order_id}").content.decode()

        assert "Refund failed: 35.00 USD has not reached the buyer." in page

    def test_and_whose_refund_never_reached_the_provider_says_so(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        """Who refunded was told to wait and not to start it anew."""
        order_id = acme.bought()
        stripe.fault("drop_before", account=acme.account, path="/v1/refunds", method="POST")
        member_of(acme, "manager").do(f"/orders/{order_id}/refund", amount="10")
        acme.let_time_pass(63)
        deliver(acme, Operation.objects.get(order_id=order_id, type="refund").idempotency_key)

        page = manager.get(f"/orders/{order_id}").content.decode()

        assert "Refund failed: 10.00 USD has not reached the buyer." in page

    def test_and_whose_refund_was_made_again_at_the_providers_desk_needs_no_other(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        order_id = acme.bought()
        refund = acme.ask(order_id, "refund", {"amount": 1000}).json()
        stripe.end_refund(refund["reference"], "failed")
        acme.refund_at_the_desk(stripe, order_id, 1000)

        acme.hear_all(stripe, "refund.failed", "refund.created")

        assert "Refund it again" not in manager.get(f"/orders/{order_id}").content.decode()

    def test_and_refunded_is_not_said_to_have_money_left(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        order_id = acme.bought()
        assert acme.ask(order_id, "ship").status == 200
        before = manager.get(f"/orders/{order_id}").content.decode()
        assert acme.ask(order_id, "refund").status == 200

        page = manager.get(f"/orders/{order_id}").content.decode()

        refundable = '<dt class="sum">Refundable</dt><dd class="sum">{} USD</dd>'
        assert refundable.format("35.00") in before
        assert refundable.format("0.00") in page
        assert "Refunded: 35.00 USD." in page


class TestAnOrderWhoseRefundIsRepeated:
    def test_is_not_said_to_need_one_more(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        order_id = acme.bought()
        refund = acme.ask(order_id, "refund").json()
        stripe.end_refund(refund["reference"], "failed")
        acme.hear_all(stripe, "refund.failed")
        at_our_hand(acme, stripe, order_id)

        page = manager.get(f"/orders/{order_id}").content.decode()

        assert "Refund it again" not in page
        assert "Being checked: a refund of 35.00 USD may have been sent" in page


class TestMoneyThatWasTakenInPart:
    def test_is_not_said_to_be_all_of_it(
        self, acme: Shop, stripe: SandboxControl, manager: Client
    ) -> None:
        order_id = acme.bought(capture="manual")
        payment = acme.order(order_id)["payment"]["reference"]
        capture_elsewhere(acme, stripe, payment, 3000)
        acme.hear_all(stripe, "payment_intent.succeeded")

        page = manager.get(f"/orders/{order_id}").content.decode()
        headline = what_happened(order_id, merchant_id=acme.id).headline

        assert "Paid: 30.00 USD, of an order of 35.00 USD." in page
        assert headline.startswith(f"Charged once: 35.00 USD as {payment}")
        assert "for which 30.00 USD was captured" in headline
