"""A German roastery's orders, each taken through random actions and checked after every one."""

from __future__ import annotations

from collections import Counter
from random import Random

from orders.models import Merchant
from orders.tasks import close_requests
from tests.adversarial.goods import buyer_requests, checks, documents, parcels, payments, shelf
from tests.adversarial.goods.model import (
    PENDING,
    PERCENT_OFF,
    PRICES,
    RATES,
    SHIPPING,
    STOCK,
    SUCCEEDED,
    Order,
)
from tests.adversarial.goods.sale import ADDRESS, Sale
from tests.support.shops.german_shop import add, add_rate
from tests.support.shops.months import end_month, filed, month_file
from tests.support.shops.shop import new_key, open_shop
from tests.support.shops.stores import create_cart, items
from tests.support.shops.users import member_of, staff_of

ACTIONS = [
    function
    for module in (payments, parcels, shelf, buyer_requests)
    for function in vars(module).values()
    if hasattr(function, "applies")
]
MAX_MONTHS = 3  # that end in one history; each is read again after every step
TAX_CLASSES = {19: "", 7: "reduced"}


def open_roastery():
    shop = open_shop("roastery")
    Merchant.objects.filter(id=shop.id).update(currency="eur")
    for rate, tax_class in TAX_CLASSES.items():
        add_rate(shop, "DE", str(rate), tax_class=tax_class)
    for sku, price in PRICES.items():
        fields = {"unit_amount": price, "stock": STOCK, "tax_class": TAX_CLASSES[RATES[sku]]}
        add(shop, "products", sku=sku, name=sku.title(), **fields)
    add(shop, "products", sku="MUG-BLUE", name="Blue mug", unit_amount=PRICES["MUG"], stock=STOCK)
    add(shop, "shipping-options", name="DHL", amount=SHIPPING)
    add(shop, "discount-codes", code="ONCE", percent_off=str(PERCENT_OFF), max_uses=1)
    return shop


class History:
    def __init__(self, seed, stripe, mails):
        self.mails = mails
        self.random, self.stripe, self.shop = Random(seed), stripe, open_roastery()
        self.manager = member_of(self.shop, "manager")
        self.finance, self.support = staff_of("finance"), staff_of("support")
        self.log, self.sales, self.receipts = [], [], {}
        self.calendar, self.filed, self.disputed = Random(-seed), [], 0

    @property
    def orders(self):
        return [sale.order for sale in self.sales]

    def play(self, steps):
        """Run up to `steps` actions on a new order, then end its pending refunds."""
        sale = self._buy()
        self._check(sale)
        for _ in range(steps):
            actions = [action for action in ACTIONS if action.applies(sale)]
            self._run(
                self.random.choices(actions, [candidate.weight for candidate in actions])[0], sale
            )
            if (sale.order.is_voided or sale.order.is_all_refunded) and sale.chance(0.4):
                break
        while sale.order.refunds(PENDING):
            self._run(payments.end_a_pending_refund, sale)
        checks.check_money_movements(self, sum(self.receipts.values(), Counter()))
        taxes = checks.check_journal(self, sale)
        if sale.order.captured > sale.order.amount(SUCCEEDED) and self.calendar.random() < 0.6:
            self._dispute(sale, taxes)

    def _dispute(self, sale, taxes):
        """A dispute of the whole payment leaves no tax, and winning it returns the same."""
        amount, end = sale.order.captured, self.calendar.choice(["won", "lost"])
        self.log.append(f"  dispute, {end}")
        dispute = self.stripe.dispute(sale.payment, amount=amount, account=self.shop.account)
        self.shop.catch_up()
        assert checks.check_journal(self, sale) == {}
        self._end_month(0.5)
        self.stripe.move_dispute(dispute["id"], end)
        self.shop.catch_up()
        self.disputed += amount * (end == "lost")
        assert checks.check_journal(self, sale) == (taxes if end == "won" else {})
        self._check_reports()

    def _end_month(self, probability):
        if len(self.filed) < MAX_MONTHS and self.calendar.random() < probability:
            self.log.append("  the month ends")
            self.filed.append(filed(month_file(self.shop, 0, self.manager)))
            end_month(self.shop)
            for money in (money for order in self.orders for money in order.money):
                money.is_recent = money.status == PENDING

    def _buy(self):
        """Every buyer tries the code. It works until an order has it that is not cancelled."""
        quantities = {sku: self.random.randint(2, 3) if PRICES[sku] else 1 for sku in PRICES}
        capture = self.random.choice(["automatic", "manual"])
        has_code = not any(order.uses_code for order in self.orders)
        street = f"Ring {len(self.sales) + 1}"
        self.log.append(f"buy {quantities}, {capture} capture, {has_code=}")
        cart = create_cart(
            self.shop,
            items(**quantities),
            role="merchant",
            capture=capture,
            shipping_address=ADDRESS | {"line1": street},
            buyer={"email": f"buyer{len(self.sales)}@example.com"},
            discount_codes=["ONCE"],
        ).json()
        response = self.shop.complete(cart["id"], new_key())
        assert response.status == 200, response.content
        order = Order(quantities, has_code=has_code, street=street)
        order.captured = order.total if capture == "automatic" else 0
        self.sales.append(Sale(self, order, response.json(), cart["shipping_amount"]))
        return self.sales[-1]

    def _run(self, action, sale):
        self._end_month(0.1)
        self.log.append(f"  {action.__name__}")
        action(sale)
        self._check(sale)

    def _check(self, sale):
        self.shop.catch_up()
        close_requests()
        previous, sale.document = sale.document, self.shop.order(sale.id)
        checks.check_update_time(previous, sale.document)
        checks.check_order(sale.order, sale.document)
        checks.check_requests(sale)
        checks.check_next_step(sale)
        checks.check_holds(sale)
        checks.check_owed(sale)
        checks.check_stock(self.shop, self.orders)
        checks.check_provider(self.shop, self.sales)
        page = self.manager.see(f"/orders/{sale.id}/print-receipt")
        self.receipts[sale.id] = checks.check_receipt(sale.order, page)
        documents.check_refunds(sale, page)
        self._check_reports()

    def _check_reports(self):
        checks.check_finished_months(self)
        checks.check_month_end(self, sum(self.receipts.values(), Counter()))
