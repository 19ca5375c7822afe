"""The probes that every provider shares."""

from __future__ import annotations

from datetime import timedelta

import pytest

from sarvex.dev.probe_lists import render
from tests.orders.management.probes.probing import Reversal, probe
from tests.orders.management.probes.test_stripe import CHARGE, EMPTY_LIST

pytestmark = pytest.mark.slow

NO_OPERATION = ("sarvex_operation", "other")
UNKNOWN_CARD = ("pm_card_visa", "pm_unknown")
REVERSALS = [
    Reversal("charge", CHARGE, request=("shipping", "unknown"), verdict="not enabled"),
    Reversal("agent_charge", "error_on_requires_action", request=UNKNOWN_CARD),
    Reversal("replay", CHARGE, without_header="Idempotency-Key"),
    Reversal("look_up", r"GET /v1/payment_intents\?", response=EMPTY_LIST, verdict="pending"),
    Reversal("read_payment", "GET /v1/payment_intents/", response=NO_OPERATION),
    Reversal("refund", "POST /v1/refunds", request=("amount=1000", "amount=900")),
    Reversal("look_up_refund", "GET /v1/refunds", response=('"succeeded"', '"failed"')),
    Reversal("void", CHARGE, request=("=manual", "=automatic")),
    Reversal("capture", "/capture", request=("=900", "=1000")),
    Reversal("listed", r"GET /v1/payment_intents\?", response=NO_OPERATION),
]


@pytest.mark.sample("charge", "look_up", "refund")
@pytest.mark.parametrize("reversal", REVERSALS, ids=str)
def test_notices_a_reversed_assumption(acme, reversal):
    assert reversal.probe in reversal.assert_noticed(acme).error


def test_advises_against_payments_if_a_replay_charges_again(acme):
    with Reversal("replay", CHARGE, without_header="Idempotency-Key").applied():
        report = probe(acme, "--only=charge", "--only=replay")

    assert "Payments do not use" in " ".join(report.output.split())


def test_waits_for_a_webhook_that_does_not_arrive(acme):
    assert probe(acme, "--only=webhook", meanwhile=lambda: None).verdicts["webhook"] == "pending"


@pytest.mark.parametrize("name", ["look_up", "listed"])
def test_differs_once_an_empty_list_would_count_as_proof(acme, name):
    row = probe(acme, "--only=charge").row
    row.attempts["sale"]["sent_at"] = (row.started_at - timedelta(hours=1)).isoformat()
    row.save()

    with Reversal(name, r"GET /v1/payment_intents\?", response=EMPTY_LIST).applied():
        assert probe(acme, "--resume", f"--only={name}").verdicts[name] == "differs"


def test_the_docs_list_the_current_probes():
    outdated = [page.name for page, text in render().items() if page.read_text() != text]

    assert outdated == [], "run `python -m sarvex.dev.probe_lists`"
