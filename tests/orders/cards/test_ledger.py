"""Holds, captures, refunds, and spending that Sarvex never approved."""

from datetime import timedelta
from functools import partial

import pytest
from django.db.models import F

from orders.cards import ledger
from orders.cards.overspending import breached_limit
from orders.cards.reconcile import reconcile_cards
from orders.cards.release_hold import NoHoldKept, release_hold
from orders.clock import database_now
from orders.handlers.base import ProviderUnreadable
from orders.handlers.stripe.issuing import StripeIssuer
from orders.models import Card, CardAuthorization, Mandate, Merchant, Operation, Reservation
from tests.orders.payouts.steps import staff_claim
from tests.support.database.threads import at_once
from tests.support.spending.cards import new_card, resolve, run_outbox, run_periodic_sync
from tests.support.spending.mandates import change_mandate

pytestmark = pytest.mark.slow

READ = {"method": "GET", "path": "/v1/issuing/authorizations/*"}


@pytest.fixture
def card(acme):
    return new_card(acme, max_per_day=5000)


def synced(card):
    card.shop.deliver_events()
    return card.spent_and_held


def payments(card):
    operations = Operation.objects.filter(card=card.id, type="card_spend").order_by("id")
    return list(operations.values_list("status", "amount", "reservation__is_unapproved"))


def reconcile(card):
    merchant, now = Merchant.objects.get(id=card.shop.id), database_now()
    period = (now - timedelta(hours=1), now + timedelta(hours=1))
    return list(reconcile_cards(merchant, *period, "system:tests"))


def capture_of(card):
    return card.issuing.transactions(card=card.reference)[0]["id"]


class TestApproval:
    @pytest.mark.fast
    def test_is_held_until_it_is_captured(self, card):
        authorization = card.pay(1000)
        assert (synced(card), payments(card)) == ((0, 1000), [("succeeded", 1000, False)])
        claim, pending = staff_claim(card.shop, card.id), card.authorizations()[0]["id"]
        with pytest.raises(NoHoldKept):
            release_hold(claim=claim, authorization_id=pending, now=database_now())

        card.issuing.capture(authorization)

        assert (synced(card), card.read()["status"]) == ((1000, 0), "active")
        assert run_periodic_sync(card.shop) == 1  # only the card is still read

    @pytest.mark.sample("<lambda>-amounts0-closed")
    @pytest.mark.parametrize(
        ("action", "amounts", "status"),
        [
            (lambda stripe, id_: stripe.capture(id_, 600), (600, 0), "closed"),
            (lambda stripe, id_: stripe.capture(id_, 600, close=False), (600, 400), "pending"),
            (lambda stripe, id_: stripe.reverse(id_, 300), (0, 700), "pending"),
            (lambda stripe, id_: stripe.reverse(id_), (0, 0), "reversed"),
            (lambda stripe, id_: stripe.expire_authorization(id_), (0, 1000), "expired"),
        ],
    )
    def test_follows_stripe_without_webhooks(self, card, action, amounts, status):
        action(card.issuing, card.pay(1000))

        run_periodic_sync(card.shop)

        assert (card.spent_and_held, card.authorizations()[0]["status"]) == (amounts, status)
        assert card.read()["status"] == "active"

    @pytest.mark.extended
    def test_spreads_a_capture_over_its_increments(self, card):
        authorization = card.pay(1000)
        card.issuing.increment(authorization, 500)
        card.decide(authorization)
        card.issuing.capture(authorization, 1200)

        assert (synced(card), card.read()["status"]) == ((1200, 0), "active")

    def test_keeps_an_undecided_increment_held(self, card):
        authorization = card.pay(1000)
        card.issuing.increment(authorization, 500)
        card.approves(authorization)

        assert synced(card) == (0, 1500)
        assert [status for status, *_ in payments(card)] == ["succeeded", "submitting"]

    def test_is_released_if_our_response_came_too_late(self, card):
        authorization = card.swipe(1000)
        assert card.approves(authorization)
        card.issuing.decide(authorization, approved=None)

        assert (synced(card), payments(card)) == ((0, 0), [("failed", 1000, False)])
        (listed,) = card.authorizations()
        assert (listed["status"], listed["requests"][0]["reason"]) == (
            "declined",
            "webhook_timeout",
        )

    def test_is_settled_by_the_outbox_alone(self, card):
        card.issuing.capture(card.pay(1000))

        card.shop.let_time_pass(120)
        run_outbox(card.shop)
        run_periodic_sync(card.shop)

        assert (card.spent_and_held, payments(card)) == ((1000, 0), [("succeeded", 1000, False)])

    @pytest.mark.sample("fault0")
    @pytest.mark.parametrize(
        "fault",
        [
            {"action": "empty"},
            {"action": "error_before"},
            {"action": "error_before", "status": 404, "type": "invalid_request_error"},
        ],
    )
    def test_stays_held_while_it_is_unreadable(self, card, stripe, fault):
        card.issuing.reverse(card.pay(1000))
        card.issuing.fault(**fault, times=None, **READ)

        card.shop.let_time_pass(200_000)
        run_outbox(card.shop)
        run_periodic_sync(card.shop)
        assert (synced(card), payments(card)) == ((0, 1000), [("indeterminate", 1000, False)])

        stripe.clear_faults()
        run_periodic_sync(card.shop)
        assert card.spent_and_held == (0, 0)

    def test_counts_again_if_staff_released_it_wrongly(self, card):
        authorization = card.pay(1000)
        card.shop.let_time_pass(120)
        card.issuing.fault("error_before", **READ)
        resolve(card, "failed", Operation.objects.get(card=card.id, type="card_spend").id)
        assert card.spent_and_held == (0, 0)

        card.issuing.capture(authorization)

        assert synced(card) == (1000, 0)

    @pytest.mark.extended
    def test_is_captured_after_the_mandate_was_revoked(self, card):
        authorization = card.pay(1000)
        stop = change_mandate(card.shop, card.mandate, "revoke").json()
        assert [row["type"] for row in stop["already_submitted"]] == ["card_spend"]
        run_outbox(card.shop)

        card.issuing.capture(authorization)

        assert (synced(card), payments(card)) == ((1000, 0), [("succeeded", 1000, False)])

    @pytest.mark.extended
    def test_ignores_a_read_that_a_newer_one_overtook(self, card, monkeypatch):
        authorization, read = card.pay(1000), StripeIssuer.read_authorization

        def overtaken(issuer, reference):
            monkeypatch.setattr(StripeIssuer, "read_authorization", read)
            stale = read(issuer, reference)
            card.issuing.capture(authorization, 600)
            card.shop.deliver_events()
            return stale

        monkeypatch.setattr(StripeIssuer, "read_authorization", overtaken)
        run_periodic_sync(card.shop)

        assert (card.spent_and_held, card.read()["status"]) == ((600, 0), "active")

    @pytest.mark.fast
    def test_keeps_an_increment_that_overtook_a_read(self, card, monkeypatch):
        authorization, read = card.pay(1000), StripeIssuer.read_authorization
        merchant = Merchant.objects.get(id=card.shop.id)
        sync = partial(
            ledger.read_authorization, merchant, "stripe", authorization, actor="system:t"
        )

        def overtaken(issuer, reference):
            monkeypatch.setattr(StripeIssuer, "read_authorization", read)
            stale = read(issuer, reference)
            card.issuing.increment(authorization, 500)
            card.decide(authorization)
            sync()
            return stale

        monkeypatch.setattr(StripeIssuer, "read_authorization", overtaken)
        sync()

        assert card.spent_and_held == (0, 1500)


def approved_on_timeout(card):
    card.issuing.configure_authorizations(on_timeout="approve")
    authorization = card.swipe(4000)
    card.issuing.decide(authorization, approved=None)
    return authorization


def approved_despite_our_decline(card):
    card.remove_backstop()
    card.pay(2000)
    card.issuing.configure_authorizations(on_timeout="approve")
    authorization = card.swipe(4000)
    assert not card.approves(authorization)
    card.issuing.decide(authorization, approved=None)


def expired(card, amount):
    authorization = card.pay(amount)
    card.issuing.expire_authorization(authorization)
    assert synced(card) == (0, amount)
    return authorization


@pytest.mark.extended
class TestExpiredAuthorization:
    def test_keeps_its_hold_for_a_late_capture(self, card):
        hotel = expired(card, 5000)
        assert not card.decide(card.swipe(5000))

        card.issuing.capture(hotel)

        assert (synced(card), card.read()["status"]) == ((5000, 0), "active")

    @pytest.mark.parametrize(("meanwhile", "status"), [(1000, "active"), (1001, "frozen")])
    def test_is_released_after_31_days_and_can_still_be_captured(self, card, meanwhile, status):
        hotel = expired(card, 4000)
        for days, held in [(30, 4000), (1, 0)]:
            earlier = F("hold_ends_at") - timedelta(days=days)
            CardAuthorization.objects.filter(card=card.id).update(hold_ends_at=earlier)
            run_periodic_sync(card.shop)
            assert card.spent_and_held == (0, held)
        card.pay(meanwhile)

        card.issuing.capture(hotel)

        assert (synced(card), card.read()["status"]) == ((4000, meanwhile), status)


class TestOverCapture:
    @pytest.mark.sample("terms1-captures1-active")
    @pytest.mark.parametrize(
        ("terms", "captures", "status"),
        [
            ({"max_per_day": 50_000}, [4001], "active"),
            ({"max_total": 4800, "max_purchases": 1}, [4400, 400], "active"),
            ({"max_total": 4799}, [4400, 400], "frozen"),
            ({"max_per_purchase": 4500}, [4800], "frozen"),
            ({"max_per_day": 50_000}, [6000, 1], "frozen"),
        ],
    )
    def test_freezes_only_for_a_limit_or_an_implausible_amount(self, acme, terms, captures, status):
        card = new_card(acme, **terms)
        authorization = card.pay(4000)

        for amount in captures:
            assert card.read()["status"] == "active"
            card.issuing.capture(authorization, amount, close=False)
            synced(card)

        assert (card.spent_and_held, card.read()["status"]) == ((sum(captures), 0), status)
        kinds = {anomaly["kind"] for anomaly in acme.get("{m}/anomalies").json()["data"]}
        assert ("unapproved_card_spending" in kinds) == (status == "frozen")

    @pytest.mark.fast
    def test_counts_held_amounts_towards_a_breach(self, card):
        card.pay(4500)
        meal, now = CardAuthorization(captured=2000), database_now()
        day = Reservation.objects.get(mandate=card.mandate).day

        for limit in ("max_per_day", "max_total"):
            mandate = Mandate(id=card.mandate, currency="usd", **{limit: 5000})
            breach = partial(breached_limit, mandate, meal, day=day, now=now)
            assert (bool(breach(added=500)), bool(breach(added=501))) == (False, True)

    def test_is_no_breach_of_a_limit_that_was_lowered_below_the_spending(self, card):
        authorization = card.pay(4000)
        card.change_limits(max_per_day=1000, max_per_purchase=1000)

        card.issuing.capture(authorization, 4800)

        assert (synced(card), card.read()["status"]) == ((4800, 0), "active")

    @pytest.mark.fast
    def test_freezes_one_of_two_cards_whose_tips_breach_a_limit_together(self, card):
        cards, merchant = (
            [card, new_card(card.shop, card.mandate)],
            Merchant.objects.get(id=card.shop.id),
        )
        tipped = [card.issuing.capture(each.pay(2000), 2600)["id"] for each in cards]
        read = partial(ledger.read_authorization, merchant, "stripe", actor="system:t")

        at_once(*(partial(read, authorization) for authorization in tipped))

        assert {each.read()["frozen_reason"] for each in cards} == {None, "unapproved_spending"}


class TestUnapprovedSpending:
    @pytest.mark.sample("approved_on_timeout-amounts0-4000")
    @pytest.mark.parametrize(
        ("spend", "amounts", "unapproved"),
        [
            (approved_on_timeout, (0, 4000), 4000),
            (approved_despite_our_decline, (0, 6000), 4000),
            (lambda card: card.issuing.capture(card.pay(5000), 5750), (5750, 0), 750),
            (lambda card: card.issuing.force_capture(card.reference, 9000), (9000, 0), 9000),
        ],
    )
    def test_is_recorded_once_and_freezes_the_card(self, card, spend, amounts, unapproved):
        spend(card)

        assert synced(card) == amounts
        assert card.statuses == ("frozen", "inactive")
        assert card.read()["frozen_reason"] == "unapproved_spending"
        assert card.authorizations()[-1]["amount_unapproved"] == unapproved

        card.post("unfreeze")
        run_periodic_sync(card.shop)
        assert (reconcile(card), card.spent_and_held) == ([], amounts)
        assert [row for row in payments(card) if row[2]] == [("succeeded", unapproved, True)]
        assert card.read()["status"] == "active"

    def test_is_recorded_once_by_simultaneous_readers(self, card):
        authorization = approved_on_timeout(card)
        merchant = Merchant.objects.get(id=card.shop.id)
        read = partial(
            ledger.read_authorization, merchant, "stripe", authorization, actor="system:t"
        )

        at_once(*[read] * 4)

        assert (card.spent_and_held, payments(card)) == ((0, 4000), [("succeeded", 4000, True)])

    @pytest.mark.extended
    def test_is_released_if_it_is_reversed(self, card):
        authorization = approved_on_timeout(card)
        synced(card)

        card.issuing.reverse(authorization)

        assert synced(card) == (0, 0)

    @pytest.mark.extended
    def test_grows_with_a_later_capture(self, card):
        authorization = approved_on_timeout(card)
        synced(card)
        card.post("unfreeze")

        card.issuing.capture(authorization, 4500)

        assert (synced(card), card.read()["status"]) == ((4500, 0), "frozen")

    @pytest.mark.fast
    def test_survives_a_crash_before_its_operation(self, card, monkeypatch):
        card.issuing.force_capture(card.reference, 900)
        with monkeypatch.context() as patch:
            patch.setattr(ledger.postings, "accept", lambda *args, **kwargs: 1 / 0)
            with pytest.raises(ZeroDivisionError):
                reconcile(card)

        run_periodic_sync(card.shop)

        assert (card.spent_and_held, card.statuses) == ((900, 0), ("frozen", "inactive"))

    def test_counts_on_a_closed_card(self, card):
        change_mandate(card.shop, card.mandate, "revoke")
        run_outbox(card.shop)

        card.issuing.force_capture(card.reference, 900)

        assert (synced(card), card.read()["status"]) == ((900, 0), "closed")
        assert Reservation.objects.get(mandate=card.mandate).is_unapproved


class TestRefund:
    @pytest.mark.sample("False-1000")
    @pytest.mark.parametrize(
        ("restores", "spent"), [pytest.param(False, 1000, marks=pytest.mark.fast), (True, 700)]
    )
    def test_restores_the_limit_only_with_refunds_restore(self, acme, restores, spent):
        card = new_card(acme, refunds_restore=restores)
        card.issuing.capture(card.pay(1000))
        synced(card)

        card.issuing.refund(capture_of(card), 300)

        assert (synced(card), reconcile(card), synced(card)) == ((spent, 0), [], (spent, 0))

    @pytest.mark.extended
    def test_adds_to_an_earlier_refund_of_the_purchase(self, acme):
        card = new_card(acme, refunds_restore=True)
        card.issuing.capture(card.pay(1000))
        capture = capture_of(card)

        card.issuing.refund(capture, 300)
        card.issuing.refund(capture, 200)

        assert synced(card) == (500, 0)

    @pytest.mark.extended
    def test_counts_if_its_event_overtakes_the_captures(self, acme):
        card = new_card(acme, refunds_restore=True)
        card.issuing.capture(card.pay(1000))
        card.issuing.refund(capture_of(card), 300)

        for event in reversed(card.issuing.events()):
            assert acme.deliver(event).status == 200

        assert card.spent_and_held == (700, 0)

    @pytest.mark.extended
    def test_never_restores_more_than_the_card_spent(self, acme):
        card = new_card(acme, refunds_restore=True)
        card.issuing.capture(card.pay(1000))

        card.issuing.unlinked_refund(card.reference, 5000)

        assert (synced(card), card.authorizations()[0]["amount_restored"]) == ((0, 0), 1000)

    def test_does_not_pay_for_a_later_purchase(self, acme):
        card = new_card(acme, refunds_restore=True)
        card.issuing.unlinked_refund(card.reference, 5000)
        synced(card)

        card.issuing.capture(card.pay(1000))

        assert synced(card) == (1000, 0)


class TestReconcileCards:
    def test_finds_spending_without_webhooks(self, card):
        authorization = approved_on_timeout(card)
        capture = card.issuing.force_capture(card.reference, 900)["id"]

        found = [(item.reference, item.repaired) for item in reconcile(card)]

        assert found == [(authorization, True), (capture, True)]
        assert (card.spent_and_held, reconcile(card)) == ((900, 4000), [])
        run_outbox(card.shop)
        assert card.statuses == ("frozen", "inactive")

    def test_fails_on_an_unreadable_list(self, card):
        card.issuing.fault("empty", path="/v1/issuing/transactions")

        with pytest.raises(ProviderUnreadable):
            reconcile(card)

    def test_reports_a_lost_card_and_ignores_the_merchants_others(self, card):
        holder = {"cardholder": card.read()["cardholder"], "currency": "usd", "type": "virtual"}
        create = partial(card.issuing.request, "POST", "issuing/cards", **holder)
        lost, foreign = create(metadata={"sarvex_merchant": card.shop.id})["id"], create()["id"]
        for reference in (lost, foreign):
            card.issuing.force_capture(reference, 900)

        assert [(item.reference, item.repaired) for item in reconcile(card)] == [(lost, False)]
        assert synced(card) == (0, 0)
        assert not CardAuthorization.objects.filter(card=card.id).exists()

    @pytest.mark.fast
    def test_finds_a_freeze_that_a_restore_lost(self, card):
        card.issuing.update_card(card.reference, status="inactive")
        Merchant.objects.filter(id=card.shop.id).update(restored_since=database_now())
        try:
            assert [item.reference for item in reconcile(card)] == [card.reference]
        finally:
            Merchant.objects.filter(id=card.shop.id).update(restored_since=None)

        assert Card.objects.get(id=card.id).status == "frozen"
