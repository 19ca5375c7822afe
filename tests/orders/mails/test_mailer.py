"""The mailer against an SMTP server: rejections, lost connections, backlogs and encoding."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from datetime import timedelta
from threading import Event

import pytest
from django.core import mail as django_mail
from django.db import connection, transaction
from django.test.utils import CaptureQueriesContext
from django.utils import timezone

from idempotency.delivery import claim_one, deliver_due, deliver_leased
from idempotency.models import OutboxEvent
from idempotency.rows import write
from orders.core import locks
from orders.mails.account_mails import queue_sign_in_code
from orders.mails.deliver import Mailer
from orders.mails.write import MailContent, write_mail
from orders.models import Mail, Merchant
from sarvex.doctor.examine import examine
from sarvex.doctor.mail import check_failed_mails
from sarvex.metrics.installation import QUEUES
from tests.orders.mails.servers import ACCEPTS, DISCONNECTS, text_of
from tests.support.runner.timeouts import TEST_TIMEOUT

pytestmark = pytest.mark.slow

MAIL, RCPT, DATA, BODY = "reply_to_sender", "reply_to_recipient", "reply_to_data", "reply"
QUOTA = "550 5.4.5 Daily user sending quota exceeded."
TEMPORARY = [
    (MAIL, "530-5.7.0 Authentication Required. Learn more at\r\n530 5.7.0 https://help.example"),
    (MAIL, "550 Unauthenticated senders not allowed"),
    (RCPT, "530 5.7.0 Must issue a STARTTLS command first"),
    (RCPT, "554 5.7.1 <b@example.com>: Relay access denied"),
    (RCPT, "554 5.7.1 <b@example.com>: Recipient address rejected: Access denied"),
    (RCPT, "550 5.1.0 <sarvex@example.com>: Sender address rejected: User unknown"),
    (RCPT, "550 relay not permitted"),
    (RCPT, "550 Domain example.com has exceeded the max emails per hour"),
    (BODY, "454 Throttling failure: Daily message quota exceeded"),
    (BODY, "554 Message rejected: Email address is not verified."),
    (BODY, "550 The from address does not match a verified Sender Identity."),
    (BODY, "554 5.2.2 mailbox full; STOREDRV.Submission.Exception:QuotaExceededException"),
    *((stage, QUOTA) for stage in (MAIL, RCPT, DATA, BODY)),
    *((stage, DISCONNECTS) for stage in (MAIL, RCPT, DATA)),
]
PERMANENT = [
    (RCPT, "550 5.1.1 <b@example.com>: User unknown in relay recipient table"),
    (RCPT, "550 <sender.quota@example.com> is not here"),
    (RCPT, "550 5.4.1 Recipient address rejected: Access denied. AS(201806281)"),
    (RCPT, "550 5.7.1 No such user!"),
    (RCPT, "552 5.2.2 The email account that you tried to reach is over quota."),
    (BODY, "554 Transaction failed: Illegal address"),
    (BODY, "552 5.3.4 Message size exceeds fixed limit"),
]


@pytest.fixture(autouse=True)
def no_other_failures():
    Mail.objects.exclude(error="").update(error="")


def start_mailer():
    mailer = Mailer(Event(), once=True)
    mailer.start()
    return mailer


def run_mailer():
    start_mailer().finish()


def run_outbox():
    deliver_due(time_limit=timedelta(minutes=1), for_senders=True)


@transaction.atomic
def queue(shop, count=1, *, subject="Hello"):
    rows = write_mail(
        MailContent(kind=Mail.Kind.RECEIPT, subject=subject),
        recipients=["b@example.com"] * count,
        merchant=Merchant.objects.get(id=shop.id),
        requested_by="system:test",
    )
    write(rows)
    return Mail.objects.filter(id__in=[row.id for row in rows if isinstance(row, Mail)])


def retry(shop):
    OutboxEvent.objects.filter(merchant=shop.id, delivered_at=None).update(due_at=timezone.now())
    run_mailer()


@pytest.mark.parametrize(
    ("replies", "expected"),
    [
        (TEMPORARY, ("queued", "sent", 1)),
        (PERMANENT, ("refused", "refused", 0)),
        ([(BODY, DISCONNECTS), (BODY, "garbled")], ("unknown", "unknown", 0)),
    ],
    ids=["temporary", "permanent", "unknown"],
)
def test_retries_only_temporary_failures(acme, mails, replies, expected):
    results = {}
    for stage, reply in replies:
        rows = queue(acme)
        setattr(mails, stage, reply)
        run_mailer()
        first = rows.get()
        setattr(mails, stage, ACCEPTS)
        mails.received.clear()
        retry(acme)
        results[stage, reply] = (first.status, rows.get().status, len(mails.received))

    assert results == dict.fromkeys(replies, expected)
    assert not Mail.objects.filter(merchant=acme.id, error__contains="@").exists()
    assert not OutboxEvent.objects.filter(merchant=acme.id, delivered_at=None).exists()


class TestMonitoring:
    @pytest.fixture
    def doctor(self, mails):
        def first_finding():
            # The checks of the public URL come later, and do not run.
            findings = examine(wait=0, mail_to=None)
            finding = next(finding for area, finding in findings if area == "mail")
            return finding.status.name, finding.text

        return first_finding

    @pytest.mark.extended
    def test_names_a_rejected_sender_before_any_email_fails(self, mails, doctor):
        mails.reply_to_sender = "530 5.7.0 Authentication Required"

        status, text = doctor()

        assert (status, "530 5.7.0" in text) == ("PROBLEM", True)

    def test_names_the_credentials_for_emails_that_got_a_530(self, acme, mails):
        mails.reply = "530 5.7.0 Authentication Required"
        queue(acme)
        run_mailer()

        [finding] = check_failed_mails()

        assert "EMAIL_HOST_USER and EMAIL_HOST_PASSWORD" in finding.fix

    def test_warns_if_the_latest_emails_were_all_rejected(self, acme, mails, doctor):
        for reply, count, status in (("550 5.1.1 No such user", 3, "WARNING"), (ACCEPTS, 1, "OK")):
            mails.reply = reply
            queue(acme, count)
            run_mailer()

            assert doctor()[0] == status

    @pytest.mark.extended
    def test_names_a_spent_quota_until_the_email_is_sent(self, acme, mails, doctor):
        mails.reply = QUOTA
        queue(acme)
        run_mailer()
        status, text = doctor()
        assert (status, QUOTA in text) == ("PROBLEM", True)
        assert QUEUES["retrying_mails"][0].count() == 1

        mails.reply = ACCEPTS
        retry(acme)

        assert (doctor()[0], QUEUES["retrying_mails"][0].count()) == ("OK", 0)

    @pytest.mark.extended
    @pytest.mark.parametrize(
        ("reply", "status", "name"),
        [
            (QUOTA, "WARNING", "given_up_mails"),
            (DISCONNECTS, "WARNING", "unconfirmed_mails"),
            ("550 5.1.1 No such user", "OK", "rejected_mails"),
        ],
    )
    def test_counts_emails_that_are_not_retried(self, acme, mails, doctor, reply, status, name):
        mails.reply = reply
        queue(acme).update(created_at=timezone.now() - timedelta(days=2))
        run_mailer()

        assert (doctor()[0], QUEUES[name][0].count()) == (status, 1)


class TestABacklog:
    @pytest.mark.parametrize("send", [run_mailer, run_outbox])
    def test_waits_for_a_sign_in_code(self, acme, mails, send):
        queue(acme, 5)
        acme.bought(buyer={"email": "b@example.com"})
        with transaction.atomic():
            shop, hour = Merchant.objects.get(id=acme.id), timedelta(hours=1)
            queue_sign_in_code(shop, "c@example.com", code="12345678", valid_for=hour, actor="test")

        send()

        assert [mail["To"] for mail in mails.received] == ["c@example.com", *["b@example.com"] * 6]
        assert "1234 5678" in text_of(mails.received[0])

    def test_shares_a_connection_until_the_server_ends_it(self, acme, mails):
        mails.per_connection = 3
        mails.by_connection.clear()
        rows = queue(acme, 7)

        run_mailer()

        assert list(mails.by_connection.values()) == [3, 3, 1]
        assert {mail.status for mail in rows} == {"sent"}

    def test_is_left_queued_when_the_mailer_stops(self, acme, mails):
        rows = queue(acme, 2)
        mailer = Mailer(stop=mails.has_received, once=True)

        mailer.start()
        mailer.finish()

        assert sorted(mail.status for mail in rows) == ["queued", "sent"]

    def test_is_sent_once_by_several_mailers(self, acme, mails):
        for number in range(6):
            acme.bought(buyer={"email": f"{number}@example.com"})
        queue(acme, 30)

        for mailer in [start_mailer() for _ in range(3)]:
            mailer.finish()

        assert len(mails.received) == len({mail["Message-ID"] for mail in mails.received}) == 36

    @pytest.mark.extended
    def test_batched_receipts_equal_individual_receipts(self, acme, mails):
        for number in range(5):
            acme.bought(buyer={"email": f"{number}@example.com"}, tax_amount=number)
        rows = Mail.objects.filter(merchant=acme.id).order_by("id")
        events = OutboxEvent.objects.filter(merchant=acme.id, topic__startswith="mail.")
        columns = [field.name for field in Mail._meta.fields if not field.name.endswith("_at")]

        with CaptureQueriesContext(connection) as queries:
            deliver_leased(claim_one(for_senders=True))
        assert (rows.count(), len(queries) <= 8) == (5, True)
        run_mailer()
        events.update(delivered_at=None, attempts=0)
        retry(acme)
        assert len(mails.received) == 5

        together = list(rows.values(*columns))
        rows.delete()
        events.filter(topic="mail.queued").delete()
        events.update(delivered_at=None)
        retry(acme)
        assert list(rows.values(*columns)) == together

    def test_skips_a_locked_order_and_retries_it(self, acme, mails):
        orders = [acme.bought(buyer={"email": f"{number}@example.com"}) for number in range(3)]

        def write_one_batch():
            with closing(connection):
                deliver_leased(claim_one(for_senders=True))

        with ThreadPoolExecutor() as threads, transaction.atomic():
            locks.order(orders[1])
            threads.submit(write_one_batch).result(TEST_TIMEOUT)
        assert Mail.objects.filter(merchant=acme.id).count() == 2
        run_mailer()

        assert sorted(mail["To"][0] for mail in mails.received) == ["0", "1", "2"]

    def test_skips_a_failing_event(self, acme, mails):
        orders = [acme.bought(buyer={"email": f"{number}@example.com"}) for number in range(3)]
        broken = OutboxEvent.objects.get(topic="mail.due", payload__order_id=orders[1])
        broken.payload = {"kind": "receipt"}
        broken.save()

        run_mailer()

        broken.delete()
        assert sorted(mail["To"][0] for mail in mails.received) == ["0", "2"]


@pytest.mark.parametrize(
    ("name", "subject"),
    [
        ('Acme, "Inc."', "word " * 30 + "end"),
        ("Café 東京", "注文" * 90),
        ("A\nBcc: x", "=?utf-8?q?a?="),
    ],
    ids=["long", "unicode", "syntax"],
)
def test_any_text_arrives_unchanged(acme, mails, name, subject):
    text = f".\n..two\n.\n--=_sarvex--\nspace \n{'é.' * 900}\n{'.' * 200}\nno newline="
    Merchant.objects.filter(id=acme.id).update(name=name, support_email="help@straße.example")
    queue(acme, subject=subject).update(text=text, html=text.replace("\n", "\r"))

    run_mailer()

    [mail] = mails.received
    assert mail["From"].addresses[0].display_name == name.replace("\n", " ")
    assert (mail["Subject"], mail["Reply-To"]) == (subject, "help@xn--strae-oqa.example")
    assert text_of(mail) == text_of(mail, "html") == text.replace("\n", "\r\n")
    assert mail["Date"].datetime
    assert not any(part.defects for part in mail.walk())


def test_a_custom_backend_gets_the_email(acme, mails, settings):
    settings.MAILERS = {"default": {"BACKEND": "django.core.mail.backends.locmem.EmailBackend"}}
    rows = queue(acme)

    run_mailer()

    assert django_mail.outbox[-1].message()["From"] == "Acme <sarvex@example.com>"
    assert rows.get().status == "sent"
