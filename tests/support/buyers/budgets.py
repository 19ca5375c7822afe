"""A buyer pays on the page and grants a budget, and the assistant spends it."""

from dataclasses import dataclass
from datetime import timedelta
from itertools import count

import requests
from django.utils import timezone

from orders.buyers import saved_methods
from orders.models import Connection, Consent
from tests.protocols.mcp import Mcp
from tests.support.buyers.buyer import ADDRESS, EMAIL, Tab, add_public_keys
from tests.support.buyers.buyer_accounts import a_connection
from tests.support.buyers.oauth import token_for
from tests.support.providers.braintree_fields import pay_at_braintree
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import Shop, new_key
from tests.support.shops.stores import add_product, items

SAVED = {"handler": "saved"}
NOVELTIES = count(1)


def pay_at_stripe(tab, behaviour, **fields):
    result, stripe = tab.pay(tab.card(behaviour), **fields), tab.shop.provider()
    for payment in stripe.payments():
        if payment.status == "pending":
            stripe.sandbox.authenticate(payment.reference)
    if "/pay/" not in result["url"]:
        return result
    text = tab.go(f"{result['url']}/return")
    return {"url": "", "error": text} if tab.can_pay else {"url": tab.url, "error": ""}


def pay_at_paypal(tab, behaviour, **fields):
    result = tab.pay(**fields)
    if result["error"]:
        return result
    choice = "complete" if behaviour in ("succeed", "challenge") else behaviour
    return _come_back(tab, result["url"], choice=choice)


def pay_at_adyen(tab, behaviour, **fields):
    result = tab.pay(tab.shop.token(behaviour), **fields)
    if "/pay/" not in result["url"]:
        return result
    return _come_back(tab, tab.send("GET", result["url"]).headers["Location"], result="complete")


def _come_back(tab, url, **button):
    """Press a button on the provider's page, and follow it back to Sarvex."""
    response = requests.post(url, button, allow_redirects=False, timeout=TEST_TIMEOUT)
    text = tab.go(response.headers["Location"])
    return {"url": "", "error": text} if tab.can_pay else {"url": tab.url, "error": ""}


# Each pays on the page, passes any challenge, and returns the attempt's `url` and `error`.
PAY_ON_PAGE = {
    "braintree": pay_at_braintree,
    "stripe": pay_at_stripe,
    "paypal": pay_at_paypal,
    "adyen": pay_at_adyen,
}


def stocked(shop):
    """Sell mugs at 15.00 USD, and take payments on the buyer's page."""
    add_product(shop, stock=None)
    add_public_keys(shop)
    return shop


def sync_consents():
    """Sync all scheduled consents now, as a worker would."""
    Consent.objects.exclude(next_sync_at=None).update(next_sync_at=timezone.now() - timedelta(1))
    saved_methods.sync_due(time_limit=timedelta(minutes=1))


@dataclass
class Assistant(Mcp):
    connection: Connection = None

    @classmethod
    def of(cls, shop: Shop, email=EMAIL, **client):
        connection = a_connection(shop, email, **client)
        return cls(shop, token_for(connection), f"/merchants/{shop.id}/mcp", connection)

    def cart(self, mugs=2, **arguments):
        return self.create(items(MUG=mugs), **{"shipping_address": ADDRESS} | arguments)

    def new_cart(self, quantity=2, **arguments):
        """Open a cart that repeats nothing: a new product at a mug's price."""
        sku = add_product(self.shop, f"NOVELTY-{next(NOVELTIES)}", stock=None).sku
        return self.create(items(**{sku: quantity}), **{"shipping_address": ADDRESS} | arguments)

    def tab(self, checkout_id, *, signed_in=True, saved=False):
        """Open the page. Unless `saved`, go on to enter a payment method."""
        buyer = self.connection.buyer if signed_in else None
        tab = Tab(self.shop, checkout_id, self.connection.actor, buyer=buyer)
        if tab.can_pay and not saved:
            tab.enter_method()
        return tab

    def buyer_pays(self, checkout_id, behaviour="succeed", *, signed_in=True, **fields):
        tab = self.tab(checkout_id, signed_in=signed_in)
        fields = {"email": self.connection.buyer.email} | fields
        return PAY_ON_PAGE[self.shop.handler](tab, behaviour, **fields)

    def grant(self, limit="100.00", behaviour="succeed"):
        """The buyer pays for one novelty and ticks the box. Return the active consent."""
        result = self.buyer_pays(self.new_cart(1), behaviour, budget=limit)
        assert not result["error"], result
        sync_consents()
        return self.connection.consents.get(mandate__isnull=False, ended_at=None)

    def pay_saved(self, checkout_id, key=None, **arguments):
        return self.call(
            "complete_checkout",
            checkout_id=checkout_id,
            idempotency_key=key or new_key(),
            payment=SAVED,
            **arguments,
        )

    def pay_again(self, checkout_id):
        """Pay from the budget for a cart that the buyer wants although it is a repeat."""
        repeat_of = self.call("get_checkout", checkout_id=checkout_id).get("repeat_of")
        return self.pay_saved(checkout_id, repeat_of=repeat_of)
