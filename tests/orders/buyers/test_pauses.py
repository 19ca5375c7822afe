"""Pausing a budget: the causes, the notifications and who can resume it."""

from contextlib import suppress
from datetime import timedelta
from importlib import import_module

import pytest
from django.db import connection, transaction
from django.utils import timezone

from idempotency.delivery import deliver_due, redeliver
from idempotency.models import OutboxEvent
from orders.buyers import budgets
from orders.buyers.consents import vault_of
from orders.errors import Invalid
from orders.handlers.vaults import SavedMethod
from orders.models import Mail, Mandate, Merchant, Order
from orders.payments.sync.provider_changes import sync_payment
from orders.reconciliation.restored_mandates import review_mandates
from tests.orders.buyers.test_budgets import code_of
from tests.orders.buyers.test_succession import (
    account_page,
    add_again,
    grant,
    reconnect,
    remove,
    unique_cart,
)
from tests.orders.mails.test_notices import add_email
from tests.support.buyers.budgets import PAY_ON_PAGE, Assistant, stocked
from tests.support.buyers.buyer import EMAIL
from tests.support.shops.shop import open_shop
from tests.support.shops.users import member_of
from tests.support.spending.mandates import change_mandate

pytestmark = pytest.mark.slow

PAID, DECLINED, PAUSED = None, "payment_declined", "mandate_suspended"


@pytest.fixture
def handler():
    return "stripe"


@pytest.fixture
def assistant(stripe, handler, settings):
    settings.SENDS_MAIL, settings.OUTBOX_APART = True, ["mail.due", "mail.queued"]
    return Assistant.of(stocked(open_shop("acme", handlers=(handler,))))


@pytest.fixture
def budget(assistant):
    return grant(assistant)


def buy(assistant):
    return code_of(assistant.pay_saved(unique_cart(assistant)))


def buyer(action, assistant, budget):
    change = budgets.pause_budget if action == "suspend" else budgets.resume_budget
    with suppress(Invalid):
        change(assistant.connection.id, budget, now=timezone.now())


def merchant(action, assistant, budget):
    return change_mandate(assistant.shop, budget, action).status


def notices(shop):
    """Deliver every event again, and return the mails about pauses."""
    for event in OutboxEvent.objects.filter(merchant=shop.id, topic__startswith="budget."):
        redeliver(event.event_id)
    deliver_due(time_limit=timedelta(minutes=1), for_senders=False)
    return Mail.objects.filter(merchant=shop.id, subject__contains="paused")


class TestResuming:
    @pytest.mark.sample("buyer-merchant-True")
    @pytest.mark.parametrize("is_upgraded", [False, True])
    @pytest.mark.parametrize(("side", "other"), [(buyer, merchant), (merchant, buyer)])
    def test_is_for_the_side_that_paused(self, assistant, budget, side, other, is_upgraded):
        side("suspend", assistant, budget)
        if is_upgraded:
            Mandate.objects.filter(id=budget).update(pauses=[])

        other("resume", assistant, budget)
        assert buy(assistant) == PAUSED
        assert ("Resume budget" in account_page(assistant)) == (side is buyer)

        side("resume", assistant, budget)
        assert buy(assistant) == PAID

    @pytest.mark.sample("sides0")
    @pytest.mark.parametrize(
        "sides", [pytest.param((buyer, merchant), marks=pytest.mark.fast), (merchant, buyer)]
    )
    def test_needs_both_if_both_paused(self, assistant, budget, sides):
        for side in sides:
            side("suspend", assistant, budget)

        for side, result in zip(sides, (PAUSED, PAID), strict=True):
            side("resume", assistant, budget)
            assert buy(assistant) == result

    @pytest.mark.sample("add_again-fields3")
    @pytest.mark.parametrize(
        ("end", "fields"),
        [
            (None, {}),
            (remove, {}),
            (reconnect, {}),
            (add_again, {}),
            (add_again, {"replaces": "none"}),
        ],
    )
    def test_a_new_consent_keeps_the_merchants_pause(self, assistant, budget, end, fields):
        merchant("suspend", assistant, budget)
        assistant = end(assistant, budget) if end else assistant
        page = assistant.tab(assistant.cart()).text

        new = grant(assistant, **fields)

        assert buy(assistant) == PAUSED
        assert "stays paused" in page
        assert merchant("resume", assistant, new) == 200
        assert buy(assistant) == PAID

    @pytest.mark.extended
    def test_a_lifted_pause_does_not_return(self, assistant, budget):
        merchant("suspend", assistant, budget)
        new = grant(remove(assistant, budget))
        merchant("resume", assistant, new)

        grant(remove(assistant, new))

        assert buy(assistant) == PAID

    def test_after_a_restore_is_for_the_buyer(self, assistant, budget):
        shop = Merchant.objects.get(id=assistant.shop.id)
        review_mandates(shop, suspend=True, actor="system:after-restore")

        assert merchant("resume", assistant, budget) == 409
        buyer("resume", assistant, budget)
        assert buy(assistant) == PAID


def last_order(shop):
    return Order.objects.filter(merchant=shop.id).latest("created_at")


def dispute_last_order(shop, **details):
    order = last_order(shop)
    shop.provider().settle()
    dispute = shop.provider().act("dispute", payment=order.payment_reference, **details)["dispute"]
    sync(shop, order)
    return order, dispute


def sync(shop, order):
    shop.catch_up()
    sync_payment(order.id, actor="system:test", request_id="")


class TestAFraudDispute:
    @pytest.mark.extended
    @pytest.mark.parametrize("handler", PAY_ON_PAGE)
    def test_pauses_the_budget_and_notifies_both_sides(self, assistant, budget, handler):
        shop = assistant.shop
        manager = add_email(member_of(shop, "manager"))
        assert buy(assistant) == PAID

        dispute_last_order(shop, **{"reason": "UNAUTHORISED"} if handler == "paypal" else {})

        assert buy(assistant) == PAUSED
        assert sorted(mail.recipient for mail in notices(shop)) == sorted([EMAIL, manager])

    @pytest.mark.extended
    @pytest.mark.parametrize("handler", ["paypal"])
    def test_is_not_a_dispute_about_delivery(self, assistant, budget):
        dispute_last_order(assistant.shop)

        assert buy(assistant) == PAID

    @pytest.mark.sample("sides0")
    @pytest.mark.parametrize("sides", [(buyer, merchant), (merchant, buyer)])
    def test_needs_both_sides_to_resume_once(self, assistant, budget, sides):
        shop = assistant.shop
        order, dispute = dispute_last_order(shop)

        for side in sides:
            assert buy(assistant) == PAUSED
            side("resume", assistant, budget)
        shop.provider().end_dispute(dispute, won=False)
        sync(shop, order)

        assert notices(shop).filter(recipient=EMAIL).count() == 1
        assert buy(assistant) == PAID

    @pytest.mark.fast
    def test_after_the_card_was_removed_pauses_the_next_budget(self, assistant, budget):
        dispute_last_order(remove(assistant, budget).shop)
        manager = add_email(member_of(assistant.shop, "manager"))

        for _ in range(2):
            grant(assistant)

        assert buy(assistant) == PAUSED
        assert [mail.recipient for mail in notices(assistant.shop)] == [manager]


def warn(shop, stripe):
    stripe.early_fraud_warning(last_order(shop).payment_reference)


class TestAnEarlyFraudWarning:
    @pytest.mark.sample("event")
    @pytest.mark.parametrize("source", [pytest.param("event", marks=pytest.mark.fast), "read"])
    def test_pauses_the_budget_and_notifies_both_sides(self, assistant, budget, stripe, source):
        shop = assistant.shop
        manager = add_email(member_of(shop, "manager"))
        assert buy(assistant) == PAID

        warn(shop, stripe)
        if source == "event":
            shop.catch_up()
        else:
            sync_payment(last_order(shop).id, actor="system:test", request_id="")

        assert buy(assistant) == PAUSED
        assert sorted(mail.recipient for mail in notices(shop)) == sorted([EMAIL, manager])

    def test_needs_both_sides_to_resume_once(self, assistant, budget, stripe):
        shop, order = assistant.shop, last_order(assistant.shop)
        warn(shop, stripe)
        sync(shop, order)

        for side in (buyer, merchant):
            assert buy(assistant) == PAUSED
            side("resume", assistant, budget)
        sync(shop, order)

        assert notices(shop).filter(recipient=EMAIL).count() == 1
        assert buy(assistant) == PAID

    @pytest.mark.extended
    def test_is_not_a_review(self, assistant, budget, stripe):
        order = last_order(assistant.shop)
        stripe.open_review(order.payment_reference)

        sync(assistant.shop, order)

        assert last_order(assistant.shop).fraud_warning == "review"
        assert buy(assistant) == PAID

    @pytest.mark.extended
    @pytest.mark.parametrize("is_resolved", [False, True])
    def test_from_before_the_upgrade_pauses_it_too(self, assistant, budget, is_resolved):
        shop, order = assistant.shop, last_order(assistant.shop)
        if is_resolved:
            dispute_last_order(shop)
            for side in (buyer, merchant):
                side("resume", assistant, budget)
        Order.objects.filter(id=order.id).update(fraud_warning="early_fraud_warning")

        with connection.cursor() as cursor:
            cursor.execute(import_module("orders.migrations.0243_pause_warned_budgets").SCHEDULE)
        deliver_due(time_limit=timedelta(minutes=1), for_senders=False)
        assert buy(assistant) == PAID  # the previous release's worker may still run
        shop.let_time_pass(3600)
        deliver_due(time_limit=timedelta(minutes=1), for_senders=False)

        assert buy(assistant) == (PAID if is_resolved else PAUSED)


class TestADeclinedMethod:
    @pytest.mark.extended
    @pytest.mark.parametrize("handler", ["adyen", "paypal"])
    def test_is_paused_after_three_until_the_buyer_resumes(self, assistant):
        budget = grant(assistant, "decline_later")

        assert [buy(assistant) for _ in range(4)] == [DECLINED] * 3 + [PAUSED]
        assert merchant("resume", assistant, budget) == 409
        assert [mail.recipient for mail in notices(assistant.shop)] == [EMAIL]

        buyer("resume", assistant, budget)
        assert len(notices(assistant.shop)) == 1
        assert [buy(assistant) for _ in range(2)] == [DECLINED] * 2

    @pytest.mark.extended
    def test_a_success_restarts_the_count(self, assistant):
        consent = Mandate.objects.get(id=grant(assistant, "challenge_later")).consents
        good = Mandate.objects.get(id=grant(Assistant.of(assistant.shop, "b@example.com"))).consents
        bad, good = (rows.values("token", "customer").get() for rows in (consent, good))

        for method in (bad, bad, good, bad, bad, bad):
            consent.update(**method)
            assert buy(assistant) == (PAID if method is good else "payment_requires_action")

        assert buy(assistant) == PAUSED

    @pytest.mark.sample("stripe")
    @pytest.mark.parametrize(
        "handler", [pytest.param("stripe", marks=pytest.mark.fast), "braintree"]
    )
    def test_that_has_expired_is_tried_once_and_must_be_replaced(self, assistant):
        budget = grant(assistant, "decline_later")

        assert buy(assistant) == DECLINED
        buyer("resume", assistant, budget)
        assert buy(assistant) == PAUSED

        grant(assistant)
        assert len(notices(assistant.shop)) == 1
        assert buy(assistant) == PAID

    @pytest.mark.sample("braintree")
    @pytest.mark.parametrize("handler", PAY_ON_PAGE)
    def test_that_the_provider_deleted_is_tried_once(self, assistant, budget, handler):
        mandate = Mandate.objects.get(id=budget)
        method = SavedMethod(**mandate.consents.values("token", "customer").get())
        vault_of(handler, mandate.merchant).remove(method)

        assert buy(assistant) not in (PAID, PAUSED)
        buyer("resume", assistant, budget)
        assert buy(assistant) == PAUSED

    @pytest.mark.extended
    def test_is_paused_by_a_worker_if_the_process_dies(self, assistant, monkeypatch):
        grant(assistant, "decline_later")
        with monkeypatch.context() as patch:
            patch.setattr(transaction, "on_commit", lambda *_, **__: None)
            assert buy(assistant) == DECLINED

        assert len(notices(assistant.shop)) == 1
        assert buy(assistant) == PAUSED
