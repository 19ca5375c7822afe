"""A shop's fees keep their names and tax rates, in the shop and in Sarvex."""

from decimal import Decimal

import pytest
from django.utils import timezone

from orders.accounting.charged_prices import charged_prices, charged_rates
from orders.accounting.refund_records import read_account
from orders.accounting.tax_by_rate import tax_by_rate
from orders.api.acp.orders import render_order
from orders.api.acp.totals import render_totals
from orders.api.ucp.amounts import totals
from orders.api.woocommerce.refund_forms import read_refund
from orders.core.charge_details import order_details
from orders.core.rules.item_rules import ItemChoice, plan_item_refund
from orders.handlers.paypal.order_data import basket
from orders.mails.order_updates import refunded
from orders.models import Order, StoreOrder
from orders.printing.contents import Dates, refund_rows
from orders.refunds.refund_from_store import _item_choice
from orders.stores.quotes import Quote
from orders.stores.sender import sync_due
from tests.orders.stores.woocommerce.fee_shop import buy, connected
from tests.orders.stores.woocommerce.samples import (
    ADDRESS,
    BUYER,
    net_tax,
    quoted_order,
    write_paid,
)
from tests.protocols.mcp import tool_request
from tests.support.shops.stores import items
from tests.support.shops.users import member_of

pytestmark = pytest.mark.slow

ONE_MUG = {"line_items": [{"index": 0, "quantity": 1}]}


@pytest.fixture(autouse=True)
def rates(woo, store):
    woo.add_tax_rate("19", name="Full")
    woo.add_tax_rate("7", name="Reduced", tax_class="reduced-rate")
    woo.add_tax_rate("5.5", name="Special", new_class="special")
    woo.add_shipping("Post", "5.00")


@pytest.fixture
def sell(alone, acme, woo):
    """Sell two mugs with a cool box at 7% and an untaxed deposit."""
    woo.add_fee("Cool box", "4.00", "reduced-rate")
    woo.add_fee("Deposit", "0.25", None)
    cart = {"line_items": items(MUG=2), "buyer": BUYER, "shipping_address": ADDRESS}
    with connected(acme, woo.credentials()):
        yield lambda **fields: Order.objects.get(id=buy(acme, **cart, **fields)[1])


def by_name(rates):
    return {rate.name: tuple(taxed) for rate, taxed in rates.items()}


def sums(order):
    return [(row.label, row.amount) for row in charged_prices(order).sums]


def refunded_rates(order):
    order = Order.objects.get(id=order.id)
    return list(map(by_name, tax_by_rate(order.checkout, read_account(order)).refunds.values()))


@pytest.mark.sample("fees4-False")
@pytest.mark.parametrize("is_inclusive", [False, True])
@pytest.mark.parametrize(
    "fees",
    [
        [("4.00", "reduced-rate"), ("3.00", "special"), ("2.00", ""), ("1.00", None)],
        [("4.00", "reduced-rate"), ("-10.00", "")],
        [("4.00", "reduced-rate"), ("3.00", "special"), ("2.50", "")],  # half a cent of tax
        [("0.15", "special")],  # 7% gives the same tax
        [("1.2145", "reduced-rate")],  # 1.21 gives a cent less
    ],
)
def test_are_written_in_their_tax_classes(woo, store, fees, is_inclusive):
    woo.configure(prices_include_tax=is_inclusive)
    woo.add_coupon("save", "15")
    for cost, tax_class in fees:
        woo.add_fee(f"Fee {cost}", cost, tax_class)
    order = quoted_order(store, discount_codes=("save",))

    assert write_paid(store, order).total == order.total

    classes = [fee["tax_class"] for fee in woo.orders()[0]["fee_lines"]]
    assert classes == [tax_class or "" for _, tax_class in fees]
    assert net_tax(woo) == {tax.name: Decimal(tax.amount) / 100 for tax in order.quote.tax_lines}
    assert all(tax.base for tax in order.quote.tax_lines)


def test_a_credit_is_shared_as_if_the_shipping_had_the_first_items_rate(woo, store):
    woo.add_product("TEA", "20.00", tax_class="reduced-rate")
    woo.add_fee("Loyalty", "-20.00")

    quote = quoted_order(store, {"TEA": 1, "MUG": 1}).quote

    assert {tax.name: tax.base for tax in quote.tax_lines} == {"Full": 1250, "Reduced": 750}


def test_are_named_in_every_list_of_totals(woo, sell):
    woo.add_fee("Loyalty", "-2.00")
    order = sell()
    quote = Quote.load(order.checkout.pricing["quote"])
    fees = [("fee", "Cool box", 400), ("fee", "Deposit", 25)]

    assert sums(order)[:-1] == [
        ("Shipping", 500),
        ("Cool box", 400),
        ("Deposit", 25),
        ("Loyalty", -200),
    ]
    assert [tuple(entry.values()) for entry in totals(quote)[1:-2]] == [
        ("fulfillment", 500),
        *fees,
        ("discount", "Loyalty", -200),
    ]
    for entries in (
        render_order(order, base_url="https://pay.example")["totals"],
        render_totals(quote),
    ):
        assert [tuple(entry.values()) for entry in entries[2:-2]] == [
            ("fulfillment", "Shipping", 500),
            *fees,
            ("discount", "Loyalty", 200),
        ]
    paypal = basket(order_details(order.checkout, {}, "1"), order.amount_total, "usd")["amount"]
    assert [paypal["breakdown"][name]["value"] for name in ("shipping", "handling")] == [
        "5.00",
        "4.25",
    ]


def test_an_assistant_is_told_how_to_show_them(acme, sell):
    cart = {"line_items": items(MUG=1), "shipping_address": ADDRESS}
    body, headers = tool_request("create_checkout", cart)

    response = acme.call("POST", "/mcp", body, role="agent", headers=headers)

    result = response.json()["result"]["structuredContent"]
    rows = {row["label"]: row["amount"] for row in result["prices"]["adjustments"]}
    assert (rows["Shipping"], rows["Cool box"]) == (500, 400)
    assert "each fee in `prices` by name" in result["next_step"]


@pytest.mark.fast
def test_the_shipping_and_each_fee_are_refunded_at_their_own_rate(acme, woo, sell):
    order = sell()

    for body in ({"shipping_amount": 500}, {"fees": [0]}):
        assert acme.order_action(order.id, "refund", body).status == 200
    sync_due()

    assert refunded_rates(order) == [{"Full": (500, 95)}, {"Reduced": (400, 28)}]
    assert net_tax(woo) == {"Full": Decimal("5.70"), "Reduced": 0}
    rejected = [{"fees": [0]}, {"fees": [2]}, {"fees": []}, {"fees": [1], "shipping_amount": 9999}]
    assert [acme.order_action(order.id, "refund", body).status for body in rejected] == [
        409,
        400,
        400,
        409,
    ]


@pytest.mark.extended
def test_the_checkouts_shipping_amount_refunds_the_fees_too(acme, sell):
    order = sell()

    refund = acme.order_action(order.id, "refund", {"shipping_amount": 925}).json()

    assert (order.checkout.shipping_amount, refund["amount"]) == (925, 595 + 428 + 25)


def test_the_refund_form_has_a_field_for_each(acme, woo, sell):
    order_id, manager = sell().id, member_of(acme, "manager")

    assert "Cool box in USD" in manager.see(f"/orders/{order_id}/refund")
    assert "Cool box: 2.14 USD" in manager.do(f"/orders/{order_id}/refund", fee_0="2.14")
    sync_due()

    order = Order.objects.get(id=order_id)
    assert net_tax(woo) == {"Full": Decimal("6.65"), "Reduced": Decimal("0.14")}
    assert refund_rows(order, Dates.of(order))[0].items == ["Cool box: 2.14 USD"]
    mail = refunded(order, read_account(order).refunds[0])
    assert mail.context["items"] == ["Cool box: 2.14 USD"]


@pytest.mark.extended
def test_a_fee_that_staff_refund_in_the_shop_is_requested_by_name(woo, sell):
    order = sell()
    [copy] = woo.orders()
    line = {"id": copy["fee_lines"][1]["id"], "refund_total": 0.25}
    body = {"amount": "0.25", "api_refund": False, "line_items": [line]}
    assert woo.request("POST", f"wc/v3/orders/{copy['id']}/refunds", json=body).ok

    StoreOrder.objects.filter(order=order).update(due_at=timezone.now())
    sync_due()

    assert ItemChoice.load(order.refund_requests.get().items).describe(order) == "Deposit"


def test_the_plugins_form_refunds_the_fee_that_it_names(sell):
    order = sell()
    form = {"currency": "usd", "total": "46.18", "refunded": "0", "amount": "5.28", "lines": []}
    form |= {"fees": [{"name": "Cool box", "amount": "4.28"}], "shipping": "1.00"}
    form |= {"restock": False, "answers": [], "reason": ""}

    assert _item_choice(order, read_refund(order, form)).shipping_parts == [428, 0, 100]


@pytest.mark.extended
def test_a_credit_lowers_the_items_and_not_the_shipping(acme, woo, sell):
    woo.add_fee("Loyalty", "-10.00")
    order = sell()

    for body in ({"shipping_amount": 500}, ONE_MUG, {}):
        assert acme.order_action(order.id, "refund", body).status == 200
    sync_due()

    assert by_name(charged_rates(order)) == {"Full": (2608, 496), "Reduced": (298, 21)}
    assert refunded_rates(order)[:2] == [{"Full": (500, 95)}, {"Full": (1000, 197)}]
    assert not any(net_tax(woo).values())


def test_a_fees_tax_is_not_refunded_with_untaxed_items(acme, woo, sell):
    woo.edit_product("MUG", tax_status="none")
    order = sell()

    assert acme.order_action(order.id, "refund", ONE_MUG).json()["amount"] == 1500
    assert sums(order) == [("Shipping", 500), ("Cool box", 428), ("Deposit", 25)]


def test_a_capture_can_leave_them_out(acme, woo, sell):
    order_id = sell(capture="manual", role="merchant").id

    acme.order_action(order_id, "capture", ONE_MUG | {"shipping_amount": 500})
    sync_due()

    order = Order.objects.get(id=order_id)
    assert sums(order) == [("Shipping", 500), ("Tax", 380)]
    assert by_name(charged_rates(order)) == {"Full": (2000, 380)}
    assert net_tax(woo) == {"Full": Decimal("3.80"), "Reduced": 0}


def test_an_earlier_releases_quote_names_them_and_refunds_them_with_the_shipping(sell):
    order, choice = sell(), ItemChoice(shipping=500, adds_shipping_tax=True)
    for key in ("line_taxes", "part_rates"):
        del order.checkout.pricing["quote"]["reference"][key]

    assert sums(order)[:-1] == [("Shipping", 500), ("Cool box", 400), ("Deposit", 25)]
    assert plan_item_refund(order, choice)["shipping_amount"] == 566
    assert choice.describe(order) == "shipping and fees"
