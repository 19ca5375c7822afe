"""A merchant's daily pages say when the mail server accepts no emails."""

from __future__ import annotations

from datetime import timedelta

import pytest
from django.db import transaction
from django.utils import timezone

from idempotency.rows import write
from orders.mails.write import MailContent, write_mail
from orders.models import Mail, Merchant
from tests.orders.mails.servers import ACCEPTS, DISCONNECTS
from tests.orders.mails.test_mailer import QUOTA, queue, retry, run_mailer
from tests.support.deployment.processes import free_port
from tests.support.deployment.smtp_settings import smtp_options
from tests.support.shops.users import member_of

pytestmark = pytest.mark.slow

NOTICE = "Emails are not being sent."
NEEDS_CREDENTIALS = "530 5.7.0 Authentication required"
BAD_ADDRESS = ["550 5.1.1 No such user", "450 4.1.2 Recipient address rejected: Domain not found"]


@pytest.fixture(autouse=True)
def mail_has_worked(acme, mails):
    send(acme, "first@example.com")
    yield
    mails.reply = mails.reply_to_sender = mails.reply_to_recipient = ACCEPTS
    retry(acme)


def send(shop, *recipients):
    with transaction.atomic():
        content = MailContent(kind=Mail.Kind.RECEIPT, subject="Hello")
        merchant = Merchant.objects.get(id=shop.id)
        write(write_mail(content, recipients=[*recipients], merchant=merchant, requested_by="test"))
    run_mailer()


def is_warned(shop, path="/orders/"):
    return NOTICE in member_of(shop, "viewer").see(path)


@pytest.mark.extended
@pytest.mark.parametrize("reply", [NEEDS_CREDENTIALS, QUOTA, "421 Try later", DISCONNECTS])
def test_lasts_from_a_server_fault_until_the_retry_succeeds(acme, mails, reply):
    mails.reply_to_sender = reply
    send(acme, "ann@example.com")
    assert is_warned(acme)
    assert is_warned(acme, "/orders/dashboard")

    mails.reply_to_sender = ACCEPTS
    retry(acme)

    assert not is_warned(acme)


def test_ends_with_a_newer_email_while_the_failed_one_awaits_its_retry(acme, mails):
    smtp_options()["port"] = free_port()
    send(acme, "ann@example.com")
    assert is_warned(acme)

    smtp_options()["port"] = mails.port
    send(acme, "bob@example.com")

    assert not is_warned(acme)


def test_stays_after_the_email_is_given_up(acme, mails):
    mails.reply_to_sender = NEEDS_CREDENTIALS
    failed = queue(acme)
    days_ago = timezone.now() - timedelta(days=2)
    earlier = days_ago - timedelta(hours=1)
    Mail.objects.exclude(ended_at=None).update(created_at=earlier, ended_at=earlier)
    failed.update(created_at=days_ago)
    run_mailer()

    assert failed.get().status == "refused"
    assert is_warned(acme)


@pytest.mark.parametrize("reply", BAD_ADDRESS)
def test_ignores_one_bad_address_however_many_emails_it_gets(acme, mails, reply):
    mails.reply_to_recipient = reply
    send(acme, *["typo@example.com"] * 4)

    assert not is_warned(acme)


@pytest.mark.sample("550 5.1.1 No such user")
@pytest.mark.parametrize("reply", BAD_ADDRESS)
def test_warns_only_the_merchant_whose_last_three_recipients_failed(acme, rival, mails, reply):
    mails.reply_to_recipient = reply
    send(acme, "ann@example.com", "bob@example.com", "cy@example.com")

    assert (is_warned(acme), is_warned(rival)) == (True, False)


def test_reports_the_shared_server_without_another_merchants_details(acme, rival, mails):
    mails.reply_to_sender = NEEDS_CREDENTIALS
    send(acme, "ann@example.com")

    page = member_of(rival, "manager").see("/orders/")

    assert NOTICE in page
    assert [text for text in (acme.id, "ann@example.com", NEEDS_CREDENTIALS) if text in page] == []


def test_is_absent_once_email_is_turned_off(acme, mails, settings):
    mails.reply_to_sender = NEEDS_CREDENTIALS
    send(acme, "ann@example.com")
    settings.SENDS_MAIL = False

    assert not is_warned(acme)
