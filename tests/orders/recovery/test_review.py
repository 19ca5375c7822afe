"""After a restore, nothing ships until the merchant has checked one list."""

from datetime import timedelta

import pytest

from orders.fulfilment.announce_holds import announce_holds
from orders.models import Merchant, Order
from tests.orders.recovery.steps import holds, manager_of, new_mails, page_of, text_of
from tests.orders.revocations.conftest import Backup
from tests.orders.webhooks.test_publish import published
from tests.support.database.restores import after_restore, close_all
from tests.support.shops.shop import open_shop
from tests.support.shops.users import member_of, staff_of
from tests.support.shops.vat_shop import buy_items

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
        orders = [event["data"] for event in published(Merchant.objects.get())]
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


def test_a_list_from_before_another_restore_releases_nothing(acme):
    order_id, manager = acme.bought(), manager_of(acme)
    Backup().recover()
    form = manager.form(page_of(acme))
    close_all()
    after_restore("--keep-sessions")

    assert "The list has changed" in manager.send(page_of(acme), form).text
    assert holds(acme, order_id) == ["restored"]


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


def test_managers_hear_of_a_pause_that_lasts(acme, stripe):
    manager_of(acme)
    before = new_mails()
    close_all()
    stripe.fault("error_before", account=acme.account, method="GET", status=500, times=None)

    after_restore(), after_restore()

    [mail] = new_mails(before)
    assert "payments are paused" in mail.subject
    assert Merchant.objects.get().restored_since
