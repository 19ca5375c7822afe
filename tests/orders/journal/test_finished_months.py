"""A month that has ended keeps its figures. What is learned later counts in the later month."""

from datetime import timedelta
from decimal import Decimal

import pytest
import time_machine
from django.utils import timezone

from orders.models import Merchant, Order
from orders.payments.look_up import look_up
from tests.orders.api.payments import stripe_client
from tests.orders.models.balances import a_balance_transaction
from tests.orders.printing.reading import text_of
from tests.orders.reports.test_month_end import ALL_TIME, page_text
from tests.orders.reports.test_offline_tax import MUGS, pay_another_way
from tests.orders.reports.test_tax_by_rate import receipts
from tests.orders.ui.test_exports import csv_rows, download_export
from tests.support.shops.german_shop import add, buy, open_roastery
from tests.support.shops.months import end_month, filed, month, month_file, without_triggers
from tests.support.shops.shop import new_key
from tests.support.shops.stores import create_cart, items
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import units

pytestmark = pytest.mark.slow
COFFEE = {"line_items": units(2), "shipping_amount": 480}


@pytest.fixture
def shop(acme, stripe):
    return open_roastery(acme)


def figures(shop, *names, ago=0):
    rows = (row for row in month_file(shop, ago) if row["type"] in ("total", "tax_rate"))
    return {
        row["tax_rate"] or row["notes"] or row["type"]: [row[name] for name in names]
        for row in rows
    }


def journal(shop, *names):
    rows = csv_rows(download_export("viewer", shop, file="journal", **ALL_TIME))
    return [tuple(row[name] for name in names) for row in rows]


def movement_taxes(shop):
    rows = csv_rows(download_export("viewer", shop, file="money-movements", **ALL_TIME))
    return [(row["gross"], row["sales_tax"]) for row in rows if row["order_id"]]


def file_month(shop):
    """End the month, and return a check that its figures are still those of its last day."""
    before = filed(month_file(shop))
    end_month(shop)
    return lambda: filed(month_file(shop, 1)) == before


def receipt_text(shop, order):
    return text_of(member_of(shop, "viewer").see(f"/orders/{order.id}/print-receipt"))


@pytest.mark.fast
def test_a_refund_that_waits_over_the_months_end_counts_when_it_succeeds(shop, stripe):
    order = buy(shop, card="pm_card_pendingRefund")
    refund = shop.order_action(order.id, "refund", MUGS).json()["reference"]
    stripe.end_refund(refund, "pending")  # stops the simulator's timer
    assert movement_taxes(shop) == [("52.80", "5.32"), ("-18.00", "-2.87")]
    is_unchanged = file_month(shop)

    stripe.end_refund(refund, "succeeded")
    shop.catch_up()

    assert is_unchanged()
    assert figures(shop, "refunds", "tax")["total"] == ["18.00", "-2.87"]
    *_, (booked, occurred) = journal(shop, "date", "occurred_at")
    assert (booked[:7], occurred[:7]) == (month(), month(1))
    today = f"{timezone.now():%F}"
    listed = member_of(shop, "viewer").see(f"/orders/?date=refunded&since={today}&until={today}")
    assert order.id in listed


@pytest.mark.fast
def test_a_later_assignment_is_a_correction_in_its_own_month(shop):
    order = buy(shop)
    assert shop.order_action(order.id, "refund", {"amount": 1800}).status == 200
    assert f"{order.name} : 18.00 EUR" in page_text(shop, f"?month={month()}")
    is_unchanged = file_month(shop)
    [refund_row] = receipt_text(shop, order).split("Includes tax Amount ")[1:]

    assert shop.order_action(order.id, "assign", MUGS).status == 200

    assert is_unchanged()
    assert figures(shop, "refunds", "tax_refunded") == {
        "total": ["0.00", "1.05"],
        "19": ["", "1.79"],
        "7": ["", "-0.74"],
    }
    receipt = receipt_text(shop, order)
    assert "Not itemised 1.82 EUR 18.00 EUR" in refund_row
    assert "Not itemised 1.82 EUR 18.00 EUR" in receipt
    assert "Tax correction 2 × Mug: 18.00 EUR 1.05 EUR 0.00 EUR" in receipt
    assert movement_taxes(shop) == [("52.80", "5.32"), ("-18.00", "-1.82"), ("0.00", "-1.05")]
    assert "No items were chosen" not in page_text(shop, f"?month={month(1)}")


@pytest.mark.extended
def test_money_movements_return_the_corrected_tax_of_a_refund_that_bounces(shop, stripe):
    order = buy(shop)
    refund = shop.order_action(order.id, "refund", {"amount": 1800}).json()["reference"]
    file_month(shop)
    shop.order_action(order.id, "assign", MUGS)
    assert figures(shop, "tax_refunded")["total"] == ["1.05"]

    stripe.end_refund(refund, "failed")
    shop.catch_up()

    assert [tax for _, tax in movement_taxes(shop)] == ["5.32", "-1.82", "2.87", "-1.05"]


def test_a_month_has_ended_once_the_servers_clock_says_so_even_before_the_databases(shop):
    order = buy(shop)
    shop.order_action(order.id, "refund", {"amount": 1800})
    before = filed(month_file(shop))

    with time_machine.travel(timezone.now() + timedelta(days=31)):
        assert shop.order_action(order.id, "assign", MUGS).status == 200

    assert filed(month_file(shop)) == before


def test_an_assignment_within_the_month_leaves_a_plain_receipt(shop):
    order = buy(shop)
    shop.order_action(order.id, "refund", {"amount": 1800})
    assert figures(shop, "tax_refunded")["total"] == ["1.82"]

    shop.order_action(order.id, "assign", MUGS)

    assert figures(shop, "tax_refunded")["total"] == ["2.87"]
    assert "2 × Mug: 18.00 EUR 2.87 EUR" in receipt_text(shop, order)
    assert "correction" not in receipt_text(shop, order)


@pytest.mark.extended
@pytest.mark.parametrize("kind", ["refund", "dispute"])
def test_what_is_learned_late_shows_when_it_happened(shop, stripe, kind):
    order = buy(shop)
    is_unchanged = file_month(shop)
    stripe.shift_clock(-timezone.now().day * 86_400)
    if kind == "refund":
        stripe.dashboard_refund(order.payment_reference, 500, account=shop.account)
    else:
        stripe.dispute(order.payment_reference, account=shop.account)
    stripe.reset_clock()

    shop.catch_up()

    assert is_unchanged()
    *_, (type_, booked, occurred) = journal(shop, "type", "date", "occurred_at")
    assert (type_, booked[:7], occurred[:7]) == (kind, month(), month(1))


def test_a_payment_whose_outcome_comes_next_month_shows_when_it_was_sent(acme, stripe):
    response = acme.complete(acme.checkout(), new_key(), "pm_sandbox_drop_after")
    assert response.status == 202
    sent = "UPDATE {} SET submitted_at = submitted_at - interval '1 month' WHERE merchant_id = %s"
    look_up(acme.operations()[0]["id"], actor="system:test", now=timezone.now())

    without_triggers("orders_operation", sent, acme.id)

    [(booked, occurred)] = journal(acme, "date", "occurred_at")
    assert (booked[:7], occurred[:7]) == (month(), month(1))


@pytest.mark.extended
def test_a_bounce_and_a_win_reverse_exactly_what_was_filed(shop, stripe):
    refunded, disputed = buy(shop), buy(shop)
    refund = shop.order_action(refunded.id, "refund", {"amount": 1800}).json()["reference"]
    dispute = stripe.dispute(disputed.payment_reference, account=shop.account)
    shop.catch_up()
    is_unchanged = file_month(shop)

    stripe.end_refund(refund, "failed")
    stripe.move_dispute(dispute["id"], "won")
    shop.catch_up()

    assert is_unchanged()
    assert figures(shop, "refunds", "disputes", "tax")["total"] == ["-18.00", "-52.80", "7.14"]
    assert set(journal(shop, "is_correction")) == {("false",)}


def test_changing_the_time_zone_moves_nothing_between_months(shop):
    order = buy(shop)
    first = timezone.now().replace(day=1, hour=0, minute=30)
    Order.objects.filter(id=order.id).update(captured_at=first)
    before = filed(month_file(shop))
    assert before["total", "", ""]["sales"] == "52.80"

    Merchant.objects.filter(id=shop.id).update(time_zone="America/New_York")

    assert (filed(month_file(shop)), filed(month_file(shop, 1))) == (before, {})


class TestALostDispute:
    @pytest.mark.fast
    def test_does_not_deduct_the_tax_of_a_cash_refund_again(self, shop, stripe):
        order = buy(shop)
        pay_another_way(shop, stripe, order, MUGS)

        dispute = stripe.dispute(order.payment_reference, account=shop.account)
        stripe.move_dispute(dispute["id"], "lost")
        shop.catch_up()

        assert figures(shop, "tax_refunded_offline", "tax_disputed", "tax_to_report") == {
            "total": ["2.87", "2.45", "0.00"],
            "19": ["2.87", "0.29", "0.00"],
            "7": ["0.00", "2.16", "0.00"],
            "No tax": ["0.00", "0.00", "0.00"],  # the part that was refunded before
        }

    @pytest.mark.extended
    def test_gets_the_tax_of_a_refund_that_bounces_later(self, shop, stripe):
        order = buy(shop)
        refund = shop.order_action(order.id, "refund", MUGS).json()["reference"]
        stripe.dispute(order.payment_reference, amount=5280, account=shop.account)
        shop.catch_up()
        is_unchanged = file_month(shop)

        stripe.end_refund(refund, "failed")
        shop.catch_up()

        assert is_unchanged()
        assert figures(shop, "tax_refunded", "tax_disputed", "tax")["total"] == [
            "-2.87",
            "2.87",
            "0.00",
        ]


class TestCapturingOnlyTheCoffee:
    @pytest.mark.fast
    def test_taxes_the_shipping_like_the_coffee_everywhere(self, shop):
        order = buy(shop, capture="manual")

        assert shop.order_action(order.id, "capture", COFFEE).status == 200

        assert figures(shop, "tax", "net_sales") == {"total": ["2.27", ""], "7": ["2.27", "32.53"]}
        for text in receipts(order):
            assert "Total 34.80 EUR Includes tax 2.27 EUR" in text
            assert "19%" not in text
        page = text_of(member_of(shop, "viewer").see(f"/orders/{order.id}"))
        assert "Captured 34.80 EUR Tax captured 2.27 EUR" in page
        assert "5.32" not in page
        [row] = csv_rows(download_export("viewer", shop, file="orders", **ALL_TIME))
        assert (row["amount_tax"], row["amount_tax_captured"]) == ("5.32", "2.27")
        rows = csv_rows(download_export("viewer", shop, file="money-movements", **ALL_TIME))
        assert sum(Decimal(row["sales_tax"]) for row in rows) == Decimal("2.27")

    @pytest.mark.extended
    @pytest.mark.parametrize(("captured", "rate"), [(units(2), "7"), (units(0, 2), "19")])
    def test_leaves_no_tax_after_its_refunds(self, shop, captured, rate):
        order = buy(shop, capture="manual")
        shop.order_action(order.id, "capture", COFFEE | {"line_items": captured})

        assert shop.order_action(order.id, "refund", {"shipping_amount": 480}).status == 200
        refunded = {"7": "0.31", "19": "0.77"}[rate]
        assert figures(shop, "tax_refunded") == {"total": [refunded], rate: [refunded]}
        assert shop.order_action(order.id, "refund").status == 200
        assert figures(shop, "tax") == {"total": ["0.00"], rate: ["0.00"]}

    @pytest.mark.extended("True-expected0")
    @pytest.mark.parametrize(
        ("taxable", "expected"),
        [
            (True, {"total": ["5.46"], "7": ["2.27"], "19": ["3.19"]}),
            (False, {"total": ["2.27"], "7": ["2.27"], "No tax": ["0.00"]}),
        ],
    )
    def test_with_a_download_gives_it_no_share_of_the_shipping(self, shop, taxable, expected):
        course = {"sku": "COURSE", "name": "Course", "unit_amount": 2000, "taxable": taxable}
        add(shop, "products", requires_shipping=False, **course)
        order = buy(shop, capture="manual", more=items(COURSE=1))

        response = shop.order_action(order.id, "capture", COFFEE | {"line_items": units(2, 0, 1)})

        assert response.status == 200
        assert figures(shop, "tax") == expected

    @pytest.mark.extended
    def test_with_tax_on_top_keeps_the_price_that_the_buyer_agreed_to(self, acme):
        add(acme, "products", sku="BEANS", name="Beans", unit_amount=1000, tax_class="reduced")
        add(acme, "products", sku="MUG", name="Mug", unit_amount=1000)
        add(acme, "shipping-options", name="DHL", amount=1000)
        for fields in ({"percentage": "20"}, {"percentage": "10", "tax_class": "reduced"}):
            add(acme, "tax-rates", country="DE", applies_to_shipping=True, **fields)
        order = buy(acme, capture="manual")

        acme.order_action(order.id, "capture", COFFEE | {"shipping_amount": 1150})

        assert figures(acme, "sales", "tax") == {"total": ["33.50", "3.05"], "10": ["", "3.05"]}
        for text in receipts(order):
            assert "10.45 USD Tax 3.05 USD Total 33.50 USD" in text

    def test_with_stripes_older_api_has_no_tax_in_the_released_rest(self, shop, stripe):
        order, older = buy(shop, capture="manual"), {"stripe_version": "2024-06-20"}
        intents = stripe_client(shop, stripe).v1.payment_intents

        intents.capture(order.payment_reference, {"amount_to_capture": 2640}, older)
        shop.catch_up()

        assert movement_taxes(shop) == [("52.80", "2.65"), ("-26.40", "0.00")]

    def test_by_amount_and_assigned_next_month_is_corrected_then(self, shop):
        order = buy(shop, capture="manual")
        shop.order_action(order.id, "capture", {"amount": 3480})
        assert f"{order.name} : 18.00 EUR" in page_text(shop, f"?month={month()}")
        is_unchanged = file_month(shop)

        shop.order_action(order.id, "assign", MUGS)

        assert is_unchanged()
        assert figures(shop, "payments", "sales", "tax")["total"] == ["0", "0.00", "-1.23"]
        assert "The tax was 3.50 EUR until then." in receipt_text(shop, order)


def test_the_shops_other_sales_at_its_provider_are_shown_apart(acme, stripe):
    add(acme, "products", sku="CAP", name="Cap", unit_amount=2000, requires_shipping=False)
    cart = create_cart(acme, items(CAP=1), buyer={"email": "eva@example.com"})
    assert acme.complete(cart.json()["id"], new_key()).status == 200
    sale = {"amount": 15_173, "currency": "usd", "payment_method": "pm_card_visa", "confirm": True}
    for _ in range(10):
        stripe_client(acme, stripe).v1.payment_intents.create(
            sale | {"return_url": "https://shop.example/thanks"}
        )

    rows = {row["type"]: row for row in month_file(acme)}

    assert (rows["total"]["fees"], rows["total"]["net"]) == ("0.88", "19.12")
    other = rows["other_activity"]
    assert (other["amount"], other["other_fees"], other["fees"]) == ("1517.30", "47.00", "")
    totals = text_of(member_of(acme, "viewer").see("/orders/totals"))
    for text in (page_text(acme, f"?month={month()}"), totals):
        assert "Net 19.12 USD" in text
        assert "Their fees, USD 47.00 USD" in text
    assert "without an order 1,470.30 USD Net in Money movements 1,489.42 USD" in totals


def test_a_fee_for_another_systems_payment_counts_among_its_fees(acme):
    fields = {"merchant": Merchant.objects.get(id=acme.id), "payment": "pi_of_the_site"}
    a_balance_transaction(**fields, made_at=timezone.now())
    a_balance_transaction(**fields, reference="2", kind="fee", gross=-1500, fee=0)

    [other] = (row for row in month_file(acme) if row["type"] == "other_activity")

    assert (other["amount"], other["other_fees"]) == ("35.00", "16.31")
