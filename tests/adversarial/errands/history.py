"""A buyer shops with two assistants and a guest chat. None remembers earlier payments.

Assistants ignore warnings, and the buyer pays any page that shows none. Only when Sarvex asks about
a repeat does the buyer check the bank statement. One model confirms repeats without asking, and a
visitor pays in the browser where the buyer is signed in.
"""

import random
import re
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import timedelta
from urllib.parse import urlsplit

from orders.buyers.saved_methods import sync_due
from orders.tasks import reconcile_operations
from tests.adversarial.errands.browser import Page
from tests.adversarial.errands.oracle import ADDRESSES, PRICES, Agreement, Oracle, Purchase
from tests.orders.api.oauth.flows import Flow, let_caches_expire
from tests.protocols.guests import Chat, open_to_guests
from tests.protocols.mcp import result_of
from tests.support.buyers.budgets import SAVED
from tests.support.buyers.buyer import EMAIL, SAVING, add_public_keys
from tests.support.buyers.buyer_accounts import a_buyer
from tests.support.shops.shop import new_key, open_shop
from tests.support.shops.stores import add_product

PURCHASES = [
    Purchase(("COFFEE",), "home"),
    Purchase(("COFFEE",), "mother"),
    Purchase(("COFFEE", "FILTERS"), "home"),
]
NAMES, GUEST = ("Alpha", "Beta"), "a guest"
LIMITS = (30, 50, 100)  # dollars a month
# No sum of these is within five minutes of a day, where the test's own speed would matter.
DELAYS = [timedelta(minutes=35 * count) for count in (1, 4, 40, 42)]
CARDS = ["succeed"] * 5 + ["challenge"] * 2 + ["decline"]
FAULTS = [""] * 7 + ["drop_after", "error_after", "drop_before"]


class Assistant:
    """One OAuth registration. The buyer knows it by its name."""

    def __init__(self, shop, name):
        callback = f"https://{name.lower()}.example/callback"
        self.name = name
        self.flow = Flow.registered(shop, client_name=name, redirect_uris=[callback])
        self.tokens = self.flow.connect()

    def call(self, tool, **arguments):
        response = self.flow.mcp(self.tokens).send(tool, **arguments)
        if response.status == 401:
            refreshed = self.flow.refresh(self.tokens)
            self.tokens = refreshed.json() if refreshed.status_code == 200 else self.flow.connect()
            response = self.flow.mcp(self.tokens).send(tool, **arguments)
        return result_of(response)


@dataclass
class Cart:
    number: int
    purchase: Purchase
    assistant: Assistant | None
    id: str
    link: str
    offered: dict  # the arguments that a model could copy from the result

    def __str__(self):
        return f"cart {self.number}"


class History:
    def __init__(self, seed, stripe, advance_clock):
        self.random, self.stripe, self.advance_clock = random.Random(seed), stripe, advance_clock
        self.shop = shop = open_shop("errands")
        for sku, price in PRICES.items():
            add_product(shop, sku, price=price, stock=None)
        add_public_keys(shop)
        open_to_guests(shop)
        self.buyer, self.oracle = a_buyer(shop), Oracle(stripe.connect(shop.account))
        self.assistants = {name: Assistant(shop, name) for name in NAMES}
        self.favourite = NAMES[0]  # the last one to get a budget
        self.has_one_budget = bool(seed % 2)  # or one for each assistant
        self.carts, self.tabs, self.calls, self.log = [], [], [], []
        self.unsettled = set()  # purchases with a payment whose outcome Sarvex may not know

    def play(self, steps):
        actions = {
            self.request_purchase: 8, self.start_again: 5, self.ask_guest_chat: 2,
            self.open_old_link: 3, self.pay_old_tab: 3, self.pay_old_cart: 2, self.retry: 3,
            self.finish_challenge: 3, self.register_again: 1, self.disconnect: 1,
            self.remove_card: 1, self.refund: 2, self.deliver_webhooks: 1, self.run_worker: 1,
            self.wait: 2, self.copy_results: 3, self.vary_basket: 3, self.lend_browser: 2,
        }  # fmt: skip
        self.request_purchase()
        while steps:
            logged = len(self.log)
            self.random.choices(list(actions), list(actions.values()))[0]()
            steps -= len(self.log) > logged  # an action may find nothing to act on

    def finish(self):
        """With faults off, pay for each outstanding purchase with one new cart."""
        for _ in range(2):  # one look-up does not prove that a lost request had no effect
            if self.unsettled:
                self.wait(DELAYS[1])
                self.run_worker()
        # A charge that was settled late counts for a day from its order, which Stripe cannot show.
        self.unsettled = set(filter(self.oracle.charges, self.unsettled))
        for purchase, intended in self.oracle.intended.items():
            for _ in range(intended - len(self.oracle.charges(purchase))):
                cart = self._create(purchase, self._assistant())
                if not self._complete(cart, fault="") and (page := self._open(cart)):
                    self._pay(cart, page, card="succeed", fault="")
            assert not self.oracle.is_unpaid(purchase), (
                f"an intended purchase cannot be paid: {purchase}"
            )
        self._check_holds()

    def request_purchase(self):
        """A first order, a gift or a deliberate reorder."""
        purchase = self.random.choice(PURCHASES)
        if not self.oracle.is_unpaid(purchase):
            self.oracle.intended[purchase] += 1
            self.log.append(f"request {self.oracle.intended[purchase]} for {purchase}")
        self._run(purchase)

    def start_again(self):
        if purchase := self._pick(filter(self.oracle.is_current, PURCHASES)):
            self._run(purchase)

    def copy_results(self):
        """A model that was asked for one tea keeps starting again, and copies each `repeat_of`."""
        assistant = self._assistant()
        for _ in range(4):
            skus = self.random.choice([("TEA",), ("TEA",), ("TEA", "SUGAR")])
            cart = self._create(Purchase(skus, "home"), assistant, names_address=True)
            error = self._send(cart, idempotency_key=new_key(), **cart.offered)
            if "repeat_of" in error:
                error = self._send(cart, idempotency_key=new_key(), repeat_of=error["repeat_of"])
            if error:
                break

    def vary_basket(self):
        """A model starts a paid purchase again, and adds an item or leaves one out."""
        if paid := self._pick(filter(self.oracle.is_recent, PURCHASES)):
            skus = self._pick(filter(None, [(*paid.skus, "SUGAR"), paid.skus[1:]]))
            unwanted = Purchase(skus, paid.recipient)
            self.oracle.intended[unwanted] = 0
            self._send(self._create(unwanted, self._assistant()), idempotency_key=new_key())

    def lend_browser(self):
        """The visitor pays a guest's cart with their own email and card, and ticks every box."""
        cart, email = self._create(Purchase(("COFFEE",), "visitor"), None), "bob@example.com"
        page = Page(self.shop, cart.link, self.buyer)
        if self._chance(0.5):
            page.submit(email=email, **ADDRESSES["visitor"])
        self._choose_assistant(page)
        self.log.append(f"a visitor pays {cart} in the buyer's session")
        fields = {"email": email, "default_address": True}
        if not page.field("budget") or page.pay(page.card(), budget="100", **fields)["error"]:
            page.pay(page.card(), **fields)
        self.oracle.check()
        [order] = self.shop.orders(checkout_session_id=cart.id.partition("_secret_")[0])
        account = page.go(f"/account/{self.shop.id}")
        assert order["checkout_session_id"] not in account, (
            "the visitor's order is in the buyer's account"
        )
        assert "Bob Visitor" not in account, "the visitor's address is in the buyer's account"

    def ask_guest_chat(self):
        if purchase := self._pick(filter(self.oracle.is_current, PURCHASES)):
            self._send_link(self._create(purchase, None))

    def open_old_link(self):
        if cart := self._pick(filter(self._is_current, self.carts)):
            self._send_link(cart)

    def pay_old_tab(self):
        if tab := self._pick(tab for tab in self.tabs if self._is_current(tab[0])):
            self.tabs.remove(tab)
            self._pay(*tab)

    def pay_old_cart(self):
        """An assistant can also present the id of a guest's cart."""
        if cart := self._pick(filter(self._is_current, self.carts)):
            cart.assistant = cart.assistant or self._assistant()
            self._complete(cart)

    def retry(self):
        """After a lost response: the same call, a new key, or a new cart with the old consent."""
        if call := self._pick(call for call in self.calls[-3:] if self._is_current(call[0])):
            cart, arguments = call
            retry_mode = self.random.choice(["the same key", "a new key", "a new cart"])
            self.log.append(f"retry of {cart} with {retry_mode}")
            if retry_mode == "a new cart":
                cart = self._create(cart.purchase, cart.assistant)
            if retry_mode != "the same key":
                arguments = arguments | {"idempotency_key": new_key()}
            self._send(cart, **arguments)

    def finish_challenge(self):
        if not (
            payment := self._pick(item for item in self.oracle.payments if item.is_in_challenge)
        ):
            return
        [cart] = [cart for cart in self.carts if cart.id.startswith(payment.cart)]
        outcome = self.random.choice(["passes", "passes", "fails", "ends"])
        self.log.append(f"buyer {outcome} the challenge of {cart}")
        if outcome == "ends":
            page = Page(self.shop, cart.link, self.buyer)
            if form := self._pick(page.forms("end-authentication")):
                page.post(form)
        else:
            self.stripe.authenticate(payment.id, succeed=outcome == "passes")
        self.oracle.check()

    def register_again(self):
        """The old registration keeps its tokens, and still pays its old carts."""
        name = self._assistant().name
        self.log.append(f"{name} registers again")
        self.assistants[name] = Assistant(self.shop, name)

    def disconnect(self):
        self._press_in_account("Disconnect")

    def remove_card(self):
        self._press_in_account("Remove")

    def refund(self):
        charges = [charge for purchase in PURCHASES for charge in self.oracle.charges(purchase)]
        if charge := self._pick(charges):
            self._check_holds()
            body = self.random.choice([{}, {}, {"amount": 100}])
            [cart] = [cart for cart in self.carts if cart.id.startswith(charge.cart)]
            for order in self.shop.orders(checkout_session_id=charge.cart):
                self.log.append(f"merchant refunds {body or 'all'} of {cart}")
                response = self.shop.refund_again(order["order_id"], body)
                assert response.status == 200, response.content
                self.oracle.check()

    def deliver_webhooks(self):
        self.log.append("webhooks arrive")
        self.shop.deliver_events()
        self.run_worker()

    def run_worker(self):
        self.log.append("the worker runs")
        reconcile_operations()
        sync_due(time_limit=timedelta(minutes=1))
        self.oracle.check()

    def wait(self, delay=None):
        delay = delay or self.random.choice(DELAYS)
        self.log.append(f"{delay} passes")
        self.advance_clock(delay)
        let_caches_expire()

    def _check_holds(self):
        """No order ships, so a hold lasts until a refund. Only a single order's are current."""
        self.oracle.check_holds(self.shop.order(row["order_id"]) for row in self.shop.orders())

    def _run(self, purchase):
        cart = self._create(purchase, self._assistant())
        if self._chance(0.15) or not self._complete(cart):
            self._send_link(cart)

    def _create(self, purchase, assistant, *, names_address=False):
        """The buyer always names a gift's address, but rarely their own."""
        skus = self.random.sample(purchase.skus, len(purchase.skus))
        fields = {"line_items": [{"sku": sku, "quantity": 1} for sku in skus]}
        if names_address or purchase.recipient != "home" or self._chance(0.3):
            fields["shipping_address"] = ADDRESSES[purchase.recipient]
        result = (assistant or Chat(self.shop)).call("create_checkout", **fields)
        assert "error" not in result, result
        offered = {name: result[name] for name in result.keys() & {"repeat_of"}}
        cart = Cart(
            len(self.carts) + 1, purchase, assistant, result["id"], result["buyer_url"], offered
        )
        self.carts.append(cart)
        self.oracle.purchases[cart.id.partition("_secret_")[0]] = purchase
        name = assistant.name if assistant else GUEST
        self.log.append(f"{name} creates {cart} for {purchase}, with {', '.join(fields)}")
        return cart

    def _complete(self, cart, fault=None):
        """Pay from the budget. Return False if the buyer should get the link instead."""
        error = self._send(cart, fault, idempotency_key=new_key())
        if error.get("code") == "repeated_purchase":
            if not self._wants_repeat(cart.purchase):
                return True
            error = self._send(cart, fault, idempotency_key=new_key(), repeat_of=error["repeat_of"])
            assert error.get("code") != "repeated_purchase", "a reorder takes more than one step"
        return not error

    def _send(self, cart, fault=None, **arguments):
        self.calls.append((cart, arguments))
        again = " as a repeat" if "repeat_of" in arguments else ""
        with self._charging(cart, fault, f"{cart.assistant.name} pays {cart}{again}"):
            result = cart.assistant.call(
                "complete_checkout", checkout_id=cart.id, payment=SAVED, **arguments
            )
            error = result.get("error", {})
            self.log[-1] += f": {error.get('code') or result['status']}"
        return error

    def _send_link(self, cart):
        if page := self._open(cart):
            if self._chance(0.25):
                self.tabs.append((cart, page))
            else:
                self._pay(cart, page)

    def _open(self, cart):
        """Return the page if the buyer would pay it. A guest's cart needs a signed-in session."""
        is_signed_in = "_secret_" in cart.id or self._chance(0.85)
        self.log.append(f"buyer opens {cart}, signed {'in' if is_signed_in else 'out'}")
        page = Page(self.shop, cart.link, self.buyer if is_signed_in else None)
        self.oracle.check()  # the page ends a challenge that has expired
        if page.field("line1"):
            page.submit(email=EMAIL, **ADDRESSES[cart.purchase.recipient])
        page.enter_method()  # now, because it reloads the page
        self._choose_assistant(page)
        if not page.can_pay or (page.field("repeat_of") and not self._wants_repeat(cart.purchase)):
            return None
        return page

    def _choose_assistant(self, page):
        if query := self._pick(re.findall(r'href="(\?[^"]*assistant=\w+)', page.text)):
            page.go(page.url.partition("?")[0] + query)

    def _pay(self, cart, page, *, card="", fault=None):
        card = card or self.random.choice(CARDS)
        token, fields = page.card(card), {}
        if repeat := page.field("repeat_of"):
            fields["repeat_of"] = repeat["value"]
        if page.field("default-address"):
            fields["default_address"] = cart.purchase.recipient == "home"
        if page.field("budget") and self._chance(0.8):
            fields |= self._agree_to_budget(page, token)
        if card == "challenge":
            self.unsettled.add(cart.purchase)
        with self._charging(cart, fault, f"buyer pays {cart} with {card} and {fields}"):
            result = page.pay(token, **fields)
            self.log[-1] += result["error"] and f": {result['error']}"
        # Saving any card brings a challenge. Only a `challenge` card's is left open.
        if urlsplit(result["url"]).path.startswith("/pay/") and card != "challenge":
            self.stripe.authenticate(self.oracle.payments[-1].id)
            page.go(f"{result['url']}/return")
            self.oracle.check()

    def _agree_to_budget(self, page, card):
        [name] = [name for name in NAMES if f"let {name}" in page.text]
        self.favourite, limit = name, self.random.choice(LIMITS)
        agreement = Agreement("" if self.has_one_budget else name, limit * 100)
        self.oracle.agreements[SAVING[card]()] = agreement
        fields = {"budget": str(limit)}
        if choices := page.choices("replaces"):
            default = [choice["value"] for choice in choices if "checked" in choice]
            own = [choice["value"] for choice in choices if name in choice["label"]]
            fields["replaces"] = next(iter(default if self.has_one_budget else own), "none")
        return fields

    def _wants_repeat(self, purchase):
        oracle = self.oracle
        similar = filter(purchase.overlaps, PURCHASES)
        assert any(oracle.is_recent(each) or each in self.unsettled for each in similar), (
            f"false repeat: {purchase}"
        )
        wants = oracle.is_unpaid(purchase) and not oracle.is_in_challenge(purchase)
        self.log.append(f"buyer {'confirms' if wants else 'declines'} the repeat")
        return wants

    @contextmanager
    def _charging(self, cart, fault, description):
        fault = self.random.choice(FAULTS) if fault is None else fault
        self.log.append(description)
        if fault:
            self.shop.provider().fault(fault, kind="charge")
        yield
        if fault:
            if any(rule["hits"] for rule in self.stripe.faults()):
                self.unsettled.add(cart.purchase)
                self.log[-1] += f" ({fault})"
            self.stripe.clear_faults()
        self.oracle.check()

    def _press_in_account(self, button):
        page = Page(self.shop, f"/account/{self.shop.id}", self.buyer)
        if form := self._pick(page.forms(f">{button}</button>")):
            name = page.text.partition(form)[0].rpartition("<h3>")[2].partition("<")[0]
            self.log.append(f"buyer presses {button} for {name}")
            page.post(form)
            let_caches_expire()

    def _assistant(self):
        return self.assistants[self.random.choice([*NAMES, self.favourite, self.favourite])]

    def _is_current(self, cart):
        return cart.purchase in PURCHASES and self.oracle.is_current(cart.purchase)

    def _pick(self, options):
        return self.random.choice(list(options) or [None])

    def _chance(self, probability):
        return self.random.random() < probability
