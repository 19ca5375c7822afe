"""Email notifications about refund requests and disabled webhook endpoints."""

from __future__ import annotations

from datetime import timedelta

import pytest
from django.contrib.auth.models import User

from idempotency.delivery import deliver_due
from orders.models import Mail
from tests.orders.admin.conftest import decision_path, order_of, refund_request_by
from tests.orders.mails.servers import MailServer, text_of
from tests.orders.models.webhooks import an_endpoint
from tests.orders.webhooks.receivers import receiver
from tests.orders.webhooks.sending import send_due
from tests.orders.webhooks.test_send import emit_events
from tests.support.shops.shop import Shop
from tests.support.shops.users import SignedInUser, member_of, staff_of

pytestmark = pytest.mark.slow


def add_email(user: SignedInUser) -> str:
    """Give a user a unique email address, and return it."""
    email = f"{user.username}@example.com"
    User.objects.filter(username=user.username).update(email=email)
    return email


def received(mails: MailServer, recipient: str) -> list[str]:
    """Deliver queued emails, and return the subject and text of those sent to `recipient`."""
    deliver_due(time_limit=timedelta(minutes=5), for_senders=True)
    return [
        f"{mail['Subject']}\n{text_of(mail)}" for mail in mails.received if mail["To"] == recipient
    ]


@pytest.mark.extended
class TestARequestedRefund:
    def test_notifies_only_approvers(self, acme: Shop, mails: MailServer) -> None:
        support, finance, auditor = (staff_of(group) for group in ("support", "finance", "auditor"))
        emails = [add_email(user) for user in (support, finance, auditor)]

        request = refund_request_by(support, order_of(acme))

        [mail] = received(mails, emails[1])
        assert mail.startswith("[Test] Refund of 35.00 USD needs approval")
        assert "Reason: Never arrived" in mail
        assert f"https://sarvex.example.com/admin/orders/refundrequest/{request.id}/" in mail
        assert not received(mails, emails[0]) + received(mails, emails[2])

    @pytest.mark.parametrize(
        ("action", "fields", "expected"),
        [
            ("approve", {}, "approved your request"),
            ("refuse", {"note": "It was delivered"}, "Reason: It was delivered"),
        ],
    )
    def test_notifies_the_requester_of_the_decision(
        self, acme: Shop, mails: MailServer, action: str, fields: dict[str, str], expected: str
    ) -> None:
        support, finance = staff_of("support"), staff_of("finance")
        email = add_email(support)
        request = refund_request_by(support, order_of(acme))

        finance.do(decision_path(request, action), **fields)

        [mail] = received(mails, email)
        assert expected in mail
        assert finance.username in mail

    def test_withdrawal_does_not_notify_the_requester(self, acme: Shop, mails: MailServer) -> None:
        support = staff_of("support")
        email = add_email(support)

        support.do(
            decision_path(refund_request_by(support, order_of(acme)), "refuse"), note="A mistake"
        )

        assert received(mails, email) == []

    def test_queues_no_email_without_a_mail_server(self, acme: Shop) -> None:
        add_email(staff_of("finance"))

        refund_request_by(staff_of("support"), order_of(acme))

        assert not Mail.objects.filter(merchant=acme.id).exists()


class TestADisabledEndpoint:
    def test_notifies_only_managers(self, acme: Shop, mails: MailServer) -> None:
        viewer, manager = (add_email(member_of(acme, role)) for role in ("viewer", "manager"))
        with receiver(status=410) as shop:
            endpoint = an_endpoint(url=shop.url, merchant_id=acme.id)
            emit_events(endpoint.merchant)
            send_due()

        [mail] = received(mails, manager)
        assert f"stopped sending events to {shop.url}. It returned 410 Gone." in mail
        assert f"https://sarvex.example.com/orders/webhooks/{endpoint.id}" in mail
        assert received(mails, viewer) == []
