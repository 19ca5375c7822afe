"""A buyer edits the assistant's note on the payment page, and pays without saving it."""

from tests.journeys.test_paying import GOOD, enter_card
from tests.journeys.test_paying import buyer as buyer
from tests.journeys.test_payment_page import STORED, open_page, roastery
from tests.journeys.test_payment_page_updates import order_of
from tests.support.buyers.buyer import EMAIL
from tests.support.shops.stores import items, open_cart

NOTE = "Happy birthday, <Zoë>! 🎁\nLove, Bo"


def test_the_order_has_the_note_as_it_was_typed_last(buyer):
    shop = roastery(buyer)
    contact = {"shipping_address": STORED, "buyer": {"email": EMAIL}}
    open_page(buyer, open_cart(shop, items(BEANS=1), note="Happy birthday", **contact))
    note = buyer.page.get_by_role("textbox", name="Note for the shop")
    assert note.input_value() == "Happy birthday"
    enter_card(buyer, GOOD)

    note.fill(f" {NOTE}\n")

    assert order_of(buyer, shop)["note"] == NOTE
    buyer.see("Happy birthday, <Zoë>!")
