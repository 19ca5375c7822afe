"""An email is sent automatically at most once, even if the server or the sender fails."""

from __future__ import annotations

import os
import smtplib
import subprocess
import sys
from datetime import timedelta

import pytest
from django.db import connection
from django.utils import timezone

from idempotency.delivery import deliver_due
from idempotency.models import OutboxEvent
from idempotency.responses import Claim
from orders.mails.send_receipt import NothingPaid, send_receipt
from orders.models import Mail, Merchant
from orders.purchases.timeline import MAIL, purchase_timeline
from orders.sandbox.client import SandboxControl
from sarvex.dev.servers import CHECKOUT
from tests.orders.mails.servers import ACCEPTS, DISCONNECTS, HANGS, MailServer, text_of
from tests.orders.printing.reading import buyer_path
from tests.support.database.databases import database_url_of
from tests.support.deployment.smtp_settings import smtp_options
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.slow

BUYER = "b@example.com"


@pytest.fixture(autouse=True)
def only_on_request(acme: Shop) -> None:
    Merchant.objects.filter(id=acme.id).update(sends_receipts=False, sends_updates=False)


def request_receipt(shop: Shop, order_id: str) -> Mail:
    """Queue a receipt as a merchant user."""
    claim = Claim(
        merchant=shop.id,
        key=new_key(),
        actor="merchant:ann@pages",
        fingerprint="",
        route="send_receipt",
        subject=order_id,
        request_id="",
        traceparent="",
    )
    send_receipt(recipient=BUYER, claim=claim, now=timezone.now())
    return Mail.objects.filter(merchant=shop.id).latest("created_at")


def queued_receipt(shop: Shop) -> Mail:
    """Return a queued receipt."""
    return request_receipt(shop, shop.bought(buyer={"email": BUYER}))


def deliver() -> None:
    """Send the due emails, as the delivery process does."""
    deliver_due(time_limit=timedelta(minutes=5), for_senders=True)


def history(mail: Mail) -> tuple[str, str]:
    """Return the title and detail of the receipt's history entry."""
    assert mail.checkout is not None
    requested, *outcomes = [
        entry for entry in purchase_timeline(mail.checkout) if entry.kind == MAIL
    ]
    assert requested.title.startswith("Receipt requested for ")
    if not outcomes:
        title, _, detail = requested.current.partition(". ")
        return title.removesuffix("."), detail
    [entry] = outcomes
    return entry.title, entry.detail


class TestAReceipt:
    @pytest.mark.extended
    def test_lists_items_payment_and_refunds(self, acme: Shop, mails: MailServer) -> None:
        order_id = acme.bought(
            buyer={"email": BUYER, "name": "Bo <Ek>"},
            shipping_address=None,
            tax_amount=210,
            metadata={"merchant_order_id": "W-1047"},
        )
        acme.order_action(order_id, "refund", {"amount": 1000})

        request_receipt(acme, order_id)
        deliver()

        [mail] = mails.received
        assert mail["Subject"] == "[Test] Your receipt from Acme, order W-1047"
        assert all("This is a test order." in text_of(mail, part) for part in ("plain", "html"))
        assert text_of(mail).splitlines()[6:] == [
            "2 × Black tee: 30.00 USD",
            "Shipping: 5.00 USD",
            "Tax: 2.10 USD",
            "Total: 37.10 USD",
            "",
            "Paid: 37.10 USD",
            "Refunded: -10.00 USD",
            "Paid with Visa ending in 4242",
            "",
            "View your order:",
            f"https://sarvex.example.com{buyer_path(order_id)}",
            "",
            "Questions about your order? Contact Acme. Replies to this email do not reach them.",
        ]
        assert "Hello Bo &lt;Ek&gt;," in text_of(mail, "html")

    def test_shows_an_unknown_refund_as_being_checked(
        self, acme: Shop, stripe: SandboxControl, mails: MailServer
    ) -> None:
        order_id = acme.bought()
        stripe.fault("drop_before", account=acme.account, path="/v1/refunds", method="POST")
        assert acme.order_action(order_id, "refund", {"amount": 500}).status == 202

        request_receipt(acme, order_id)
        deliver()

        [mail] = mails.received
        assert "on its way" not in text_of(mail)
        assert "Refund being checked: -5.00 USD" in text_of(mail)

    def test_is_unavailable_before_capture(self, acme: Shop, mails: MailServer) -> None:
        with pytest.raises(NothingPaid):
            request_receipt(acme, acme.bought(capture="manual"))


class TestAMail:
    def test_is_sent_once(self, acme: Shop, mails: MailServer) -> None:
        mail = queued_receipt(acme)
        assert history(mail) == ("Receipt to b@example.com is queued", "")

        deliver()
        acme.let_time_pass(86_400)
        deliver()

        [received] = mails.received
        assert (received["To"], received["From"]) == (BUYER, "Acme <sarvex@example.com>")
        assert history(mail) == ("Receipt sent to b@example.com", "")

    @pytest.mark.parametrize("failure", [DISCONNECTS, HANGS])
    def test_is_not_retried_after_an_unknown_outcome(
        self, acme: Shop, mails: MailServer, monkeypatch: pytest.MonkeyPatch, failure: str
    ) -> None:
        send, timeouts = smtplib.SMTP.send, set()

        def shorten_the_last_wait(smtp, data):
            send(smtp, data)
            timeouts.add(smtp.sock.gettimeout())
            if mails.reply == HANGS and data[-5:] == b"\r\n.\r\n":
                mails.has_received.wait(TEST_TIMEOUT)
                smtp.sock.settimeout(0.05)

        monkeypatch.setattr(smtplib.SMTP, "send", shorten_the_last_wait)
        mails.reply = failure
        mail = queued_receipt(acme)

        deliver()
        mails.reply = ACCEPTS
        acme.let_time_pass(86_400)
        deliver()

        assert (len(mails.received), timeouts) == (1, {smtp_options()["timeout"]})
        title, detail = history(mail)
        assert title == "Receipt to b@example.com may have been sent"
        assert "send another receipt" in detail

    def test_can_be_resent_manually_after_an_unknown_outcome(
        self, acme: Shop, mails: MailServer
    ) -> None:
        mails.reply = DISCONNECTS
        order_id = acme.bought(buyer={"email": BUYER})
        request_receipt(acme, order_id)
        deliver()
        mails.reply = ACCEPTS

        request_receipt(acme, order_id)
        deliver()

        statuses = Mail.objects.filter(merchant=acme.id).order_by("created_at")
        assert list(statuses.values_list("status", flat=True)) == ["unknown", "sent"]
        assert len(mails.received) == 2

    @pytest.mark.parametrize("recipient", [BUYER, "b@exämple.com"])
    def test_rejection_shows_the_server_reply(
        self, acme: Shop, mails: MailServer, recipient: str
    ) -> None:
        mails.reply_to_recipient = "550 No such mailbox"
        mail = queued_receipt(acme)
        Mail.objects.filter(id=mail.id).update(recipient=recipient)

        deliver()

        title, detail = history(mail)
        assert title == f"Receipt to {recipient} was not sent"
        assert detail == "The mail server said 550 No such mailbox"

    @pytest.mark.parametrize("stage", ["reply", "reply_to_recipient"])
    def test_is_retried_after_a_temporary_failure(
        self, acme: Shop, mails: MailServer, stage: str
    ) -> None:
        setattr(mails, stage, "451 Try again later")
        mail = queued_receipt(acme)
        deliver()
        assert history(mail)[0] == "Receipt to b@example.com is queued"

        setattr(mails, stage, ACCEPTS)
        acme.let_time_pass(60)
        deliver()

        assert history(mail) == ("Receipt sent to b@example.com", "")

    def test_fails_after_a_day_of_retries(
        self, acme: Shop, mails: MailServer, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setitem(smtp_options(), "port", 1)
        mail = queued_receipt(acme)
        deliver()
        Mail.objects.filter(id=mail.id).update(created_at=timezone.now() - timedelta(days=2))
        acme.let_time_pass(60)
        deliver()

        title, detail = history(mail)
        assert title == "Receipt to b@example.com was not sent"
        assert "Connection refused" in detail
        assert not OutboxEvent.objects.filter(subject=mail.id, delivered_at=None).exists()

    def test_is_not_retried_after_the_sender_is_killed(self, acme: Shop, mails: MailServer) -> None:
        mails.reply = HANGS
        mail = queued_receipt(acme)
        with sender_process(mails) as sender:
            assert mails.has_received.wait(TEST_TIMEOUT)
            sender.kill()
        assert history(mail)[0] == "Receipt is being sent to b@example.com"

        mails.reply = ACCEPTS
        acme.let_time_pass(301)
        deliver()

        assert len(mails.received) == 1
        assert history(mail)[0] == "Receipt to b@example.com may have been sent"


def sender_process(mails: MailServer) -> subprocess.Popen[bytes]:
    """Start a process that sends mails from this process's database."""
    return subprocess.Popen(
        [sys.executable, "manage.py", "deliver_webhooks"],
        cwd=CHECKOUT,
        env={
            **os.environ,
            "DATABASE_URL": database_url_of(connection.settings_dict["NAME"]),
            "EMAIL_HOST": "127.0.0.1",
            "EMAIL_PORT": str(mails.port),
            "EMAIL_TIMEOUT": "600",
            "DEFAULT_FROM_EMAIL": "sarvex@example.com",
        },
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
    )
