"""Captures, withdrawals and second payments after a store has shipped an authorised order."""

from html import unescape

import pytest
from django.test import Client
from django.utils import timezone

from orders.models import CheckoutSession, Order
from tests.orders.mails.conftest import mails  # noqa: F401
from tests.orders.mails.test_buyer_updates import new_mails
from tests.orders.order_requests.test_pages import link_of, requests_of
from tests.orders.stores.test_following import buy, do, shop, sync  # noqa: F401
from tests.orders.stores.test_store_shipping import poll
from tests.orders.ui.forms.test_safe_choices import confirm, manager, opened  # noqa: F401
from tests.orders.ui.purchases.test_purchase_page import primary
from tests.support.buyers.order_requests import current, decide, requested
from tests.support.database.threads import at_once
from tests.support.shops.bookshop import line
from tests.support.shops.shop import new_key
from tests.support.shops.users import filled_in

pytestmark = pytest.mark.slow

BERLIN = {"line1": "Ring 1", "city": "Berlin", "postal_code": "10115", "country": "DE"}
ALREADY_SHIPPED = "Items of this purchase have already shipped."


@pytest.fixture
def row(shop):  # noqa: F811
    """An authorised order of three mugs and a shirt."""
    return sync(buy(shop, capture="manual"))


def ship(woo, row, mugs=0):
    """Ship some mugs, or else everything."""
    if mugs:
        woo.fulfil(row.stored_id, {0: mugs}, tracking_number="A")
    else:
        woo.complete(row.stored_id)
    return poll(row)


@pytest.mark.extended
def test_a_cancellation_voids_nothing_until_the_store_says_that_it_has_not_shipped(acme, woo, row):
    request = requested(acme, row.order_id)
    woo.fault("error_before", route="orders/*", method="GET")
    assert "could not confirm" in decide(acme, request, "accept").json()["detail"]

    woo.complete(row.stored_id)

    assert decide(acme, request, "accept").status == 409
    assert (poll(row).status, current(acme, request)["status"]) == ("created", "closed")


def test_accepting_again_after_an_unsent_void_asks_the_store_too(acme, woo, row, stripe):
    request = requested(acme, row.order_id)
    stripe.fault("rate_limited", account=acme.account, path="/v1/payment_intents/*", method="POST")
    assert decide(acme, request, "accept").status == 503

    woo.complete(row.stored_id)

    assert decide(acme, request, "accept").status == 409
    poll(row)
    assert (decide(acme, request, "accept").status, poll(row).status) == (409, "created")


def test_a_duplicate_that_cannot_read_the_store_gets_the_first_result(acme, woo, row):
    request = requested(acme, row.order_id)
    woo.fault("hang", route="orders/*", method="GET")

    responses = at_once(*[lambda: decide(acme, request, "accept")] * 2)

    assert [response.status for response in responses] == [200, 200]


def released(row):
    """Return the released units by line, and the restocked ones by SKU."""
    [entry] = Order.objects.get(id=row.order_id).item_refunds
    assert entry["shipping_amount"] == 0
    return (
        {each["index"]: each["quantity"] for each in entry["lines"]},
        {each["sku"]: each["quantity"] for each in entry.get("restocks", ())},
    )


def withdraw(acme, row, **typed):
    Order.objects.filter(id=row.order_id).update(shipping_address=BERLIN)
    path = f"{link_of(row.order_id)}/withdrawal"
    form = filled_in(Client().get(path).text) | {"name": "Eva", "email": "eva@example.com"}
    assert Client().post(path, form | typed).status_code == 303
    [request] = requests_of(acme, row.order_id)
    return request


class TestCaptureByItem:
    @pytest.mark.sample("3-asked0-expected0")
    @pytest.mark.parametrize(
        ("mugs", "asked", "expected"),
        [
            (3, {}, ({1: 1}, {"TEE": 1})),
            (3, {"line_items": line(1)}, ({1: 1}, {"TEE": 1})),
            (2, {"line_items": line(0)}, ({0: 1}, {"MUG": 1})),
        ],
    )
    def test_charges_for_the_shipped_items(self, acme, woo, row, manager, mugs, asked, expected):  # noqa: F811
        ship(woo, row, mugs)
        request, path = requested(acme, row.order_id, **asked), f"/orders/{row.order_id}"
        assert primary(manager.see(path)) == ["Capture the kept items"]
        form = manager.see(f"{path}/capture-items")

        confirm(opened(manager, f"{path}/capture-items"))

        assert (released(row), current(acme, request)["status"]) == (expected, "closed")
        assert "Quantity (up to 3)" in form
        assert "returned" not in form.lower()

    @pytest.mark.extended
    def test_restocks_only_unshipped_units(self, acme, woo, row):
        ship(woo, row, 2)

        do(acme, row.order_id, "capture", line_items=line(1), restock=True)

        assert released(row) == ({0: 3}, {"MUG": 1})


class TestWithdrawal:
    @pytest.mark.extended("0-typed1-Capture")
    @pytest.mark.parametrize(
        ("mugs", "typed", "button"),
        [(0, {"quantity_0": "0"}, "Capture"), (0, {}, "Capture"), (3, {}, "Capture items")],
    )
    def test_needs_the_capture_first(self, acme, woo, row, manager, mugs, typed, button):  # noqa: F811
        ship(woo, row, mugs)
        request = withdraw(acme, row, **typed)

        page = manager.see(f"/orders/{row.order_id}")

        assert (primary(page), "refunds now" in page) == ([button], False)
        assert "Capture it first" in decide(acme, request, "accept").json()["detail"]

    def test_is_voided_once_all_of_its_items_have_arrived(self, acme, woo, row):
        ship(woo, row)
        request = withdraw(acme, row)
        assert decide(acme, request, "approve", message="Send it to Unit 4").status == 200

        assert decide(acme, request, "accept", line_items=line(1)).status >= 400
        assert acme.order(row.order_id)["status"] == "created"
        assert decide(acme, request, "accept").status == 200
        assert acme.order(row.order_id)["status"] == "cancelled"


class TestLapsedAuthorisation:
    @pytest.fixture(params=["webhook", "capture"])
    def lapse(self, request, acme, stripe):
        def lapse(order):
            stripe.expire(order.payment_reference)
            if request.param == "webhook":
                acme.post_events(stripe)
            else:
                assert acme.order_action(order.id, "capture").status == 402

        return lapse

    def pay_again(self, acme, order):
        order_id = acme.complete(order.checkout_id, new_key()).json()["order_id"]
        sync(order_id)
        do(acme, order_id, "capture")
        return sync(order_id)

    @pytest.mark.sample("webhook")
    def test_holds_the_next_order(self, acme, woo, row, manager, lapse):  # noqa: F811
        first = ship(woo, row)
        # An authorisation outlasts its checkout by days.
        CheckoutSession.objects.filter(id=first.checkout_id).update(expires_at=timezone.now())
        lapse(first)

        second = self.pay_again(acme, first)

        assert woo.order(second.stored_id)["status"] == "on-hold"
        page = unescape(manager.see(f"/orders/{second.order_id}"))
        assert f"already shipped as order {first.name}" in page
        assert "Ship the order." not in page
        assert "refund or void one order" not in page
        assert acme.order_action(second.order_id, "ship").status >= 400
        do(acme, second.order_id, "ship", despite_holds=["likely_duplicate"])

    @pytest.mark.extended
    def test_keeps_the_checkout_payable_after_a_second_lapse(self, acme, woo, row, lapse):
        lapse(first := ship(woo, row))
        order_id = acme.complete(first.checkout_id, new_key()).json()["order_id"]
        CheckoutSession.objects.filter(id=first.checkout_id).update(expires_at=timezone.now())

        lapse(Order.objects.get(id=order_id))

        assert acme.complete(first.checkout_id, new_key()).status == 200

    @pytest.mark.extended
    def test_holds_nothing_if_nothing_has_shipped(self, acme, woo, row, lapse):
        lapse(first := poll(row))

        assert woo.order(self.pay_again(acme, first).stored_id)["status"] == "processing"

    @pytest.mark.sample("capture")
    def test_says_that_items_have_shipped(self, acme, woo, row, manager, mails, lapse):  # noqa: F811
        order = ship(woo, row)
        new_mails(acme, mails, to=order.buyer["email"])

        lapse(order)

        page = manager.see(f"/orders/{order.id}")
        assert "Any other order for them is not" in page
        assert ALREADY_SHIPPED in Client().get(link_of(order.id), follow=True).text
        [mail] = new_mails(acme, mails, to=order.buyer["email"])
        assert ALREADY_SHIPPED in mail
