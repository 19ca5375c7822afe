"""Suspending or revoking a mandate reports exactly which payments still go through."""

from collections import Counter
from datetime import timedelta
from functools import partial
from threading import Barrier, local

import pytest
from django.test import Client

from orders.clock import database_now
from orders.core import locks
from orders.models import Merchant, Operation, Reservation
from orders.payments import look_up, submit
from orders.payments.retries import keyless
from tests.orders.payments.outcomes.test_hand_offs import PAYMENT
from tests.support.database.threads import at_once
from tests.support.runner.proof import times
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.queued import submit_accepted
from tests.support.shops.shop import new_key
from tests.support.spending.mandates import (
    change_mandate,
    new_mandate,
    purchase,
    read_mandate,
    spent_and_held,
)

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("stripe")]
ASYNC = {"Prefer": "respond-async"}
LISTS = ("cancelled", "already_submitted", "recently_spent")


def listed(report):
    return {name: [operation["id"] for operation in report[name]] for name in LISTS}


@pytest.mark.parametrize(("action", "status"), [("suspend", "suspended"), ("revoke", "revoked")])
class TestStop:
    @pytest.mark.sample("revoke-revoked")
    def test_cancels_queued_operations_and_lists_the_others(self, acme, stripe, action, status):
        mandate = new_mandate(acme)
        purchase(acme, mandate, pm="pm_card_visa_chargeDeclined")
        purchase(acme, mandate)
        purchase(acme, mandate, capture="manual")
        stripe.fault("drop_after", account=acme.account, method="POST")
        purchase(acme, mandate)
        purchase(acme, mandate, headers=ASYNC)
        queued, unknown, authorised, paid, _ = (operation["id"] for operation in acme.operations())
        elsewhere = purchase(acme, new_mandate(acme), headers=ASYNC).json()["id"]

        report = change_mandate(acme, mandate, action, role="operator").json()

        expected = dict(zip(LISTS, ([queued], [authorised, unknown], [paid]), strict=True))
        assert listed(report) == expected
        assert report["mandate"].items() >= {"status": status, "spent": 3500, "held": 7000}.items()
        assert report["mandate"] == read_mandate(acme, mandate)
        (entry,) = acme.mutations(mutation_type=f"{action}_mandate")
        assert entry["handler_response"] == {"mandate_id": mandate, **expected}
        assert (submit_accepted(queued), submit_accepted(elsewhere)) == (False, True)
        assert purchase(acme, mandate).json()["code"] == f"mandate_{status}"

    def test_tells_the_agent_and_reopens_the_checkout(self, acme, action, status):
        mandate, checkout = new_mandate(acme), acme.checkout()
        retry = partial(acme.complete, checkout, new_key(), mandate=mandate, headers=ASYNC)
        retry()

        change_mandate(acme, mandate, action)

        operation = retry().json()
        assert (operation["status"], operation["error"]["code"]) == (
            "cancelled",
            f"mandate_{status}",
        )
        assert acme.complete(checkout, new_key()).status == 200

    @pytest.mark.fast
    def test_cancels_a_payment_that_waits_for_the_buyer(self, acme, action, status):
        mandate = new_mandate(acme)
        retry = partial(acme.complete, acme.checkout(), new_key(), payment=PAYMENT, mandate=mandate)
        waiting = retry().json()

        report = change_mandate(acme, mandate, action).json()

        assert listed(report)["already_submitted"] == [waiting["id"]]
        assert Operation.objects.get(id=waiting["id"]).next_look_at <= database_now()
        look_up.look_up(waiting["id"], actor="system:test", now=database_now())
        assert retry().json()["decline_code"] == "mandate_stopped"
        assert spent_and_held(acme, mandate) == (0, 0)

    def test_ends_the_buyers_link(self, acme, action, status):
        mandate = new_mandate(acme)
        waiting = acme.complete(acme.checkout(), new_key(), payment=PAYMENT, mandate=mandate).json()
        link = waiting["next_action"]["url"]
        challenge = Client().get(link).headers["Location"]

        change_mandate(acme, mandate, action)

        assert Client().get(link).headers.get("Location") != challenge

    def test_lists_a_recent_capture_but_not_a_recent_refund(self, acme, action, status):
        mandate = new_mandate(acme, refunds_restore=True)
        paid = purchase(acme, mandate).json()["order_id"]
        authorised = purchase(acme, mandate, capture="manual").json()["order_id"]
        yesterday = database_now() - timedelta(days=1)
        Operation.objects.filter(mandate=mandate).update(settled_at=yesterday)
        Reservation.objects.filter(mandate=mandate).update(spent_at=yesterday)
        acme.order_action(authorised, "capture")
        acme.order_action(paid, "refund", {"amount": 100})

        report = change_mandate(acme, mandate, action).json()

        assert [operation["order_id"] for operation in report["recently_spent"]] == [authorised]

    def test_is_not_for_agents(self, acme, action, status):
        assert change_mandate(acme, new_mandate(acme), action, role="agent").status == 403

    @pytest.mark.fast
    def test_works_after_a_restore_without_claiming_a_cancellation(self, acme, action, status):
        mandate = new_mandate(acme)
        queued = purchase(acme, mandate, headers=ASYNC).json()["id"]
        merchant = Merchant.objects.filter(id=acme.id)
        merchant.update(restored_since=database_now())

        report = change_mandate(acme, mandate, action).json()

        merchant.update(restored_since=None)
        assert (report["cancelled"], listed(report)["already_submitted"]) == ([], [queued])
        assert report["mandate"]["held"] == 3500
        assert not submit_accepted(queued)
        assert Operation.objects.get(id=queued).error_code == f"mandate_{status}"


class TestResume:
    def test_is_not_undone_by_a_late_retry_of_the_suspension(self, acme):
        mandate, key = new_mandate(acme), new_key()
        first = change_mandate(acme, mandate, "suspend", key=key)
        assert change_mandate(acme, mandate, "resume", role="operator").status == 403
        assert change_mandate(acme, mandate, "resume").json()["mandate"]["status"] == "active"

        assert change_mandate(acme, mandate, "suspend", key=key).content == first.content
        assert purchase(acme, mandate).status == 200

    @pytest.mark.fast
    def test_lets_an_agent_without_keys_buy_again(self, acme, monkeypatch):
        Merchant.objects.filter(id=acme.id).update(idempotency="optional")
        mandate = new_mandate(acme)
        buy = partial(acme.complete, acme.checkout(), None, mandate=mandate)
        buy(headers=ASYNC)
        change_mandate(acme, mandate, "suspend")
        change_mandate(acme, mandate, "resume")
        assert buy().json()["status"] == "cancelled"

        monkeypatch.setattr(keyless, "DECLINE_REPLAY_WINDOW", timedelta(0))

        assert buy().json()["object"] == "order"

    @pytest.mark.fast
    def test_is_impossible_after_revocation(self, acme):
        mandate = new_mandate(acme)
        change_mandate(acme, mandate, "revoke")

        assert change_mandate(acme, mandate, "suspend").json()["mandate"]["status"] == "revoked"
        assert change_mandate(acme, mandate, "resume").json()["code"] == "invalid_transition"


class TestWorker:
    @pytest.mark.fast
    def test_cancels_an_operation_whose_mandate_has_expired(self, acme, stripe, monkeypatch):
        expires_at = database_now() + timedelta(hours=1)
        mandate = new_mandate(acme, expires_at=expires_at.isoformat())
        queued = purchase(acme, mandate, headers=ASYNC).json()["id"]
        monkeypatch.setattr(submit, "database_now", lambda: expires_at)

        assert not submit_accepted(queued)

        assert acme.operations()[0]["error"]["code"] == "mandate_expired"
        assert (spent_and_held(acme, mandate), stripe.summary(acme.account).charges) == ((0, 0), 0)


class TestRevocationRace:
    def test_reports_whether_the_payment_was_cancelled_or_counted(self, acme, stripe, monkeypatch):
        barrier, racer, lock, outcomes = Barrier(2), local(), locks.mandate, Counter()

        def lock_together(**ids):
            if vars(racer).pop("is_racing", False):
                barrier.wait(TEST_TIMEOUT)
            return lock(**ids)

        def race(call, *arguments):
            racer.is_racing = True
            return call(*arguments)

        monkeypatch.setattr(locks, "mandate", lock_together)
        for number in range(200):
            if number >= times(quick=40, full=200) and len(outcomes) == 2:
                break
            mandate = new_mandate(acme)
            queued = purchase(acme, mandate, headers=ASYNC).json()["id"]

            response, _ = at_once(
                partial(race, change_mandate, acme, mandate, "revoke"),
                partial(race, submit_accepted, queued),
            )

            (list_name,) = (
                name for name, ids in listed(response.json()).items() if ids == [queued]
            )
            charges = stripe.summary(acme.account, metadata={"sarvex_operation": queued}).charges
            actual = (
                Operation.objects.get(id=queued).status,
                charges,
                spent_and_held(acme, mandate),
            )
            was_sent = list_name != "cancelled"
            assert actual == (("succeeded", 1, (3500, 0)) if was_sent else ("cancelled", 0, (0, 0)))
            outcomes[was_sent] += 1

        print(outcomes)
        assert len(stripe.requests(account=acme.account, method="POST")) == outcomes[True]
        assert len(outcomes) == 2, "each side must win at least once"
