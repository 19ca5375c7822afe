"""What an operator reads after a run, and the exit status that a script gets."""

from __future__ import annotations

import pytest
from django.core.management import execute_from_command_line

from tests.orders.management.probes.probing import Reversal, probe
from tests.orders.management.probes.test_stripe import CHARGE
from tests.support.buyers.buyer import add_public_keys
from tests.support.shops.shop import open_shop

pytestmark = pytest.mark.slow


@pytest.mark.extended
@pytest.mark.parametrize("handler", ["stripe", "paypal", "adyen", "braintree"])
def test_a_healthy_first_run_is_short_and_names_the_next_command(stripe, handler):
    shop = open_shop("acme", handlers=(handler,))
    add_public_keys(shop)

    report = probe(shop)

    lines = report.output.splitlines()
    assert report.error == ""
    assert len(lines) + len(report.progress.splitlines()) <= 20, report.output + report.progress
    assert lines[-2].startswith("Not finished: ")
    assert lines[-1] == f"Next: sarvex check_provider {shop.id} {handler} --resume --browser"
    assert "safe to use" not in report.output.lower()


def test_provoked_errors_are_logged_only_with_the_details(stripe, caplog):
    shop = open_shop("acme", handlers=("paypal",))
    caplog.set_level("INFO")

    probe(shop)
    assert "paypal_error" not in caplog.text
    probe(shop, "--only=payout_repeat")
    assert "paypal_error" in caplog.text


@pytest.mark.extended
def test_a_finished_run_has_no_next_command(stripe):
    report = probe(open_shop("acme", handlers=("shop_pay",)))

    assert report.error == ""
    assert report.output.splitlines()[-1].startswith("Nothing left to run: ")


@pytest.mark.extended
def test_a_difference_fails_a_first_run_with_its_details(acme):
    with Reversal("decline", CHARGE, response=("insufficient_funds", "other")).applied():
        report = probe(acme)

    assert report.error == "Differs: decline."
    assert "    Assumed: " in report.output
    assert "Do not use: Payments\n" in report.output
    assert "Next: " not in report.output


def test_a_first_run_without_any_evidence_does_not_succeed(acme):
    with Reversal("", response=("^.+$", "{}"), status=503).applied():
        report = probe(acme, "--wait=0")

    assert "agrees" not in report.verdicts.values()
    assert report.error.startswith("Pending: charge, ")


def test_verbosity_2_lists_every_probe(acme):
    report = probe(acme, "--verbosity=2")

    rows = [line.split()[0] for line in report.output.splitlines() if line]
    assert set(report.verdicts) <= set(rows)


@pytest.mark.sample("--only=passed_challenge")
@pytest.mark.parametrize("argument", ["--resume", "--only=passed_challenge"])
def test_a_script_that_waits_for_a_result_gets_status_1(acme, argument, tmp_path, capsys):
    probe(acme, "--only=replay")
    options = [argument, "--wait=0", f"--transcript={tmp_path / 'transcript.json'}"]

    with pytest.raises(SystemExit) as stop:
        execute_from_command_line(["sarvex", "check_provider", acme.id, "stripe", *options])

    assert stop.value.code == 1
    assert capsys.readouterr().err.splitlines()[-1].startswith("Incomplete: Pending: ")
