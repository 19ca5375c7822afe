"""The buyer and the packer see a line's options, and that it will not be sent."""

import pytest

from orders.core.buyers.buyer_links import buyer_url
from orders.stores.sender import sync_due
from tests.support.shops.http_store import http_store  # noqa: F401
from tests.support.shops.shop import new_key
from tests.support.shops.vat_shop import units

TEE = "Tee (Colour: Forest green, Size: Large)"


@pytest.mark.extended
def test_an_assigned_line_is_named_with_its_options(acme, http_store, manager, phone):  # noqa: F811
    http_store.connect(acme)
    http_store.edit("order.", lambda body: body["order"].pop("items_reference"), times=100)
    options = {"Size": "Large", "Colour": "Forest green"}
    tee = {"name": "Tee", "quantity": 1, "unit_amount": 2000, "options": options}
    checkout_id = acme.checkout(
        line_items=[tee, {"name": "Mug", "quantity": 2, "unit_amount": 900}], metadata={}
    )
    order_id = acme.complete(checkout_id, new_key()).json()["order_id"]
    acme.order_action(order_id, "refund", {"amount": 2000})
    acme.order_action(order_id, "assign", {"line_items": units(1), "restock": True})
    sync_due(merchant_id=acme.id)

    manager.go(f"/orders/{order_id}")
    phone.go(buyer_url(checkout_id, actor="agent:default", base_url=""))

    manager.see(f"Do not pack 1 × {TEE}.")
    phone.see(f"Will not be sent: 1 × {TEE}")
    for visitor in (manager, phone):
        visitor.examine()
