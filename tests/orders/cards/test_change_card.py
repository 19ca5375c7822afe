"""Freezing, unfreezing and closing a card, directly and through its mandate."""

from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import pytest
from django.db import connection

from idempotency.models import OutboxEvent
from orders.api import capacity
from orders.cards import sync
from orders.models import Card, Operation
from orders.reconciliation.possible_verdicts import VerdictConflict
from tests.support.shops.shop import new_key
from tests.support.spending.cards import new_card, resolve, run_outbox, run_periodic_sync
from tests.support.spending.mandates import change_mandate

pytestmark = pytest.mark.slow

UPDATE = {"method": "POST", "path": "/v1/issuing/cards/*"}
READ = {"method": "GET", "path": "/v1/issuing/cards/*"}


@pytest.fixture
def card(acme):
    return new_card(acme)


@pytest.fixture
def frozen(card):
    assert card.post("freeze").status == 200
    return card


def status_of(response):
    return response.status, response.json().get("code") or response.json()["status"]


def let_writes_time_out(card):
    card.shop.let_time_pass(120)
    run_outbox(card.shop)


class TestOrdinaryChanges:
    @pytest.mark.extended
    def test_reach_stripe_and_the_merchants_events(self, card):
        steps = [("freeze", "frozen", "inactive"), ("unfreeze", "active", "active")]
        for action, in_sarvex, at_stripe in [*steps, ("close", "closed", "canceled")]:
            response = card.post(action)

            assert status_of(response) == (200, in_sarvex)
            assert response.json()["operation"]["type"] == action
            assert card.statuses == (in_sarvex, at_stripe)
            event = OutboxEvent.objects.filter(subject=card.id).latest("sequence")
            assert (event.topic, event.payload["status"]) == ("sync.card.updated", in_sarvex)

    def test_are_replayed_and_not_repeated(self, card):
        first = card.post("freeze", key="freeze-1")
        card.post("unfreeze")

        again = card.post("freeze", key="freeze-1")

        assert (again.content, again.replayed) == (first.content, True)
        assert card.statuses == ("active", "active")

    def test_let_an_operator_only_stop_a_card(self, card):
        statuses = [card.post(action, role="operator").status for action in ("freeze", "unfreeze")]

        assert statuses == [200, 403]
        assert card.post("close", role="agent").status == 403
        assert card.post("close", role="operator").status == 200

    @pytest.mark.fast
    def test_respect_the_status(self, card):
        assert status_of(card.post("unfreeze")) == (409, "invalid_transition")
        card.post("close")

        assert status_of(card.post("freeze")) == (409, "invalid_transition")
        assert status_of(card.post("unfreeze")) == (409, "invalid_transition")
        assert status_of(card.post("close")) == (200, "closed")

    @pytest.mark.fast
    def test_discover_a_card_that_was_cancelled_at_stripe(self, frozen):
        frozen.issuing.update_card(frozen.reference, status="canceled")

        assert status_of(frozen.post("unfreeze")) == (400, "provider_rejected")
        assert frozen.read()["status"] == "closed"


class TestStopWhileStripeIsDown:
    @pytest.mark.sample("freeze-statuses0")
    @pytest.mark.parametrize(
        ("action", "statuses"),
        [("freeze", ("frozen", "inactive")), ("close", ("closed", "canceled"))],
    )
    def test_declines_at_once_and_reaches_stripe_later(self, card, action, statuses):
        card.issuing.fault("rate_limited", times=2, **UPDATE)

        assert status_of(card.post(action)) == (202, f"{action}_pending")
        assert not card.approves(card.swipe(100))

        run_outbox(card.shop)
        run_periodic_sync(card.shop)
        assert card.statuses == (f"{action}_pending", "active")
        run_periodic_sync(card.shop)
        assert card.statuses == statuses

    def test_needs_no_free_request_slot(self, card, monkeypatch):
        monkeypatch.setattr(capacity, "_request_slots", capacity.SlotPool(0))

        assert status_of(card.post("freeze")) == (202, "freeze_pending")

        run_outbox(card.shop)
        assert card.statuses == ("frozen", "inactive")

    @pytest.mark.extended
    def test_is_sent_again_after_a_lost_request(self, card):
        card.issuing.fault("drop_before", **UPDATE)
        assert status_of(card.post("freeze")) == (202, "indeterminate")
        assert not card.approves(card.swipe(100))

        let_writes_time_out(card)
        run_periodic_sync(card.shop)

        assert card.statuses == ("frozen", "inactive")


class TestUnknownOutcome:
    def test_is_resolved_by_a_read(self, card):
        card.issuing.fault("drop_after", **UPDATE)
        lost = card.post("freeze", key="freeze-1").json()
        assert (lost["status"], lost["operation"]["status"]) == ("indeterminate", "indeterminate")

        assert status_of(card.post("freeze", key="freeze-1")) == (200, "frozen")
        assert len(card.issuing.requests(method="POST")) == 3

    @pytest.mark.extended
    @pytest.mark.parametrize(("verdict", "status"), [("succeeded", "active"), ("failed", "frozen")])
    def test_is_resolved_by_staff_while_stripe_is_unreadable(self, frozen, verdict, status):
        frozen.issuing.fault("drop_after", **UPDATE)
        frozen.post("unfreeze")
        frozen.shop.let_time_pass(120)
        frozen.issuing.fault("error_before", **READ)

        resolve(frozen, verdict)
        assert frozen.read()["status"] == status

        let_writes_time_out(frozen)
        assert frozen.statuses == (status, "active" if status == "active" else "inactive")

    def test_resolution_cannot_contradict_stripe(self, card):
        card.issuing.fault("drop_after", **UPDATE)
        card.post("freeze")

        with pytest.raises(VerdictConflict):
            resolve(card, "failed")


class TestUnfreeze:
    @pytest.mark.extended
    def test_leaves_the_card_frozen_if_it_was_not_sent(self, frozen):
        frozen.issuing.fault("rate_limited", **UPDATE)

        assert frozen.post("unfreeze").status == 503

        run_outbox(frozen.shop)
        run_periodic_sync(frozen.shop)
        assert frozen.statuses == ("frozen", "inactive")

    def test_is_followed_by_a_freeze_that_queued_behind_it(self, frozen, stripe):
        gate = new_key("gate")
        frozen.issuing.gate(gate, times=1, **UPDATE)

        def unfreeze():
            try:
                return frozen.post("unfreeze")
            finally:
                connection.close()

        with ThreadPoolExecutor() as pool:
            slow = pool.submit(unfreeze)
            try:
                stripe.waiting_at(gate, at_least=1, timeout=20)
                queued = frozen.post("freeze")
                run_outbox(frozen.shop)
            finally:
                stripe.open_gate(gate)

        assert status_of(queued) == (202, "freeze_pending")
        assert status_of(slow.result()) == (200, "freeze_pending")
        assert not frozen.approves(frozen.swipe(100))
        run_outbox(frozen.shop)
        assert frozen.statuses == ("frozen", "inactive")
        assert Operation.objects.filter(card=frozen.id, type="freeze").count() == 2

    def test_waits_for_an_unknown_write(self, card):
        card.issuing.fault("drop_before", **UPDATE)
        card.post("freeze")

        assert status_of(card.post("unfreeze")) == (409, "operation_in_progress")

    def test_is_undone_if_it_arrives_after_timing_out(self, frozen):
        frozen.issuing.fault("drop_before", **UPDATE)
        operation = frozen.post("unfreeze").json()["operation"]
        let_writes_time_out(frozen)
        assert frozen.read()["status"] == "frozen"

        metadata = {"sarvex_operation": operation["id"]}
        frozen.issuing.update_card(frozen.reference, status="active", metadata=metadata)

        assert not frozen.approves(frozen.swipe(100))
        frozen.shop.deliver_events()
        assert frozen.statuses == ("frozen", "inactive")


class TestMandate:
    def change(self, card, action):
        assert change_mandate(card.shop, card.mandate, action).status == 200
        pending = card.read()["status"]
        run_outbox(card.shop)
        return pending, *card.statuses

    @pytest.mark.fast
    def test_freezes_unfreezes_and_closes_its_cards(self, card):
        assert self.change(card, "suspend") == ("freeze_pending", "frozen", "inactive")
        assert status_of(card.post("unfreeze")) == (403, "mandate_suspended")
        assert self.change(card, "resume") == ("unfreeze_pending", "active", "active")
        assert self.change(card, "revoke") == ("close_pending", "closed", "canceled")

    @pytest.mark.fast
    def test_resumes_no_card_that_was_frozen_before_the_suspension(self, frozen):
        self.change(frozen, "suspend")

        assert self.change(frozen, "resume") == ("frozen", "frozen", "inactive")

    @pytest.mark.extended
    def test_resumes_no_card_that_was_frozen_during_the_suspension(self, card):
        self.change(card, "suspend")
        card.post("freeze")

        assert self.change(card, "resume") == ("frozen", "frozen", "inactive")

    def test_does_not_cancel_a_queued_freeze(self, frozen):
        frozen.issuing.fault("drop_after", **UPDATE)
        frozen.post("unfreeze")
        frozen.post("freeze")

        assert change_mandate(frozen.shop, frozen.mandate, "suspend").json()["cancelled"] == []

        let_writes_time_out(frozen)
        assert frozen.statuses == ("frozen", "inactive")


class TestChangesAtStripe:
    @pytest.mark.parametrize("notice", ["webhook", "periodic read"])
    def test_are_followed(self, card, notice):
        for state, status in [("inactive", "frozen"), ("active", "active"), ("canceled", "closed")]:
            card.issuing.update_card(card.reference, status=state)

            card.shop.deliver_events() if notice == "webhook" else run_periodic_sync(card.shop)

            assert card.statuses == (status, state)

    def test_cannot_unfreeze_under_a_suspended_mandate(self, card):
        card.issuing.update_card(card.reference, status="inactive")
        card.shop.deliver_events()
        change_mandate(card.shop, card.mandate, "suspend")

        card.issuing.update_card(card.reference, status="active")
        card.shop.deliver_events()

        assert card.statuses == ("frozen", "inactive")

    @pytest.mark.fast
    def test_include_the_expiry(self, card, monkeypatch):
        expires_at = Card.objects.get(id=card.id).expires_at
        for offset, status in [(-1, "active"), (0, "expired")]:
            now = expires_at + timedelta(seconds=offset)
            monkeypatch.setattr(sync, "database_now", lambda now=now: now)

            sync.sync_card(card.id, actor="system:tests")

            assert card.read()["status"] == status


class TestEphemeralKey:
    def test_is_returned_but_never_stored_or_logged(self, card, caplog):
        caplog.set_level("DEBUG")

        response = card.post("ephemeral-key", {"nonce": "ephkn_pub_1"}, key="show-1")

        secret = response.json()["secret"]
        assert (response.status, response.headers["Cache-Control"]) == (201, "no-store")
        reused = card.post("ephemeral-key", {"nonce": "ephkn_pub_2"}, key="show-1")
        assert reused.json()["code"] == "idempotency_key_reused"
        again = card.post("ephemeral-key", {"nonce": "ephkn_pub_2"}, key="show-2")
        assert again.json()["secret"] not in ("", secret)
        entries = card.shop.mutations()
        assert "show_card" in str(entries)
        assert secret not in str(entries) + caplog.text
        assert card.issuing.revealed_cards() == []

    @pytest.mark.fast
    def test_needs_the_merchant_an_open_card_and_stripe(self, card):
        body = {"nonce": "ephkn_pub_1"}
        assert card.post("ephemeral-key", body, role="agent").status == 403
        card.issuing.fault("error_before", path="/v1/ephemeral_keys")
        assert card.post("ephemeral-key", body).status == 503
        card.post("close")
        assert card.post("ephemeral-key", body).status == 409
