"""Receipts and managers' notices that payments cause, each sent once."""

from __future__ import annotations

from datetime import timedelta

import pytest
from django.db.models.functions import Now

from idempotency.delivery import deliver_due, redeliver
from idempotency.models import OutboxEvent
from orders.core.mail_events import MAIL_DUE
from orders.models import Merchant
from orders.sandbox.client import SandboxControl
from tests.orders.api.payments import payment_of
from tests.orders.mails.servers import MailServer, text_of
from tests.orders.mails.test_notices import add_email, received
from tests.orders.merchants.test_set_merchant import run_set_merchant
from tests.support.shops.shop import Shop, new_key
from tests.support.shops.users import member_of

pytestmark = pytest.mark.slow

BUYER = {"email": "bo@example.com", "name": "Bo"}
NUMBER = {"merchant_order_id": "W-1047"}


def deliver_twice(shop: Shop) -> None:
    events = OutboxEvent.objects.filter(merchant=shop.id, topic=MAIL_DUE)
    events = events.filter(id__in=list(events.values_list("id", flat=True)))  # not those postponed
    events.update(due_at=Now())
    deliver_due(time_limit=timedelta(minutes=5), for_senders=True)
    for event in events:
        assert event.delivered_at, event.last_error
        redeliver(event.event_id)
    deliver_due(time_limit=timedelta(minutes=5), for_senders=True)


class TestAnAutomaticReceipt:
    @pytest.mark.fast
    def test_is_sent_once_and_replies_go_to_the_shop(self, acme: Shop, mails: MailServer) -> None:
        run_set_merchant(acme.id, "--receipts=automatic", "--support-email=hilfe@straße.de")
        order_id = acme.bought(buyer=BUYER)
        acme.bought(buyer={"name": "No email"})

        deliver_twice(acme)

        [mail] = mails.received
        assert (mail["To"], mail["Reply-To"]) == (BUYER["email"], "hilfe@xn--strae-oqa.de")
        assert "Reply to this email or contact Acme at hilfe@straße.de." in text_of(mail)
        page = member_of(acme, "viewer").see(f"/orders/{order_id}")
        assert "Receipt sent to bo@example.com" in page

    def test_waits_for_the_capture(self, acme: Shop, mails: MailServer) -> None:
        run_set_merchant(acme.id, "--buyer-updates=off")
        order_id = acme.bought(buyer=BUYER, capture="manual")
        assert received(mails, BUYER["email"]) == []

        acme.order_action(order_id, "capture", {"amount": 2000})

        [mail] = received(mails, BUYER["email"])
        assert "Paid: 20.00 USD" in mail

    def test_costs_nothing_when_it_is_off(self, acme: Shop, mails: MailServer) -> None:
        run_set_merchant(acme.id, "--receipts=manual")
        acme.bought(buyer=BUYER)

        assert not OutboxEvent.objects.filter(merchant=acme.id, topic=MAIL_DUE).exists()


class TestReceiptSettings:
    def test_are_validated_saved_and_removed(self, acme: Shop) -> None:
        manager, path = member_of(acme, "manager"), "/orders/settings/receipts"
        stored = Merchant.objects.values_list("support_email", "sends_receipts")

        rejected = manager.send(path, {"support_email": "help@acme", "receipts": "automatic"})
        assert (rejected.status_code, 'value="help@acme"' in rejected.text) == (400, True)
        assert "valid email" in run_set_merchant(acme.id, "--support-email=a@b.de\nBcc: c@d.de")
        assert stored.get(id=acme.id) == ("", True)

        form = {"support_email": "help@acme.com", "receipts": "automatic"}
        assert member_of(acme, "viewer").send(path, form).status_code == 403
        manager.send(path, form)
        assert stored.get(id=acme.id) == ("help@acme.com", True)

        run_set_merchant(acme.id, "--support-email=", "--receipts=manual")
        assert stored.get(id=acme.id) == ("", False)


class TestManagers:
    def test_get_one_email_for_an_inquiry_and_one_for_its_dispute(
        self, acme: Shop, stripe: SandboxControl, mails: MailServer
    ) -> None:
        viewer, manager = (add_email(member_of(acme, role)) for role in ("viewer", "manager"))
        order_id = acme.bought(metadata=NUMBER)
        dispute = stripe.dispute(payment_of(acme, order_id), reason="inquiry")
        acme.post_events(stripe)
        for status in ("needs_response", "under_review", "lost"):
            stripe.move_dispute(dispute["id"], status)
            acme.post_events(stripe)
            deliver_twice(acme)

        inquiry, chargeback = received(mails, manager)
        assert inquiry.startswith("[Test] Inquiry about 35.00 USD for order W-1047")
        assert chargeback.startswith("[Test] Dispute of 35.00 USD for order W-1047")
        assert "Reason: " in chargeback
        assert "Respond in your Stripe dashboard by " in chargeback
        assert f"https://sarvex.example.com/orders/{order_id}" in chargeback
        assert received(mails, viewer) == []

    @pytest.mark.extended
    @pytest.mark.parametrize("origin", ["pm_card_visa", "pm_card_pendingRefund", "dashboard"])
    def test_get_one_email_for_a_failed_refund(
        self, acme: Shop, stripe: SandboxControl, mails: MailServer, origin: str
    ) -> None:
        manager = add_email(member_of(acme, "manager"))
        order_id = acme.bought(origin.replace("dashboard", "pm_card_visa"), metadata=NUMBER)
        if origin == "dashboard":
            reference = acme.refund_in_dashboard(stripe, order_id, 1000)["id"]
            acme.post_events(stripe, "refund.created")
        else:
            reference = acme.order_action(order_id, "refund", {"amount": 1000}).json()["reference"]
        stripe.end_refund(reference, "failed", failure_reason="expired_or_canceled_card")

        acme.post_events(stripe)
        deliver_twice(acme)

        [mail] = received(mails, manager)
        assert mail.startswith("[Test] Refund of 10.00 USD failed for order W-1047")
        assert "Reason: The card has expired or was cancelled." in mail
        assert "still owed 10.00 USD" in mail

    @pytest.mark.sample("2-1")
    @pytest.mark.parametrize(("attempts", "emails"), [(2, 1), (3, 0)])
    def test_get_an_email_for_an_unsent_refund_unless_a_retry_succeeds(
        self, acme: Shop, stripe: SandboxControl, mails: MailServer, attempts: int, emails: int
    ) -> None:
        manager, order_id, key = add_email(member_of(acme, "manager")), acme.bought(), new_key()
        stripe.fault("rate_limited", account=acme.account, method="POST", times=2)
        for _ in range(attempts):
            acme.order_action(order_id, "refund", {"amount": 1000}, key=key)

        deliver_twice(acme)

        assert len(received(mails, manager)) == emails
