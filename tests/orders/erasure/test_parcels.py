"""Erasing a buyer removes the links of their parcels, which can contain a postcode."""

import pytest

from idempotency.models import IdempotencyRecord, OutboxEvent
from orders.models import ShippingCorrection
from tests.orders.erasure.scans import erase, everything, places
from tests.orders.ui.purchases.test_ship_many import preview_batch
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import ADDRESS, BUYER, buy_items

pytestmark = pytest.mark.slow

LINK = "https://carrier.example/track?postcode=SW1A1AA&parcel="


@pytest.mark.extended
def test_a_parcel_keeps_its_tracking_number_and_loses_its_link(acme):
    order_id = buy_items(acme)
    acme.order_action(order_id, "ship", {"tracking_number": "77", "tracking_url": f"{LINK}76"})
    acme.order_action(order_id, "shipping", {"tracking_url": f"{LINK}77"})

    erase(acme.id, "--email", BUYER["email"], "--yes")

    [parcel] = acme.order(order_id)["shipments"]
    assert (parcel["tracking_number"], parcel["tracking_url"]) == ("77", None)
    assert "SW1A" not in str(ShippingCorrection.objects.filter(order=order_id).values().get())
    responses = IdempotencyRecord.objects.filter(merchant=acme.id).values_list("answer_body")
    assert not any(b"SW1A" in bytes(body) for (body,) in responses)
    assert "SW1A" not in str(list(OutboxEvent.objects.filter(subject=order_id).values("payload")))


def test_a_postcode_leaves_built_links_and_shipping_files(acme):
    order_id, manager = buy_items(acme), member_of(acme, "manager")
    rows = f"{order_id},77,Acme,{LINK}77\n{order_id},3S1,PostNL"
    manager.do(preview_batch(manager, rows)[0])
    suffix = f"-{ADDRESS['country']}-{ADDRESS['postal_code'].replace(' ', '')}"
    assert acme.order(order_id)["shipments"][1]["tracking_url"].endswith(f"3S1{suffix}")
    acme.order_action(order_id, "shipping", {"tracking_number": "3S2"})
    assert acme.order(order_id)["shipments"][1]["tracking_url"].endswith(f"3S2{suffix}")

    erase(acme.id, "--email", BUYER["email"], "--yes")

    assert acme.order(order_id)["shipments"][1]["tracking_url"].endswith("/3S2")
    assert not places(everything(), [f"{LINK}77", f"3S1{suffix}", f"3S2{suffix}"])
