"""Batch rows name items and several boxes, and the selected orders' slips print together."""

import pytest

from orders.core.purchase_status.progress import progress_of
from orders.models import Order
from tests.orders.fulfilment.test_parcels import now_text
from tests.orders.mails.conftest import mails  # noqa: F401
from tests.orders.mails.test_buyer_updates import new_mails
from tests.orders.ui.purchases.test_ship_many import preview_batch
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import buy_items, units

pytestmark = pytest.mark.slow

A, B = "JD0000000011", "JD0000000022"
ITEMS = "Order,Tracking,SKU,Quantity\n"
TWO_BOXES = [(A, units(3, 1)), (B, [])]


@pytest.fixture
def order_id(acme):
    return buy_items(acme)


@pytest.fixture
def manager(acme):
    return member_of(acme, "manager")


def upload(user, text, **form):
    url, preview = preview_batch(user, text)
    user.send(url, form)
    return preview


def parcels(order_id):
    stored = Order.objects.get(id=order_id).parcels or []
    return [(parcel["tracking_number"], parcel["line_items"]) for parcel in stored]


@pytest.mark.sample("1", "3")
@pytest.mark.parametrize(
    ("text", "expected"),
    [
        pytest.param(f"{ITEMS}1001,{A},MUG,1", [(A, units(1))], marks=pytest.mark.fast),
        (f"{ITEMS}1001,,MUG,1", [(None, units(1))]),
        (
            f"{ITEMS}1001,{A},MUG,1\n#1001,{B},mug,2.00\n1001,{A},TEE,1",
            [(A, units(1, 1)), (B, units(2))],
        ),
        (
            f"Order,Tracking,Item - SKU,Qty,Qty shipped\n1001,{A},MUG,3,2\n1001,,TEE,1,0",
            [(A, units(2))],
        ),
        (f'{ITEMS}1001,"{A}, {B}",MUG,1', [(A, units(1)), (B, [])]),
        (f"1001,{A}\n1001,{A}\n1001,{B}", TWO_BOXES),
        (f"Order,Tracking number 1,Tracking number 2\n1001,{A},{B}", TWO_BOXES),
        (f"Order,Tracking,Void\n1001,{A},N\n1001,{A},Y\n1001,{B},N", [(B, units(3, 1))]),
    ],
    ids=range(8),
)
def test_a_file_ships_its_parcels_once(order_id, manager, text, expected):
    early, _ = preview_batch(manager, text)

    upload(manager, text)
    upload(manager, text)
    manager.send(early, {})

    assert parcels(order_id) == expected


def test_invalid_rows_ship_nothing(order_id, manager):
    for rows, message in [
        (f"{A},CUP,1", "no item with the SKU CUP"),
        (f"{A},MUG,2\n1001,{B},MUG,2", "1 of MUG can be shipped, not 2"),
        (f"{A},MUG,1.5", "not a whole number"),
        (f"{A},MUG,", "quantity is missing"),
        (f"{A},MUG,0", "quantity 0"),
        (f"{A},,1", "no SKU"),
        (f"{A},MUG,1\n1001,{A},,1", "SKU is missing"),
        (f"{A},MUG,1\n1001,{A},MUG,1", "repeats"),
        (f"{A},MUG,1\n1001,,TEE,1", "Row 3 has no tracking number"),
        (f"{A},MUG,1\n1001,7.9E+11,TEE,1", "scientific notation"),
    ]:
        assert message in upload(manager, f"{ITEMS}1001,{rows}"), message
        assert parcels(order_id) == []


def test_a_growing_file_ships_only_its_new_rows(acme, order_id, manager):
    upload(manager, f"{ITEMS}1001,{A},MUG,1")
    assert "other items" in upload(manager, f"{ITEMS}1001,{A},MUG,2")
    acme.order_action(order_id, "shipping", {"tracking_number": "1Z1"})

    upload(manager, f"{ITEMS}1001,{A},MUG,1\n1001,{B},MUG,1")

    assert parcels(order_id) == [("1Z1", units(1)), (B, units(1))]


def test_a_box_from_a_later_file_is_added_after_review(acme, mails, order_id, manager):  # noqa: F811
    upload(manager, f"1001,{A}")
    acme.order_action(order_id, "shipping", {"delivered_at": now_text()})
    assert "Needs review" in upload(manager, f"1001,{B}")
    new_mails(acme, mails)

    upload(manager, f"1001,{B}", anyway="1")

    assert parcels(order_id) == TWO_BOXES
    [mail] = new_mails(acme, mails)
    assert mail.startswith("[Test] Another box of your order")
    assert not progress_of(Order.objects.get(id=order_id)).is_delivered


@pytest.mark.extended
def test_the_selected_orders_slips_print_together(acme, rival, order_id, manager):
    second, foreign = buy_items(acme, TEE=2), rival.bought()
    assert "Print packing slips" in manager.see("/orders/")

    page = manager.see(f"/orders/packing-slips?order={second}&order={foreign}&order={order_id}")

    _, older, newer = page.split("<h1>Packing slip</h1>")
    assert ("Order #1001" in older, "MUG" in older) == (True, True)
    assert ("Order #1002" in newer, "MUG" in newer) == (True, False)
    assert "Select the orders" in manager.client.get("/orders/packing-slips", follow=True).text


def test_slips_print_together_when_one_order_is_on_hold(acme):
    held, other = acme.bought(), acme.bought(shipping_amount=700)
    assert acme.order_action(held, "requests", {"type": "cancel"}).status == 201

    page = member_of(acme, "shipper").see(f"/orders/packing-slips?order={held}&order={other}")

    assert page.count("On hold: do not ship") == 1
    assert "Ask a manager to decide" in page
