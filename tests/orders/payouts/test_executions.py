"""Paying a beneficiary through Stripe, when nothing goes wrong at the provider."""

from datetime import timedelta
from functools import partial

import pytest
from django.db import connection, transaction
from django.utils import timezone

from idempotency.models import OutboxEvent
from orders.models import Mandate
from tests.support.database.threads import at_once
from tests.support.shops.queued import submit_accepted
from tests.support.shops.shop import new_key
from tests.support.spending.mandates import change_mandate, new_mandate
from tests.support.spending.payouts import (
    connect,
    execute,
    new_beneficiary,
    new_payee,
    post_beneficiary,
)

pytestmark = pytest.mark.slow

ASYNC = {"Prefer": "respond-async"}


class TestExecution:
    def test_pays_the_beneficiary_and_spends_the_mandate(self, acme, payee):
        response = payee.pay()

        operation, (payout,), (transfer,) = (
            response.json(),
            payee.payouts(),
            connect(acme).transfers(),
        )
        destination = acme.get(f"{{m}}/beneficiaries/{payee.beneficiary}").json()["destination"]
        assert (response.status, operation["type"], operation["status"]) == (
            200,
            "payout",
            "succeeded",
        )
        assert (transfer["amount"], transfer["currency"]) == (2500, "usd")
        assert (transfer["destination"], transfer["transfer_group"]) == (
            destination,
            operation["id"],
        )
        assert (payout["id"], payout["status"]) == (operation["payout_id"], "paid")
        assert (payout["operation_id"], payout["provider_reference"]) == (
            operation["id"],
            transfer["id"],
        )
        assert payee.spent_and_held() == (2500, 0)

    def test_replays_even_after_the_mandate_was_revoked(self, acme, payee):
        key = new_key()
        first = payee.pay(key=key)
        change_mandate(acme, payee.mandate, "revoke")

        retry = payee.pay(key=key)

        assert (retry.content, retry.replayed) == (first.content, True)
        assert payee.pay("INV-2").json()["code"] == "mandate_revoked"
        assert len(connect(acme).transfers()) == 1

    def test_replays_even_after_the_mandate_has_expired(self, acme, monkeypatch):
        expires_at = timezone.now() + timedelta(hours=1)
        payee, key = new_payee(acme, expires_at=expires_at.isoformat()), new_key()
        first = payee.pay(key=key)
        expire(payee.mandate)
        monkeypatch.setattr("idempotency.replay_cache.find", lambda **_: None)

        assert payee.pay(key=key).content == first.content
        assert payee.pay("INV-2").json()["code"] == "mandate_expired"

    def test_rejects_its_key_with_another_amount(self, payee):
        key = new_key()
        payee.pay(key=key)

        assert payee.pay(key=key, amount=1).json()["code"] == "idempotency_key_reused"

    @pytest.mark.parametrize(("currency", "amount"), [("jpy", 501), ("kwd", 1230), ("usd", 1)])
    def test_sends_minor_units_unchanged(self, acme, currency, amount):
        payee = new_payee(acme, currency=currency)

        assert payee.pay(amount=amount).status == 200

        (transfer,) = connect(acme).transfers()
        assert (transfer["amount"], transfer["currency"]) == (amount, currency)

    @pytest.mark.fast
    def test_rejects_an_amount_that_the_provider_would_round(self, acme):
        payee = new_payee(acme, currency="kwd")

        response = payee.pay(amount=1234)

        assert (response.status, list(response.json()["errors"])) == (400, ["amount"])
        assert payee.payouts() == []

    @pytest.mark.parametrize("reference", [" INV-1", "INV\n1", "INV\u200b1", "x" * 256, 1001])
    def test_rejects_a_malformed_reference(self, payee, reference):
        assert list(payee.pay(reference).json()["errors"]) == ["reference"]

    def test_needs_a_key_and_a_reference(self, acme, payee):
        path = f"/merchants/{acme.id}/mandates/{payee.mandate}/executions"
        body = {"beneficiary": payee.beneficiary, "amount": 100}

        without_key = acme.call("POST", path, {**body, "reference": "a"})
        without_reference = acme.call("POST", path, body, key=new_key())

        assert without_key.json()["code"] == "idempotency_key_missing"
        assert list(without_reference.json()["errors"]) == ["reference"]

    def test_is_declined_with_a_402_that_frees_the_limit_and_the_reference(self, acme, payee):
        connect(acme).configure(insufficient_balance=True)
        declined = payee.pay()

        assert (declined.status, declined.json()["decline_code"]) == (402, "balance_insufficient")
        assert payee.payouts()[0]["status_reason"] == "balance_insufficient"
        assert payee.spent_and_held() == (0, 0)
        connect(acme).configure(insufficient_balance=False)
        assert payee.pay().status == 200
        assert payee.statuses() == ["failed", "paid"]

    def test_is_declined_until_the_recipient_has_finished_onboarding(self, acme):
        created = post_beneficiary(acme).json()
        mandate = new_mandate(acme, beneficiaries=[created["id"]])

        assert execute(acme, mandate, created["id"]).status == 402
        connect(acme).finish_onboarding(created["destination"])
        assert execute(acme, mandate, created["id"]).status == 200

    def test_sends_an_event_for_each_status(self, acme, payee):
        payee.pay()

        events = OutboxEvent.objects.filter(merchant=acme.id, topic="sync.payout.updated")

        assert [event.payload["status"] for event in events.order_by("sequence")] == [
            "pending",
            "paid",
        ]


class TestMandate:
    def test_limits_the_amount(self, acme):
        payee = new_payee(acme, max_total=4000)
        payee.pay()

        problem = payee.pay("INV-2").json()

        assert (problem["code"], problem["left"]) == ("mandate_limit_exceeded", 1500)
        assert payee.statuses() == ["paid"]

    def test_allows_only_its_own_beneficiaries(self, acme, payee):
        for beneficiary in (new_beneficiary(acme), "ben_unknown"):
            problem = execute(acme, payee.mandate, beneficiary).json()
            assert problem["code"] == "mandate_scope_mismatch"
        assert execute(acme, new_mandate(acme), payee.beneficiary).status == 403
        assert connect(acme).transfers() == []

    def test_allows_only_its_own_handlers(self, acme):
        assert new_payee(acme, handlers=["paypal"]).pay().json()["code"] == "mandate_scope_mismatch"

    @pytest.mark.fast
    def test_is_not_another_agents_or_merchants(self, acme, rival, payee):
        other_agent = payee.pay(token=acme.another_key("agent", "other"))
        other_merchant = execute(rival, payee.mandate, payee.beneficiary)

        assert other_agent.json()["code"] == other_merchant.json()["code"] == "mandate_not_yours"

    @pytest.mark.fast
    def test_shows_its_payouts_and_beneficiaries_only_to_its_agent(self, acme, payee):
        payout, other = payee.pay().json()["payout_id"], acme.another_key("agent", "other")
        new_beneficiary(acme)

        for name, own_id in (("payouts", payout), ("beneficiaries", payee.beneficiary)):
            read = partial(acme.call, "GET")
            path = f"/merchants/{acme.id}/{name}"
            assert [row["id"] for row in read(path).json()["data"]] == [own_id]
            assert read(f"{path}/{own_id}").status == 200
            assert read(path, token=other).json()["data"] == []
            assert read(f"{path}/{own_id}", token=other).status == 404


class TestReference:
    @pytest.mark.fast
    def test_is_paid_once_whatever_the_key_amount_or_mandate(self, acme, payee):
        first = payee.pay().json()["payout_id"]

        for response in (payee.pay(), payee.pay(amount=1), payee.under_another_mandate().pay()):
            problem = response.json()
            assert (response.status, problem["code"]) == (409, "payout_reference_used")
            assert problem["payout_id"] == first
            assert "25.00" in problem["detail"]
        assert len(connect(acme).transfers()) == 1

    def test_is_reported_before_the_limit_that_it_used_up(self, acme):
        payee = new_payee(acme, max_total=2500)
        payee.pay()

        assert payee.pay().json()["code"] == "payout_reference_used"

    def test_hides_the_amount_from_another_agent(self, acme, payee):
        payee.pay()
        token = acme.another_key("agent", "other")

        response = payee.under_another_mandate(agent="other").pay(token=token, amount=1)

        assert response.status == 409
        assert b"25.00" not in response.content
        assert payee.mandate.encode() not in response.content

    def test_belongs_to_one_supplier(self, acme, payee):
        other = payee.saved_again(destination=connect(acme).create_account(), name="Fine Catering")

        assert (payee.pay().status, other.pay().status) == (200, 200)

    def test_is_paid_once_by_simultaneous_requests_under_several_mandates(self, acme, payee):
        payees = [payee, *(payee.under_another_mandate() for _ in range(3))] * 2

        responses = at_once(*(candidate.pay for candidate in payees))

        assert sorted(response.status for response in responses) == [200] + [409] * 7
        assert len(connect(acme).transfers()) == 1


class TestRespondAsync:
    def test_holds_the_amount_and_the_reference_until_a_worker_pays(self, acme, payee):
        key = new_key()
        accepted = payee.pay(key=key, headers=ASYNC)

        assert (accepted.status, accepted.json()["status"]) == (202, "accepted")
        assert (payee.spent_and_held(), payee.pay().status) == ((0, 2500), 409)
        assert connect(acme).transfers() == []
        submit_accepted(accepted.json()["id"])
        assert payee.pay(key=key).json()["status"] == "succeeded"

    @pytest.mark.fast
    def test_is_cancelled_by_a_revocation_which_frees_the_reference(self, acme, payee):
        operation = payee.pay(headers=ASYNC).json()["id"]

        change_mandate(acme, payee.mandate, "revoke")

        assert not submit_accepted(operation)
        assert (payee.statuses(), payee.spent_and_held()) == (["cancelled"], (0, 0))
        assert payee.under_another_mandate().pay().status == 200
        assert len(connect(acme).transfers()) == 1


def expire(mandate_id):
    """Move a mandate's expiry into the past, which its trigger forbids."""
    with transaction.atomic(), connection.cursor() as cursor:
        cursor.execute("ALTER TABLE orders_mandate DISABLE TRIGGER USER")
        Mandate.objects.filter(id=mandate_id).update(expires_at=timezone.now() - timedelta(hours=1))
        cursor.execute("ALTER TABLE orders_mandate ENABLE TRIGGER USER")
