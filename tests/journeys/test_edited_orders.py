"""The manager and the buyer read an order whose items the shop's staff have changed."""

from orders.core.buyers.buyer_links import buyer_url
from tests.orders.api.woocommerce.conftest import merchant, sale, staff  # noqa: F401


def test_the_manager_records_the_payment_for_a_dearer_item(woo, sale, manager):  # noqa: F811
    woo.add_product("HOODIE", "30.00", name="Hoodie")
    sale.set_quantities(TEE=0, HOODIE=1)
    order = sale.row.order

    for path in (
        buyer_url(order.checkout_id, actor=order.actor, base_url=""),
        f"/orders/{sale.id}",
    ):
        manager.go(path)
        manager.see("3 × Blue mug, 1 × Hoodie. The shop has added 11.00 USD")
        manager.examine()
    manager.follow("Record the buyer's payment")
    manager.fill("Note", "Cash")
    manager.press("Mark as paid")

    assert "store_balance" not in sale.in_sarvex()
