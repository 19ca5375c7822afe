"""Each provider but Stripe gives its lost orders back, with the details that it has."""

from datetime import timedelta

import pytest
import requests
from django.db.models import F
from django.utils import timezone

from orders.base.lost_orders import OrderRecord
from orders.handlers.adyen.tokens import TEST_CARD
from orders.handlers.base import ProviderUnreadable
from orders.handlers.registry import handler_for
from orders.models import Merchant, OrphanCharge, ProviderEvent
from tests.orders.handlers.paypal.calls import approved_order
from tests.orders.handlers.shop_pay.shops import BASKET, line, pay, with_request
from tests.orders.recovery.steps import contents, holds
from tests.orders.revocations.conftest import Backup
from tests.support.buyers.budgets import stocked
from tests.support.buyers.buyer import Tab
from tests.support.database.restores import after_restore
from tests.support.providers.braintree_fields import pay_at_braintree
from tests.support.providers.journal import assert_journal_matches
from tests.support.shops import vat_shop
from tests.support.shops.shop import TEE, new_key, open_shop
from tests.support.shops.stores import change_cart, items, open_cart

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("stripe")]
HANDLERS = ["adyen", "braintree", "paypal", "shop_pay"]
READERS = ["braintree", "paypal", "shop_pay"]
MONEY = ("status", "amount_total", "amount_captured", "amount_refunded", "checkout_session_id")
BUYER = {"email": "ada@example.com", "name": "Ada Lovelace"}
# The simulated Shop Pay buyer chooses this address too.
ADDRESS = {
    "name": "Sam Buyer",
    "line1": "1 Main Street",
    "city": "Boston",
    "state": "MA",
    "postal_code": "02134",
    "country": "US",
}


class LostPeriod:
    """The time from a backup to its restore, long enough ago for the providers to list it."""

    def __init__(self, shop, hours_ago=5):
        self.shop, self.hours_ago, self.backup = shop, hours_ago, Backup()
        shop.provider().sandbox.shift_clock(-hours_ago * 3600)

    def restore(self):
        """Delivered webhooks are lost, and only later ones arrive."""
        shop, provider = self.shop, self.shop.provider()
        shop.catch_up()
        sent = money_requests(shop)
        self.backup.load()
        assert not ProviderEvent.objects.exists()
        since = timezone.now() - timedelta(hours=self.hours_ago + 1)
        closed_at = F("closed_at") - timedelta(hours=4)
        Merchant.objects.update(restored_since=since, compared_until=since, closed_at=closed_at)
        provider.sandbox.reset_clock()
        shop.catch_up()
        output, error = after_restore()
        assert not error, output
        assert money_requests(shop) == sent
        [order] = shop.orders()
        return shop.order(order["order_id"])


def shop_at(handler):
    return stocked(open_shop("acme", handlers=(handler,)))


def handler_of(shop):
    return handler_for(shop.handler, Merchant.objects.get(id=shop.id))


def money_requests(shop):
    kinds = ("charge", "capture", "void", "refund")
    return [len(shop.provider().requests(kind=kind)) for kind in kinds]


def pay_by_token(shop, cart):
    token = shop.token(amount=3000)
    if shop.handler == "shop_pay":
        token = with_request(token, lineItems=[line("The mug", 2, 15, 30, sku="MUG")])
    assert shop.complete(cart, new_key(), token).status == 200


def pay_on_page(shop, cart):
    tab = Tab(shop, cart)
    if shop.handler == "paypal":
        url, choice = tab.pay()["url"], {"choice": "complete"}
        tab.go(requests.post(url, choice, allow_redirects=False, timeout=10).headers["Location"])
    elif shop.handler == "braintree":
        pay_at_braintree(tab, "succeed")
    else:
        tab.pay(TEST_CARD)


def act(shop, order_id, verb, **body):
    """Run an order action to its end, and return the order."""
    shop.catch_up()
    response = shop.order_action(order_id, verb, body)
    assert response.status in (200, 202), response.content
    shop.catch_up()
    return shop.order(order_id)


def pick(order, *names):
    return {name: order[name] for name in names}


def assert_same_purchase(shop, order, before):
    assert pick(order, *MONEY) == pick(before, *MONEY)
    assert order["payment"]["reference"] == before["payment"]["reference"]
    if shop.handler != "adyen":  # its report has no metadata
        assert order["order_id"] == before["order_id"]
    assert holds(shop, order["order_id"])


def note():
    return OrphanCharge.objects.get().note


@pytest.mark.sample("braintree-page", "shop_pay-token")
@pytest.mark.parametrize(
    ("handler", "way"),
    [(name, "token") for name in HANDLERS] + [(name, "page") for name in HANDLERS[:3]],
)
def test_a_partly_refunded_cart_comes_back(handler, way):
    shop = shop_at(handler)
    period = LostPeriod(shop)
    cart = open_cart(shop, items(MUG=2), shipping_address=ADDRESS, buyer=BUYER)
    {"token": pay_by_token, "page": pay_on_page}[way](shop, cart)
    [paid] = shop.orders()
    before = act(shop, paid["order_id"], "refund", amount=1000)

    order = period.restore()

    assert_same_purchase(shop, order, before)
    assert order["amount_refunded"] == 1000
    if handler in ("paypal", "shop_pay"):
        assert order["line_items"] == before["line_items"]
        is_card = (handler, way) == ("paypal", "token")
        assert order["buyer"].get("email") == (BUYER["email"] if is_card else None)
        assert ("Unknown" in note(), "It is unverified" in note()) == (not is_card, not is_card)
    else:
        [only] = order["line_items"]
        assert (only["name"], only["unit_amount"]) == ("Unknown items", 3000)
        assert "Unknown: the items" in note()
        assert "the buyer's email address" in note()
    assert order["shipping_address"] == (None if handler == "adyen" else before["shipping_address"])
    assert act(shop, order["order_id"], "refund")["amount_refunded"] == 3000
    assert_journal_matches(shop, shop.provider().payments())


@pytest.mark.sample("paypal-none")
@pytest.mark.parametrize("captured", ["none", "all", "part"])
@pytest.mark.parametrize("handler", HANDLERS)
def test_an_authorisation_comes_back(handler, captured):
    shop = shop_at(handler)
    shop.set_capture_mode("manual")
    period = LostPeriod(shop)
    before = shop.order(shop.buy(capture="manual", metadata={"merchant_order_id": "1042"}))
    amount = {"none": 0, "all": 3500, "part": 2000}[captured]
    if amount:
        before = act(shop, before["order_id"], "capture", amount=amount)

    order = period.restore()

    assert_same_purchase(shop, order, before)
    assert order["amount_captured"] == amount
    assert order["merchant_order_id"] == ("1042" if handler in ("braintree", "paypal") else None)
    if not amount:
        assert act(shop, order["order_id"], "capture")["amount_captured"] == 3500
    assert act(shop, order["order_id"], "refund")["amount_refunded"] == (amount or 3500)
    assert_journal_matches(shop, shop.provider().payments())


def test_adyens_first_payment_is_found_without_its_reports_announcement():
    shop = shop_at("adyen")
    period = LostPeriod(shop, hours_ago=72)
    before = shop.order(shop.buy())
    shop.provider().sandbox.shift_clock(24 * 3600)

    assert_same_purchase(shop, period.restore(), before)


@pytest.mark.sample("adyen-changed")
@pytest.mark.parametrize("state", ["unchanged", "changed"])
@pytest.mark.parametrize("handler", HANDLERS)
def test_a_cart_that_the_backup_has_is_used_only_if_unchanged(handler, state):
    shop = shop_at(handler)
    mugs = 2 if state == "unchanged" else 1
    cart = open_cart(shop, items(MUG=mugs), shipping_address=ADDRESS, buyer=BUYER)
    period = LostPeriod(shop)
    if state == "changed":
        assert change_cart(shop, cart, line_items=items(MUG=2)).status == 200
    pay_by_token(shop, cart)
    [before] = shop.orders()

    order = period.restore()

    assert_same_purchase(shop, order, before)
    assert ("whether the cart" in note()) == ((handler, state) == ("adyen", "unchanged"))
    if state == "unchanged" or handler in ("paypal", "shop_pay"):
        assert order["line_items"] == before["line_items"]
    else:
        assert [line["name"] for line in order["line_items"]] == ["Unknown items"]


@pytest.mark.extended
def test_a_rounded_line_at_paypal_is_not_taken_for_one_unit():
    shop = open_shop("acme", handlers=("paypal",))
    vat_shop.stock_shelves(shop)
    period = LostPeriod(shop)
    cart = open_cart(shop, items(MUG=3, TEE=1), shipping_address=vat_shop.ADDRESS)
    order_id = shop.complete(cart, new_key(), shop.token(amount=5492)).json()["order_id"]
    before = contents(shop, order_id)

    period.restore()

    assert contents(shop, order_id) == before


@pytest.mark.extended
def test_shop_pay_needs_no_permission_for_customer_data():
    shop = open_shop("acme", handlers=("shop_pay",))
    shop.provider().configure(protected_fields=["email", "shippingAddress"])
    period = LostPeriod(shop)
    assert pay(shop, with_request(shop.token(), **BASKET)).status == 200

    bought = contents(shop, period.restore()["order_id"])

    assert [(line["name"], line["quantity"]) for line in bought["line_items"]] == [
        ("Mug", 2),
        ("Pen", 3),
    ]
    assert (bought["shipping_amount"], bought["tax_amount"]) == (450, 250)
    assert "Unknown: the shipping address" in note()


class TestRecords:
    def record_of(self, shop, token):
        order = shop.complete(shop.checkout(), new_key(), token).json()
        return handler_of(shop).read_order_record(order["payment"]["reference"])

    def test_paypal_has_the_breakdown_of_the_merchants_own_order(self):
        shop = open_shop("acme", handlers=("paypal",))
        parts = {"item_total": 30, "shipping": 3, "handling": 1, "tax_total": 4, "discount": 3}
        money = {name: {"currency_code": "USD", "value": f"{n}.00"} for name, n in parts.items()}
        price = {"currency_code": "USD", "value": "15.00"}
        unit = {
            "invoice_id": "INV-7",
            "amount": {"currency_code": "USD", "value": "35.00", "breakdown": money},
            "items": [{"name": "Black tee", "sku": "TEE-M", "quantity": "2", "unit_amount": price}],
        }

        record = self.record_of(shop, approved_order(shop.provider(), unit))

        assert (record.reference, record.line_items) == ("INV-7", [TEE])
        assert (record.shipping_amount, record.tax_amount) == (400, 400)
        assert record.discount_amount == 300

    def test_an_order_that_paypal_has_purged_is_empty(self):
        shop = open_shop("acme", handlers=("paypal",))
        payment = shop.order(shop.buy())["payment"]["reference"]
        shop.provider().act("purge_order", payment=payment)

        assert handler_of(shop).read_order_record(payment) == OrderRecord()

    @pytest.mark.parametrize("protected", [[], ["email"], ["email", "shippingAddress"]])
    def test_shop_pay_has_the_basket_and_the_permitted_customer_data(self, protected):
        shop = open_shop("acme", handlers=("shop_pay",))
        shop.provider().configure(protected_fields=protected)

        record = self.record_of(shop, with_request(shop.token(), **BASKET))

        assert record.line_items == [
            {"sku": "MUG", "name": "Mug", "quantity": 2, "unit_amount": 1000},
            {"name": "Pen", "quantity": 3, "unit_amount": 333, "amount_subtotal": 1000},
        ]
        assert (record.shipping_amount, record.tax_amount) == (450, 250)
        assert record.discount_amount == 200
        assert (record.buyer, record.has_payer_email) == ({}, not protected)
        assert record.shipping["city"] == (None if "shippingAddress" in protected else "Boston")

    @pytest.mark.parametrize("handler", READERS)
    def test_an_unknown_payment_is_empty(self, handler):
        shop = open_shop("acme", handlers=(handler,))

        assert handler_of(shop).read_order_record("MISSING1234567890") == OrderRecord()

    @pytest.mark.sample("braintree-500", "paypal-500", "shop_pay-500")
    @pytest.mark.parametrize("status", [429, 500])
    @pytest.mark.parametrize("handler", READERS)
    def test_an_outage_is_not_an_empty_record(self, handler, status):
        shop = open_shop("acme", handlers=(handler,))
        payment = shop.order(shop.buy())["payment"]["reference"]
        shop.provider().fault("error_before", status=status, times=None)

        with pytest.raises(ProviderUnreadable):
            handler_of(shop).read_order_record(payment)
