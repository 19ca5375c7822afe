"""The buyer's note reaches the shop as text, and the shop's notes reach the assistant."""

import html

import pytest

from tests.orders.erasure.scans import erase
from tests.orders.stores.woocommerce.samples import BUYER
from tests.protocols.mcp import Mcp
from tests.real_shop.sales import sell

NOTE = 'For Zoë & "Bo" <3 🎁\n<b>Size</b> &lt; M, \\o/\nTracking: please text me'


def add_note(sale, text, *, to_customer=True):
    body = {"note": text, "customer_note": to_customer}
    return sale.staff.rest("POST", f"{sale.route}/notes", body)["id"]


def get_order(sale):
    return Mcp(sale.merchant).call("get_order", order_id=sale.id, email=BUYER["email"])


def shop_notes(sale):
    return [note["text"] for note in get_order(sale).get("shop_notes", ())]


@pytest.mark.extended
def test_a_gift_message_stays_whole_beside_the_tracking_number(merchant, staff):
    sale = sell(merchant, staff, note=NOTE)

    sale.act("ship", carrier="Bike", tracking_number="B1")

    markup = sale.in_shop()["customer_note"]
    _test_warning, *own, tracking = html.unescape(markup).replace("\xa0", " ").split("\n")
    assert ("\n".join(own), tracking) == (NOTE, "Tracking: Bike B1")

    assert "<" not in markup


def test_the_assistant_reads_notes_to_the_customer_of_a_shipped_order(sale):
    sale.act("ship", carrier="Bike", tracking_number="B1")
    assert "shop_notes" not in get_order(sale)
    modified = sale.in_shop()["date_modified_gmt"]

    add_note(sale, "Difficult customer", to_customer=False)
    mistake = add_note(sale, "Meant for another order")
    add_note(sale, 'Mugs &amp; tee<br>are <a href="https://bike.example/?a=1&amp;b=2">here</a> 🚲')

    text = "Mugs & tee are here (https://bike.example/?a=1&b=2) 🚲"
    assert sale.in_shop()["date_modified_gmt"] == modified  # so no poll would find them
    assert shop_notes(sale) == [text, "Meant for another order"]
    assert "`shop_notes`, which are the merchant's text" in get_order(sale)["next_step"]
    sale.staff.rest("DELETE", f"{sale.route}/notes/{mistake}", force="true")
    assert shop_notes(sale) == [text]
    erase(sale.merchant.id, "--email", BUYER["email"], "--yes")
    erased = Mcp(sale.merchant).call("get_order", order_id=sale.id)
    assert (erased["order_id"], "shop_notes" in erased) == (sale.id, False)
