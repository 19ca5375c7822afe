"""A manager or finance staff erases a customer from the customer's page."""

import re
from datetime import timedelta

import pytest
from django.db import connections

from audit.models import MutationAttempt
from orders.models import CheckoutSession, Mail, Order
from orders.ui.purchases import erase_action
from tests.orders.mails.conftest import mails  # noqa: F401
from tests.orders.mails.test_notices import add_email
from tests.orders.ui.conftest import in_both_uis
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.buyers.buyer import ADDRESS, EMAIL
from tests.support.shops.users import PASSWORD_FIELD, member_of, staff_of

BUYER = {"email": EMAIL}


def waiver(page):
    return re.search(r'name="waived" value="(.*?)"', page)[1]


def buyer_of(order_id):
    return Order.objects.get(id=order_id).buyer


@pytest.mark.sample("pages")
@pytest.mark.usefixtures("mails")
@in_both_uis
def test_previews_then_erases_once_with_the_password(acme, ui_user):
    add_email(member_of(acme, "manager"))
    consent = Assistant.of(stocked(acme)).grant()
    order_id, user = Order.objects.get(checkout=consent.checkout_id).id, ui_user.session
    path = re.search(r'href="(\S*erase\S*)"', user.see(ui_user.path(order_id, "customer")))[1]
    notices = Mail.objects.filter(merchant=acme.id, kind="security", subject__contains="erased")

    preview = user.see(path)
    assert "<dt>Budgets revoked</dt><dd>1</dd>" in preview
    assert f"Order {order_id} has not been shipped." in preview
    assert "Nothing was erased." in user.do(path)
    form = user.form(path, waived=waiver(preview))
    assert "Incorrect password" in user.send(path, form | {PASSWORD_FIELD: "wrong"}).text
    assert (buyer_of(order_id)["email"], notices.count()) == (EMAIL, 0)

    result, replay = user.send(path, form).text, user.send(path, form).text

    assert "personal data is erased. Stripe still has a saved payment method" in result
    assert "personal data is erased. This form was already submitted." in replay
    assert EMAIL not in path + result + notices.get().text
    entry = MutationAttempt.objects.get(order_id=order_id, mutation_type="erase_buyer")
    assert (entry.actor, buyer_of(order_id)) == (user.actor, {})
    assert "names no customer" in user.see(path)


@pytest.mark.extended
def test_is_only_for_the_merchants_managers_and_finance(acme, rival):
    order_id = acme.bought(buyer=BUYER)
    customer, admin_path = f"/orders/{order_id}/customer", f"/admin/purchases/{order_id}/customer/"

    for user, page, status in (
        (member_of(acme, "shipper"), customer, 403),
        (staff_of("support"), admin_path, 403),
        (member_of(rival, "manager"), customer, 404),
    ):
        path = page.replace("customer", "erase-customer")
        assert "Erase personal data" not in user.client.get(page).text
        assert user.confirm(path, {"intent": "0" * 32, **BUYER}).status_code == status
    assert buyer_of(order_id) == BUYER


@pytest.mark.extended
def test_waives_only_the_obstacles_that_it_showed(acme):
    manager, first = member_of(acme, "manager"), acme.bought(buyer=BUYER, shipping_address=ADDRESS)
    path = f"/orders/{first}/erase-customer"
    form = manager.form(path, waived=waiver(manager.see(path)))
    second = acme.bought(buyer=BUYER, shipping_address=ADDRESS)

    assert f"Nothing was erased. Order {second} has not" in manager.send(path, form).text
    assert buyer_of(first) == BUYER


def test_does_not_erase_a_buyer_who_took_over_the_cart(acme):
    manager, assistant = member_of(acme, "manager"), Assistant.of(stocked(acme))
    cart_id, other = assistant.cart(buyer=BUYER), {"email": "other@example.com"}
    form = manager.opens(f"/orders/{cart_id}/erase-customer")
    assistant.call("update_checkout", checkout_id=cart_id, buyer=other)

    assert "changed while this form was open" in form.send().text
    assert CheckoutSession.objects.get(id=cart_id).buyer == other


def test_shows_the_blocking_payment(acme):
    checkout_id = acme.checkout(buyer=BUYER)
    CheckoutSession.objects.filter(id=checkout_id).update(status="completing")

    page = member_of(acme, "manager").see(f"/orders/{checkout_id}/erase-customer")

    CheckoutSession.objects.filter(id=checkout_id).update(status="open")
    assert f"A payment holds checkout {checkout_id}" in page
    assert PASSWORD_FIELD not in page


def test_times_out_before_the_requests_deadline(acme, monkeypatch):
    manager, order_id = member_of(acme, "manager"), acme.bought(buyer=BUYER, shipping_address=None)
    form = manager.opens(f"/orders/{order_id}/erase-customer")
    monkeypatch.setattr(erase_action, "TIMEOUT", timedelta(milliseconds=50))
    other = connections.create_connection("default")

    with other.cursor() as cursor:
        cursor.execute("BEGIN")
        cursor.execute("SELECT FROM orders_order WHERE order_id = %s FOR UPDATE", [order_id])
        preview, result = manager.see(form.path), form.send().text
        cursor.execute("ROLLBACK")
    other.close()

    assert "did not finish in time" in preview
    assert "did not confirm the erasure" in result
    assert "erase_buyer command" in result
    assert buyer_of(order_id) == BUYER
