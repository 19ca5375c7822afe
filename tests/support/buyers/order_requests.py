"""Make and decide buyers' requests through the REST API."""

from tests.support.shops.shop import Reply, Shop
from tests.support.shops.vat_shop import buy_items, units

OFFICE = {"line1": "7 Wharf Road", "city": "London", "postal_code": "N1 7GR", "country": "GB"}


def send_request(shop: Shop, order_id: str, *quantities: int, key="", **fields) -> Reply:
    """Ask as the agent to return these units of each line or, without any, to cancel."""
    body = (
        {"type": "return", "line_items": units(*quantities)} if quantities else {"type": "cancel"}
    )
    return shop.order_action(order_id, "requests", body | fields, key=key, role="agent")


def ask_for_address(shop: Shop, order_id: str, **fields) -> Reply:
    return send_request(shop, order_id, type="address", shipping_address=OFFICE | fields)


def requested(shop: Shop, order_id: str, *quantities: int, **fields) -> dict:
    response = send_request(shop, order_id, *quantities, **fields)
    assert response.status == 201, response.content
    return response.json()


def decide(shop: Shop, request: dict, decision: str, **fields) -> Reply:
    return shop.order_action(request["order_id"], f"requests/{request['id']}/{decision}", fields)


def current(shop: Shop, request: dict) -> dict:
    path = f"{{m}}/orders/{request['order_id']}/requests/{request['id']}"
    return shop.get(path, role="agent").json()


def shipped_items(shop: Shop, pm="pm_card_visa") -> str:
    """Buy and ship three mugs at 9.99 and a tee at 20.00, with 4.95 of postage."""
    order_id = buy_items(shop, pm)
    assert shop.order_action(order_id, "ship").status == 200
    return order_id
