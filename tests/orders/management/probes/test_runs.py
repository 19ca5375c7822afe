"""Resuming, cleaning up, the printed link, the summary and the transcript."""

from __future__ import annotations

from dataclasses import replace

import orjson
import pytest
from django.test import Client

from orders.handlers.exchanges import Exchange
from orders.handlers.stripe import StripeHandler
from orders.management.provider_check.transcript import Redactor
from orders.merchants.credentials import save_credentials
from orders.merchants.probe_results import Feature, features_of
from orders.models import ProbeRun
from tests.orders.management.probes.probing import Reversal, pass_challenge, probe
from tests.orders.management.probes.test_stripe import api
from tests.support.buyers.buyer import add_public_keys
from tests.support.providers.variants import STRIPE
from tests.support.shops.shop import open_shop_at


def charges(shop):
    return len(shop.provider().requests(kind="charge"))


class TestResume:
    def test_does_not_resend_a_charge_without_a_response(self, acme):
        acme.provider().fault("drop_before", kind="charge")
        probe(acme, "--only=charge", "--wait=0")

        report = probe(acme, "--resume", "--only=charge", "--wait=0")

        assert (report.verdicts["charge"], charges(acme)) == ("pending", 1)

    def test_finds_the_charge_of_an_interrupted_command(self, acme, monkeypatch):
        charge = StripeHandler.charge

        def interrupted(*arguments):
            charge(*arguments)
            raise KeyboardInterrupt

        monkeypatch.setattr(StripeHandler, "charge", interrupted)
        with pytest.raises(KeyboardInterrupt):
            probe(acme, "--only=charge")
        monkeypatch.setattr(StripeHandler, "charge", charge)

        report = probe(acme, "--resume", "--only=charge")

        assert (report.verdicts["charge"], charges(acme)) == ("agrees", 1)

    @pytest.mark.slow
    def test_stops_the_earlier_of_two_commands(self, acme):
        def resume():
            probe(acme, "--resume", "--only=dispute")

        report = probe(acme, "--only=webhook", "--only=dispute", meanwhile=resume)

        assert "Another check of this account has started" in report.error
        assert charges(acme) == 2

    @pytest.mark.slow
    def test_needs_the_same_credentials(self, acme):
        probe(acme, "--only=charge")
        values = {"secret_key": f"sk_test_other_{acme.id}".replace("-", "")}
        save_credentials(merchant_id=acme.id, handler="stripe", values=values)

        assert "no run with these credentials" in probe(acme, "--resume").error


def test_refuses_live_credentials(stripe):
    report = probe(open_shop_at(replace(STRIPE, credentials=STRIPE.live)))

    assert "nothing was sent" in report.error
    assert report.row is None


@pytest.mark.slow
@pytest.mark.parametrize("argument", ["--only=unknown", "--report=/missing/file"])
def test_keeps_the_last_result_after_a_wrong_argument(acme, argument):
    probe(acme, "--only=charge")

    report = probe(acme, argument)

    assert report.error.startswith(argument.replace("=", " "))
    assert report.verdicts["charge"] == "agrees"


@pytest.mark.slow
@pytest.mark.parametrize("again", ["--resume", "--probes"])
def test_reports_a_saved_method_until_it_is_removed(acme, again):
    add_public_keys(acme)
    with Reversal("", "/detach", request=("^$", "unknown=1")).applied():
        assert "A saved method may remain" in probe(acme, "--only=saved_card").error

    assert probe(acme, again, "--only=charge").error == ""
    assert api(acme, "get", "payment_methods")["data"] == []


@pytest.mark.slow
class TestLink:
    def test_cancels_an_abandoned_challenge_and_offers_another(self, acme):
        only = "--only=passed_challenge"
        absent = probe(acme, only, person=lambda _: None)
        assert absent.verdicts["passed_challenge"] == "pending"
        assert absent.row.path in absent.progress
        assert Client().get(absent.row.path).status_code == 404
        assert api(acme, "get", "payment_intents")["data"][0]["status"] == "canceled"

        back = probe(acme, "--resume", only, person=lambda prompt: pass_challenge(prompt["url"]))

        assert back.error == ""

    def test_takes_only_a_token_for_the_current_step(self, acme):
        add_public_keys(acme)

        def person(prompt):
            row, client = ProbeRun.objects.get(merchant=acme.id), Client()
            step = f"{row.path}/{prompt['step']}"
            body = {"key": "1", "total": 1, "version": 0, "handler": "stripe", "email": "a@b.co"}
            for wrong in ("{", body, body | {"token": "4242424242424242"}):
                assert client.post(f"{step}/card", wrong, "application/json").json()["error"]
            for url in (f"{row.path}/00", step.replace(row.secret, "00")):
                client.post(f"{url}/card", body | {"token": "pm_1"}, "application/json")
            client.get(f"{step}/return?a=%00")
            assert ProbeRun.objects.get(id=row.id).reply is None
            client.post(f"{step}/skip")

        report = probe(acme, "--only=card_fields", person=person)

        assert "skipped in the browser" in report.output
        assert charges(acme) == 0


@pytest.mark.parametrize(
    ("payments", "refunds", "is_simulated", "safety"),
    [
        ("agrees", ["agrees"], False, "safe to use"),
        ("agrees", ["agrees"], True, "simulated only"),
        ("agrees", ["agrees", None], False, "partly proven"),
        ("agrees", [None], False, "not proven"),
        ("agrees", ["agrees", "pending"], False, "not proven"),
        ("agrees", ["agrees", "not checkable"], False, "not proven"),
        ("agrees", ["agrees", "not enabled"], False, "not enabled"),
        ("agrees", ["differs", "not enabled"], False, "do not use"),
        ("pending", ["agrees"], False, "not proven"),
    ],
)
def test_a_feature_is_safe_only_with_evidence(payments, refunds, is_simulated, safety):
    """None stands for an assumption without a probe."""
    verdicts = [(Feature.PAYMENTS, payments), *((Feature.REFUNDS, verdict) for verdict in refunds)]
    results = [
        dict.fromkeys(("name", "assumption", "detail"), "")
        | {"feature": feature, "verdict": verdict or "not checkable", "has_check": bool(verdict)}
        for feature, verdict in verdicts
    ]

    assert features_of(ProbeRun(results=results, is_simulated=is_simulated))[-1].safety == safety


@pytest.mark.parametrize(
    ("handler", "name", "feature", "condemned"),
    [
        ("adyen", "one_tap", "Saved methods and budgets", ["One-tap approval"]),
        ("paypal", "one_tap", "Saved methods and budgets", []),
        ("stripe", "page_link", "Wallets and agents' tokens", ["Link"]),
    ],
)
def test_a_result_of_0_5_0_counts_for_its_own_feature(handler, name, feature, condemned):
    stored = [("charge", "Payments", "agrees"), ("other", feature, "agrees")]
    results = [
        {"name": name, "feature": feature, "verdict": verdict, "assumption": "", "detail": ""}
        for name, feature, verdict in (*stored, (name, feature, "differs"))
    ]

    features = features_of(ProbeRun(handler=handler, results=results, is_simulated=False))

    assert {each.feature: each.safety for each in features} == {
        "Payments": "safe to use",
        feature: "safe to use",
        **dict.fromkeys(condemned, "do not use"),
    }


@pytest.mark.parametrize(
    ("body", "private"),
    [
        ({"new_field": "Lovelace"}, "Lovelace"),
        ({"name": "LOVELACE"}, "LOVELACE"),
        ({"postal_code": 941051234}, "941051234"),
        ({"metadata": {"type": "Lovelace"}}, "Lovelace"),
        ({"ada@example.com": True}, "ada@"),
        ({"status": "thesecret"}, "thesecret"),
        ({"value": "4242424242424242"}, "42424242"),
        ({"query": 'query { node(id: "token") { id } }'}, "token"),
        ("shipping[name]=Lovelace&amount=1", "Lovelace"),
        ("Name,Amount\nLovelace,1", "Lovelace"),
    ],
)
def test_the_transcript_hides_unlisted_values(body, private):
    content = body.encode() if isinstance(body, str) else orjson.dumps(body)
    exchange = Exchange("POST", "https://shop.example/v1/thesecret", content, 200, {}, content)

    assert private not in str(Redactor("key", ["thesecret"]).exchange(exchange))
