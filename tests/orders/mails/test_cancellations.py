"""The emails about an order whose authorisation was voided or has expired."""

import pytest

from orders.models import CheckoutSession, Merchant, Order, Store
from orders.stores.sender import sync_due
from tests.orders.api.payments import payment_of, stripe_client
from tests.orders.erasure.scans import erase
from tests.orders.mails.test_budget_notices import manually_captured_cart
from tests.orders.mails.test_buyer_updates import buy_from_store, new_mails
from tests.orders.mails.test_notices import add_email
from tests.orders.stores.test_sync import connect
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.buyers.order_requests import decide, requested
from tests.support.shops.stores import stop_calling
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import BUYER

pytestmark = pytest.mark.slow

RELEASED = "The 35.00 USD reserved for this order was released"


@pytest.fixture
def order_id(acme, mails):
    order_id = acme.bought(buyer=BUYER, capture="manual")
    [confirmation] = new_mails(acme, mails)
    assert "The amount is reserved" in confirmation
    return order_id


@pytest.mark.sample("dashboard")
@pytest.mark.parametrize(
    "ending", [pytest.param("void", marks=pytest.mark.fast), "dashboard", "webhook", "capture"]
)
def test_the_buyer_gets_one_email_and_managers_one_for_an_expiry(
    acme, mails, stripe, order_id, ending
):
    manager, payment = add_email(member_of(acme, "manager")), payment_of(acme, order_id)
    has_expired = ending in ("webhook", "capture")
    if has_expired:
        stripe.expire(payment, canceled=ending == "webhook")
    if ending == "dashboard":
        stripe_client(acme, stripe).v1.payment_intents.cancel(payment)
    if ending in ("void", "capture"):
        acme.order_action(order_id, ending)
    acme.post_events(stripe)

    [mail] = new_mails(acme, mails)

    assert mail.startswith("[Test] Your order #1001 from Acme was cancelled")
    assert RELEASED in mail
    assert ("expired" in mail) == has_expired
    assert "/buyer/" not in mail  # a reopened checkout's link asks for a payment
    notices = [notice["Subject"] for notice in mails.received if notice["To"] == manager]
    expiry = "[Test] Authorisation of 35.00 USD expired for order #1001 (Acme)"
    assert notices == ([expiry] if has_expired else [])
    page = member_of(acme, "viewer").see(f"/orders/{order_id}")
    assert "Cancellation notice sent to ada@example.com" in page


@pytest.mark.extended
def test_is_in_the_buyers_language(acme, mails, order_id):
    CheckoutSession.objects.filter(orders=order_id).update(locale="de")
    acme.order_action(order_id, "void")

    [mail] = new_mails(acme, mails)

    assert "Ihre Bestellung #1001 bei Acme wurde storniert" in mail
    assert "wurde freigegeben" in mail


def test_only_managers_are_notified_if_updates_are_off(acme, mails, stripe, order_id):
    manager = add_email(member_of(acme, "manager"))
    Merchant.objects.filter(id=acme.id).update(sends_updates=False)
    stripe.expire(payment_of(acme, order_id))
    acme.post_events(stripe)

    [notice] = new_mails(acme, mails, manager)

    assert ("Do not ship" in notice, len(mails.received)) == (True, 1)


@pytest.mark.extended
def test_an_erased_buyer_gets_nothing(acme, mails, order_id):
    acme.order_action(order_id, "void")
    erase(acme.id, "--email", BUYER["email"], "--yes", "--force")

    new_mails(acme, mails)

    assert mails.received == []


def test_an_accepted_cancellation_reports_the_release_in_one_email(acme, mails, order_id):
    decide(acme, requested(acme, order_id), "accept", message="Come back soon.")

    [mail] = new_mails(acme, mails)

    assert mail.startswith("[Test] Your cancellation request for order #1001 was accepted")
    assert RELEASED in mail
    assert "Come back soon." in mail


def test_a_release_after_the_decision_has_its_own_email(acme, mails, stripe, order_id):
    request = requested(acme, order_id)
    stripe.fault("rate_limited", account=acme.account, method="POST", times=1)
    decide(acme, request, "accept")
    [decision] = new_mails(acme, mails)
    assert ("was accepted" in decision, "released" in decision) == (True, False)

    decide(acme, request, "accept")

    [mail] = new_mails(acme, mails)
    assert ("was cancelled" in mail, RELEASED in mail) == (True, True)


@pytest.mark.parametrize("sends_updates", [False, True])
def test_a_budgets_owner_is_always_notified_once(acme, mails, sends_updates):
    Merchant.objects.filter(id=acme.id).update(sends_updates=sends_updates)
    assistant = Assistant.of(stocked(acme))
    assistant.grant()
    cart = manually_captured_cart(assistant)
    assistant.pay_saved(cart)
    assert any("The amount is reserved" in mail for mail in new_mails(acme, mails))

    acme.order_action(Order.objects.get(checkout=cart).id, "void")

    [mail] = new_mails(acme, mails)
    assert "was released" in mail


@pytest.mark.extended
def test_is_sent_for_woocommerce_which_does_not_announce_it(acme, mails, woo):
    connect(acme, woo)
    woo.add_shipping("Standard", "5.00")
    order_id = buy_from_store(acme, capture="manual")
    sync_due()
    [confirmation] = new_mails(acme, mails)
    from_store = woo.emails()
    acme.order_action(order_id, "void")
    sync_due()
    stop_calling(Store.objects.all())

    [mail] = new_mails(acme, mails)

    assert ("is reserved" in confirmation, "was released" in mail) == (True, True)
    assert woo.emails() == from_store
