"""The limits of the notes that get_order reads from the shop."""

import pytest

from orders.api.mcp import shop_notes as tool
from orders.models import Order, StoreOrder
from tests.orders.api.woocommerce.conftest import merchant, staff  # noqa: F401
from tests.orders.revocations.conftest import Backup
from tests.real_shop.sales import sell
from tests.real_shop.test_notes import NOTE, add_note, get_order, shop_notes
from tests.support.shops.stores import items

pytestmark = pytest.mark.slow


@pytest.fixture
def sale(merchant, staff):  # noqa: F811
    return sell(merchant, staff)


def test_only_the_newest_are_shown_and_a_long_one_is_cut(sale):
    for text in ("1", "2", "3", "4", "5", "<img src=x>", "a\x00\x1b" + "b" * 3000):
        add_note(sale, text)

    first, *others = shop_notes(sale)

    assert (len(first), first[:3], first[-2:], others) == (1000, "a b", "b…", ["5", "4", "3", "2"])


@pytest.mark.sample("down")
@pytest.mark.parametrize("fault", ["down", "hangs"])
def test_the_order_is_shown_without_the_shop(sale, woo, monkeypatch, fault):
    monkeypatch.setattr(tool, "TIME_LIMIT", 0.2)
    add_note(sale, "Late")
    woo.down(503) if fault == "down" else woo.gate("notes", route="orders/*/notes")

    order = get_order(sale)

    assert (order["status_detail"], "shop_notes" in order) == ("to_ship", False)
    assert tool.UNREAD in order["next_step"]


def test_another_order_under_the_same_id_shows_nothing(sale, woo):
    StoreOrder.objects.filter(order=sale.id).update(stored_id=woo.create_order()["id"])
    add_note(sale, "For another buyer")

    assert shop_notes(sale) == []


def test_a_restore_takes_the_buyers_note_from_the_copy(merchant, staff, monkeypatch):  # noqa: F811
    monkeypatch.setattr("orders.checkouts.charge.seal", lambda *_, **__: "")  # as at PayPal
    backup = Backup()
    sale = sell(merchant, staff, items(MUG=1), note=NOTE)
    sale.act("ship", carrier="Bike", tracking_number="B1")

    backup.recover()

    assert Order.objects.get(id=sale.id).checkout.note == NOTE
