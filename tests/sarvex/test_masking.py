"""Error output never contains secrets, buyer data or database rows."""

from __future__ import annotations

import json
import os
import subprocess
import sys

import pytest
from django.conf import settings
from django.db import DataError, IntegrityError

from audit.masking import error_line, error_report, mask, masked
from idempotency.delivery import claim_one, deliver_leased
from orders.models import Merchant
from sarvex import logging
from sarvex.dev.servers import CHECKOUT
from tests.audit.factories import days_ago
from tests.audit.rules import rolled_back, sql
from tests.idempotency.rows import a_saved_event
from tests.sarvex.failing_process import EMAIL, NAME, PRIVATE, SECRET
from tests.support.database.databases import database_url_of

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def output(database: str) -> str:
    """Run `failing_process` and return its output."""
    process = subprocess.run(
        [sys.executable, "-m", "tests.sarvex.failing_process"],
        cwd=CHECKOUT,
        env={**os.environ, "DATABASE_URL": database_url_of(database)},
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    )
    assert process.returncode == 1, process.stdout
    return process.stdout


class TestAFailingProcess:
    def test_writes_no_personal_data_or_secrets(self, output: str) -> None:
        assert [word for word in PRIVATE if word in output] == []

    def test_writes_no_values_of_a_rejected_row(self, output: str) -> None:
        assert "merchant_confirm_is_known" in output
        assert "Failing row" not in output
        assert "DETAIL" not in output

    def test_writes_json_until_the_final_traceback(self, output: str) -> None:
        lines = output.splitlines()
        end = next(number for number, line in enumerate(lines) if not line.startswith("{"))
        logged = [json.loads(line) for line in lines[:end]]

        assert lines[end].startswith('  File "')
        assert {line["logger"] for line in logged} >= {
            "orders.somewhere",
            "a.library",
            "multiprocessing",
            "py.warnings",
            "celery.app.trace",
            "django.request",
        }
        assert {line["event"] for line in logged} >= {
            "thread_ended",
            "error_ignored",
            "log_line_unwritable",
            "odd values",
        }


def test_an_error_is_reported_after_the_logger_has_shut_down(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    class Odd:
        def __del__(self) -> None:
            raise ValueError(SECRET)

    monkeypatch.setattr(sys, "unraisablehook", logging._log_unraisable_exception)
    monkeypatch.setattr(logging, "log", None)

    Odd()

    assert capsys.readouterr().out == "error_ignored while the process ends: ValueError\n"


class TestAnError:
    def test_from_the_database_names_the_constraint_but_not_the_row(self) -> None:
        row = Merchant(id="refused", name=NAME, currency="usd", confirm="never")
        with rolled_back(), pytest.raises(IntegrityError) as caught:
            row.save(force_insert=True)
        line, report = error_line(caught.value), error_report(caught.value)

        assert NAME in str(caught.value)
        assert "merchant_confirm_is_known" in line
        assert "psycopg.errors.CheckViolation" in report
        assert "test_masking.py" in report
        assert NAME not in line + report

    def test_about_a_value_does_not_quote_it(self) -> None:
        with rolled_back(), pytest.raises(DataError) as caught:
            sql("SELECT %s::text::integer", NAME)

        assert NAME in str(caught.value)
        assert NAME not in error_report(caught.value) + mask(f"it failed: {caught.value}")
        assert error_line(ValueError(f"no number: '{NAME}'")) == "ValueError: no number: [value]"

    def test_is_reported_with_all_its_causes(self) -> None:
        cause, both = KeyError(EMAIL), [RuntimeError(SECRET), OSError("gone")]
        group = ExceptionGroup("both", both)
        group.__cause__ = cause

        report = error_report(group)

        assert report.index("KeyError: '[email]'") < report.index("ExceptionGroup: both")
        assert "RuntimeError: sk_live_[masked]" in report
        assert "OSError: gone" in report


class TestFailedDelivery:
    def test_stores_its_reason_without_the_row(self, monkeypatch: pytest.MonkeyPatch) -> None:
        event = a_saved_event(topic="test.fails", due_at=days_ago(10_000))
        subscriber = "tests.sarvex.failing_process.failing_subscriber"
        monkeypatch.setattr(settings, "OUTBOX_SUBSCRIBERS", {"test.fails": [subscriber]})

        deliver_leased(claim_one())

        event.refresh_from_db()
        assert "merchant_confirm_is_known" in event.last_error
        assert [word for word in PRIVATE if word in event.last_error] == []


class TestMasking:
    def test_covers_nested_values(self) -> None:
        error = RuntimeError("sk_live_abcdefgh")
        event = {"to": ["a@b.example", {"key": error, "buyer": {"name": "B"}}], "n": 1, "ok": True}

        assert masked(event) == {
            "to": ["[email]", {"key": "RuntimeError: sk_live_[masked]", "buyer": "[masked]"}],
            "n": 1,
            "ok": True,
        }

    @pytest.mark.parametrize(
        ("text", "expected"),
        [
            ("from jane.doe+x@private.example!", "from [email]!"),
            ("?email=jané%40private.example&", "?email=[email]&"),
            ("key svx_agent_0a1b2c3d_AbC-dEf_9", "key svx_agent_0a1b2c3d[masked]"),
            ("sk_test_51Habcdefgh", "sk_test_[masked]"),
            ("rk_live_51Habcdefgh", "rk_live_[masked]"),
            ("sk_51Habcdefgh", "sk_[masked]"),
            ("whsec_abcdefgh1234", "whsec_[masked]"),
            ("whsec_allLettersAndNothingElse", "whsec_[masked]"),
            ("whsec_MfKQ9r8GKYqrTwjU/PD8+ILPZIo2LaLaSw==", "whsec_[masked]"),
            ("token pm_1Pabcdefgh for", "token pm_[masked] for"),
            ("pm_card_visa", "pm_[masked]"),
            ("pi_3Abc_secret_Def", "pi_3Abc_secret_[masked]"),
            ("Authorization: Bearer abc.def", "Authorization: Bearer [masked]"),
            ("with a bearer abc.def here", "with a bearer [masked] here"),
            ("Cookie: csrftoken=a; sessionid=b", "Cookie: [masked]"),
            ("sessionid=kq3v0d8s1x; Path=/", "sessionid=[masked]; Path=/"),
            ("{'password': 'hunter2', 'n': 1}", "{'password': '[masked]', 'n': 1}"),
            ("redis://:hunter2@cache:6379/0", "redis://:[masked]@cache:6379/0"),
            ("card 4242424242424242.", "card [card]."),
            ("card 4242 4242-4242 4242", "card [card]"),
            ("number 4242424242424241", "number 4242424242424241"),
            ("null value\nDETAIL:  Failing row contains (1, Jane).", "null value\n[details]"),
            ("Key (email)=(a) already exists.", "[details]"),
            ('Invalid response body from API: {"name": "Jane"} (200)', "[details]"),
            ("op_0123 cs_0123 pi_0123 stays", "op_0123 cs_0123 pi_0123 stays"),
            ("2026-12-17T20:11:53.123456Z stays", "2026-12-17T20:11:53.123456Z stays"),
        ],
    )
    def test_keeps_non_sensitive_text(self, text: str, expected: str) -> None:
        assert mask(text) == expected


@pytest.mark.parametrize(
    "text",
    [
        "client_secret=hunter2hunter2",
        "{'private_key': 'hunter2hunter2'}",
        "hmac_key: hunter2hunter2",
        "{'x-api-key': 'hunter2hunter2'}",
        "webhook_password=hunter2hunter2",
        '{"access_token": "hunter2hunter2"}',
        "X-Shopify-Access-Token: hunter2hunter2",
        "rejected shpat_hunter2hunter2",
        "rejected tokencc_bh_hunter2hunter2",
        f"rejected A21AA{'x' * 60}hunter2",
        f"rejected AQEyhm{'x' * 60}==-i1i,;)hunter2",
    ],
)
def test_masks_the_secrets_of_every_provider(text):
    assert "hunter2" not in mask(text)
