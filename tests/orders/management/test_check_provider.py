"""check_provider, against every simulator."""

from __future__ import annotations

from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from io import StringIO

import pytest
from django.core.management import CommandError, call_command

from orders.handlers.stripe import StripeHandler
from orders.management.provider_check import attempts
from orders.models import Merchant, Operation, OrphanCharge, ProviderEvent
from orders.reconciliation.discrepancies import ReconciliationCounts
from orders.reconciliation.reconcile_provider import reconcile_provider
from tests.orders.handlers.providers import Provider
from tests.support.providers.variants import VARIANTS
from tests.support.shops.shop import open_shop, open_shop_at

pytestmark = pytest.mark.slow

STEPS = ["charge", "replay", "look-up", "refund", "authorise", "void"]


@dataclass
class Run:
    output: str
    progress: str
    error: str

    @property
    def results(self):
        rows = self.output.splitlines()[2:]
        return {row[:10].strip(): row[10:25].strip() for row in rows}


def check(shop, *arguments, handler=""):
    output, progress, error = StringIO(), StringIO(), ""
    try:
        handler = handler or shop.handler
        call_command("check_provider", shop.id, handler, *arguments, stdout=output, stderr=progress)
    except CommandError as failure:
        error = str(failure)
    return Run(output.getvalue(), progress.getvalue(), error)


@pytest.fixture(params=VARIANTS)
def provider(request, stripe, monkeypatch):
    """An account whose provider decides and sends webhooks while the command waits."""
    variant = VARIANTS[request.param]
    provider = Provider(open_shop_at(variant), variant)
    provider.shop.set_capture_mode("manual")
    delays = []

    def sleep(seconds):
        delays.append(seconds)
        provider.deliver_events()

    monkeypatch.setattr(attempts, "sleep", sleep)
    monkeypatch.setattr(attempts, "monotonic", lambda: sum(delays))
    return provider


class TestEveryProvider:
    @pytest.mark.sample("stripe")
    def test_passes_and_leaves_nothing_to_reconcile(self, provider):
        shop, now = provider.shop, datetime.now(UTC)

        run = check(shop)

        has_keys = bool(provider.handler.key_window)
        assert run.error == "", run.output
        steps = STEPS + ["capture"] * provider.variant.has_capture_mode
        assert run.results == dict.fromkeys(steps, "passed") | (
            {} if has_keys else {"replay": "not supported"}
        )
        assert len(provider.simulator.requests(kind="charge")) <= 2 + has_keys
        refunded, voided = provider.simulator.payments()
        assert (refunded.captured, refunded.refunded, voided.status) == (1000, 1000, "canceled")
        assert refunded.reference in run.output
        assert voided.reference in run.output

        shop.catch_up()
        provider.complete_lists()
        counts = ReconciliationCounts()
        discrepancies = reconcile_provider(
            merchant=Merchant.objects.get(id=shop.id),
            handler=shop.handler,
            begin=now - timedelta(minutes=5),
            end=now + timedelta(minutes=1),
            actor="system:test",
            counts=counts,
        )
        assert list(discrepancies) == []
        assert counts.read >= 1
        assert not OrphanCharge.objects.filter(merchant=shop.id).exists()
        assert not Operation.objects.filter(merchant=shop.id).exists()
        assert not ProviderEvent.objects.filter(merchant=shop.id, processed_at=None).exists()

    @pytest.mark.sample("stripe")
    def test_reports_a_decline_and_goes_on_with_the_second_token(self, provider):
        tokens = [
            provider.shop.token(behaviour, amount=1000) for behaviour in ("decline", "succeed")
        ]

        run = check(provider.shop, *(f"--token={token}" for token in tokens))

        assert run.error == "Failed: charge."
        assert list(run.results.values()) == ["FAILED", *["not run"] * 3, "passed", "passed"]

    @pytest.mark.sample("braintree", "shop_pay")
    def test_does_not_pass_or_resend_a_request_that_was_lost(self, provider):
        provider.simulator.fault("drop_before", kind="void")

        run = check(provider.shop, "--wait=3")

        assert (run.results["refund"], run.results["void"]) == ("passed", "UNCONFIRMED")
        assert run.error.startswith("Not confirmed: void.")
        assert "for the outcome of the void" in run.progress
        assert len(provider.simulator.requests(kind="void")) == 1

    @pytest.mark.sample("stripe")
    def test_refuses_live_credentials_before_any_request(self, provider):
        shop = open_shop_at(replace(provider.variant, credentials=provider.variant.live))
        before = provider.control.requests(handler=shop.handler)[-1:]

        run = check(shop)

        assert "may move real money, so nothing was sent" in run.error
        assert provider.control.requests(handler=shop.handler)[-1:] == before


def test_confirms_only_responses_if_webhooks_do_not_arrive(stripe):
    run = check(open_shop("acme", handlers=("adyen",)), "--wait=0")

    unconfirmed = [step for step, result in run.results.items() if result == "UNCONFIRMED"]
    assert unconfirmed == ["look-up", "refund", "void"]
    assert "/handlers/adyen/" in run.error


def test_voids_nothing_in_an_account_that_always_captures(stripe):
    run = check(open_shop("acme", handlers=("shop_pay",)))

    assert run.error == ""
    assert "Unless Shopify Payments is in test mode" in run.progress
    assert list(run.results.values()) == [*["passed"] * 4, *["not supported"] * 2]


def test_fails_if_the_provider_moves_another_amount(acme):
    acme.provider().fault("wrong_amount", kind="charge")

    run = check(acme)

    assert run.results["charge"] == "FAILED"
    assert "The provider reports" in run.output


def test_fails_if_a_replay_charges_again(acme, stripe):
    stripe.settings(idempotency_keep_s=0)
    try:
        run = check(acme)
    finally:
        stripe.settings(idempotency_keep_s=86_400)

    assert run.results["replay"] == "FAILED"
    assert "second payment" in run.output


def test_explains_the_token_option_if_it_has_no_tokens(acme, monkeypatch):
    monkeypatch.setattr(
        StripeHandler, "capabilities", replace(StripeHandler.capabilities, test_token="")
    )
    monkeypatch.setattr("orders.management.provider_check.tokens.api_base", lambda _: "")

    run = check(acme, "--token=pm_card_visa")

    assert "pass each with --token" in run.error
    assert acme.provider().payments() == []


def test_stops_at_rejected_credentials(acme):
    acme.provider().fault("error_before", status=401, type="invalid_request_error", times=None)

    assert check(acme).error == "Stripe rejected the credentials. Run set_provider again."


@pytest.mark.parametrize(
    ("arguments", "message"),
    [(["--amount=0"], "positive"), (["--amount=1"], "0.50"), (["--currency=dollar"], "ISO 4217")],
)
def test_rejects_a_wrong_amount(acme, arguments, message):
    assert message in check(acme, *arguments).error
    assert acme.provider().requests() == []


def test_needs_a_merchant_with_credentials(stripe):
    shop = open_shop("acme", handlers=())

    assert "has no Stripe credentials" in check(shop, handler="stripe").error
    assert "does not exist" in check(replace(shop, id="nobody"), handler="stripe").error


@pytest.mark.parametrize(("mode", "undo"), [("automatic", "refund"), ("manual", "void")])
def test_a_real_payment_fails_the_check_and_is_returned(stripe, mode, undo):
    shop = open_shop("acme", handlers=("shop_pay",))
    shop.set_capture_mode(mode)
    shop.provider().configure(test_mode=False)

    run = check(shop)

    assert run.error == "Failed: mode."
    assert run.results == {"charge": "passed", "mode": "FAILED", undo: "passed"}
    kinds = ("charge", "capture", "void", "refund")
    sent = [kind for kind in kinds for _ in shop.provider().requests(kind=kind)]
    assert sent == ["charge", undo]


def test_a_real_payment_that_stays_pending_is_the_last_one(stripe):
    shop = open_shop("acme", handlers=("shop_pay",))
    shop.set_capture_mode("manual")
    shop.provider().configure(test_mode=False)
    tokens = [f"--token={shop.token('pending_transaction', amount=1000)}" for _ in range(2)]

    assert check(shop, "--wait=0", *tokens).results == {"charge": "UNCONFIRMED", "mode": "FAILED"}


def test_a_charge_of_unknown_outcome_and_mode_is_the_last_one(stripe):
    shop = open_shop("acme", handlers=("shop_pay",))
    shop.set_capture_mode("manual")
    shop.provider().fault("drop_before", kind="charge")

    results = check(shop, "--wait=0").results

    assert (results["charge"], results["authorise"]) == ("UNCONFIRMED", "not run")
    assert len(shop.provider().requests(kind="charge")) == 1
