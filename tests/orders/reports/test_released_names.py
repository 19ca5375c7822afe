"""Scripts that were written before the journal still get their sums."""

from datetime import timedelta
from importlib import import_module

import pytest
from django.utils import timezone

from orders.reports import ledger
from tests.orders.reports.test_offline_tax import MUGS, pay_another_way
from tests.orders.reports.test_period_totals import sync
from tests.support.shops.german_shop import buy, open_roastery

pytestmark = pytest.mark.slow
sales_tax = import_module("orders.reports.sales_tax")


def test_the_ledgers_records_and_their_tax(acme, stripe):
    order, now = buy(open_roastery(acme)), timezone.now()
    pay_another_way(acme, stripe, order, MUGS)
    merchant, day = sync(acme), timedelta(days=1)

    entries = ledger.entries(merchant, *ledger.RECORDS, begin=now - day, end=now + day)
    taxes = sales_tax.tax_by_transaction({(acme.id, order.payment_reference): order})

    assert {entry.kind: entry.amount for entry in entries} == {"charge": 5280, "refund": 0}
    assert sorted(taxes.values()) == [-287, 287, 532]


@pytest.mark.parametrize(
    ("total", "tax", "amounts", "shares"),
    [
        (2400, 400, [2400, -1200, -1200], [400, -200, -200]),
        (2400, 400, [2400, -800, -800, -800], [400, -133, -134, -133]),
        (1000, 91, [1000, -1, -998, -1], [91, 0, -91, 0]),
        (2400, 400, [2000, -1000, -1000], [333, -166, -167]),  # a partial capture
        (2400, 400, [2400, -700, 700, -2400], [400, -117, 117, -400]),  # a bounced refund
        (2400, 400, [2400, -1200, -2400], [400, -200, -200]),  # refunded and disputed
        (2400, 400, [2500, -2500], [400, -400]),  # captured beyond the total
        (2400, 0, [2400, -1200], [0, 0]),
    ],
)
def test_tax_is_proportional_to_the_net_amount(total, tax, amounts, shares):
    assert sales_tax.tax_shares(amounts, total=total, tax=tax) == shares
