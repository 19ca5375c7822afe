def test_a_purchase_becomes_a_paid_order_and_takes_its_stock(sale, staff):
    order = sale.in_shop()

    assert (order["status"], order["total"], order["total_tax"]) == ("processing", "77.00", "7.00")
    assert sale.in_sarvex()["merchant_order_id"] == order["number"]
    assert (staff.stock("MUG"), staff.stock("TEE"), sale.row.state) == (7, 9, "synced")


def test_a_refund_is_recorded_and_restocked_once(sale, staff):
    sale.act("refund", line_items=[{"index": 0, "quantity": 1}], restock=True)
    sale.sync()

    assert [refund["total"] for refund in sale.in_shop()["refunds"]] == ["-16.50"]
    assert (staff.stock("MUG"), sale.row.state) == (8, "synced")


def test_an_order_that_staff_complete_is_shipped(sale):
    sale.edit_in_shop(status="completed")

    assert sale.in_sarvex()["status"] == "shipped"
