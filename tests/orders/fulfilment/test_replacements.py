"""A lost or broken parcel is sent again."""

from functools import partial

import pytest

from orders.core.purchase_status.progress import HAS_NOTHING_TO_SHIP, progress_of
from orders.models import Order, Product
from tests.orders.api.protocols.test_orders import render
from tests.orders.fulfilment.test_parcels import UPS, contents, now_text, ship
from tests.orders.fulfilment.test_pickups_and_tracking import buyer_page
from tests.orders.mails.conftest import mails  # noqa: F401
from tests.orders.mails.test_buyer_updates import new_mails
from tests.orders.ui.forms.test_parcel_forms import link
from tests.support.database.threads import at_once
from tests.support.shops.users import member_of, staff_of
from tests.support.shops.vat_shop import buy_items, units

pytestmark = pytest.mark.slow


def shipped_order(shop, *args):
    order_id = buy_items(shop, *args)
    assert shop.order_action(order_id, "ship", UPS).status == 200
    return order_id


def resend(shop, order_id, *quantities, parcel=1, key="", **fields):
    fields |= {"line_items": units(*quantities)} if quantities else {}
    return shop.order_action(
        order_id, "ship", {"replaces": f"shp_{order_id}_{parcel}", **fields}, key=key
    )


def stock(shop):
    return [product.stock for product in Product.objects.filter(merchant=shop.id).order_by("sku")]


@pytest.mark.fast
def test_deducts_stock_once_and_moves_no_money(acme):
    order_id = shipped_order(acme)
    before = acme.order(order_id)

    first, retry = (resend(acme, order_id, key="again") for _ in range(2))
    new_key = resend(acme, order_id)

    assert (first.status, retry.replayed, new_key.status) == (200, True, 409)
    assert stock(acme) == [4, 8]
    after = acme.order(order_id)
    assert after["shipments"][1]["replaces"] == before["shipments"][0]["id"]
    changed = {name for name in after if after[name] != before[name]}
    assert changed == {"shipments", "shipping", "updated_at"}
    assert Order.objects.get(id=order_id).operations.count() == 1


@pytest.mark.fast
def test_racing_requests_for_one_label_send_one_parcel(acme):
    order_id = shipped_order(acme)

    responses = at_once(*[partial(resend, acme, order_id, 1, tracking_number="1Z2")] * 3)

    assert sorted(response.status for response in responses) == [200, 409, 409]
    assert stock(acme) == [6, 9]


@pytest.mark.sample("pm_card_visa")
@pytest.mark.parametrize(
    "card", [pytest.param("pm_card_visa", marks=pytest.mark.fast), "pm_card_pendingRefund"]
)
def test_never_sends_refunded_units(acme, card):
    order_id = shipped_order(acme, card)
    acme.order_action(order_id, "refund", {"line_items": units(2, 1)})

    assert resend(acme, order_id, 2, despite_refund=True).status == 409
    assert contents(resend(acme, order_id))[1] == units(1)
    assert resend(acme, order_id, 1).status == 409
    assert contents(resend(acme, order_id, parcel=2))[2] == units(1)
    acme.order_action(order_id, "refund")
    assert resend(acme, order_id, parcel=3).status == 409


@pytest.mark.extended
def test_is_held_by_a_refund_that_names_no_units(acme):
    order_id = shipped_order(acme)
    acme.order_action(order_id, "refund", {"amount": 999})

    assert resend(acme, order_id, 0, 1).status == 200
    assert resend(acme, order_id, 1).status == 409
    assert resend(acme, order_id, 1, despite_holds=["amount_unassigned"]).status == 200


def test_is_held_by_a_refund_that_is_still_owed(acme, stripe):
    order_id = shipped_order(acme, "pm_card_pendingRefund")
    stripe.end_refund(acme.order_action(order_id, "refund").json()["reference"], "failed")
    acme.post_events(stripe)

    assert "refund_failed" in resend(acme, order_id).json()["detail"]


def test_is_held_by_a_dispute(acme, stripe):
    order_id, manager = shipped_order(acme), member_of(acme, "manager")
    stripe.dispute(acme.order(order_id)["payment"]["reference"], account=acme.account)
    acme.post_events(stripe)
    send = partial(manager.do, f"/orders/{order_id}/parcels/1/resend", quantity_0=1, quantity_1=0)

    assert resend(acme, order_id).status == 409
    assert "Ship despite the dispute" in send()
    assert stock(acme) == [7, 9]
    assert "The replacement is shipped" in send(despite_dispute="on")


@pytest.mark.fast
def test_leaves_the_rest_of_a_partly_shipped_order_to_ship(acme):
    order_id = buy_items(acme)
    assert resend(acme, order_id).status == 400
    ship(acme, order_id, 2)
    assert resend(acme, order_id, 0, 1).status == 409
    acme.order_action(order_id, "refund", {"line_items": units(0, 1)})

    assert resend(acme, order_id).json()["status"] == "confirmed"

    assert not Order.objects.filter(HAS_NOTHING_TO_SHIP, id=order_id).exists()
    assert contents(acme.order_action(order_id, "ship")) == [units(2), units(2), units(1)]


def test_replaces_the_parcel_of_an_earlier_release(acme):
    order_id = shipped_order(acme)
    Order.objects.filter(id=order_id).update(parcels=None)

    parcels = resend(acme, order_id, 1, tracking_number="1Z2").json()["shipments"]

    assert [parcel["tracking_number"] for parcel in parcels] == ["1Z1", "1Z2"]


@pytest.mark.parametrize("is_lost", [True, False])
def test_the_order_is_delivered_with_its_replacement(acme, is_lost):
    order_id = shipped_order(acme)
    if not is_lost:
        acme.order_action(order_id, "shipping", {"delivered_at": now_text()})
    resend(acme, order_id, *(() if is_lost else (1,)))
    assert progress_of(Order.objects.get(id=order_id)).label == "Shipped"

    acme.order_action(
        order_id, "shipping", {"shipment_id": f"shp_{order_id}_2", "delivered_at": now_text()}
    )

    assert progress_of(Order.objects.get(id=order_id)).sentence == "Delivered."
    ucp, acp = render(Order.objects.get(id=order_id))
    for document, parcels in ((ucp, ucp["fulfillment"]["events"]), (acp, acp["fulfillments"])):
        assert [line["quantity"]["fulfilled"] for line in document["line_items"]] == [3, 1]
        assert parcels[-1]["description"] == "Replacement for parcel 1"


@pytest.mark.extended
@pytest.mark.parametrize("is_staff", [False, True])
def test_a_user_sends_one_unit_again(acme, mails, client, is_staff):  # noqa: F811
    order_id = shipped_order(acme)
    new_mails(acme, mails)
    user = staff_of("support") if is_staff else member_of(acme, "shipper")
    page = user.see(f"/admin/purchases/{order_id}/" if is_staff else f"/orders/{order_id}")
    form, other_tab = (
        user.opens(link(page, "Send again or exchange"), quantity_0="1", quantity_1="0")
        for _ in range(2)
    )

    for _ in range(2):
        page = form.send().text
        assert "The replacement is shipped" in page
    assert "changed after you" in other_tab.send().text

    assert stock(acme) == [6, 9]
    assert "Partly replaced by parcel 2" in page
    [mail] = new_mails(acme, mails)
    assert mail.startswith("[Test] A replacement for your order #1001 from Acme has shipped")
    for text in (page, buyer_page(client, order_id), user.see(link(page, "Print packing slip"))):
        assert "Replacement for parcel 1" in text
