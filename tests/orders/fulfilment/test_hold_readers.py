"""The back office, the dispute mail and events report the same shipping holds."""

from dataclasses import replace
from importlib import import_module

import pytest
from django.db import connection

from orders.accounting.shipping_holds import Code, shipping_holds
from orders.admin.formatting import order_badge
from orders.core.rules.order_rules import InvalidTransition
from orders.fulfilment.overrides import reject_if_held
from orders.mails.payment_notices import dispute_opened
from orders.models import Order
from orders.tasks import announce_changed_holds
from tests.orders.fulfilment.test_disputed_orders import disputed_order
from tests.orders.fulfilment.test_shipping_holds import BEANS_AND_MUGS, announced
from tests.support.buyers.order_requests import requested
from tests.support.providers.modes import go_live

pytestmark = pytest.mark.slow


@pytest.mark.extended
def test_the_back_office_status_names_any_hold(acme):
    order_id = acme.bought(**BEANS_AND_MUGS)
    requested(acme, order_id)

    assert "request to cancel: do not ship" in order_badge(Order.objects.get(id=order_id))


def test_the_mail_about_an_inquiry_says_not_to_ship(acme, stripe):
    order = Order.objects.get(id=disputed_order(acme, stripe, 500, "warning_needs_response"))

    mail = dispute_opened(order.external_movements.get(), order, status="inquiry")

    assert "Do not ship this order. On hold: bank inquiry." in str(mail)


def test_a_dispute_of_an_unknown_amount_stops_the_api_whatever_its_text(acme):
    order = Order.objects.get(id=acme.bought())
    [hold] = shipping_holds(order, {Code.DISPUTED: ""})

    with pytest.raises(InvalidTransition):
        reject_if_held(order, [replace(hold, detail="Reworded.")], despite=())


@pytest.mark.extended
def test_going_live_announces_the_hold_of_open_test_orders(acme):
    order_id, shipped = acme.bought(), acme.bought()
    acme.order_action(shipped, "ship")

    go_live(acme)
    announce_changed_holds()
    announce_changed_holds()

    assert (announced(order_id), announced(shipped)) == ([["test_order"]], [[]])


@pytest.mark.parametrize("was_held", [True, False])
def test_the_upgrade_announces_the_holds_that_it_lifts(acme, was_held):
    parcel, shipped = (acme.bought(shipping_address=None) for _ in range(2))
    service, addressed = acme.bought(shipping_amount=0), acme.bought()
    acme.order_action(shipped, "ship")
    migration = import_module("orders.migrations.0227_announce_lifted_holds")
    with connection.cursor() as cursor:
        cursor.execute(
            "UPDATE orders_merchant SET enforces_all_holds = %s WHERE id = %s", [was_held, acme.id]
        )

    migration.announce(None, connection.schema_editor())
    announce_changed_holds()

    assert (announced(parcel), announced(shipped)) == ([[]] if was_held else [], [[]])
    assert announced(service) == announced(addressed) == []
