"""A shipper fulfils orders, and can neither refund nor change settings."""

from io import StringIO

from django.core.management import call_command
from django.test import Client

from orders.models import Member, Order
from tests.orders.pages.test_accounts import CHOSEN, an_email, invite
from tests.support.shops.users import member_of


def test_joins_by_invitation_or_command(acme):
    Client().post(invite(member_of(acme, "manager"), an_email(), "shipper"), CHOSEN)
    call_command("create_member", acme.id, an_email(), "--role=shipper", stdout=StringIO())

    assert Member.objects.filter(merchant=acme.id, role="shipper").count() == 2


def test_captures_in_full_and_ships_but_cannot_refund(acme, stripe):
    shipper, order_id = member_of(acme, "shipper"), acme.bought(capture="manual")
    path = f"/orders/{order_id}"

    shipper.see(f"{path}/void", status=403)
    assert "Only a manager can capture less" in shipper.do(f"{path}/capture", amount="1.00")
    shipper.do(f"{path}/capture")
    shipper.do(f"{path}/ship", carrier="DHL", tracking_number="1")
    page = shipper.do(f"{path}/shipping", carrier="DHL", tracking_number="2")

    order = Order.objects.get(id=order_id)
    assert (order.status, order.tracking_number, order.amount_captured) == ("shipped", "2", 3500)
    assert f"{path}/refund" not in page
    shipper.see(f"{path}/refund", status=403)
