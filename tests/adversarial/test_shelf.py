"""After any history of sales, edits, imports and warehouse updates, the stock equals the shelf.

Every writer acts on what it saw some steps ago, as people and scheduled jobs do.
"""

from io import StringIO
from random import Random

import pytest
from django.core.management import call_command

from orders.models import Product
from tests.adversarial.test_histories import seeds
from tests.orders.api.rest.test_catalogue import send
from tests.orders.pages.store.rows import BASE, form_of
from tests.orders.pages.store.test_import import preview
from tests.support.shops.shop import new_key
from tests.support.shops.stores import items, new_buyer, open_cart
from tests.support.shops.users import member_of

pytestmark = pytest.mark.slow
SKUS = ("CAP", "MUG", "TEE")


class History:
    """`shelf` has the unsold items, and `prices` what the merchant last decided."""

    def __init__(self, shop, seed, path):
        self.shop, self.random, self.path = shop, Random(seed), path
        self.manager, self.authorised = member_of(shop, "manager"), []
        self.shelf, self.prices = dict.fromkeys(SKUS, 6), dict.fromkeys(SKUS, 10)
        self.write_file()
        self.import_again()

    def sku(self):
        return self.random.choice(SKUS)

    def meanwhile(self):
        for _ in range(self.random.randrange(3)):
            self.random.choice([self.sell, self.sell, self.void, self.deliver])()

    def write_file(self):
        rows = (f"{sku},{sku},{self.prices[sku]},{self.shelf[sku]}\n" for sku in SKUS)
        self.path.write_text("sku,name,price,stock\n" + "".join(rows))

    def sell(self):
        sku, quantity = self.sku(), self.random.randint(1, 3)
        cart = open_cart(
            self.shop,
            items(**{sku: quantity}),
            role="merchant",
            capture="manual",
            buyer=new_buyer(),
        )
        reply = self.shop.complete(cart, new_key())
        assert (reply.status == 200) == (quantity <= self.shelf[sku]), reply.content
        if reply.status == 200:
            self.shelf[sku] -= quantity
            self.authorised.append((reply.json()["order_id"], sku, quantity))

    def void(self):
        if self.authorised:
            order_id, sku, quantity = self.authorised.pop()
            assert self.shop.order_action(order_id, "void").status == 200
            self.shelf[sku] += quantity

    def deliver(self):
        sku, key = self.sku(), new_key()
        change = self.random.randint(-min(self.shelf[sku], 2), 5)
        self.shelf[sku] += change
        for _ in range(2):
            send(self.shop, "POST", f"products/{sku}", {"stock_change": change}, key=key)

    def count_in_the_warehouse(self):
        sku, found = self.sku(), self.random.randrange(3)
        for is_late in (True, False):
            listed = self.shop.get(f"{{m}}/products?include=all&sku={sku}").json()["data"][0]
            body = {"stock": self.shelf[sku] + found, "expected_stock": listed["stock"]}
            if is_late:
                self.meanwhile()
            if send(self.shop, "POST", f"products/{sku}", body).status == 200:
                break
        self.shelf[sku] += found

    def edit(self):
        sku, found = self.sku(), self.random.randrange(2)
        path = f"{BASE}/products/{Product.objects.get(merchant=self.shop.id, sku=sku).id}"
        self.prices[sku] = self.random.randint(8, 12)
        form = form_of(self.manager.see(path))
        form |= {"unit_amount": str(self.prices[sku]), "stock": str(self.shelf[sku] + found)}
        self.meanwhile()
        self.shelf[sku] += found
        if (page := self.manager.send(path, form)).status_code != 200:
            self.manager.send(path, form_of(page.text) | {"stock": str(self.shelf[sku])})

    def import_again(self):
        answers = self.random.choice([(), ("changed_stock=new", "changed_values=new")])
        options = [f"--answer={answer}" for answer in answers]
        output = {"stdout": StringIO(), "stderr": StringIO()}
        call_command("import_products", self.shop.id, str(self.path), *options, **output)

    def upload_again(self):
        url = preview(self.manager, self.path.read_text())
        self.meanwhile()
        self.manager.send(url, {})

    def take_stock(self):
        """Upload a new file and choose its values. Count again if the preview comes back."""
        found, sku = self.random.randrange(2), self.sku()
        self.prices[self.sku()] = self.random.randint(8, 12)
        for is_late in (True, False):
            self.shelf[sku] += found
            self.write_file()
            self.shelf[sku] -= found
            chosen = {
                "answer.changed_stock": "file",
                "answer.changed_values": "file",
                "preview": "",
            }
            url = preview(self.manager, self.path.read_text())
            url = self.manager.client.post(url, chosen)["Location"]
            can_import = ">Import</button>" in self.manager.see(url)
            if is_late:
                self.meanwhile()
            if not can_import or "Import finished" in self.manager.send(url, {}).text:
                break
        self.shelf[sku] += found


@pytest.mark.parametrize("seed", seeds())
def test_the_stock_equals_the_shelf(acme, tmp_path, seed):
    history, done = History(acme, seed, tmp_path / "products.csv"), []
    steps = "sell deliver count_in_the_warehouse edit import_again upload_again take_stock"
    for _ in range(40):
        done.append(history.random.choice(steps.split()))
        getattr(history, done[-1])()

        stored = Product.objects.filter(merchant=acme.id).values_list("sku", "stock", "unit_amount")
        expected = {(sku, history.shelf[sku], history.prices[sku] * 100) for sku in SKUS}
        assert set(stored) == expected, " ".join(done)
