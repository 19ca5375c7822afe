"""Orders that were paid after the backup come back, as far as the provider knows them."""

import pytest

from orders.clock import database_now
from orders.core.spending.mandate_usage import read_usage
from orders.erasure.erase_buyer import erase_buyer
from orders.erasure.selection import Selection
from orders.handlers.base import ProviderUnreadable
from orders.handlers.stripe.handler import StripeHandler
from orders.models import CheckoutSession, Merchant, Order, OrphanCharge, Product
from orders.recovery import rebuild
from orders.tasks import finish_restore
from tests.orders.api.late_money import let_days_pass
from tests.orders.recovery.steps import (
    contents,
    holds,
    manager_of,
    new_mails,
    note_of,
    page_of,
    text_of,
)
from tests.orders.revocations.conftest import Backup
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.buyers.buyer import Tab
from tests.support.database.restores import after_restore, bought, purchase_of
from tests.support.providers.journal import assert_journal_matches
from tests.support.shops import german_shop, vat_shop
from tests.support.shops.shop import new_key, open_shop
from tests.support.shops.stores import add_product, create_cart, items
from tests.support.shops.users import staff_of

pytestmark = pytest.mark.slow

NEEDS_AUTHENTICATION = {
    "handler": "stripe",
    "token": "pm_card_authenticationRequired",
    "return_url": "https://agent.example/back",
}


def posts(shop, stripe):
    return len(stripe.requests(account=shop.account, method="POST"))


@pytest.fixture(params=["sealed", "unsealed"])
def is_sealed(request, monkeypatch):
    """A payment of release 0.6.0 has no sealed cart."""
    if request.param == "unsealed":
        monkeypatch.setattr("orders.checkouts.charge.seal", lambda *_, **__: "")
    return request.param == "sealed"


@pytest.mark.usefixtures("is_sealed")
class TestACatalogueOrder:
    @pytest.mark.sample("unsealed-codes1")
    @pytest.mark.parametrize("codes", [[], ["TEN"]])
    def test_has_its_items_address_and_tax_again(self, acme, stripe, codes, is_sealed):
        german_shop.open_roastery(acme)
        Product.objects.update(stock=10)
        backup = Backup()
        order_id = german_shop.buy(acme, discount_codes=codes).id
        acme.order_action(order_id, "refund", {"amount": 480})
        before, sent = contents(acme, order_id), posts(acme, stripe)

        output = backup.recover()

        assert contents(acme, order_id) == before
        assert output.count(before["paid"]) == 1
        assert note_of(order_id).endswith("Unknown: the buyer's email address.") != is_sealed
        assert set(Product.objects.values_list("stock", flat=True)) == {8}
        assert posts(acme, stripe) == sent
        assert_journal_matches(acme, acme.provider().payments())

    @pytest.mark.extended("sealed")
    def test_tells_variants_and_delivery_options_apart(self, acme):
        vat_shop.stock_shelves(acme)
        for size in ("S", "L"):
            fields = {"name": "Top (new), 2 pack", "options": {"Size": size}, "unit_amount": 900}
            german_shop.add(acme, "products", sku=f"TOP-{size}", **fields)
        express = german_shop.add(acme, "shipping-options", name="Express", amount=995)
        backup = Backup()
        fields = {"shipping_address": vat_shop.ADDRESS, "shipping_option": express["id"]}
        cart = create_cart(acme, items(**{"TOP-L": 2, "MUG": 1}), **fields).json()["id"]
        order_id = acme.complete(cart, new_key()).json()["order_id"]
        before = contents(acme, order_id)

        backup.recover()

        assert contents(acme, order_id) == before
        assert acme.get(f"/checkout/{cart}").json()["shipping_option"] == express["id"]

    @pytest.mark.extended
    @pytest.mark.parametrize("is_sealed", ["unsealed"], indirect=True)
    def test_whose_price_was_lost_keeps_only_what_is_known(self, acme):
        vat_shop.stock_shelves(acme)
        backup = Backup()
        Product.objects.filter(sku="MUG").update(unit_amount=1200)
        order_id = vat_shop.buy_items(acme, MUG=2)

        backup.recover()

        order = acme.order(order_id)
        [line] = order["line_items"]
        assert (line["name"], line["quantity"], line["unit_amount"]) == ("(2 × The mug)", 1, 2895)
        assert order["shipping_address"]["line1"] == vat_shop.ADDRESS["line1"]
        assert "Unknown: the prices, shipping and tax" in note_of(order_id)
        assert Product.objects.get(sku="MUG").stock == 10

    @pytest.mark.extended
    def test_replaces_the_cart_that_the_backup_has(self, acme):
        vat_shop.stock_shelves(acme)
        cart = create_cart(acme, items(MUG=1)).json()["id"]
        backup = Backup()
        changes = {"line_items": items(TEE=2), "shipping_address": vat_shop.ADDRESS}
        assert acme.call("POST", f"/checkout/{cart}", changes, key=new_key()).status == 200
        order_id = acme.complete(cart, new_key()).json()["order_id"]
        before = contents(acme, order_id)

        backup.recover()

        assert contents(acme, order_id) == before
        assert acme.get(f"{{m}}/orders/{order_id}", role="agent").status == 200

    @pytest.mark.extended("sealed")
    def test_replaces_a_cart_that_had_the_same_total(self, acme):
        for sku in ("RED", "BLUE"):
            german_shop.add(acme, "products", sku=sku, name=sku.title(), unit_amount=900)
        cart = create_cart(acme, items(RED=1)).json()["id"]
        backup, changes = Backup(), {"line_items": items(BLUE=1)}
        assert acme.call("POST", f"/checkout/{cart}", changes, key=new_key()).status == 200
        order_id = acme.complete(cart, new_key()).json()["order_id"]

        backup.recover()

        assert [line["sku"] for line in acme.order(order_id)["line_items"]] == ["BLUE"]

    @pytest.mark.extended
    def test_of_an_erased_buyer_has_no_personal_data(self, acme):
        vat_shop.stock_shelves(acme)
        backup = Backup()
        order_id = vat_shop.buy_items(acme)
        selection = Selection(merchant_id=acme.id, email=vat_shop.BUYER["email"])
        erase_buyer(selection, force=True, actor="system:test", now=database_now())
        before = contents(acme, order_id)

        backup.load()
        with pytest.MonkeyPatch.context() as patch:  # the order must never have the data
            patch.setattr("orders.management.commands.after_restore.apply_pending", list)
            after_restore()

        assert contents(acme, order_id) == before
        assert "Lovelace" not in str([acme.orders(), acme.mutations(), acme.operations()])


class TestAnyOrder:
    @pytest.mark.extended
    @pytest.mark.parametrize("action", ["", "capture", "capture part", "refund"])
    def test_follows_its_payment(self, acme, action):
        backup = Backup()
        order_id = acme.bought(capture="automatic" if action == "refund" else "manual")
        if action:
            body = {"amount": 1000} if "part" in action else {}
            assert acme.order_action(order_id, action.split()[0], body).status == 200
        before = acme.order(order_id)

        backup.recover()

        names = ("status", "amount_total", "amount_captured", "amount_refunded")
        assert [acme.order(order_id)[name] for name in names] == [before[name] for name in names]

    @pytest.mark.extended
    @pytest.mark.parametrize("capture", ["automatic", "manual"])
    def test_sends_the_buyer_no_second_email(self, acme, stripe, capture):
        earlier = acme.bought(buyer=vat_shop.BUYER)
        cart = acme.checkout(buyer=vat_shop.BUYER, capture=capture)
        before, backup = new_mails(), Backup()
        order_id = acme.complete(cart, new_key()).json()["order_id"]
        acme.order_action(order_id, "capture")
        acme.order_action(order_id, "refund")
        acme.order_action(earlier, "refund", {"amount": 100})
        assert len(new_mails(before)) >= 3

        backup.recover()

        assert acme.order(order_id)["status"] == "refunded"
        assert new_mails(before) == []

    def test_whose_provider_is_down_waits_for_the_next_run(self, acme, stripe):
        backup = Backup()
        payment = acme.order(acme.bought())["payment"]["reference"]
        backup.load()
        path = f"/v1/payment_intents/{payment}"
        stripe.fault("error_before", account=acme.account, path=path, status=500, times=None)

        runs = [after_restore(), after_restore()]
        stripe.clear_faults()

        for output, error in runs:
            assert "1 charge without an order" in output
            assert output.count(payment) == 1
            assert "Run after_restore again" in error
        assert payment in text_of(manager_of(acme), page_of(acme))
        assert "recovered: 1" in manager_of(acme).send(page_of(acme), {"recover": "1"}).text
        assert "1 recovered order to check" in after_restore()[0]

    def test_whose_details_are_unreadable_is_left_to_a_worker(self, acme):
        backup, order_id = Backup(), acme.bought()
        backup.load()

        def fail(*_):
            raise ProviderUnreadable("Stripe did not respond.")

        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(StripeHandler, "read_order_record", fail)
            _, error = after_restore()

        assert ("Run after_restore again" in error, acme.orders()) == (True, [])
        finish_restore()
        assert holds(acme, order_id) == ["recovered"]

    @pytest.mark.parametrize("is_sealed", ["unsealed"], indirect=True)
    def test_says_that_the_backups_email_may_be_outdated(self, acme, is_sealed):
        cart, backup = acme.checkout(buyer=vat_shop.BUYER), Backup()
        order_id = acme.complete(cart, new_key(), buyer={"email": "b@example.com"}).json()[
            "order_id"
        ]

        backup.recover()

        assert "Unknown: any change of the buyer's email address" in note_of(order_id)

    def test_is_not_created_before_the_buyer_has_authenticated(self, acme):
        backup, cart = Backup(), acme.checkout()
        assert acme.complete(cart, new_key(), payment=NEEDS_AUTHENTICATION).status == 202

        backup.recover()

        assert "has not completed the payment" in OrphanCharge.objects.get().note
        assert (acme.orders(), CheckoutSession.objects.filter(id=cart).exists()) == ([], False)

    def test_is_left_to_a_person_if_its_checkout_was_cancelled(self, acme):
        cart, backup = acme.checkout(), Backup()
        acme.complete(cart, new_key())
        backup.restore()  # the service runs before anyone declares the restore
        assert acme.call("POST", f"/checkout/{cart}/cancel", role="merchant").status == 200

        Backup().recover()

        assert "has another order, or was cancelled" in OrphanCharge.objects.get().note
        assert acme.orders() == []

    def test_is_recovered_although_another_fails(self, acme, monkeypatch):
        backup, _, second = Backup(), acme.bought(), acme.bought()
        real = rebuild.read_contents

        def read(orphan, *args, **options):
            assert orphan.planned_order_id == second
            return real(orphan, *args, **options)

        monkeypatch.setattr(rebuild, "read_contents", read)

        assert "could not be rebuilt" in backup.recover()
        assert holds(acme, second) == ["recovered"]

    @pytest.mark.extended
    def test_is_recovered_from_the_back_office(self, acme, stripe):
        backup = Backup()
        order_id = acme.bought()
        backup.load()
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr("orders.recovery.run.recover_lost_orders", lambda *_, **__: ())
            after_restore()
        orphan = OrphanCharge.objects.get()

        page = staff_of("finance").do(f"/admin/orders/orphancharge/{orphan.id}/order/")

        assert "The order was created" in page
        assert holds(acme, order_id) == ["recovered"]


class TestARetry:
    @pytest.mark.extended
    @pytest.mark.parametrize("is_cart_lost", [True, False])
    def test_gets_the_recovered_order(self, acme, stripe, is_cart_lost):
        cart = None if is_cart_lost else acme.checkout()
        backup, cart, key = Backup(), cart or acme.checkout(), new_key()
        first = acme.complete(cart, key)
        backup.recover()
        let_days_pass(acme, stripe, 3)

        found = acme.orders(idempotency_key=key)
        retries = [acme.complete(cart, key), acme.complete(cart, key)]

        assert [order["order_id"] for order in found] == [first.json()["order_id"]]
        assert purchase_of(retries[0]) == purchase_of(first)
        assert retries[1].content == retries[0].content
        assert acme.get(f"{{m}}/orders/{found[0]['order_id']}", role="agent").status == 200
        assert acme.complete(cart, new_key()).json()["code"] == "checkout_already_completed"
        assert stripe.summary(acme.account).charges == 1

    def test_gives_the_order_its_buyer_back(self, acme):
        backup, cart, key = Backup(), acme.checkout(), new_key()
        acme.complete(cart, key, buyer=vat_shop.BUYER)
        backup.recover()

        assert acme.complete(cart, key, buyer=vat_shop.BUYER).json()["buyer"] == vat_shop.BUYER

    def test_is_needed_before_an_agent_sees_a_rebuilt_checkout(self, stripe):
        shop = open_shop("easy", idempotency="optional")
        backup, cart = Backup(), shop.checkout()
        shop.complete(cart, None)
        backup.recover()

        for response in (shop.get(f"/checkout/{cart}", role="agent"), shop.complete(cart, None)):
            assert (response.status, response.json()["code"]) == (409, "checkout_already_completed")

    @pytest.mark.extended
    def test_without_a_key_gets_it_too(self, stripe):
        shop = open_shop("easy", idempotency="optional")
        cart, backup = shop.checkout(), Backup()
        shop.complete(cart, None, "pm_card_chargeDeclined")
        first = shop.complete(cart, None)
        backup.recover()

        assert purchase_of(shop.complete(cart, None)) == purchase_of(first)

    def test_cannot_pay_again_in_a_new_checkout(self, acme, stripe):
        backup = Backup()
        _, key, order = bought(acme)
        backup.recover()
        let_days_pass(acme, stripe, 3)

        response = acme.complete(acme.checkout(), key)

        assert (response.status, response.json()["code"]) == (409, "idempotency_key_reused")
        assert order["order_id"] in response.json()["detail"]
        assert stripe.summary(acme.account).charges == 1

    @pytest.mark.sample("unsealed-A  2")
    @pytest.mark.parametrize("number", ["A-2: rush", "A  2"])  # the description drops a space
    def test_cannot_pay_for_the_merchants_order_again(self, acme, stripe, number, is_sealed):
        backup, metadata = Backup(), {"merchant_order_id": number}
        order_id = acme.bought(metadata=metadata)
        backup.recover()

        second = acme.complete(acme.checkout(metadata=metadata), new_key())
        acme.order_action(order_id, "refund")

        assert (second.json()["code"], second.json()["order_id"]) == (
            "merchant_order_already_paid",
            order_id,
        )
        is_known = is_sealed or ":" in number
        assert acme.order(order_id)["merchant_order_id"] == (number if is_known else None)
        assert acme.complete(acme.checkout(metadata=metadata), new_key()).status == 200

    def test_by_another_agent_does_not_take_the_order(self, stripe):
        shop = open_shop("easy", idempotency="optional")
        add_product(shop)
        cart = create_cart(shop, items(MUG=1)).json()["id"]
        CheckoutSession.objects.update(
            pricing=CheckoutSession.objects.get().pricing | {"is_shared": True}
        )
        other, backup = shop.another_key("agent", "other"), Backup()
        order_id = shop.complete(cart, None).json()["order_id"]
        backup.recover()
        shop.keys["agent"] = other

        assert shop.complete(cart, None).json()["code"] == "checkout_already_completed"
        assert Order.objects.get(id=order_id).actor == "agent:default"


def test_a_budgets_order_returns_to_its_buyer_and_counts_once(acme):
    assistant = Assistant.of(stocked(acme))
    budget = assistant.grant().mandate_id
    backup = Backup()
    order_id = assistant.pay_saved(assistant.cart())["order"]["order_id"]
    spent = read_usage(budget, now=database_now()).total

    backup.recover("--keep-sessions", "--keep-mandates")

    assert read_usage(budget, now=database_now()).total == spent
    assert order_id in str(assistant.call("list_orders"))
    assert assistant.pay_saved(assistant.cart())["error"]["code"] == "repeated_purchase"
    acme.order_action(order_id, "refund")
    assert sum(read_usage(budget, now=database_now()).total) == 0


class TestTheBuyersLink:
    def test_names_the_recovered_order_and_no_personal_data(self, acme):
        vat_shop.stock_shelves(acme)
        backup = Backup()
        order = Order.objects.get(id=vat_shop.buy_items(acme))
        backup.recover()
        order.refresh_from_db()

        tab = Tab(acme, order.checkout_id)

        assert f"has recovered your order as {order.name}" in tab.text
        assert "Lovelace" not in tab.text

    @pytest.mark.extended
    def test_says_that_an_unpaid_cart_is_lost_and_whom_to_ask(self, acme):
        Merchant.objects.update(support_email="help@example.com")
        backup, cart = Backup(), acme.checkout()
        backup.load()
        paused = Tab(acme, cart)
        after_restore()

        tab = Tab(acme, cart)

        assert (paused.response.status, tab.response.status) == (503, 410)
        assert "contact the shop before you pay again" in tab.text
        assert "mailto:help@example.com" in tab.text
