"""Shipping in several parcels, on the pages."""

import re
from datetime import timedelta

import pytest
from django.utils import timezone

from tests.support.shops.users import member_of, staff_of
from tests.support.shops.vat_shop import buy_items, units


def contents(shop, order_id):
    return [parcel["line_items"] for parcel in shop.order(order_id)["shipments"]]


def send_as_offered(user, path):
    """Send a form with the quantities and dates that it starts with."""
    offered = re.findall(r'type="(?:number|date)" name="(\w+)" value="([^"]*)"', user.see(path))
    assert offered
    return user.do(path, **dict(offered))


def link(page, text):
    return re.search(rf'href="([^"]+)"[^>]*>{text}<', page)[1]


@pytest.mark.sample("False")
@pytest.mark.parametrize("is_staff", [False, True])
def test_a_user_ships_two_parcels_and_marks_a_parcel_delivered(acme, is_staff):
    order_id = buy_items(acme)
    user = staff_of("support") if is_staff else member_of(acme, "shipper")
    path = f"/admin/purchases/{order_id}/ship/" if is_staff else f"/orders/{order_id}/ship"
    assert "Tracked 48" in user.see(path)
    half = user.opens(path, quantity_0="2", quantity_1="0", carrier="UPS", tracking_number="1Z1")

    for _ in range(2):
        assert "The parcel is shipped." in half.send().text
    page = send_as_offered(user, path)
    assert 'href="https://www.ups.com/track?tracknum=1Z1"' in page
    user.do(link(page, "Edit tracking"), tracking_number="1Z2")
    delivery = link(page, "Mark delivered")
    later = timezone.now() + timedelta(days=2)
    assert "future" in user.do(delivery, delivered_on=f"{later:%Y-%m-%d}")
    assert "Parcel 1 is marked as delivered." in send_as_offered(user, delivery)

    first, second = acme.order(order_id)["shipments"]
    assert contents(acme, order_id) == [units(2), units(1, 1)]
    assert first["tracking_url"].endswith("=1Z2")
    assert (bool(first["delivered_at"]), second["delivered_at"]) == (True, None)


@pytest.mark.extended
def test_the_form_ships_only_the_units_that_it_showed(acme):
    order_id, manager = buy_items(acme), member_of(acme, "manager")
    path = f"/orders/{order_id}/ship"
    stale = manager.opens(path, quantity_0="1", quantity_1="0")
    assert "at least one item" in manager.do(path, quantity_0="0", quantity_1="0")
    assert "required" in manager.do(path, quantity_0="")
    acme.order_action(order_id, "ship", {"line_items": units(1)})

    assert "changed after you" in stale.send().text
    assert contents(acme, order_id) == [units(1)]


def test_the_form_leaves_out_units_in_a_pending_refund(acme):
    order_id, manager = buy_items(acme, "pm_card_pendingRefund"), member_of(acme, "manager")
    acme.order_action(order_id, "refund", {"line_items": units(1)})
    path = f"/orders/{order_id}/ship"

    send_as_offered(manager, path)
    assert "being refunded" in manager.do(path, quantity_0="1")
    manager.do(path, quantity_0="1", despite_refund="on")

    assert contents(acme, order_id) == [units(2, 1), units(1)]


def test_a_wrong_postcode_is_marked_in_the_address_form(acme):
    order_id = buy_items(acme)

    page = member_of(acme, "manager").do(f"/orders/{order_id}/shipping", postal_code="12345")

    assert 'id="id_postal_code_error"' in page


def test_a_batch_ships_the_remainder_unless_it_changed_after_the_preview(acme):
    unchanged, changed, repeated = (buy_items(acme, MUG=count) for count in (3, 2, 4))
    manager = member_of(acme, "manager")
    for order_id in (unchanged, repeated):
        acme.order_action(order_id, "ship", {"line_items": units(1), "tracking_number": "JD111"})
    rows = f"{unchanged},JD222\n{changed},JD333\n{repeated},JD111"
    preview = manager.client.post("/orders/ship", {"lines": rows}, follow=True)
    acme.order_action(changed, "ship", {"line_items": units(1)})

    result = manager.send(preview.redirect_chain[-1][0], {}).text

    for text in ("Tracked 48", "2 × The mug", "An earlier parcel has this tracking number."):
        assert text in preview.text
    assert "changed after you" in result
    assert contents(acme, unchanged) == [units(1), units(2)]
    assert contents(acme, changed) == contents(acme, repeated) == [units(1)]
    assert "Tracked 48" in manager.see("/orders/")
