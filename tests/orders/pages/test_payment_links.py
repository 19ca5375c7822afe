"""A manager picks products and gets a link, which a customer pays on the buyer's page."""

import html
import re
from datetime import timedelta
from functools import partial
from urllib.parse import urlencode

import pytest
from django.contrib.auth.models import User
from django.test import Client
from django.utils import timezone

from idempotency.models import OutboxEvent
from orders.anomalies.anomalies import anomalies
from orders.merchants.end_access import end_access
from orders.merchants.team import change_role, remove_member
from orders.models import CheckoutSession, Member, Merchant, Order, Product, Store
from orders.purchases.actions import group_actions
from orders.purchases.history_texts import actor_name
from orders.purchases.timeline import purchase_timeline
from orders.stores.connect import set_store
from tests.orders.mails.conftest import mails  # noqa: F401
from tests.orders.mails.servers import text_of
from tests.orders.mails.test_automatic import deliver_twice
from tests.orders.merchants.test_set_merchant import run_set_merchant
from tests.support.buyers.buyer import ADDRESS, EMAIL, Tab, add_public_keys
from tests.support.database.threads import at_once
from tests.support.providers.modes import go_live
from tests.support.shops.german_shop import open_roastery
from tests.support.shops.http_store import http_store  # noqa: F401
from tests.support.shops.shop import open_shop
from tests.support.shops.stores import (
    add_download,
    add_product,
    change_cart,
    items,
    open_cart,
    stock_of,
    stop_calling,
)
from tests.support.shops.users import member_of, staff_of

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("stripe")]

NEW, UNPAID = "/orders/payment-links/new", "/orders/?queue=links"
BERLIN = {"name": "Eva Roth", "line1": "Ring 1", "city": "Berlin", "postal_code": "10115"}


@pytest.fixture
def shop(acme):
    add_public_keys(acme)
    add_product(acme, "MUG", stock=3)
    add_download(acme)
    return acme


@pytest.fixture
def anna(shop):
    return member_of(shop, "manager")


def quantities(**by_sku):
    return {f"quantity:{sku}": str(quantity) for sku, quantity in by_sku.items()}


def picks_in(page):
    """Return the quantity field of each listed product, in the page's order."""
    return re.findall(r'name="quantity:(.*?)" value="(.*?)"', html.unescape(page))


def link_in(page):
    found = re.search(r'data-copy="payment link">(.*?)<', page)
    return found and found[1]


def create_link(manager, **by_sku):
    """Return the id of the new link's checkout."""
    return re.search(r"cs_[0-9a-f]{32}", link_in(manager.do(NEW, **quantities(**by_sku))))[0]


def pay(shop, manager, checkout_id, **fields):
    tab = Tab(shop, checkout_id, manager.actor)
    assert not tab.pay(tab.card(), **fields)["error"]
    return Order.objects.get(checkout=checkout_id)


def checkouts(shop):
    return CheckoutSession.objects.filter(merchant=shop.id)


class TestTheLink:
    @pytest.mark.fast
    def test_is_paid_once_with_the_shops_tax_shipping_and_code(self, acme):
        add_public_keys(open_roastery(acme))
        anna = member_of(acme, "manager")

        link = link_in(anna.do(NEW, **quantities(BEANS=2, MUG=2)))
        tab, other_tab = (Tab(acme, checkouts(acme).get().id, anna.actor) for _ in range(2))
        tab.go(link)
        tab.submit(email="eva@example.com", country="DE", **BERLIN)
        tab.submit(discount_code="TEN")
        other_tab.go(link)
        cards = tab.card(), other_tab.card()
        tab.pay(cards[0], email="eva@example.com")
        other_tab.pay(cards[1], email="eva@example.com")

        [order], [charge] = acme.orders(), acme.operations()
        assert (order["amount_total"], charge["amount"]) == (4800, 4800)  # 48.00 - 4.80 + 4.80
        assert "Order confirmed" in tab.go(link)
        receipt = tab.go(f"{link}/receipt")
        assert all(text in receipt for text in ("Eva Roth", "DHL", "19%", "7%"))

    @pytest.mark.fast
    def test_takes_real_payments_after_going_live(self):
        shop = open_shop("acme", handlers=("paypal", "braintree"))
        add_download(shop)
        anna = member_of(shop, "manager")
        checkout_id = create_link(anna, EBOOK=1)

        go_live(shop, "paypal")

        page = Tab(shop, checkout_id, anna.actor).text
        assert 'data-handler="paypal"' in page
        assert "braintree" not in page  # still in test mode

    @pytest.mark.extended
    def test_lasts_a_week_and_holds_no_stock(self, shop, anna):
        checkout = checkouts(shop).get(id=create_link(anna, MUG=3))

        assert checkout.expires_at - checkout.created_at == timedelta(days=7)
        until = re.search(r"paid once, until <time[^>]*>", anna.see(f"/orders/{checkout.id}"))[0]
        assert f"{checkout.expires_at:%Y-%m-%dT%H:%M}" in until
        assert stock_of(shop) == (3, 0)

    @pytest.mark.extended
    def test_is_listed_and_copyable_until_it_is_paid(self, shop, anna):
        link = link_in(anna.do(NEW, name="Eva Roth", **quantities(MUG=1)))
        checkout_id, cart_id = checkouts(shop).get().id, open_cart(shop)
        colleague = member_of(shop, "manager")

        assert "Unpaid links" in colleague.see("/orders/")
        assert set(re.findall(r"cs_\w+", colleague.see(UNPAID))) == {checkout_id}
        assert "Eva Roth" in colleague.see(UNPAID)
        assert link_in(colleague.see(f"/orders/{checkout_id}")) == link
        assert not link_in(colleague.see(f"/orders/{cart_id}"))

        order = pay(shop, anna, checkout_id)

        listed, page = colleague.see("/orders/"), colleague.see(f"/orders/{order.id}")
        assert order.id in listed
        assert "Unpaid links" not in listed
        assert "Payment link created" in page
        assert not link_in(page)
        assert stock_of(shop) == (2, 0)

    @pytest.mark.extended
    def test_leaves_a_history_that_tells_the_manager_from_the_buyer(self, shop, anna):
        order = pay(shop, anna, create_link(anna, MUG=1))
        anna.do(f"/orders/{order.id}/refund", amount="5")

        actions = group_actions(
            [e for e in purchase_timeline(order.checkout) if not e.is_technical]
        )

        actors = [actor_name(action.result.actor) for action in actions]
        assert actors == [anna.username, "The buyer", "The buyer", anna.username]

    def test_sends_the_receipt_and_queues_the_webhook(self, shop, anna, mails):  # noqa: F811
        run_set_merchant(shop.id, "--receipts=automatic")

        order = pay(shop, anna, create_link(anna, EBOOK=1), email="eva@example.com")
        deliver_twice(shop)

        [receipt] = [mail for mail in mails.received if mail["To"] == "eva@example.com"]
        assert Tab(shop, order.checkout_id, anna.actor).link in text_of(receipt)
        assert OutboxEvent.objects.filter(merchant=shop.id, topic="sync.order.created").count() == 1

    @pytest.mark.extended
    def test_charges_no_new_price_unseen_and_no_item_that_has_sold_out(self, shop, anna):
        dearer, sold_out = (
            Tab(shop, create_link(anna, **{sku: 1}), anna.actor) for sku in ("EBOOK", "MUG")
        )
        cards = dearer.card(), sold_out.card()
        Product.objects.filter(merchant=shop.id, sku="EBOOK").update(unit_amount=1100)
        Product.objects.filter(merchant=shop.id, sku="MUG").update(stock=0)

        assert "11.00" in dearer.go(dearer.pay(cards[0])["url"])
        assert "out of stock" in sold_out.go(sold_out.pay(cards[1])["url"])
        assert shop.operations() == []

    @pytest.mark.extended
    def test_is_no_repeat_of_another_customers_link(self, shop, anna):

        for email in ("eva@example.com", "max@example.com"):
            pay(shop, anna, create_link(anna, EBOOK=1), email=email)

        assert len(shop.orders()) == 2
        assert not anomalies(shop.id, now=timezone.now())
        assert "Likely duplicates" not in anna.see("/orders/")

    @pytest.mark.extended
    def test_is_not_subject_to_the_rules_for_agents(self, shop, anna):
        Merchant.objects.filter(id=shop.id).update(
            requires_confirmation=True, enforced_agents=["default", f"{anna.username}@pages"]
        )

        assert pay(shop, anna, create_link(anna, EBOOK=1)).amount_captured == 1000

    def test_can_be_cancelled_until_it_is_paid(self, shop, anna):
        unpaid, paid = create_link(anna, EBOOK=1), create_link(anna, EBOOK=2)
        pay(shop, anna, paid)

        assert not link_in(anna.send(f"/orders/{unpaid}/cancel-link", {}).text)
        assert "Checkout cancelled" in Tab(shop, unpaid, anna.actor).text
        assert "was not cancelled" in anna.send(f"/orders/{paid}/cancel-link", {}).text
        assert anna.send(f"/orders/{open_cart(shop)}/cancel-link", {}).status_code == 404
        assert "Unpaid links" not in anna.see("/orders/")
        logged = [(entry["mutation_type"], entry["actor"]) for entry in shop.mutations()]
        assert {("create_checkout", anna.actor), ("cancel_checkout", anna.actor)} <= {*logged}

    def test_is_no_longer_offered_once_it_has_expired(self, shop, anna):
        checkout_id = create_link(anna, EBOOK=1)

        checkouts(shop).update(expires_at=timezone.now())

        assert not link_in(anna.see(f"/orders/{checkout_id}"))
        assert "Unpaid links" not in anna.see("/orders/")

    @pytest.mark.sample("removed")
    @pytest.mark.parametrize(
        "end",
        [
            pytest.param(partial(remove_member, keep_keys=True), marks=pytest.mark.fast),
            partial(change_role, role="shipper"),
            lambda member, **by: end_access(username=member.user.username, keep_keys=False, **by),
        ],
        ids=["removed", "demoted", "account closed"],
    )
    def test_ends_when_its_creator_stops_being_a_manager(self, shop, anna, end):
        checkout_id, other = create_link(anna, EBOOK=1), member_of(shop, "manager")
        open_tab = Tab(shop, checkout_id, anna.actor)
        card = open_tab.card()

        end(Member.objects.get(user__username=anna.username), actor=other.actor, now=timezone.now())

        open_tab.pay(card, email="eva@example.com")
        assert shop.operations() == []
        ended = Tab(shop, checkout_id, anna.actor)
        assert not ended.can_pay
        assert "To finish this purchase, contact the shop." in ended.text
        page = other.see(f"/orders/{checkout_id}")
        assert "This link no longer works" in page
        assert not link_in(page)


class TestTheForm:
    def test_a_search_sends_the_picks_in_the_body_and_creates_no_link(self, shop, anna):
        """A proxy refuses a URL with a hundred long SKUs."""
        page = anna.do(NEW, **quantities(MUG=2), search="book", find="")

        assert '<form class="narrow stack" method="post"' in page
        assert 'name="quantity:MUG" value="2"' in page
        assert not CheckoutSession.objects.filter(merchant=shop.id).exists()

    def test_keeps_the_picks_through_a_search_of_a_large_catalogue(self, shop, anna):
        for number in range(25):
            add_product(shop, f"CUP{number}")
        add_product(open_shop("rival"), "EBOOK-2")

        first = anna.see(NEW)
        found = anna.see(f"{NEW}?{urlencode(quantities(MUG=2, CUP1=0) | {'search': 'book'})}")

        assert len(picks_in(first)) == 20
        assert "Search to find more" in first
        assert picks_in(found) == [("MUG", "2"), ("EBOOK", "")]
        assert "The mug" in found

    @pytest.mark.extended
    def test_sells_a_connected_stores_products(self, shop, anna, http_store):  # noqa: F811
        http_store.connect(shop)
        found = anna.see(f"{NEW}?{urlencode(quantities(MUG=2) | {'search': 'poster'})}")

        order = pay(shop, anna, create_link(anna, MUG=2))

        assert picks_in(found) == [("MUG", "2"), ("POSTER", "")]
        assert (order.checkout.amount_subtotal, order.checkout.shipping_amount) == (2400, 500)
        assert order.checkout.tax_amount

    @pytest.mark.extended
    def test_sells_a_woocommerce_variation(self, shop, anna, woo):
        parent = woo.add_product("HOODIE", "", name="Hoodie")
        woo.add_product("HOODIE-M", "42.00", parent=parent, attributes={"Size": "M"})
        woo.add_product("CAP", "9.00", name="Cap")
        woo.add_shipping("Standard", "5.00")
        options, now = woo.credentials(), timezone.now()
        set_store(
            merchant_id=shop.id, kind="woocommerce", options=options, actor="system:t", now=now
        )
        picks = {"HOODIE-M": 1}

        found = anna.see(f"{NEW}?{urlencode(quantities(**picks) | {'search': 'cap'})}")
        order = pay(shop, anna, create_link(anna, **picks))

        stop_calling(Store.objects.filter(merchant=shop.id))
        assert picks_in(found) == [("HOODIE-M", "1"), ("CAP", "")]
        assert "42.00" in found
        assert order.amount_total == 4700

    def test_keeps_the_picks_while_the_store_is_down(self, shop, anna, http_store):  # noqa: F811
        http_store.connect(shop)
        form = anna.opens(NEW, **quantities(MUG=2))
        http_store.go_down()

        failed = form.send()
        http_store.recover()

        assert "Your store did not list its products." in failed.text
        assert picks_in(failed.text) == [("MUG", "2")]
        assert link_in(form.send().text)

    @pytest.mark.fast
    def test_creates_one_link_for_a_double_click(self, shop, anna):
        form = anna.form(NEW, **quantities(MUG=1))
        clients = [Client(), Client()]
        for client in clients:
            client.force_login(User.objects.get(username=anna.username))

        responses = at_once(*(partial(client.post, NEW, form) for client in clients))

        path = f"/orders/{checkouts(shop).get().id}"
        assert [response["Location"] for response in responses] == [path, path]
        assert "not a new one" in anna.send(NEW, form).text

    def test_asks_before_a_used_form_creates_another_link(self, shop, anna):
        form = anna.opens(NEW, **quantities(MUG=1))
        form.send()
        form.fields |= quantities(MUG=2)

        assert "Submit it again to create another." in form.send().text
        assert checkouts(shop).count() == 1
        assert link_in(form.send().text)
        assert checkouts(shop).count() == 2

    def test_explains_a_rejection_and_keeps_the_picks(self, shop, anna):
        add_product(open_shop("rival"), "VASE")
        cases = {
            "at least one product": {},
            "Only 3 of MUG left.": {"EBOOK": "1", "MUG": "4"},
            "does not sell VASE": {"VASE": "1"},
            "must be a whole number": {"MUG": "1.5"},
            "whole number up to": {"MUG": "-1"},
            "up to 9,999": {"EBOOK": "10000"},
        }
        for message, picks in cases.items():
            response = anna.opens(NEW, **quantities(**picks)).send()

            assert (response.status_code, message in response.text) == (422, True), message
            assert picks.items() <= dict(picks_in(response.text)).items()
        assert not checkouts(shop).exists()

    def test_needs_products(self, shop, anna):
        Product.objects.filter(merchant=shop.id).update(is_active=False)

        page = anna.see(NEW)

        assert "No products for sale" in page
        assert "Create link" not in page

    def test_needs_a_provider_that_works_on_the_payment_page(self, acme):
        add_product(acme)  # Stripe has no publishable key
        form = {"intent": "a" * 32, **quantities(MUG=1)}

        assert "No provider is set up" in member_of(acme, "manager").send(NEW, form).text
        assert not checkouts(acme).exists()


@pytest.mark.extended
def test_only_the_shops_managers_get_or_cancel_a_link(shop, anna):
    checkout_id, form = create_link(anna, MUG=1), anna.form(NEW, **quantities(MUG=1))
    viewer, rival = member_of(shop, "viewer"), member_of(open_shop("rival"), "manager")
    cancel = f"/orders/{checkout_id}/cancel-link"

    viewer.see(NEW, status=403)
    assert [viewer.send(path, form).status_code for path in (NEW, cancel)] == [403, 403]
    assert NEW not in viewer.see("/orders/")
    assert NEW in anna.see("/orders/")
    assert "_secret_" not in viewer.see(f"/orders/{checkout_id}")
    assert "_secret_" not in staff_of("support").see(f"/admin/purchases/{checkout_id}")
    assert rival.send(cancel, {}).status_code == 404
    assert checkout_id not in rival.see(UNPAID)
    assert checkouts(shop).get().status == "open"


@pytest.mark.extended
def test_the_customer_corrects_the_name_that_the_manager_heard(shop, anna):
    link = link_in(anna.do(NEW, name="Aida Bayer", **quantities(MUG=1)))

    checkout_id = re.search(r"cs_[0-9a-f]{32}", link)[0]
    tab, form = Tab(shop, checkout_id, anna.actor), ADDRESS | {"email": EMAIL}
    form |= {"buyer_name": "Aida Bayer", "initial-buyer_name": "Aida Bayer"}
    tab.submit(**form)
    assert "Choose your own name" in tab.text
    tab.submit(**form, receipt_name="Ada Buyer")

    assert pay(shop, anna, checkout_id).buyer["name"] == "Ada Buyer"


@pytest.mark.extended
def test_an_agent_cannot_change_a_link(shop, anna):
    checkout_id = create_link(anna, MUG=1)

    assert change_cart(shop, checkout_id, line_items=items(MUG=3)).status == 403
    assert pay(shop, anna, checkout_id).amount_total == 1500


@pytest.mark.extended
def test_guessing_codes_is_limited_as_for_a_guest(shop, anna, settings):
    settings.SARVEX_GUEST_RATE_LIMIT = 1
    tab = Tab(shop, create_link(anna, MUG=1), anna.actor)

    tab.submit(discount_code="A")

    assert "too many attempts" in tab.submit(discount_code="B")
