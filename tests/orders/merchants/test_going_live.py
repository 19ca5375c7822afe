"""A merchant tests with Stripe and goes live with PayPal. A mug costs 15.00."""

from dataclasses import replace
from datetime import timedelta
from functools import partial
from importlib import import_module
from types import SimpleNamespace

import pytest
from django.apps import apps
from django.core.management import call_command
from django.db import connection
from django.utils import timezone

from orders.merchants.credentials import save_credentials
from orders.models import (
    AttemptRollup,
    Merchant,
    Operation,
    Order,
    ProviderAccount,
    ProviderCredential,
    Store,
)
from orders.reports.attempt_rollups import roll_up
from orders.stores.catalogue.entries import update_entry
from orders.stores.catalogue.product_import.importer import import_products
from orders.stores.connect import set_store
from orders.stores.sender import sync_due
from orders.tasks import record_anomalies
from tests.orders.stores.woocommerce.samples import ADDRESS, new_buyer
from tests.protocols.entry_points import ENTRY_POINTS
from tests.support.providers.modes import go_live
from tests.support.shops.queued import submit_accepted
from tests.support.shops.shop import new_key, open_shop
from tests.support.shops.stores import (
    add_product,
    items,
    open_cart,
    skip_shipping_and_tax,
    stock_of,
    stop_calling,
)
from tests.support.shops.users import member_of
from tests.support.spending.mandates import new_mandate, purchase, spent_and_held
from tests.support.spending.payouts import execute, new_beneficiary

pytestmark = pytest.mark.slow


def buy_mugs(shop, *, role="agent", mandate="", **cart):
    fields = {"mandate": mandate} if mandate else {}
    checkout = open_cart(shop, role="merchant", buyer=new_buyer(), shipping_address=ADDRESS, **cart)
    response = shop.complete(checkout, new_key(), shop.token(amount=3000), role=role, **fields)
    assert response.status == 200, response.content
    return response.json()


def is_live(shop):
    return Merchant.objects.get(id=shop.id).is_live


@pytest.fixture
def store(acme, woo):
    woo.add_product("MUG", "15.00", stock=2)
    options, now = woo.credentials(), timezone.now()
    set_store(merchant_id=acme.id, kind="woocommerce", options=options, actor="system:t", now=now)
    yield woo
    stop_calling(Store.objects.filter(merchant=acme.id))


@pytest.mark.extended
@pytest.mark.parametrize("entry_point", ENTRY_POINTS.values(), ids=ENTRY_POINTS)
def test_an_agent_can_no_longer_pay_with_a_test_card(acme, entry_point):
    add_product(acme)
    skip_shipping_and_tax(acme)
    agent = entry_point(acme)
    earlier, checkout = agent.open(), agent.open()
    paid = agent.complete(earlier, key="before")

    go_live(acme)

    assert b"Stripe is in test mode" in agent.complete(checkout).response.content
    assert len(acme.provider().payments()) == 1
    assert b"stripe" not in agent.read(checkout).response.content
    assert agent.complete(earlier, key="before").response.content == paid.response.content
    live = replace(acme, handlers=("paypal",))
    assert entry_point(live).complete(checkout, live.token(amount=1500)).code == "paid"
    assert [order["livemode"] for order in acme.orders()] == [True, False]


def test_an_agent_cannot_pay_a_supplier_with_test_money(acme):
    supplier = new_beneficiary(acme)
    mandate = new_mandate(acme, beneficiaries=[supplier])
    go_live(acme)

    response = execute(acme, mandate, supplier)

    assert response.status == 400
    assert "test mode" in response.json()["detail"]


@pytest.mark.fast
def test_an_unsent_test_payout_is_never_sent_with_real_money(stripe):
    shop = open_shop("acme", handlers=("paypal",))
    supplier = new_beneficiary(shop)
    mandate = new_mandate(shop, beneficiaries=[supplier])
    pay = partial(execute, shop, mandate, supplier)
    queued = pay(headers={"Prefer": "respond-async"}).json()
    shop.provider().configure(payouts=False)
    assert pay(key="unsent", reference="INV-1").status == 502
    shop.provider().configure(payouts=True)
    go_live(shop)

    submit_accepted(queued["id"])

    assert pay(key="unsent", reference="INV-1").json()["code"] == "idempotency_key_reused"
    assert [row["status"] for row in shop.operations()] == ["failed", "cancelled"]
    assert pay(reference="INV-1").json()["livemode"] is True


@pytest.mark.fast
def test_a_test_order_cannot_be_confirmed_or_shipped(acme):
    before = acme.bought()
    go_live(acme)
    after = acme.complete(acme.checkout(), new_key(), role="merchant").json()["order_id"]

    for response in (acme.order_action(before, "ship"), acme.order_action(after, "confirm")):
        assert response.status == 409
        assert "test order" in response.json()["detail"]


@pytest.mark.extended
def test_a_managers_test_purchase_still_works(acme):
    go_live(acme)
    manager = member_of(acme, "manager")

    page = manager.send("/orders/setup/test-purchase", manager.form("/orders/setup")).text

    assert "The test purchase succeeded." in page
    assert [order["livemode"] for order in acme.orders()] == [False]


@pytest.mark.extended
def test_declines_and_refunds_have_a_mode(acme):
    acme.complete(acme.checkout(), new_key(), "pm_card_chargeDeclined")
    go_live(acme)
    acme.order_action(acme.buy(handler="paypal"), "refund")

    modes = [(row["type"], row["livemode"]) for row in acme.operations()]
    assert modes == [("refund", True), ("charge", True), ("charge", False)]


@pytest.mark.extended
@pytest.mark.parametrize("is_test", [True, False])
def test_shopifys_response_overrides_the_merchants_setting(stripe, is_test):
    shop = open_shop("acme", handlers=("shop_pay",))
    go_live(shop, "shop_pay")
    shop.provider().configure(test_mode=is_test)
    add_product(shop)
    skip_shipping_and_tax(shop)
    mandate = new_mandate(shop)

    order = buy_mugs(shop, mandate=mandate)
    assert shop.order_action(order["order_id"], "refund", {"amount": 100}).status == 200

    assert {row["livemode"] for row in [order, *shop.operations()]} == {not is_test}
    assert (order["status"], stock_of(shop), spent_and_held(shop, mandate)) == (
        ("created", (10, 0), (0, 0)) if is_test else ("confirmed", (8, 0), (3000, 0))
    )


@pytest.mark.parametrize("action", ["capture", "void"])
def test_test_orders_use_no_stock_or_budget_once_the_merchant_is_live(acme, action):
    add_product(acme)
    skip_shipping_and_tax(acme)
    mandate = new_mandate(acme, max_total=6000)
    buy_mugs(acme, mandate=mandate)
    before = buy_mugs(acme, mandate=mandate, capture="manual")
    assert (stock_of(acme)[0], spent_and_held(acme, mandate)) == (6, (3000, 3000))

    go_live(acme)

    assert (stock_of(acme), spent_and_held(acme, mandate)) == ((10, 0), (0, 0))
    after = buy_mugs(acme, role="merchant", mandate=mandate, capture="manual")
    for order in (before, after):
        assert acme.order_action(order["order_id"], action).status == 200
    assert (stock_of(acme), spent_and_held(acme, mandate)) == ((10, 0), (0, 0))


def test_a_stock_count_entered_after_the_test_orders_is_kept(acme):
    mug, _, _ = (add_product(acme, sku) for sku in ("MUG", "CUP", "JUG"))
    acme.complete(open_cart(acme, items(MUG=2, CUP=2, JUG=2)), new_key())
    by = {"actor": "system:test", "now": timezone.now()}
    update_entry(mug, changes={"stock": 3}, **by)
    import_products(merchant=mug.merchant, content=b"sku,stock\nCUP,4", **by)
    import_products(merchant=mug.merchant, content=b"sku,price\nJUG,4.00", **by)

    go_live(acme)

    assert [stock_of(acme, sku)[0] for sku in ("MUG", "CUP", "JUG")] == [3, 4, 10]


def test_a_test_payment_in_progress_ends_as_a_test_order(acme):
    add_product(acme)
    mandate, checkout = new_mandate(acme), open_cart(acme)
    acme.provider().fault("drop_after", kind=["charge"])
    assert acme.complete(checkout, "lost", mandate=mandate).status == 202
    go_live(acme)
    assert stock_of(acme) == (10, 0)
    acme.let_time_pass(120)

    assert acme.complete(checkout, "lost", mandate=mandate).json()["livemode"] is False
    assert (stock_of(acme), spent_and_held(acme, mandate)) == ((10, 0), (0, 0))


def test_only_the_live_order_reaches_the_store(acme, store):
    buy_mugs(acme)
    go_live(acme)
    buy_mugs(acme, role="merchant")
    real = buy_mugs(replace(acme, handlers=("paypal",)))

    sync_due(acme.id)

    [copy] = store.orders()
    assert acme.order(real["order_id"])["merchant_order_id"] == str(copy["number"])


def test_capturing_a_test_order_does_not_mark_its_copy_as_paid(acme, store):
    order = buy_mugs(acme, capture="manual")
    sync_due(acme.id)
    go_live(acme)

    assert acme.order_action(order["order_id"], "capture").status == 200
    sync_due(acme.id)

    assert [copy["date_paid"] for copy in store.orders()] == [None]
    assert "test order" in Order.objects.get(id=order["order_id"]).store_order.detail


@pytest.mark.fast
def test_a_test_payment_does_not_pay_the_shops_order(acme):
    number = {"metadata": {"merchant_order_id": "1001"}}
    acme.bought(**number)
    go_live(acme)
    assert acme.complete(acme.checkout(**number), new_key(), role="merchant").status == 200

    acme.buy(handler="paypal", **number)

    token = acme.token(handler="paypal")
    again = acme.complete(acme.checkout(**number), new_key(), token, handler="paypal")
    assert again.json()["code"] == "merchant_order_already_paid"


@pytest.mark.parametrize(("has_sold", "status"), [(True, 400), (False, 200)])
def test_removing_the_live_provider_of_a_real_shop_does_not_allow_test_cards(
    acme, has_sold, status
):
    go_live(acme)
    if has_sold:
        acme.buy(handler="paypal")

    call_command("set_provider", acme.id, "paypal", "--remove")

    assert acme.complete(acme.checkout(), new_key()).status == status


def test_unreadable_credentials_do_not_end_live_mode(acme):
    go_live(acme)
    paypal = ProviderCredential.objects.filter(merchant=acme.id, handler="paypal")
    paypal.update(sealed=paypal.get().sealed | {"environment": "unreadable"})

    save_credentials(merchant_id=acme.id, handler="stripe", values={"secret_key": acme.account})

    assert is_live(acme)


class TestEarlierReleases:
    @pytest.mark.extended
    def test_a_live_key_written_to_the_merchants_column_is_noticed(self, alone, acme):
        acme.set_stripe_key("sk_live_0123456789")

        record_anomalies()

        assert is_live(acme)

    def test_the_upgrade_fills_in_only_proven_modes(self, alone, acme, rival):
        mandate = new_mandate(acme)
        current = purchase(acme, mandate).json()["order_id"]
        replaced, unknown, other = acme.bought(), acme.bought(), rival.bought()
        acme.order_action(unknown, "refund")
        for order in (replaced, unknown):
            Operation.objects.filter(order=order, type="charge").update(credentials=order)
        ProviderAccount.objects.create(credentials=replaced, handler="stripe", account="a/live")
        merchant = Merchant.objects.filter(id=acme.id)
        merchant.update(is_live=True)  # so that nothing is released yet
        go_live(acme)
        go_live(acme, "shop_pay")
        paypal, token = acme.buy(handler="paypal"), acme.token(handler="shop_pay")
        shopify = acme.complete(acme.checkout(), "k", token, handler="shop_pay").json()["order_id"]
        merchant.update(is_live=False)
        for model in (Order, Operation):
            model.objects.update(livemode=None)
        roll_up(merchant.get(), now=timezone.now() + timedelta(days=2))

        migration = import_module("orders.migrations.0136_backfill_modes")
        migration.backfill(apps, SimpleNamespace(connection=connection))

        modes = {current: False, replaced: True, paypal: True, other: False}
        modes |= {unknown: None, shopify: None}
        assert dict(Order.objects.values_list("id", "livemode")) == modes
        assert set(Operation.objects.values_list("order", "livemode")) == set(modes.items())
        assert (is_live(acme), is_live(rival)) == (True, False)
        assert spent_and_held(acme, mandate) == (0, 0)
        assert sum(row.test_succeeded for row in AttemptRollup.objects.all()) == 1
