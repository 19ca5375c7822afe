"""Mandates stop at a restore, and resume only with their lost payments counted."""

from datetime import timedelta

import pytest
import uuid6
from django.utils import timezone

from orders import tasks
from orders.buyers.budgets import claim_of
from orders.cards.sync import sync_due
from orders.core.revocation_log import Kind, log_revocation
from orders.core.spending.budget_pauses import FINAL_DECLINE, MERCHANT
from orders.models import Mandate, Merchant, Operation, Order, OrphanCharge, UnreadPeriod
from orders.payments import accept
from orders.payments.look_up import look_up
from orders.payments.orphans import release_orphan
from orders.reconciliation.after_restore import reconcile_merchant
from orders.reconciliation.check_mandates import check_mandates
from orders.reconciliation.discrepancies import ReconciliationCounts
from orders.reconciliation.record_reconciliation import record_reconciliation
from sarvex.doctor.examine import _check_restore
from tests.orders.buyers.test_budgets import code_of
from tests.orders.buyers.test_pauses import PAID, PAUSED, buy, buyer
from tests.orders.buyers.test_succession import account_page, grant, reconnect, remove
from tests.orders.payments.outcomes.test_hand_offs import PAYMENT
from tests.orders.reconciliation.test_spending import new_payee, run_outbox
from tests.orders.revocations.conftest import Backup
from tests.support.buyers.budgets import Assistant, sync_consents
from tests.support.database.databases import switch_timeline
from tests.support.database.restores import after_restore, bought, record_loss
from tests.support.providers.modes import go_live
from tests.support.shops.shop import new_key, open_shop
from tests.support.shops.users import member_of
from tests.support.spending.cards import new_card, run_periodic_sync
from tests.support.spending.mandates import (
    change_mandate,
    new_mandate,
    purchase,
    set_limits,
    spent_and_held,
)

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("log_folder")]

HOUR = timedelta(hours=1)
OVER_LIMIT = "mandate_limit_exceeded"


@pytest.mark.fast
def test_a_budget_cannot_spend_its_monthly_limit_twice(assistant, acme):
    budget, backup = grant(assistant), Backup()
    assert code_of(assistant.pay_saved(assistant.cart(6))) == PAID

    backup.recover()
    assistant = Assistant.of(acme)

    assert buy(assistant) == PAUSED
    assert "restored from a backup" in account_page(assistant)
    buyer("resume", assistant, budget)
    assert buy(assistant) == OVER_LIMIT
    assert spent_and_held(acme, budget) == (9000, 0)
    assert check_mandates(Merchant.objects.get()) == []


@pytest.mark.sample("stripe")
@pytest.mark.parametrize("handler", ["stripe", "paypal", "adyen", "braintree", "shop_pay"])
def test_a_lost_payment_counts_once_towards_its_own_mandate(stripe, handler):
    shop = open_shop("acme", handlers=(handler,))
    mandate, other = new_mandate(shop), new_mandate(shop)
    checkout, key, token, backup = shop.checkout(), new_key(), shop.token(), Backup()
    assert shop.complete(checkout, key, token, mandate=mandate).status == 200
    shop.buy()

    backup.restore()
    record_loss()
    switch_timeline()
    shop.catch_up()
    if handler in ("stripe", "braintree"):  # other providers' lists lag, so they rely on events
        period = {"begin": timezone.now() - HOUR, "end": timezone.now() + HOUR}
        merchant = Merchant.objects.get()
        list(
            record_reconciliation(
                merchant=merchant,
                handler=handler,
                actor="system:test",
                counts=ReconciliationCounts(),
                **period,
            )
        )

    assert (spent_and_held(shop, mandate), spent_and_held(shop, other)) == ((3500, 0), (0, 0))
    assert shop.complete(checkout, key, token, mandate=mandate).status == 200
    assert spent_and_held(shop, mandate) == (3500, 0)


def test_a_retry_that_recovers_its_payment_under_a_suspended_mandate_counts_once(acme):
    mandate, checkout, key, backup = new_mandate(acme), acme.checkout(), new_key(), Backup()
    acme.complete(checkout, key, mandate=mandate)
    backup.recover()

    assert acme.complete(checkout, key, mandate=mandate).status == 200

    assert spent_and_held(acme, mandate) == (3500, 0)


@pytest.mark.sample("False-True-0")
@pytest.mark.parametrize(("refunds_restore", "spent"), [(True, 0), (False, 3500)])
@pytest.mark.parametrize("is_recovered", [True, False])
def test_a_refunded_lost_payment_follows_the_mandates_terms(
    acme, stripe, monkeypatch, refunds_restore, spent, is_recovered
):
    mandate, backup = new_mandate(acme, refunds_restore=refunds_restore), Backup()
    purchase(acme, mandate)
    if not is_recovered:
        monkeypatch.setattr("orders.recovery.run.recover_lost_orders", lambda *_, **__: ())
    backup.recover()
    claim, orphan = claim_of(acme.id, "staff:sam"), OrphanCharge.objects.get()
    assert spent_and_held(acme, mandate) == (3500, 0)

    if is_recovered:
        acme.order_action(orphan.planned_order_id, "refund")
    else:
        stripe.dashboard_refund(orphan.reference, account=acme.account)
        release_orphan(orphan_id=orphan.id, claim=claim, reason="Refunded.", now=timezone.now())

    assert spent_and_held(acme, mandate) == (spent, 0)


def test_a_lost_payout_counts_once(acme):
    payee, backup = new_payee(acme), Backup()
    payee.pay()

    backup.recover()

    assert payee.spent_and_held() == (2500, 0)
    assert change_mandate(acme, payee.mandate, "resume").status == 200
    assert payee.pay().status == 200
    assert payee.spent_and_held() == (2500, 0)


def test_a_payment_of_an_earlier_release_is_reported_as_not_counted(acme, monkeypatch):
    mandate, backup = new_mandate(acme), Backup()
    acme.bought()
    monkeypatch.setattr(accept, "new_operation_id", lambda *_: f"op_{uuid6.uuid7().hex}")
    reference = purchase(acme, mandate).json()["payment"]["reference"]

    output = backup.recover()

    assert f"payment_not_counted {reference}" in output
    assert output.count("payment_not_counted") == 1


@pytest.mark.extended
def test_a_consent_that_was_pending_grants_no_budget(assistant):
    assistant.buyer_pays(assistant.cart(1), "challenge", budget="100")

    Backup().recover()
    sync_consents()

    assert not Mandate.objects.filter(status="active").exists()


def test_resuming_leaves_a_card_frozen_that_the_provider_has_frozen(acme, settings, tmp_path):
    card, backup = new_card(acme), Backup()
    card.post("freeze")
    settings.SARVEX_REVOCATION_DIR = tmp_path / "lost"

    backup.recover()
    change_mandate(acme, card.mandate, "resume")
    run_outbox(acme)

    assert card.statuses == ("frozen", "inactive")


@pytest.mark.extended
@pytest.mark.parametrize("options", [(), ("--keep-mandates",)])
def test_only_workers_write_to_the_provider(assistant, acme, stripe, options):
    budget, card, backup = grant(assistant), new_card(acme, max_total=5000), Backup()
    limits = card.issuing.card(card.reference)["spending_controls"]
    buy(assistant)
    remove(assistant, budget)
    card.change_limits(max_total=9000)
    run_periodic_sync(acme)
    before = len(stripe.requests(account=acme.account))

    backup.recover(*options)

    assert {row["method"] for row in stripe.requests(account=acme.account)[before:]} == {"GET"}
    sync_due(time_limit=HOUR)
    run_outbox(acme)
    assert card.issuing.card(card.reference)["spending_controls"] == limits


def test_only_workers_cancel_a_hand_off(acme, stripe):
    acme.complete(acme.checkout(), new_key(), payment=PAYMENT, mandate=new_mandate(acme))
    before = stripe.requests(account=acme.account, method="POST")

    Backup().recover()

    assert stripe.requests(account=acme.account, method="POST") == before
    look_up(Operation.objects.get().id, actor="system:test", now=timezone.now())
    assert Operation.objects.get().status == "failed"


@pytest.mark.extended
def test_going_live_frees_a_lost_test_payment(acme):
    mandate, backup = new_mandate(acme), Backup()
    purchase(acme, mandate)
    backup.recover()

    go_live(acme)

    assert spent_and_held(acme, mandate) == (0, 0)


class TestALostBudget:
    @pytest.fixture(params=["log at once", "log found later"])
    def recover_and_grant(self, request, acme, settings, log_folder, tmp_path):
        def recover(backup):
            if request.param == "log found later":
                settings.SARVEX_REVOCATION_DIR = tmp_path / "empty"
            backup.recover()
            assistant = Assistant.of(acme)
            budget = grant(assistant)
            if request.param == "log found later":
                assert after_restore(f"--log={log_folder}")[1] == ""
            return assistant, Mandate.objects.get(id=budget)

        return recover

    @pytest.mark.sample("log found later")
    def test_counts_towards_the_next_budget(self, assistant, recover_and_grant):
        remove(assistant, grant(assistant))
        backup = Backup()
        remove(assistant, grant(assistant))
        grant(assistant)
        assert code_of(assistant.pay_saved(assistant.cart(6))) == PAID

        assistant, _ = recover_and_grant(backup)

        assert buy(assistant) == OVER_LIMIT
        assert check_mandates(Merchant.objects.get()) == []

    @pytest.mark.extended
    @pytest.mark.parametrize("end", [remove, reconnect])
    def test_counts_if_its_predecessor_ended_after_the_backup(self, assistant, acme, end):
        budget, backup = grant(assistant), Backup()
        assistant = end(assistant, budget)
        grant(assistant)
        assert code_of(assistant.pay_saved(assistant.cart(6))) == PAID

        assert "payment_not_counted" not in backup.recover()

        assistant = Assistant.of(acme)
        grant(assistant)
        assert buy(assistant) == OVER_LIMIT

    @pytest.mark.sample("log at once")
    def test_passes_on_the_merchants_restrictions(self, assistant, acme, recover_and_grant):
        remove(assistant, grant(assistant))
        backup, lost = Backup(), grant(assistant)
        set_limits(acme, lost, max_per_day=2000)
        change_mandate(acme, lost, "suspend")

        assistant, budget = recover_and_grant(backup)

        assert (buy(assistant), budget.max_per_day) == (PAUSED, 2000)


class TestAnUnreadProvider:
    @pytest.fixture
    def skip(self, acme, stripe):
        def recover(backup):
            path = "/v1/payment_intents"
            stripe.fault(
                "error_before",
                account=acme.account,
                method="GET",
                path=path,
                status=403,
                times=None,
            )
            backup.recover("--keep-sessions", f"--skip={acme.id}:stripe")

        return recover

    @pytest.mark.fast
    def test_keeps_a_mandate_suspended_until_it_is_read(self, acme, stripe, skip):
        mandate, backup = new_mandate(acme, max_total=5000), Backup()
        purchase(acme, mandate)
        skip(backup)

        assert f"still paused: {acme.id}:stripe" in after_restore()[1]
        assert change_mandate(acme, mandate, "resume").status == 409
        assert "not counted yet" in member_of(acme, "manager").see(
            f"/orders/spending/mandates/{mandate}"
        )
        stripe.clear_faults()
        assert after_restore()[1] == ""
        assert purchase(acme, mandate).json()["code"] == PAUSED
        assert change_mandate(acme, mandate, "resume").status == 200
        assert purchase(acme, mandate).json()["code"] == OVER_LIMIT

    @pytest.mark.sample("None")
    @pytest.mark.parametrize("end", [None, remove, reconnect])
    def test_keeps_a_budget_paused_despite_a_new_consent(self, assistant, stripe, skip, end):
        budget, backup = grant(assistant), Backup()
        assistant.pay_saved(assistant.cart(6))
        skip(backup)

        buyer("resume", assistant, budget)
        assert buy(assistant) == PAUSED
        assistant = end(assistant, budget) if end else assistant
        UnreadPeriod.objects.update(handler="paypal")  # only another provider can take a consent
        grant(assistant)
        assert buy(assistant) == PAUSED
        assert "not counted yet" in account_page(assistant)
        UnreadPeriod.objects.update(handler="stripe")
        stripe.clear_faults()
        tasks.finish_restore()
        assert buy(assistant) == OVER_LIMIT

    def test_is_read_from_the_start_if_the_run_that_skipped_it_stopped(self, acme):
        mandate, checkout, backup = new_mandate(acme), acme.checkout(), Backup()
        acme.complete(checkout, new_key(), mandate=mandate)
        backup.load()
        next(reconcile_merchant(Merchant.objects.get(), actor="system:test", skip={"stripe"}))

        assert after_restore()[1] == ""

        assert acme.complete(checkout, new_key()).status == 409
        assert spent_and_held(acme, mandate) == (3500, 0)

    @pytest.mark.extended
    def test_can_be_given_up(self, acme, skip):
        mandate = new_mandate(acme)
        skip(Backup())

        assert after_restore(f"--give-up={acme.id}:stripe")[1] == ""

        assert change_mandate(acme, mandate, "resume").status == 200

    def test_is_read_later_for_a_merchant_without_mandates(self, acme, stripe, skip):
        checkout, backup = acme.checkout(), Backup()
        acme.complete(checkout, new_key())
        skip(backup)

        assert "still paused" in after_restore()[1]
        assert f"{acme.id}:stripe" in str(_check_restore())
        stripe.clear_faults()
        tasks.finish_restore()

        assert acme.complete(checkout, new_key()).status == 409

    @pytest.mark.extended
    def test_has_its_older_authorisations_read_too(self, acme, stripe, skip):
        stripe.shift_clock(-24 * 3600)
        _, _, order = bought(acme, capture="manual")
        backup = Backup()
        stripe.expire(order["payment"]["reference"])  # in no list of the lost period
        stripe.reset_clock()
        skip(backup)
        stripe.clear_faults()

        tasks.finish_restore()

        assert Order.objects.get().payment_status != "authorized"


def test_a_late_log_restricts_the_successor_of_a_revoked_budget(
    assistant, acme, settings, log_folder, tmp_path
):
    budget, backup = grant(assistant), Backup()
    set_limits(acme, budget, max_per_day=2000)
    change_mandate(acme, budget, "suspend")
    log_revocation(Kind.SUSPEND_MANDATE, acme.id, mandate=budget, pauses=[FINAL_DECLINE])
    settings.SARVEX_REVOCATION_DIR = tmp_path / "empty"
    backup.recover("--keep-sessions")
    remove(assistant, budget)
    successor = grant(assistant)

    assert after_restore(f"--log={log_folder}")[1] == ""

    assert (buy(assistant), Mandate.objects.get(id=successor).max_per_day) == (PAUSED, 2000)
    assert Mandate.objects.get(id=successor).pauses == [MERCHANT]  # it has another card
