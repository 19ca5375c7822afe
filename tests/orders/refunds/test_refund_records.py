"""Every document describes a refund as it was entered.

The order has a book at 21.40 with 7 % VAT, mugs at 11.90 with 19 %, and shipping for 4.90.
"""

import re
from types import SimpleNamespace

import pytest

from orders.accounting.refund_records import read_account
from orders.models import Merchant, Order
from orders.stores.item_updates import refunds_and_items
from orders.stores.records import HoldsUpdate
from orders.stores.withheld_payments import reasons_to_withhold
from tests.orders.mails.conftest import mails  # noqa: F401
from tests.orders.mails.test_buyer_updates import new_mails
from tests.orders.printing.reading import refunds_on, text_of
from tests.orders.search.test_index_orders import found
from tests.support.providers.journal import journal_of
from tests.support.shops.german_shop import add, add_rate
from tests.support.shops.shop import new_key
from tests.support.shops.stores import create_cart, items
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import BUYER, units

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("stripe")]
ADDRESS = {"line1": "Ring 1", "city": "Berlin", "postal_code": "10115", "country": "DE"}
MUG = {"line_items": units(0, 1), "despite_unassigned": True}


@pytest.fixture
def shop(acme):
    Merchant.objects.filter(id=acme.id).update(currency="eur")
    add_rate(acme, "DE", "19")
    add_rate(acme, "DE", "7", tax_class="reduced")
    add_rate(acme, "DE", "0", tax_class="zero")
    add(acme, "products", sku="BOOK", name="Book", unit_amount=2140, tax_class="reduced")
    add(acme, "products", sku="STAMP", name="Stamp", unit_amount=2140, tax_class="zero")
    add(acme, "products", sku="MUG", name="Mug", unit_amount=1190)
    add(acme, "products", sku="MUG-L", name="Large cup", unit_amount=1190)
    add(acme, "shipping-options", name="DHL", amount=490)
    return acme


class Sale:
    def __init__(self, shop, *, captured=None, **quantities):
        address = ADDRESS | {"name": "Eva Roth"}
        lines = items(**quantities or {"BOOK": 1, "MUG": 1})
        fields = {"shipping_address": address, "buyer": BUYER}
        fields |= {"capture": "manual"} if captured else {}
        cart = create_cart(shop, lines, role="merchant", **fields)
        self.shop, self.manager = shop, member_of(shop, "manager")
        self.id = shop.complete(cart.json()["id"], new_key()).json()["order_id"]
        self.do(*("capture", {"amount": captured}) if captured else ("ship", {}))

    def forget_records(self):
        """Leave the order as release 0.6.0 stored it."""
        Order.objects.filter(id=self.id).update(refund_records=None)

    @property
    def for_store(self):
        """Return each refund's amounts and tax as a store gets them, and if an update follows."""
        refunds, update = refunds_and_items(Order.objects.get(id=self.id), ())
        parts = [[(part.amount, part.tax) for part in refund.parts] for refund in refunds]
        return parts, bool(update and update.refunds != refunds)

    def do(self, action, body):
        response = self.shop.order_action(self.id, action, body)
        assert response.status == 200, response.content
        return response.json()

    def pay_in_cash(self, **fields):
        self.manager.do(f"/orders/{self.id}/paid-another-way", note="Cash", **fields)

    @property
    def receipt(self):
        return refunds_on(self.manager.see(f"/orders/{self.id}/print-receipt"))

    @property
    def tax_left(self):
        rows = journal_of(self.shop, f"&order_id={self.id}")
        assert not [row for row in rows if row["tax_name"] == "Rate not stated"]
        rates = {row["tax_rate"] for row in rows}
        return {r: sum(row["tax_amount"] for row in rows if row["tax_rate"] == r) for r in rates}


@pytest.mark.fast
def test_goodwill_changes_no_price_and_the_last_refund_deducts_it(shop):
    sale = Sale(shop)
    sale.do("refund", {"amount": 500})
    sale.do("assign", {"goodwill": True})

    sale.do("refund", MUG)
    sale.do("refund", {"restock": True})

    assert sale.receipt == [
        (["Goodwill: 5.00 EUR"], 49, 500),
        (["1 × Mug: 11.90 EUR"], 190, 1190),
        (["1 × Book: 21.40 EUR", "Shipping: 4.90 EUR", "Deducted: -5.00 EUR"], 140, 2130),
    ]
    assert sale.tax_left == {"7": 0, "19": 0}


def test_an_order_never_returns_more_tax_than_it_collected(shop):
    sale = Sale(shop, STAMP=1, MUG=1)
    sale.do("refund", {"amount": 2000})

    sale.do("refund", MUG)

    assert sale.receipt[1][0] == ["1 × Mug: 11.90 EUR"]
    assert sale.tax_left["19"] >= 0


@pytest.mark.extended
def test_money_off_one_item_and_the_return_of_another_are_both_named(shop, mails):  # noqa: F811
    sale, lines = Sale(shop), ["Money off Book: 6.00 EUR", "1 × Mug: 11.90 EUR"]
    new_mails(shop, mails)

    sale.do("refund", {"line_items": [{"index": 0, "amount": 600}, *units(0, 1)]})

    [mail] = new_mails(shop, mails)
    assert sale.receipt == [(lines, 39 + 190, 1790)]
    assert re.findall(r"(?m)^.+: [\d.]+ EUR", mail) == lines
    assert "; ".join(lines) in text_of(sale.manager.see(f"/orders/{sale.id}"))


@pytest.mark.extended
def test_a_refund_that_ends_the_order_has_only_the_units_that_came_back(shop):
    sale = Sale(shop, MUG=2)
    sale.do("refund", {"line_items": [{"index": 0, "amount": 2000}], "shipping_amount": 412})

    sale.do("refund", {"line_items": units(1)})

    assert sale.receipt[1] == (["1 × Mug: 3.80 EUR"], 61, 380)


@pytest.mark.extended
def test_a_cash_refund_is_like_any_other(shop, mails):  # noqa: F811
    sale = Sale(shop)
    new_mails(shop, mails)

    sale.pay_in_cash(returned_1="1")

    [mail] = new_mails(shop, mails)
    assert "1 × Mug: 11.90 EUR" in mail
    assert "paid it another way" in mail
    assert sale.receipt == [(["1 × Mug: 11.90 EUR"], 190, 1190)]
    assert "<br>Refunded another way" in sale.manager.see(f"/orders/{sale.id}/print-receipt")
    assert "1 × Mug: 11.90 EUR. Paid another way." in text_of(
        sale.manager.see(f"/orders/{sale.id}")
    )

    def lists():
        queries = ("captured", "partially_refunded", "refunded", "&date=refunded&since=2020-01-01")
        pages = {query: sale.manager.see(f"/orders/?payment_status={query}") for query in queries}
        return [query for query, page in pages.items() if sale.id in page.partition("<tbody>")[2]]

    assert lists() == ["partially_refunded", "&date=refunded&since=2020-01-01"]
    sale.do("refund", {})
    assert lists()[0] == "refunded"
    assert sale.tax_left == {"7": 0, "19": 0}


@pytest.mark.extended
def test_a_cash_refund_for_less_keeps_its_items_price(shop):
    sale = Sale(shop)

    sale.pay_in_cash(returned_1="1", amount="10.00")

    assert sale.receipt == [(["1 × Mug: 11.90 EUR", "Deducted: -1.90 EUR"], 160, 1000)]


@pytest.mark.extended
@pytest.mark.parametrize("is_from_0_6", [False, True])
def test_a_later_refund_leaves_the_tax_of_a_cash_refund(shop, is_from_0_6):
    sale = Sale(shop)
    sale.pay_in_cash(extra="5.00")
    before = journal_of(shop)
    if is_from_0_6:
        sale.forget_records()

    sale.do("refund", MUG)

    assert [row for row in journal_of(shop) if row["type"] != "refund"] == before
    assert [tax for _, tax, _ in sale.receipt] == [49, 190]


def test_an_assignment_goes_to_the_cash_refund_of_its_amount(shop):
    sale = Sale(shop)
    sale.pay_in_cash(extra="5.00")
    sale.pay_in_cash(extra="11.90")

    sale.do("assign", {"line_items": units(0, 1)})

    assert sale.receipt == [([], 49, 500), (["1 × Mug: 11.90 EUR"], 190, 1190)]


@pytest.mark.extended
def test_a_bounce_leaves_the_tax_of_a_later_refund(shop, stripe):
    sale = Sale(shop)
    first = sale.do("refund", MUG)
    sale.do("refund", {"amount": 500})
    later = sale.receipt[1:]

    stripe.end_refund(first["reference"], "failed")
    shop.catch_up()

    assert sale.receipt == later
    assert not [row for row in journal_of(shop) if row["is_correction"]]


@pytest.mark.extended
def test_a_refund_of_an_earlier_release_keeps_its_prorated_tax(shop):
    sale = Sale(shop)
    sale.do("refund", {"amount": 500})
    sale.do("refund", MUG)
    sale.forget_records()

    sale.do("refund", {"line_items": [{"index": 0, "amount": 107}], "despite_unassigned": True})

    assert sale.receipt == [
        ([], 49, 500),
        (["1 × Mug: 11.90 EUR"], 176, 1190),
        (["Money off Book: 1.07 EUR"], 7, 107),
    ]


@pytest.mark.extended
def test_cash_refunds_of_an_earlier_release_keep_the_tax_that_each_added(shop):
    sale = Sale(shop, BOOK=1, MUG=2)
    sale.pay_in_cash(extra="5.00")
    sale.pay_in_cash(returned_1="1", despite_unassigned="on")
    sale.forget_records()

    sale.do("refund", {"line_items": units(1), "despite_unassigned": True})

    taxes = [refund.tax for refund in read_account(Order.objects.get(id=sale.id)).refunds]
    assert taxes == [58, 182, 140]


def test_a_cash_refund_for_less_of_an_earlier_release_leaves_the_next_ones_tax(shop):
    sale = Sale(shop)
    sale.pay_in_cash(returned_1="1", amount="6.90")
    sale.pay_in_cash(returned_0="1")
    sale.forget_records()

    assert [(tax, amount) for _, tax, amount in sale.receipt] == [(110, 690), (140, 2140)]


@pytest.mark.extended
def test_an_assignment_of_an_earlier_release_keeps_its_effect_on_every_cash_refund(shop):
    sale = Sale(shop, BOOK=1, MUG=2)
    sale.pay_in_cash(returned_0="1")
    sale.pay_in_cash(extra="11.90")
    sale.do("assign", {"line_items": units(0, 1)})
    sale.forget_records()

    assert [tax for _, tax, _ in sale.receipt] == [212, 118]


@pytest.mark.extended
def test_calling_a_refund_goodwill_later_leaves_its_tax(shop):
    sale = Sale(shop)
    sale.do("refund", {"amount": 500})
    sale.do("refund", MUG)

    sale.do("assign", {"goodwill": True})

    assert sale.receipt[0] == (["Goodwill: 5.00 EUR"], 49, 500)


def test_a_store_gets_refunds_that_fit_its_lines_and_then_the_record(shop):
    sale = Sale(shop)
    sale.do("refund", {"amount": 500})
    sale.do("refund", MUG)

    refunds, update = refunds_and_items(Order.objects.get(id=sale.id), ())

    assert sum(refund.parts[1].amount for refund in refunds) == 1190
    assert [(part.amount, part.tax) for part in update.refunds[1].parts] == [
        (0, 0),
        (1190, 190),
        (0, 0),
    ]


@pytest.mark.extended("True")
@pytest.mark.parametrize("is_assigned", [False, True])
def test_a_stores_payment_is_withheld_only_for_units_that_it_cannot_receive(shop, is_assigned):
    sale = Sale(shop, MUG=3, BOOK=1)
    sale.do("refund", {"amount": 1190})
    confirmed = {"despite_unassigned": True, "expected_amount_refunded": 1190}
    sale.do("refund", {"line_items": units(1)} | confirmed)
    if is_assigned:
        sale.do("assign", {"line_items": units(1)})
    sale.do("refund", {"line_items": units(0, 1), "despite_unassigned": True})
    refunds, update = refunds_and_items(Order.objects.get(id=sale.id), ())
    order = SimpleNamespace(is_shipped=False, shipping=None, refunds=refunds, items=update)

    reasons = reasons_to_withhold(
        order, SimpleNamespace(items_reference=None), HoldsUpdate(holds=(), limits={})
    )

    assert update is not None
    assert bool(reasons) == is_assigned


def test_no_line_of_a_stores_refund_has_more_tax_than_money(shop):
    add(shop, "products", sku="MAP", name="Map", unit_amount=1070, tax_class="reduced")
    sale = Sale(shop, MAP=1, MUG=1)
    sale.pay_in_cash(extra="21.16")
    sale.pay_in_cash(off_0="6.00", despite_unassigned="on")
    sale.do("refund", {})

    refunds, update = refunds_and_items(Order.objects.get(id=sale.id), ())

    parts = [part for refund in (*refunds, *update.refunds) for part in refund.parts]
    assert all(part.tax <= part.amount for part in parts)


@pytest.mark.extended
def test_a_refund_follows_the_tax_of_what_was_captured(shop):
    sale = Sale(shop, captured=2140 + 490)
    sale.do("refund", {"amount": 2000})

    sale.do("assign", {"line_items": units(0, 1), "refund": "uncaptured"})
    sale.do("refund", {})

    assert [tax for _, tax, _ in sale.receipt] == [130, 42]  # 7 % of 16.27 and 3.73, then the rest
    assert sale.tax_left == {"7": 0}


@pytest.mark.extended
def test_a_store_gets_only_the_items_of_the_refund_after_one_in_cash(shop):
    sale = Sale(shop)
    sale.pay_in_cash(returned_1="1")

    sale.do("refund", {"line_items": units(1), "shipping_amount": 442})

    assert sale.for_store == ([[(2140, 140), (0, 0), (490, 49)]], False)


@pytest.mark.extended
@pytest.mark.parametrize("purpose", [{"goodwill": True}, {"shipping_amount": 442}])
def test_recording_earlier_refunds_changes_nothing_for_a_store(shop, purpose):
    sale = Sale(shop)
    sale.do("refund", {"amount": 490})
    sale.do("assign", purpose)
    sale.do("refund", MUG)
    sale.forget_records()
    before = sale.for_store

    sale.pay_in_cash(extra="1.00")

    assert sale.for_store == before


def test_an_exchanged_item_is_returned_under_its_own_name(shop, mails):  # noqa: F811
    sale = Sale(shop)
    parcel = shop.order(sale.id)["shipments"][0]["id"]
    sale.do("ship", {"replaces": parcel, "line_items": [units(0, 1)[0] | {"sku": "MUG-L"}]})
    new_mails(shop, mails)
    form = text_of(sale.manager.see(f"/orders/{sale.id}/refund"))

    sale.do("refund", {"line_items": units(0, 1), "restock": True})

    assert "Large cup" in form
    assert "replacement" not in form
    assert "1 × Large cup: 11.90 EUR" in new_mails(shop, mails)[0]
    assert sale.receipt == [(["1 × Large cup: 11.90 EUR"], 190, 1190)]
    assert (
        found("large cup", shop)
        == found("MUG-L", shop)
        == {shop.order(sale.id)["checkout_session_id"]}
    )


@pytest.mark.extended
def test_a_return_request_names_the_exchanged_item(shop, mails):  # noqa: F811
    sale = Sale(shop)
    parcel = shop.order(sale.id)["shipments"][0]["id"]
    sale.do("ship", {"replaces": parcel, "line_items": [units(0, 1)[0] | {"sku": "MUG-L"}]})
    body = {"type": "return", "line_items": units(1, 1)}
    request = shop.order_action(sale.id, "requests", body).json()
    new_mails(shop, mails)
    path = f"/orders/{sale.id}/requests/{request['id']}/accept"
    form = text_of(sale.manager.see(path))

    sale.manager.do(path, returned_0="0", shipping="0")

    for text in (form, " ".join(new_mails(shop, mails))):
        assert ("1 × Large cup" in text, "× Mug" in text) == (True, False), text
