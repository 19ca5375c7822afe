"""A recorded purchase with fees ends as it did in the shop's own checkout."""

import pytest

from orders.accounting.price_rows import price_rows
from orders.models import Order
from tests.conformance.woocommerce_cases import load, set_up
from tests.orders.stores.woocommerce.fee_shop import buy, connected

# The fees that each case's plugin adds.
FEES = {
    "fee_reduced_class": [("Cool box", "4", "reduced-rate")],
    "fee_taxable": [("Handling", "2.5", ""), ("Deposit", "0.25", None)],
}


def rows(lines, name, *amounts):
    return [[line[name], *(float(line[key]) for key in amounts)] for line in lines]


@pytest.mark.parametrize("name", FEES)
def test_has_the_fees_and_tax_of_the_shops_own_order(alone, acme, woo, name):
    case = load("recorded_orders.json")["cases"][name]
    own = case["own_checkout"]
    set_up(woo, case)
    for fee in FEES[name]:
        woo.add_fee(*fee)

    with connected(acme, woo.credentials()):
        checkout, order_id = buy(acme, **case["checkout"])

    [copy] = woo.orders()
    assert (copy["status"], copy["total"]) == (own["status"], own["total"])
    assert float(copy["total_tax"]) == own["tax"]
    assert rows(copy["fee_lines"], "name", "total", "total_tax") == own["fees"]
    assert rows(copy["tax_lines"], "label", "tax_total", "shipping_tax_total") == own["tax_lines"]
    assert case["quoted"].items() <= checkout.items()
    for document in (checkout, acme.order(order_id)):
        fees = [[f["name"], f["amount"] / 100, f["tax_amount"] / 100] for f in document["fees"]]
        assert (fees, document["shipping_option_amount"] / 100) == (own["fees"], own["ship"][0][2])
    receipt = dict(row.replace(",", ".").split(":") for row in own["receipt"])
    shown = {
        row.label: row.amount for row in price_rows(Order.objects.get(id=order_id).checkout).sums
    }
    for label in ("Shipping", *(fee[0] for fee in own["fees"])):
        assert f"{shown[label] / 100:.2f}" in receipt[label]
