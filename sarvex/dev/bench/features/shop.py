"""The merchant whose objects `requests.toml` names in braces."""

from __future__ import annotations

from datetime import timedelta
from functools import cached_property
from itertools import count
from typing import Any
from uuid import uuid4

from django.apps import apps
from django.conf import settings
from django.contrib.auth.models import User
from django.core.files.uploadedfile import SimpleUploadedFile
from django.db import connection
from django.utils import timezone

from orders.api.ucp.capabilities import LATEST
from orders.core.buyers.buyer_links import BuyerLink, order_path
from orders.merchants.merchants import create_api_key
from orders.merchants.set_merchant import set_merchant
from orders.merchants.users import create_member
from orders.models import Merchant, Order
from orders.platforms.agent_settings import set_agent_settings
from orders.platforms.profiles import enter_profile
from orders.sandbox.client import SandboxControl
from orders.stores.feeds.publish import publish_feed
from sarvex.dev.bench.features.callers import PROFILE_URL, Caller
from sarvex.dev.bench.features.rows import LIST, MERCHANT
from sarvex.dev.bench.goods import PAYMENT
from sarvex.dev.bench.product_search import add_products
from sarvex.dev.bench.sizes import Volume
from sarvex.dev.demos.assistant_seeding import connect_new_buyer
from sarvex.dev.demos.demo_agents import seed_public_keys

API = f"/merchants/{MERCHANT}"
REGULAR = "regular@example.com"  # the buyer of all recent purchases


class Shop:
    """Adds a catalogue and real purchases to the seeded merchant.

    A `new_` property returns another object each time, for a request that uses it up.
    """

    first_parcel, store_kind, doc = 1, "woocommerce", "operators/deployment.md"

    def __init__(self, volume: Volume) -> None:
        self.volume, self.opened_at, self._numbers = volume, timezone.now(), count(1)
        self.today = self.opened_at.date()
        self.this_month = f"{self.today:%Y-%m}"
        self.year_before = self.today - timedelta(days=364)
        self.sandbox = SandboxControl(settings.STRIPE_API_BASE)
        self.account = f"sk_test_seeded{volume.orders}"
        self._configure()
        self._sign_in()
        self._pick_samples()
        self.created: dict[str, Any] = {}

    def _configure(self) -> None:
        change: dict[str, Any] = {"actor": "system:bench", "now": self.opened_at}
        own: dict[str, Any] = change | {"merchant_id": MERCHANT}
        set_merchant(changes={"stripe_secret_key": self.account}, takes_other_account=True, **own)
        switches = {"guests": True, "buyers": True}
        set_agent_settings(values=LIST["links"], switches=switches, add_hosts=["localhost"], **own)
        seed_public_keys(self.sandbox, ["stripe"], merchant_id=MERCHANT, account=self.account)
        capabilities = {name: [{"version": LATEST}] for name in LIST["capabilities"]}
        profile = {"ucp": {"version": LATEST, "capabilities": capabilities}}
        enter_profile(url=PROFILE_URL, document=profile, **own)
        self.merchant = Merchant.objects.get(id=MERCHANT)
        publish_feed(merchant=self.merchant, platform="google", options=LIST["feed"], **change)
        add_products(connection.connection, MERCHANT, self.volume.products)
        self.merchant.products.update(stock=1_000_000, **LIST["product"])
        self.skus = list(self.merchant.products.order_by("id").values_list("sku", flat=True))
        self.newest_product, self.feed = self.merchant.products.last(), self.merchant.feeds.get()
        self.api = Caller(create_api_key(role="merchant", name="bench", **own)[0])
        key, self.agent_key = create_api_key(role="agent", name="bench", **own)
        self.agent = Caller(key)

    def _sign_in(self) -> None:
        buyer = connect_new_buyer(MERCHANT, email=REGULAR)
        self.assistant = Caller(buyer["token"])
        self.buyer, self.manager, self.staff = Caller(), Caller(), Caller()
        self.buyer.client.cookies.load(buyer["cookie"])
        for name in ("colleague", "manager"):
            create_member(merchant_id=MERCHANT, username=name, password="", role="manager")
        self.manager.client.force_login(User.objects.get(username="manager"))
        self.staff.client.force_login(User.objects.create_superuser("staff"))

    def _pick_samples(self) -> None:
        """Find seeded orders for the searches, of which one has every kind of id."""
        orders = self.merchant.orders.order_by("-created_at")
        self.without_email = orders.exclude(buyer__has_key="email")[0]
        self.sample = orders.filter(
            buyer__has_keys=["email", "phone"], amount_refunded__gt=0, status="shipped"
        )[0]
        self.charge, self.refund = self.sample.operations.order_by("created_at")
        self.day = self.sample.created_at.date()
        self.month_before = self.day - timedelta(days=30)
        self.amount = f"{self.sample.amount_total / 100:.2f}"
        self.refund_amount = f"{self.refund.amount / 100:.2f}"
        self.national_phone = "0" + self.sample.buyer["phone"].removeprefix("+44 ")
        self.surname = self.sample.buyer["name"].split()[-1]
        self.unshipped = list(orders.filter(status="confirmed")[: self.volume.recent])

    def buy(self, items: list[dict[str, Any]], *, email: str = "", **cart: Any) -> Order:
        buyer = {"email": email} if email else self.new_buyer
        checkout_id = self._checkout(items, buyer=buyer, **cart)
        mandate = {"mandate": self.created["mandate"]["id"]}
        self.agent.post(f"/checkout/{checkout_id}/complete", PAYMENT | mandate)
        return Order.objects.get(checkout_id=checkout_id)

    def _checkout(self, items: list[dict[str, Any]], **cart: Any) -> str:
        address = LIST["address"] | {"line1": f"{next(self._numbers)} Mill Lane"}  # not a duplicate
        cart |= {"line_items": items, "shipping_address": address}
        caller = self.api if "capture" in cart else self.agent
        return str(caller.post("/checkout", cart).json()["id"])

    def add_purchases(self) -> None:
        for sku in self.skus[: self.volume.recent]:
            self.recent = self.buy([{"sku": sku, "quantity": 1}], email=REGULAR)
        self.order, self.unassigned = self.new_order, self.new_order
        self.api.post(f"{API}/orders/{self.unassigned.id}/refund", {"amount": 100})
        self.authorized = self.new_authorized_order
        self.paid, self.open_checkout = self.new_paid_order, self.new_checkout
        self.sandbox.issuing(self.account).authorize(self.created["spare_card"]["reference"], 100)
        view = {"name": "To ship", "query": "queue=to_ship"}
        self.manager.submit("/orders/views", view)
        self.staff.submit("/admin/purchases/views/", view)
        self.link = order_path(self.order).removeprefix("/buyer/")
        self.open_link = BuyerLink.of(self.open_checkout, self.order.actor, 0).path.split("/")[-1]

    @cached_property
    def items(self) -> list[dict[str, Any]]:
        return [{"sku": sku, "quantity": 3} for sku in self.skus[: self.volume.lines]]

    @property
    def ucp_items(self) -> list[dict[str, Any]]:
        return [{"item": {"id": item["sku"]}, "quantity": 3} for item in self.items]

    @property
    def one_of_each(self) -> list[dict[str, int]]:
        return [{"index": index, "quantity": 1} for index in range(self.volume.lines)]

    @property
    def new_key(self) -> str:
        return uuid4().hex

    @property
    def new_cents(self) -> int:
        return 1 + next(self._numbers) % 99

    @property
    def new_amount(self) -> str:
        return f"0.{self.new_cents:02}"

    @property
    def new_intent(self) -> str:
        return str(self.api.post(f"{API}/confirmation-intents", LIST["intent"]).json()["id"])

    @property
    def new_buyer(self) -> dict[str, str]:
        return {"email": f"{self.new_key}@example.com"}

    @property
    def new_checkout(self) -> str:
        return self._checkout(self.items, buyer=self.new_buyer)

    @property
    def new_short_checkout(self) -> str:
        return self._checkout(self.items[:1], buyer=self.new_buyer)

    @property
    def new_cart(self) -> str:
        return str(self.agent.post("/ucp/carts", {"line_items": self.ucp_items}).json()["id"])

    @property
    def new_paid_order(self) -> Order:
        return self.buy(self.items)

    @property
    def new_authorized_order(self) -> Order:
        return self.buy(self.items, capture="manual")

    @property
    def new_shipped_order(self) -> Order:
        """One unit of each line has shipped."""
        order = self.new_paid_order
        self.api.post(f"{API}/orders/{order.id}/ship", {"line_items": self.one_of_each})
        return order

    @property
    def new_order(self) -> Order:
        """A shipped order, with a refund of one unit for each of its first lines."""
        order = self.new_shipped_order
        for item in self.one_of_each[: self.volume.refunds]:
            self.api.post(f"{API}/orders/{order.id}/refund", {"line_items": [item]})
        return order

    @property
    def tracking_numbers(self) -> str:
        rows = (f"{order.name},AB{n:09}GB,Royal Mail" for n, order in enumerate(self.unshipped))
        return "\n".join(["Order,Tracking number,Carrier", *rows])

    @property
    def new_price_list(self) -> SimpleUploadedFile:
        cents = self.new_cents
        rows = (f"{sku},{1 + n % 99}.{cents:02}" for n, sku in enumerate(self.skus))
        return SimpleUploadedFile("prices.csv", "\n".join(["sku,price", *rows]).encode())

    @property
    def new_shipment(self) -> str:
        response = self.manager.submit("/orders/ship", {"lines": self.tracking_numbers})
        return str(response["Location"].rpartition("/")[2])

    @property
    def new_import(self) -> str:
        fields = {"file": self.new_price_list}
        response = self.manager.submit("/orders/store/products/import", fields)
        return str(response["Location"].rpartition("/")[2])

    @property
    def cardholder(self) -> str:
        return self.sandbox.issuing(self.account).create_cardholder()

    @property
    def payee(self) -> str:
        return self.sandbox.connect(self.account).create_account()

    @cached_property
    def newest(self) -> dict[str, Any]:
        """The last row of each model, by its name."""
        return {model.__name__: model._default_manager.last() for model in apps.get_models()}
