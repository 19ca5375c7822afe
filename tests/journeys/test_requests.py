"""A buyer requests an address change and a partial return."""

from orders.core.buyers.address_confirmations import confirmation_path
from tests.journeys.browser import PHONE
from tests.orders.order_requests.test_pages import link_of, requests_of
from tests.support.buyers.order_requests import requested
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import buy_items


def test_a_new_address_and_a_return_on_arrival(acme, visit):
    order_id, buyer, manager = buy_items(acme), visit(size=PHONE), visit(size=PHONE)
    buyer.go(link_of(order_id))
    buyer.see("Change the address").click()
    buyer.fill("Address", "7 Wharf Road")
    buyer.examine()
    buyer.press("Request address change")
    buyer.see("needs your confirmation")
    buyer.go(confirmation_path(requests_of(acme, order_id)[0]["id"]))
    buyer.examine()
    buyer.press("Confirm the new address")
    member_of(acme, "manager").enter(manager)
    manager.go(f"/orders/{order_id}")
    manager.follow("Accept")
    manager.examine()
    manager.press("Accept address change")
    manager.see("The order has the new address.")

    acme.order_action(order_id, "ship")
    requested(acme, order_id, 2, 1)
    acme.order_action(order_id, "refund", {"amount": 400})
    manager.go(f"/orders/{order_id}")
    manager.examine()
    manager.follow("Approve, refund on arrival")
    manager.press("Approve return")
    manager.follow("Items arrived")
    manager.page.get_by_role("group", name="The tee").get_by_label("Returned").fill("0")
    manager.choose("Was that amount for these items?", "Yes, deduct it")
    manager.see("comes to 15.98 USD")
    manager.examine()
    manager.press_twice("Accept and refund 15.98 USD")
    manager.see("15.98 USD refunded")
    assert acme.order(order_id)["amount_refunded"] == 1998
