"""After a restore, nothing ships until the merchant has checked one list."""

from datetime import timedelta

import pytest
from django.utils import timezone

from orders.fulfilment.announce_holds import announce_holds
from orders.models import Mail, Merchant, Order
from orders.payments.look_up import look_up
from orders.stores.base import StoreUnavailable
from orders.tasks import finish_restore
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.orders.recovery.steps import holds, manager_of, new_mails, page_of, text_of
from tests.orders.revocations.conftest import Backup
from tests.orders.webhooks.test_publish import published
from tests.support.database.restores import after_restore, bought, close_all, lose_purchase
from tests.support.shops.shop import addressed, new_key, open_shop
from tests.support.shops.users import member_of, staff_of
from tests.support.shops.vat_shop import BUYER, buy_items, units

pytestmark = pytest.mark.slow


@pytest.mark.fast
def test_no_parcel_leaves_twice(acme):
    manager = manager_of(acme)
    shipped, waiting = buy_items(acme, MUG=1), buy_items(acme, TEE=1)
    before, backup = new_mails(), Backup()
    lost_shipped, lost_waiting = buy_items(acme, MUG=2), buy_items(acme, TEE=2)
    for order_id in (shipped, lost_shipped):
        assert acme.order_action(order_id, "ship").status == 200
    orders = [shipped, waiting, lost_shipped, lost_waiting]

    output = backup.recover()

    summary = "2 recovered orders to check, 2 earlier orders on hold, and 0 charges"
    [mail] = new_mails(before)
    assert mail.recipient == "mia@example.com"
    for text in (output, after_restore()[0], mail.text):
        assert summary in " ".join(text.split())
    assert "Count your stock" in mail.text
    assert [holds(acme, each) for each in orders] == [["restored"]] * 2 + [["recovered"]] * 2
    assert {acme.order_action(each, "ship").status for each in orders} == {409}
    assert page_of(acme) in manager.see("/orders/")
    assert "2 × The mug" in text_of(manager, page_of(acme))

    manager.do(page_of(acme), shipped=[shipped, lost_shipped])

    assert new_mails([*before, mail]) == []
    assert [acme.order_action(each, "ship").status for each in orders] == [409, 200, 409, 200]
    assert page_of(acme) not in manager.see("/orders/")
    assert "lost in a database restore" in manager.see(f"/orders/{lost_shipped}")


@pytest.mark.extended
def test_a_later_order_is_not_held(acme):
    Backup().recover()

    assert acme.order_action(acme.bought(), "ship").status == 200


def test_a_program_can_ship_an_order_that_it_has_checked(acme):
    order_id = acme.bought()
    Backup().recover()

    assert acme.order_action(order_id, "ship", {"despite_holds": ["restored"]}).status == 200


def test_a_warehouse_sees_the_holds_in_lists_and_events(acme):
    def announced():
        announce_holds(time_limit=timedelta(minutes=1))
        orders = published(Merchant.objects.get())
        return {order["order_id"]: len(order["shipping_holds"]) for order in orders}

    earlier, backup, lost = acme.bought(), Backup(), acme.bought()
    backup.recover()

    assert [len(order["shipping_holds"]) for order in acme.orders()] == [1, 1]
    assert announced() == {earlier: 1, lost: 1}
    staff_of("support").do(f"/admin/purchases/restore/{acme.id}/")
    assert announced() == {earlier: 0, lost: 0}


def test_an_unconfirmed_order_can_be_marked_as_shipped(stripe):
    shop = open_shop("careful", confirm="manual")
    order_id, authorised = shop.bought(), shop.bought(capture="manual")
    Backup().recover()

    manager_of(shop).do(page_of(shop), shipped=[order_id, authorised])

    assert [shop.order(each)["status"] for each in (order_id, authorised)] == ["shipped", "created"]


@pytest.mark.extended
def test_a_list_from_before_another_restore_releases_nothing(acme):
    order_id, manager = acme.bought(), manager_of(acme)
    Backup().recover()
    form = manager.form(page_of(acme))
    close_all()
    after_restore("--keep-sessions")

    assert "The list has changed" in manager.send(page_of(acme), form).text
    assert holds(acme, order_id) == ["restored"]


@pytest.mark.extended
def test_only_its_own_shippers_release_a_merchants_orders(acme, rival):
    own, foreign = acme.bought(), rival.bought()
    Backup().recover()
    form = member_of(acme, "shipper").form(page_of(acme), shipped=[foreign])

    refused = [
        member_of(shop, role).send(page_of(acme), form).status_code
        for shop, role in ((acme, "viewer"), (rival, "manager"))
    ]
    assert (refused, holds(acme, own)) == ([403, 404], ["restored"])

    member_of(acme, "shipper").send(page_of(acme), form)
    assert (holds(acme, own), holds(rival, foreign)) == ([], ["restored"])
    assert Order.objects.get(id=foreign).status == "confirmed"


def test_managers_hear_of_a_pause_that_lasts(acme):
    manager_of(acme)
    before = new_mails()
    close_all()

    finish_restore(), finish_restore()

    [mail] = new_mails(before)
    assert "payments are paused" in mail.subject
    assert Merchant.objects.get().restored_since


def test_managers_hear_of_a_loss_that_reconciliation_finds(acme):
    manager_of(acme)
    checkout, key, order = bought(acme)
    lose_purchase(checkout)
    reconciled(acme)
    finish_restore()
    acme.complete(checkout, key)
    finish_restore(), finish_restore()

    found, recovered = (" ".join(mail.text.split()) for mail in new_mails())

    assert "1 charge without an order" in found
    assert "1 recovered order to check" in recovered
    assert holds(acme, order["order_id"]) == ["recovered"]


@pytest.mark.extended
def test_a_release_does_not_ship_an_item_whose_refund_was_lost(acme):
    order_id, backup = buy_items(acme, MUG=1, TEE=1), Backup()
    acme.order_action(order_id, "refund", {"line_items": units(0, 1)})
    backup.recover()

    manager_of(acme).do(page_of(acme))

    assert "amount_unassigned" in acme.order_action(order_id, "ship").json()["detail"]


class TestAPaymentThatTheBackupHas:
    def test_without_its_capture_or_void_sends_no_second_email(self, acme):
        orders = {verb: acme.bought(buyer=BUYER, capture="manual") for verb in ("capture", "void")}
        before, backup = new_mails(), Backup()
        for verb, order_id in orders.items():
            acme.order_action(order_id, verb)
        assert len(new_mails(before)) == 2

        backup.recover()

        assert new_mails(before) == []

    def test_as_not_sent_gets_a_held_order(self, acme, stripe):
        cart, key = acme.checkout(**addressed({"buyer": BUYER})), new_key()
        stripe.fault("error_before", account=acme.account, method="POST", status=429, times=None)
        assert acme.complete(cart, key).status == 503
        stripe.clear_faults()
        before, backup = new_mails(), Backup()
        order_id = acme.complete(cart, key).json()["order_id"]

        backup.recover()

        assert new_mails(before) == []
        assert holds(acme, order_id) == ["recovered"]

    @pytest.mark.sample("False")
    @pytest.mark.parametrize("is_listed", [True, False])
    def test_as_pending_gets_a_held_order_even_after_the_release(self, acme, stripe, is_listed):
        token, url = "pm_card_authenticationRequired", "https://agent.example/done"
        payment = {"handler": "stripe", "token": token, "return_url": url}
        charge = acme.complete(
            acme.checkout(**addressed({"buyer": BUYER})), new_key(), payment=payment
        ).json()
        before, backup = new_mails(), Backup()
        stripe.authenticate(charge["reference"])
        backup.load()
        if not is_listed:
            Merchant.objects.update(compared_until=timezone.now() + timedelta(minutes=1))
        after_restore()
        if not is_listed:
            member_of(acme, "shipper").do(page_of(acme))

        look_up(charge["id"], actor="system:test", now=timezone.now())

        assert holds(acme, Order.objects.get().id) == ["restored" if is_listed else "recovered"]
        assert new_mails(before) == []


def test_managers_are_told_although_their_stores_credentials_are_unreadable(acme, monkeypatch):
    def fail(_):
        raise StoreUnavailable("The store's credentials are unreadable.")

    manager_of(acme)
    before = new_mails()
    Backup().load()
    Merchant.objects.update(restored_since=None, closed_at=None, lost_since=timezone.now())
    monkeypatch.setattr(Merchant, "store", "a store")
    monkeypatch.setattr("orders.recovery.contents.connector_for", fail)

    finish_restore()

    assert Mail.objects.exclude(id__in=[mail.id for mail in before]).count() == 1
