"""Checkouts that the built-in catalogue prices."""

import pytest
from django.db.models.functions import Now

from orders.models import (
    CheckoutSession,
    DiscountCode,
    Merchant,
    Operation,
    Order,
    Product,
    ShippingOption,
    TaxRate,
)
from orders.sandbox.client import SandboxControl
from tests.orders.api.late_money import deliver, fail_as_not_sent
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.support.database.restores import lose_purchase
from tests.support.database.threads import Threads, at_once
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import BASKET, Shop, new_key, open_shop
from tests.support.shops.stores import (
    add_product,
    change_cart,
    create_cart,
    items,
    open_cart,
    stock_of,
)

pytestmark = pytest.mark.slow

PORTLAND = {
    "line1": "12 Mill Lane",
    "city": "Portland",
    "state": "OR",
    "postal_code": "97204",
    "country": "US",
}
DECLINED = "pm_card_chargeDeclined"


@pytest.fixture(autouse=True)
def mug(acme):
    return add_product(acme)


def charges(shop, stripe):
    return stripe.summary(shop.account).charges


def reprice(shop, price):
    Product.objects.filter(merchant_id=shop.id, sku="MUG").update(unit_amount=price)


def restock(shop, count):
    Product.objects.filter(merchant_id=shop.id, sku="MUG").update(stock=count)


def pay_late(shop: Shop, stripe: SandboxControl, checkout, key, meanwhile):
    """Deliver a charge to the provider after Sarvex has abandoned it and `meanwhile` has run."""
    stripe.gate(key, when="in_transit", account=shop.account, method="POST", times=1)
    with Threads(1) as pool:
        sent = pool.submit(shop.complete, checkout, key)
        assert stripe.waiting_at(key, at_least=1) == 1
        fail_as_not_sent(shop, key)
        meanwhile()
        stripe.open_gate(key)
        sent.result(TEST_TIMEOUT)
    assert Operation.objects.get(idempotency_key=key).contradicted_by
    deliver(shop, key)


class TestCreating:
    @pytest.mark.parametrize("role", ["agent", "merchant"])
    def test_takes_names_prices_and_currency_from_the_store(self, acme, role):
        session = create_cart(acme, role=role).json()

        line = {"sku": "MUG", "name": "The mug", "quantity": 2, "unit_amount": 1500}
        assert session["line_items"] == [line]
        assert (session["currency"], session["amount_total"]) == ("usd", 3000)
        assert (session["version"], session["messages"]) == (1, [])

    def test_merges_lines_with_one_sku(self, acme):
        session = create_cart(acme, items(MUG=6) + items(MUG=6)).json()

        assert [line["quantity"] for line in session["line_items"]] == [12]
        assert [message["code"] for message in session["messages"]] == ["out_of_stock"]

    def test_replays_its_first_price(self, acme):
        key = new_key()
        first = create_cart(acme, key=key)
        reprice(acme, 2000)

        assert create_cart(acme, key=key).content == first.content

    @pytest.mark.fast
    def test_names_an_unknown_sku_and_another_merchants(self, acme, rival):
        add_product(rival, "CAP")

        response = create_cart(acme, items(MUG=1, CAP=1))

        assert (response.status, list(response.json()["errors"])) == (400, ["line_items.1.sku"])

    @pytest.mark.fast
    def test_refuses_another_currency(self, acme):
        assert list(create_cart(acme, currency="eur").json()["errors"]) == ["currency"]

    @pytest.mark.fast
    def test_refuses_a_total_that_cannot_be_charged(self, acme):
        add_product(acme, "VAN", price=1_000_000, stock=None)

        response = create_cart(acme, items(VAN=1_000_000))

        assert list(response.json()["errors"]) == ["amount_total"]

    @pytest.mark.parametrize(
        "fields",
        [
            {"line_items": [{"sku": "MUG", "quantity": 1, "unit_amount": 1}]},
            {"line_items": [*items(MUG=1), {"quantity": 1, "unit_amount": 0}]},
            {"discount_amount": 2900},
            {"shipping_amount": 0},
            {"tax_amount": 0},
            {"capture": "manual"},
            {"provider_customers": {"stripe": "cus_1"}},
            {"metadata": {"merchant_order_id": "1001"}},
        ],
    )
    def test_forbids_an_agent_the_merchants_fields(self, acme, fields):
        assert create_cart(acme, **fields).status == 403

    def test_leaves_merchant_priced_checkouts_and_their_stock_alone(self, acme):
        line = {"sku": "MUG", "quantity": 50, "unit_amount": 100}
        session = acme.call("POST", "/checkout", {**BASKET, "line_items": [line]}, role="merchant")

        assert acme.complete(session.json()["id"], new_key()).status == 200
        assert "version" not in session.json()
        assert stock_of(acme) == (10, 0)

    def test_does_not_take_a_line_subtotal_from_the_caller(self, acme):
        line = {"quantity": 1, "unit_amount": 100, "amount_subtotal": 1}

        response = create_cart(acme, [line], role="merchant", currency="usd")

        assert response.json()["errors"] == {"line_items.0.amount_subtotal": ["Unknown field."]}


class TestChanging:
    def test_prices_items_address_shipping_and_codes_and_charges_the_last_total(self, acme):
        ShippingOption.objects.create(merchant_id=acme.id, name="Standard", amount=500)
        express = ShippingOption.objects.create(merchant_id=acme.id, name="Express", amount=1200)
        TaxRate.objects.create(merchant_id=acme.id, country="US", state="OR", percentage=10)
        DiscountCode.objects.create(merchant_id=acme.id, code="FIVE", amount_off=500)
        checkout = open_cart(acme)

        not_ready = acme.complete(checkout, new_key()).json()
        totals = [
            change_cart(acme, checkout, **change).json()["amount_total"]
            for change in (
                {"shipping_address": PORTLAND},
                {"shipping_option": express.id},
                {"line_items": items(MUG=1)},
                {"discount_codes": ["five", "FIVE ", "NOPE"]},
            )
        ]
        session = acme.get(f"/checkout/{checkout}", role="agent").json()
        order = acme.complete(checkout, new_key()).json()

        assert not_ready["code"] == "checkout_not_ready"
        assert list(not_ready["errors"]) == ["shipping_address"]
        assert totals == [3800, 4500, 2850, 2300]
        assert (session["version"], session["shipping_option"]) == (5, express.id)
        assert [message["type"] for message in session["messages"]] == ["warning"]
        assert (order["amount_captured"], order["shipping_address"]) == (2300, PORTLAND)

    def test_is_audited_only_if_something_changes(self, acme):
        checkout = open_cart(acme)

        versions = [
            change_cart(acme, checkout, line_items=items(MUG=quantity)).json()["version"]
            for quantity in (2, 3, 3)
        ]

        assert versions == [1, 2, 2]
        [entry] = acme.mutations(mutation_type="update_checkout")
        assert entry["handler_response"]["amount_total"] == 4500

    def test_is_not_repeated_by_a_late_retry(self, acme):
        checkout, key = open_cart(acme), new_key()
        change_cart(acme, checkout, key=key, line_items=items(MUG=3))
        change_cart(acme, checkout, line_items=items(MUG=1))

        assert change_cart(acme, checkout, key=key, line_items=items(MUG=3)).replayed
        assert acme.get(f"/checkout/{checkout}").json()["amount_total"] == 1500

    def test_keeps_the_checkout_if_it_fails(self, acme):
        checkout = open_cart(acme)

        assert change_cart(acme, checkout, line_items=items(CAP=1)).status == 400
        assert acme.complete(checkout, new_key()).json()["amount_total"] == 3000

    def test_takes_no_price(self, acme):
        line = {"sku": "MUG", "quantity": 1, "unit_amount": 1}

        assert change_cart(acme, open_cart(acme), line_items=[line]).status == 400

    @pytest.mark.fast
    def test_is_allowed_only_for_the_carts_agent_and_the_merchant(self, acme, rival):
        checkout, other = open_cart(acme), acme.another_key("agent", "other")

        assert change_cart(acme, checkout, token=other).status == 404
        assert change_cart(rival, checkout, role="merchant").status == 404
        assert change_cart(acme, checkout, role="operator").status == 403
        assert change_cart(acme, checkout, role="merchant").status == 200
        assert change_cart(acme, open_cart(acme, role="merchant"), token=other).status == 200

    @pytest.mark.fast
    @pytest.mark.parametrize(
        "fields",
        [{"metadata": {"merchant_order_id": "1001"}}, {"provider_customers": {"stripe": "cus_1"}}],
    )
    def test_is_not_for_an_agent_if_the_cart_is_the_merchants_own(self, acme, fields):
        checkout = open_cart(acme, role="merchant", **fields)

        assert change_cart(acme, checkout, line_items=items(MUG=1)).status == 403

    @pytest.mark.fast
    @pytest.mark.parametrize("price", [1500, 0])
    def test_by_one_agent_stops_other_agents_from_paying(self, acme, price):
        reprice(acme, price)
        checkout, other = open_cart(acme, role="merchant"), acme.another_key("agent", "other")
        change_cart(acme, checkout, token=other, shipping_address=PORTLAND)

        assert acme.complete(checkout, new_key(), expected_amount_total=2 * price).status == 403
        assert acme.complete(checkout, new_key(), token=other).status == 200

    def test_an_empty_update_does_not_claim_the_cart(self, acme):
        checkout, other = open_cart(acme, role="merchant"), acme.another_key("agent", "other")
        change_cart(acme, checkout, token=other)

        assert change_cart(acme, checkout, line_items=items(MUG=1)).status == 200

    @pytest.mark.fast
    def test_is_refused_after_an_authorisation_has_expired(self, acme, stripe):
        checkout = open_cart(acme, role="merchant", capture="manual")
        stripe.expire(acme.complete(checkout, new_key()).json()["payment"]["reference"])
        acme.post_events(stripe, "payment_intent.canceled")

        response = change_cart(acme, checkout, role="merchant", line_items=items(MUG=1))

        assert (response.status, "has had an order" in response.json()["detail"]) == (400, True)

    @pytest.mark.fast
    def test_and_cancelling_are_refused_after_a_restore(self, acme):
        checkout = open_cart(acme)
        Merchant.objects.filter(id=acme.id).update(restored_since=Now())

        assert acme.call("POST", f"/checkout/{checkout}/cancel", {}, key=new_key()).status == 503
        assert change_cart(acme, checkout, line_items=items(MUG=1)).status == 503

    def test_refuses_a_merchant_priced_checkout(self, acme):
        assert change_cart(acme, acme.checkout(), line_items=items(MUG=1)).status == 400

    @pytest.mark.parametrize(
        ("token", "code"),
        [
            ("pm_card_visa", "checkout_already_completed"),
            ("pm_sandbox_drop_after", "checkout_in_progress"),
        ],
    )
    def test_refuses_once_money_may_have_moved(self, acme, token, code):
        checkout = open_cart(acme)
        acme.complete(checkout, new_key(), token)

        assert change_cart(acme, checkout, line_items=items(MUG=1)).json()["code"] == code

    def test_concurrent_completion_charges_the_matching_total(self, acme):
        for _ in range(5):
            checkout = open_cart(acme, items(MUG=1))

            changed, order = at_once(
                lambda id_=checkout: change_cart(acme, id_, line_items=items(MUG=2)),
                lambda id_=checkout: acme.complete(id_, new_key()),
            )

            assert order.json()["amount_captured"] == (3000 if changed.status == 200 else 1500)


class TestCompleting:
    @pytest.mark.parametrize("price", [1000, 2000])
    def test_charges_nothing_after_a_price_change_until_it_is_accepted(self, acme, stripe, price):
        checkout, key = open_cart(acme), new_key()
        reprice(acme, price)

        errors = [acme.complete(checkout, key).json() for _ in range(2)]

        assert [error["code"] for error in errors] == ["amount_changed"] * 2
        assert (errors[0]["amount_total"], charges(acme, stripe)) == (2 * price, 0)
        assert change_cart(acme, checkout).json()["amount_total"] == 2 * price
        assert acme.complete(checkout, key).json()["amount_captured"] == 2 * price

    @pytest.mark.fast
    def test_refuses_a_product_that_was_withdrawn(self, acme, mug):
        checkout = open_cart(acme)
        mug.delete()

        assert acme.complete(checkout, new_key()).json()["code"] == "checkout_not_ready"

    def test_works_after_a_decline_and_a_change(self, acme):
        checkout = open_cart(acme)
        acme.complete(checkout, new_key(), DECLINED)
        change_cart(acme, checkout, line_items=items(MUG=1))

        assert acme.complete(checkout, new_key()).json()["amount_captured"] == 1500
        assert stock_of(acme) == (9, 0)

    @pytest.mark.fast
    def test_needs_a_new_key_if_the_old_one_was_sent_for_another_cart(self, acme, stripe):
        checkout, key = open_cart(acme), new_key()
        stripe.fault("drop_before", account=acme.account, method="POST")
        acme.complete(checkout, key)
        fail_as_not_sent(acme, key)
        change_cart(acme, checkout, line_items=items(MUG=1))

        assert acme.complete(checkout, key).json()["code"] == "idempotency_key_reused"
        assert acme.complete(checkout, new_key()).json()["amount_captured"] == 1500

    def test_without_keys_moves_on_to_a_new_one_after_a_change(self, stripe):
        shop = open_shop("keyless", idempotency="optional")
        add_product(shop)
        checkout = open_cart(shop)
        stripe.fault("drop_before", account=shop.account, method="POST")
        fail_as_not_sent(shop, shop.complete(checkout, None).json()["idempotency_key"])
        change_cart(shop, checkout, line_items=items(MUG=1))

        assert shop.complete(checkout, None).json()["amount_captured"] == 1500

    def test_makes_no_order_of_a_late_charge_for_a_replaced_cart(self, acme, stripe):
        add_product(acme, "CAP")  # at the same price
        checkout, key = open_cart(acme), new_key()

        pay_late(
            acme,
            stripe,
            checkout,
            key,
            lambda: change_cart(acme, checkout, line_items=items(CAP=2)),
        )

        assert acme.orders() == []
        assert {acme.complete(checkout, k).json()["code"] for k in (key, new_key())} == {
            "checkout_in_progress"
        }
        assert charges(acme, stripe) == len(acme.get("{m}/anomalies").json()["data"]) == 1

    @pytest.mark.fast
    def test_reports_a_late_charge_for_a_cart_that_is_free_now(self, acme, stripe):
        add_product(acme, "GIFT", price=0)
        checkout, key = open_cart(acme), new_key()

        pay_late(
            acme,
            stripe,
            checkout,
            key,
            lambda: change_cart(acme, checkout, line_items=items(GIFT=1)),
        )

        assert acme.complete(checkout, key).json()["code"] == "checkout_in_progress"


@pytest.mark.usefixtures("alone")
class TestAfterARestore:
    def test_a_sold_out_item_is_not_proof_that_nothing_was_charged(self, acme):
        checkout = open_cart(acme)
        restock(acme, 0)
        Merchant.objects.filter(id=acme.id).update(restored_since=Now())

        assert acme.complete(checkout, new_key()).json()["code"] == "service_unavailable"

    @pytest.mark.sample("True-True")
    @pytest.mark.parametrize("is_reconciled", [True, False])
    @pytest.mark.parametrize("was_changed", [True, False])
    def test_a_lost_payment_buys_only_the_cart_it_was_for(
        self, acme, stripe, was_changed, is_reconciled
    ):
        restock(acme, None)
        checkout, key = open_cart(acme), new_key()
        if was_changed:
            change_cart(acme, checkout, shipping_address=PORTLAND)
        acme.complete(checkout, key)
        lose_purchase(checkout)
        CheckoutSession.objects.filter(id=checkout).update(shipping_address=None)
        if is_reconciled:
            reconciled(acme)

        acme.complete(checkout, key)

        assert (len(acme.orders()), charges(acme, stripe)) == (0 if was_changed else 1, 1)


class TestStock:
    def test_is_deducted_once_however_often_the_request_is_retried(self, acme):
        checkout, key = open_cart(acme), new_key()

        assert {response.status for response in acme.complete_at_once(checkout, [key] * 5)} == {200}
        assert stock_of(acme) == (8, 0)

    def test_is_not_held_by_an_open_checkout(self, acme):
        open_cart(acme, items(MUG=10))

        assert acme.complete(open_cart(acme, items(MUG=10)), new_key()).status == 200

    @pytest.mark.fast
    def test_is_released_by_a_decline(self, acme):
        assert acme.complete(open_cart(acme), new_key(), DECLINED).status == 402
        assert stock_of(acme) == (10, 0)

    def test_is_held_while_the_outcome_is_unknown(self, acme, stripe):
        first, second, key = open_cart(acme, items(MUG=9)), open_cart(acme), new_key()
        stripe.fault("drop_before", account=acme.account, method="POST")

        assert acme.complete(first, key).status == 202
        error = acme.complete(second, f"{key}-2").json()
        assert error["errors"] == {"line_items.0.quantity": ["Only 1 of MUG left."]}
        assert (error["code"], stock_of(acme)) == ("out_of_stock", (10, 9))
        fail_as_not_sent(acme, key)
        assert acme.complete(second, f"{key}-2").status == 200

    def test_is_released_when_a_queued_charge_is_cancelled(self, acme):
        queued = acme.complete(open_cart(acme), new_key(), headers={"Prefer": "respond-async"})
        assert stock_of(acme) == (10, 2)

        path = f"/merchants/{acme.id}/operations/{queued.json()['id']}/cancel"
        acme.call("POST", path, {}, role="merchant", key=new_key())

        assert stock_of(acme) == (10, 0)

    @pytest.mark.parametrize(("action", "left"), [("void", 10), ("capture", 8)])
    def test_is_restored_by_a_void_but_not_by_a_capture(self, acme, action, left):
        checkout = open_cart(acme, role="merchant", capture="manual")
        order_id = acme.complete(checkout, new_key()).json()["order_id"]
        assert stock_of(acme) == (8, 0)

        assert acme.order_action(order_id, action).status == 200
        assert stock_of(acme) == (left, 0)

    @pytest.mark.fast
    def test_applies_to_free_checkouts(self, acme):
        add_product(acme, "GIFT", price=0, stock=1)
        checkouts = [open_cart(acme, items(GIFT=1)) for _ in range(2)]

        responses = [
            acme.call("POST", f"/checkout/{checkout}/complete", {}, key=new_key())
            for checkout in checkouts
        ]

        assert [response.status for response in responses] == [200, 409]
        assert stock_of(acme, "GIFT") == (0, 0)

    def test_is_unlimited_if_it_is_not_tracked(self, acme):
        restock(acme, None)

        assert acme.complete(open_cart(acme, items(MUG=500)), new_key()).status == 200
        assert stock_of(acme) == (None, 0)

    def test_that_is_gone_when_a_charge_arrives_late_leaves_the_order_unconfirmed(
        self, acme, stripe
    ):
        checkout = open_cart(acme)

        pay_late(acme, stripe, checkout, new_key(), lambda: restock(acme, 1))

        order = Order.objects.get(checkout_id=checkout)
        assert (order.status, order.stock_available) == ("created", False)
        assert stock_of(acme) == (-1, 0)

    @pytest.mark.fast
    def test_is_never_oversold_by_concurrent_buyers(self, acme, stripe):
        restock(acme, 3)
        checkouts = [open_cart(acme, items(MUG=1)) for _ in range(12)]

        responses = at_once(*(lambda id_=id_: acme.complete(id_, new_key()) for id_ in checkouts))

        assert sorted(response.status for response in responses) == [200] * 3 + [409] * 9
        assert (charges(acme, stripe), stock_of(acme)) == (3, (0, 0))
