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
