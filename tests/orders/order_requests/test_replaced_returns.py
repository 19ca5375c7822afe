"""A replacement answers the units of a return that were asked for before it."""

import pytest
from django.test import Client

from orders.tasks import close_requests
from orders.webhooks.publish import publish_events
from tests.orders.mails.conftest import mails  # noqa: F401
from tests.orders.mails.test_buyer_updates import new_mails
from tests.orders.order_requests.test_pages import decision_path, link_of, requests_of
from tests.protocols.models import Model
from tests.support.buyers.order_requests import current, decide, requested
from tests.support.shops.bookshop import MUG, buy, line
from tests.support.shops.users import filled_in, member_of

pytestmark = pytest.mark.slow


def send_again(shop, order_id, parcel=1):
    body = {"replaces": f"shp_{order_id}_{parcel}", "line_items": line(MUG)}
    assert shop.order_action(order_id, "ship", body).status == 200


def next_step(shop, order_id):
    return Model(shop).call("get_order", order_id=order_id)["next_step"]


@pytest.mark.fast
def test_a_replaced_return_is_closed_and_everyone_is_told(acme, mails):  # noqa: F811
    order_id, told = buy(acme, ships=True), "is closed. The merchant has sent a replacement"
    request = requested(acme, order_id, 0, 1)
    decide(acme, request, "approve", message="Send it to Unit 4.")
    assert "decision" not in next_step(acme, order_id)
    new_mails(acme, mails, to="eva@example.com")

    send_again(acme, order_id)

    assert decide(acme, request, "accept", despite_replacement=True).status == 409
    step = next_step(acme, order_id)
    assert ("tracking" in step, "Pass on" in step) == (True, False)
    close_requests()
    assert acme.order(order_id)["amount_refunded"] == 0
    assert told in next_step(acme, order_id)
    assert told in Client().get(link_of(order_id)).text
    assert told in " ".join(" ".join(new_mails(acme, mails, to="eva@example.com")).split())
    while publish_events():
        pass
    events = [event["data"] for event in acme.get("{m}/events").json()["data"]]
    *_, last = (event for event in events if event["object"] == "order_request")
    assert (last["status"], told in last["status_message"]) == ("closed", True)


def test_the_other_unit_stays_open_even_if_the_replacement_is_sent_again(acme):
    order_id = buy(acme, mugs=2, ships=True)
    request = requested(acme, order_id, 0, 2)

    send_again(acme, order_id)
    send_again(acme, order_id, parcel=2)

    step = next_step(acme, order_id)
    assert "still open for 1 × Mug. The merchant has sent a replacement for 1 × Mug." in step
    manager, path = member_of(acme, "manager"), decision_path(request, "accept")
    assert "still open for 1 × Mug" in manager.see(f"/orders/{order_id}")
    assert "clear its quantity" not in manager.see(path)
    manager.do(path, despite_replacement="on")
    assert "for 1 × Mug. 9.10 EUR was refunded" in current(acme, request)["status_message"]


def test_a_withdrawal_keeps_its_refund(acme):
    order_id = buy(acme, ships=True)
    path = f"{link_of(order_id)}/withdrawal"
    form = filled_in(Client().get(path).text) | {"name": "Eva", "email": "eva@example.com"}
    Client().post(path, form)
    [request] = requests_of(acme, order_id)

    send_again(acme, order_id)

    assert "decision" not in next_step(acme, order_id)
    assert "To withdraw" not in next_step(acme, order_id)
    assert decide(acme, request, "accept", despite_replacement=True).json()["amount"] == 4470
