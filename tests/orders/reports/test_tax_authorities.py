"""Lines take their own tax, and Month end says which authority is owed it."""

import pytest

from orders.accounting.charged_prices import rate_labels
from orders.accounting.tax_by_rate import Rate
from tests.orders.reports.test_month_end import page_text
from tests.support.providers.journal import journal_of
from tests.support.shops.german_shop import add, add_rate
from tests.support.shops.months import month, month_file
from tests.support.shops.shop import new_key
from tests.support.shops.stores import create_cart, items, new_buyer
from tests.support.shops.vat_shop import units

pytestmark = pytest.mark.slow
LINES = [
    {"name": "Beans", "quantity": 1, "unit_amount": 821, "tax_amount": 74, "tax_rate": "9"},
    {"name": "Mug", "quantity": 1, "unit_amount": 1198, "tax_amount": 252, "tax_rate": "21.0"},
]
STREET = {"name": "Ann Lee", "line1": "1 Main Street", "city": "Town"}
STATES = {
    10_000: STREET | {"country": "US", "state": "PA", "postal_code": "19103"},
    5_000: STREET | {"country": "US", "state": "Michigan", "postal_code": "48226"},
}


@pytest.mark.sample("0-0-")
@pytest.mark.parametrize(
    ("shipping", "tax", "rate"), [(0, 0, ""), (400, 84, "21"), (400, 60, None)]
)
def test_a_merchants_own_lines_keep_their_tax(acme, stripe, shipping, tax, rate):
    order_id = acme.bought(line_items=LINES, shipping_amount=shipping, tax_amount=326 + tax)

    refund = acme.order_action(order_id, "refund", {"line_items": units(0, 1)}).json()

    rows = {(row["type"], row["tax_rate"]): row["tax_amount"] for row in journal_of(acme)}
    expected = {("capture", "9"): 74, ("capture", "21"): 252, ("refund", "21"): -252}
    if tax:
        expected["capture", rate] = expected.get(("capture", rate), 0) + tax
    assert (refund["amount"], rows) == (1450, expected)


def test_an_untaxed_line_leaves_the_shippings_rate_known(acme, stripe):
    lines = [LINES[0] | {"tax_amount": 0, "tax_rate": "0"}, LINES[1]]

    acme.bought(line_items=lines, shipping_amount=400, tax_amount=252 + 84)

    assert {row["tax_rate"]: row["tax_amount"] for row in journal_of(acme)} == {"0": 0, "21": 336}


@pytest.mark.parametrize(
    ("lines", "tax", "message"),
    [
        (LINES, 325, "lines' tax of 326"),
        (LINES, 400, "lines' tax of 326"),
        ([LINES[0] | {"tax_rate": "9%"}], 74, "percentage"),
        ([{"quantity": 1, "unit_amount": 821, "tax_rate": "9"}], 74, "Required with tax_rate"),
    ],
)
def test_line_taxes_that_cannot_be_right_are_refused(acme, lines, tax, message):
    body = {"currency": "eur", "line_items": lines, "tax_amount": tax}

    response = acme.call("POST", "/checkout", body, role="merchant")

    assert (response.status, message in str(response.json())) == (400, True)


@pytest.mark.parametrize("priced_by", ["catalogue", "merchant"])
def test_two_states_with_one_rate_have_a_row_each(acme, stripe, priced_by):
    add(acme, "products", sku="BOX", name="Box", unit_amount=5_000)
    add(acme, "shipping-options", name="Post", amount=0)
    for state in ("PA", "MI"):
        add_rate(acme, "US", "6", state=state, included_in_prices=False)
    for price, address in STATES.items():
        fields, tax = {"shipping_address": address, "buyer": new_buyer()}, price * 6 // 100
        if priced_by == "catalogue":
            cart = create_cart(acme, items(BOX=price // 5_000), role="merchant", **fields)
            assert acme.complete(cart.json()["id"], new_key()).status == 200
        else:
            line = {"quantity": 1, "unit_amount": price, "tax_amount": tax, "tax_rate": "6"}
            acme.bought(line_items=[line], shipping_amount=0, tax_amount=tax, **fields)

    rows = [row for row in month_file(acme) if row["type"] == "tax_rate"]

    assert [(row["state"], row["tax"]) for row in rows] == [("MI", "3.00"), ("PA", "6.00")]
    assert "United States, Pennsylvania 6% 100.00 USD" in page_text(acme, f"?month={month()}")


@pytest.mark.sample("GB-bt1 5gs--500", "PT-1100-148--2300")
@pytest.mark.parametrize(
    ("country", "postal_code", "state", "tax"),
    [
        ("GB", "bt1 5gs", "", 500),
        ("GB", "BT1 5GS", "County Antrim", 500),
        ("GB", "SW1A 1AA", "", 2000),
        ("GB", "SW1A 1AA", "NIR", 2000),
        ("PT", "1100-148", "", 2300),
        ("PT", "9000-064", "", 2200),
        ("PT", "9400-010", "", 2200),
        ("PT", "9500-150", "", 1600),
    ],
)
def test_a_postcode_finds_a_regions_rate(acme, country, postal_code, state, tax):
    add(acme, "products", sku="BOX", name="Box", unit_amount=10_000)
    add(acme, "shipping-options", name="Post", amount=0)
    for region, rate in {"GB-": 20, "GB-NIR": 5, "PT-": 23, "PT-30": 22, "PT-20": 16}.items():
        where = {"state": region[3:]} if region[3:] else {}
        add_rate(acme, region[:2], str(rate), included_in_prices=False, **where)
    address = STREET | {"country": country, "postal_code": postal_code, "state": state}

    cart = create_cart(acme, items(BOX=1), shipping_address=address, buyer=new_buyer()).json()

    assert (cart["tax_amount"], cart.get("messages", [])) == (tax, [])


@pytest.mark.parametrize(
    ("name", "percentage", "shown"),
    [
        ("VAT 19%", "19", "VAT"),
        ("19,00 % MwSt.", "19", "MwSt."),
        ("VAT (7.7%)", "7.7", "VAT"),
        ("19%", "19", "Tax"),
        ("VAT on 50% of the price", "19", "VAT on 50% of the price"),
    ],
)
def test_a_rates_percentage_is_shown_once(name, percentage, shown):
    assert rate_labels(Rate(name, percentage)) == (shown, f"{percentage}%")
