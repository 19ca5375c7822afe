"""Each provider takes amounts up to its own maximum, and Sarvex carries them exactly."""

import pytest

from orders.currencies import MAX_AMOUNT
from orders.handlers.amounts import AmountRules
from orders.handlers.stripe.handler import StripeHandler
from tests.support.buyers.buyer import Tab, add_public_keys
from tests.support.providers.variants import VARIANTS
from tests.support.shops.months import month, month_file
from tests.support.shops.shop import new_key, open_shop_at
from tests.support.shops.stores import add_product, items, open_cart
from tests.support.shops.users import member_of, staff_of
from tests.support.spending.mandates import new_mandate, purchase, spent_and_held
from tests.support.spending.payouts import new_payee


def priced(amount, currency="usd"):
    line = {"sku": "SOFA", "name": "Sofa", "quantity": 1, "unit_amount": amount}
    return {"currency": currency, "line_items": [line], "shipping_amount": 0}


@pytest.mark.parametrize("currency", ["huf", "ars", "ngn"])
def test_1_200_000_is_charged_and_refunded(acme, currency):
    order_id = acme.bought(**priced(120_000_000, currency))

    assert acme.order_action(order_id, "refund", {"amount": 110_000_000}).status == 200
    [payment] = acme.provider().payments()
    assert (payment.captured, payment.refunded) == (120_000_000, 110_000_000)


class LimitedHandler(StripeHandler):
    amounts = AmountRules(maximum=500_000_000)


def test_an_amount_above_a_handlers_maximum_is_not_sent_or_held(acme, settings):
    settings.PAYMENT_HANDLERS = {"stripe": f"{__name__}.LimitedHandler"}
    mandate = new_mandate(acme, max_total=MAX_AMOUNT)

    response = purchase(acme, mandate, **priced(500_000_001))

    assert response.json()["errors"] == {
        "amount_total": ["Must be from 0.01 USD to 5,000,000.00 USD, not 5,000,000.01 USD."]
    }
    assert (acme.operations(), spent_and_held(acme, mandate)) == ([], (0, 0))


@pytest.mark.sample("braintree_with_keys")
@pytest.mark.slow
@pytest.mark.parametrize("variant", VARIANTS.values(), ids=VARIANTS)
def test_the_largest_amount_is_captured_refunded_and_reported(stripe, variant):
    shop = open_shop_at(variant)
    basket = priced(MAX_AMOUNT - 159_663_865_546) | {"tax_amount": 159_663_865_546}
    captured, _ = shop.buy(capture="manual", **basket), shop.buy(**basket)

    shop.order_action(captured, "capture", {"amount": MAX_AMOUNT - 1})
    shop.catch_up()
    shop.order_action(captured, "refund", {"amount": MAX_AMOUNT - 2})
    shop.catch_up()

    payments = [(payment.captured, payment.refunded) for payment in shop.provider().payments()]
    assert payments == [(MAX_AMOUNT - 1, MAX_AMOUNT - 2), (MAX_AMOUNT, 0)]
    assert "9,999,999,999.97" in staff_of("finance").see(f"/admin/purchases/{captured}/")
    [total] = (row for row in month_file(shop) if row["type"] == "total")
    assert (total["sales"], total["refunds"]) == ("19999999999.97", "9999999999.97")


@pytest.mark.slow
@pytest.mark.parametrize("card", ["pm_card_amex", "link"])
def test_stripe_refuses_what_the_payment_method_cannot_take(acme, stripe, card):
    token = stripe.payment_method(acme.account, type="link") if card == "link" else card
    payment = {"handler": "stripe", "token": token, "method": "link" if card == "link" else "card"}
    maximum = 99_999_999 if card == "link" else 999_999_999

    refused = acme.complete(acme.checkout(**priced(maximum + 1)), new_key(), payment=payment)
    paid = acme.complete(acme.checkout(**priced(maximum)), new_key(), payment=payment)

    assert (refused.status, list(refused.json()["errors"]), paid.status) == (
        400,
        ["amount_total"],
        200,
    )
    assert stripe.summary(acme.account).amount_captured == maximum


@pytest.mark.extended
def test_a_buyer_pays_a_large_catalogue_price_on_the_page(acme):
    add_product(acme, price=500_000_000_000)
    add_public_keys(acme)
    tab = Tab(acme, open_cart(acme, items(MUG=1)))

    tab.pay(tab.card())

    [order] = acme.orders()
    viewer = member_of(acme, "manager")
    assert order["amount_captured"] == 500_000_000_000
    for page in (
        "",
        "?least=5000000000",
        order["order_id"],
        "totals",
        f"month-end?month={month()}",
        "dashboard",
    ):
        assert "5,000,000,000.00" in viewer.see(f"/orders/{page}"), page
    assert acme.get("{m}/products?min_price=500000000000").json()["data"]
    assert viewer.client.get(f"/orders/{order['order_id']}/print-receipt").status_code == 200
    assert b"5000000000.00" in viewer.client.post("/orders/export").getvalue()


@pytest.mark.slow
def test_a_mandate_counts_large_purchases_and_payouts(acme):
    payee = new_payee(acme, max_total=MAX_AMOUNT)
    mandate = new_mandate(acme, max_total=MAX_AMOUNT)

    purchases = [purchase(acme, mandate, **priced(n)).status for n in (MAX_AMOUNT - 60, 61)]
    payee.pay_with_approval("INV-1", amount=MAX_AMOUNT)

    assert (purchases, spent_and_held(acme, mandate)) == ([200, 409], (MAX_AMOUNT - 60, 0))
    assert payee.spent_and_held() == (MAX_AMOUNT, 0)
