"""Refunds, captures and edits in different orders. The sale is 3 mugs at 16.50 and a tee at 22.00.

Each case has its steps, the balance that they leave, and the shop's refund records.
"""

import pytest

from tests.real_shop.sales import sell
from tests.real_shop.test_edited_goods import balance, send_refund
from tests.real_shop.test_staff_changes import (
    MUG,
    TEE,
    manager,  # noqa: F401
    refund_manually,
    requested,
)

# ruff: noqa: F811
pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("more_goods")]

SALES = {
    "paid": {},
    "authorised": {"capture": "manual", "role": "merchant"},
    "pending": {"card": "pm_card_pendingRefund"},
}
CASES = [
    ("paid refund:TEE set:MUG=2,TEE=0,CAP=1", -660, 0),
    ("paid refund:TEE set:MUG=2,CAP=1 set:TEE=0", -660, 0),
    ("paid refund:TEE set:MUG=2,TEE=0,CAP=1 send", 0, 0),
    ("paid refund:TEE set:TEE=0,POLO_L=1", 2200, 0),
    ("pending refund:TEE set:TEE=0,CAP=1 succeed", 990, 0),
    ("pending refund:MUG set:MUG=2,CAP=1 succeed", 990, 0),
    ("authorised set:MUG=2 halve:TEE capture", 0, 0),
    ("authorised set:MUG=2,TEE=0,CAP=1 capture", 0, 0),
    ("authorised set:MUG=1,CAP=1 capture", 0, 0),
    ("authorised manual:TEE set:TEE=0 capture", 0, 1),
    ("paid manual:TEE set:TEE=0", -2200, 1),
    ("paid manual:TEE set:TEE=0 send", 0, 1),
    ("paid manual:TEE send set:TEE=0", 0, 1),
    ("paid manual:TEE send set:TEE=0 delete", 0, 0),
    ("paid manual:TEE cash set:TEE=0,CAP=1", 990, 1),
    ("paid manual:TEE cash set:TEE=0 delete", 0, 0),
    ("paid manual:MUG send set:MUG=0", -3300, 1),
]


@pytest.mark.sample("paid manual:TEE set:TEE=0")
@pytest.mark.parametrize(("steps", "owed", "records"), CASES, ids=[case[0] for case in CASES])
def test_each_item_is_paid_for_or_paid_back_once(
    merchant, staff, manager, stripe, steps, owed, records
):
    kind, *steps = steps.split()
    sale = sell(merchant, staff, **SALES[kind])

    def set_quantities(text):
        pairs = (pair.split("=") for pair in text.split(","))
        sale.set_quantities(**{sku: int(count) for sku, count in pairs})

    def refund(sku):
        body = {"line_items": {"MUG": MUG, "TEE": TEE}[sku]}
        assert merchant.order_action(sale.id, "refund", body).status in (200, 202)

    def halve(sku):
        [line] = [line for line in sale.in_shop()["line_items"] if line["sku"] == sku]
        sale.edit_in_shop(line_items=[{"id": line["id"], "total": str(float(line["total"]) / 2)}])

    def succeed():
        stripe.end_refund(sale.row.order.operations.get(type="refund").reference, "succeeded")
        merchant.post_events(stripe)

    def delete():
        assert "Delete that refund" in sale.notes()[-1]
        [entry] = sale.in_shop()["refunds"]
        staff.rest("DELETE", f"{sale.route}/refunds/{entry['id']}", force="true")

    actions = {
        "set": set_quantities,
        "refund": refund,
        "halve": halve,
        "succeed": succeed,
        "delete": delete,
        "manual": lambda sku: refund_manually(sale, sku),
        "send": lambda: send_refund(sale, manager),
        "cash": lambda: manager.do(f"/orders/{sale.id}/store-refund-paid", note="Cash"),
        "capture": lambda: manager.do(f"/orders/{sale.id}/capture"),
    }
    for name, *arguments in (step.split(":") for step in steps):
        actions[name](*arguments)
        sale.sync()

    for change in ({"customer_note": "Read again"}, {"status": "completed"}):
        sale.edit_in_shop(**change)
        assert (balance(sale), len(sale.in_shop()["refunds"])) == (owed, records)
        assert (requested(sale.id) or [0])[0] == max(-owed, 0)
    assert owed < 0 or sale.in_sarvex()["status"] == "shipped"
    assert sale.row.state == ("differs" if owed < 0 or records else "synced")
