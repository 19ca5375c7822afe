import pytest

from tests.real_shop.sales import sell


@pytest.mark.extended
def test_a_disputed_order_is_on_hold_until_the_dispute_is_won(sale, merchant, staff, stripe):
    before = sale.in_shop()["date_paid"], staff.stock("MUG")

    dispute = stripe.dispute(sale.in_sarvex()["payment"]["reference"], account=merchant.account)
    merchant.post_events(stripe)
    sale.sync()
    assert sale.in_shop()["status"] == "on-hold"
    assert any("bank disputes this payment" in note for note in sale.notes())

    stripe.move_dispute(dispute["id"], "won")
    merchant.post_events(stripe)
    sale.sync()
    order = sale.in_shop()
    assert (order["status"], order["date_paid"], staff.stock("MUG")) == ("processing", *before)


def test_a_dispute_holds_the_order_when_staff_lift_their_own_hold(sale, merchant, stripe):
    sale.edit_in_shop(status="on-hold")
    stripe.dispute(sale.in_sarvex()["payment"]["reference"], account=merchant.account)
    merchant.post_events(stripe)
    sale.sync()

    sale.edit_in_shop(status="processing")

    assert sale.in_shop()["status"] == "on-hold"
    assert sum("bank disputes this payment" in note for note in sale.notes()) == 2


@pytest.mark.extended
def test_saving_a_page_from_before_the_hold_does_not_end_it(sale, merchant, stripe):
    dispute = stripe.dispute(sale.in_sarvex()["payment"]["reference"], account=merchant.account)
    merchant.post_events(stripe)
    sale.sync()

    for _ in range(2):
        sale.edit_in_shop(status="processing")
        assert sale.in_shop()["status"] == "on-hold"

    stripe.move_dispute(dispute["id"], "won")
    merchant.post_events(stripe)
    sale.sync()
    assert (sale.in_shop()["status"], sale.staff.stock("MUG")) == ("processing", 7)


@pytest.mark.extended
def test_a_partial_capture_is_on_hold_until_the_rest_is_assigned(merchant, staff):
    sale = sell(merchant, staff, capture="manual", role="merchant")
    sale.act("capture", amount=5500)
    held = sale.in_shop()
    assert held["status"] == "on-hold"

    sale.act("assign", line_items=[{"index": 1, "quantity": 1}], restock=True)

    order = sale.in_shop()
    assert (order["status"], order["date_paid"]) == ("processing", held["date_paid"])
    assert (staff.stock("MUG"), staff.stock("TEE"), sale.row.state) == (7, 10, "synced")
