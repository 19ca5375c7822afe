"""A merchant's ordinary week, in a browser."""

import csv
from pathlib import Path

import pytest
from django.utils import timezone

from tests.journeys.browser import DESKTOP, PHONE
from tests.orders.printing.reading import pdf_text
from tests.protocols.models import Model
from tests.support.shops.stores import stock_of
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import buy_items, units


def open_order(manager, number):
    manager.search(number)
    manager.see(f"{number} · Ada Lovelace")


def download(manager, button) -> bytes:
    with manager.page.expect_download() as download_info:
        manager.press(button)
    return Path(download_info.value.path()).read_bytes()


def enter_details(manager):
    manager.follow("Settings")
    manager.follow("Edit shop details")
    manager.fill("Tax number", "GB123456789")
    manager.press("Save")
    manager.see("Shop details saved.")


def ship_half(manager, shop, order_id):
    open_order(manager, "#1001")
    manager.see("29.97 USD")
    manager.examine()
    manager.show("week-order")
    manager.follow("Ship")
    manager.see("Tracked 48")
    manager.fill("The mug", "2")
    manager.fill("The tee", "0")
    manager.fill("Carrier", "UPS")
    manager.fill("Tracking number", "1Z999AA10123456784")
    manager.examine()
    manager.press("Mark as shipped")
    manager.follow("Mark delivered")
    manager.press("Mark delivered")
    manager.see("Parcel 1 is marked as delivered.")
    manager.examine()
    manager.show("week-parcel")
    order = shop.order(order_id)
    assert (order["status"], order["shipments"][0]["line_items"]) == ("confirmed", units(2))


def refund_one_of_two(manager, shop, order_id):
    open_order(manager, "#1002")
    manager.follow("Refund")
    manager.fill("Not shipped (up to 2)", "1")
    assert manager.page.get_by_label("Restock the items that have not shipped").is_checked()
    manager.see("1 × The tee comes to 18.00 USD")
    manager.examine()
    manager.show("week-refund")
    manager.press_twice("Refund 18.00 USD")
    manager.see("18.00 USD refunded")
    assert shop.order(order_id)["amount_refunded"] == 1800


def cancel(manager, shop, order_id):
    open_order(manager, "#1003")
    manager.follow("Cancel order")
    manager.press("Cancel order and refund 14.94 USD")
    manager.see("14.94 USD refunded")
    assert shop.order(order_id)["status"] == "refunded"


def accept_a_return(manager, shop, order_id):
    agent = Model(shop)
    agent.call("request_return", order_id=order_id, line_items=units(1), reason="Chipped")
    manager.go("/orders/?queue=requests")
    manager.page.get_by_role("link", name="#1001").first.click()
    manager.see("Chipped")
    manager.examine()
    manager.show("week-request")
    manager.follow("Accept")
    manager.page.get_by_label("Restock the returned items").check()
    manager.press("Accept and refund 9.99 USD")
    manager.see("9.99 USD refunded")
    [request] = agent.call("get_order", order_id=order_id)["requests"]
    assert (request["status"], "9.99 USD" in request["status_message"]) == ("accepted", True)


def print_documents(manager):
    manager.follow("Print packing slip")
    manager.see("Left to ship")
    assert "The tee" in manager.text
    assert "USD" not in manager.text
    manager.examine()
    manager.follow("Back to the order")
    manager.follow("Print receipt")
    manager.see("GB123456789")
    assert all(text in manager.text for text in ("54.92 USD", "20", "9.16 USD"))
    manager.examine()
    manager.show("week-receipt")
    manager.follow("Back to the order")


def respond_to_dispute(manager, shop, stripe, order_id):
    shop.order_action(
        order_id, "ship", {"carrier": "DHL", "tracking_number": "00340434161094042557"}
    )
    stripe.dispute(shop.order(order_id)["payment"]["reference"], account=shop.account)
    shop.post_events(stripe)
    open_order(manager, "#1004")
    manager.examine()
    manager.show("week-dispute")
    evidence = pdf_text(download(manager, "Download evidence PDF"))
    assert all(text in evidence for text in ("20.00", "4.95", "24.95", "00340434161094042557"))


def close_the_month(manager):
    manager.follow("Month end")
    manager.choose("Month", f"{timezone.now():%B %Y} so far")
    manager.press("Apply")
    manager.see("Net tax")
    rows = csv.DictReader(download(manager, "Download CSV").decode("utf-8-sig").splitlines())
    manager.page.reload()
    manager.examine()
    manager.show("week-month")
    [total] = [row for row in rows if row["type"] == "total"]
    figures = [total[name] for name in ("sales", "refunds", "disputes")]
    assert figures == ["135.76", "42.93", "24.95"]
    assert float(total["fees"]) > 0


@pytest.mark.extended
@pytest.mark.parametrize("size", [DESKTOP, PHONE], ids=["desktop", "phone"])
def test_a_merchant_does_the_weeks_work(acme, stripe, visit, size):
    part_shipped, discounted = buy_items(acme), buy_items(acme, codes=["TEN"], TEE=2)
    unwanted, disputed = buy_items(acme, MUG=1), buy_items(acme, TEE=1)
    manager = visit(size=size)
    member_of(acme, "manager").enter(manager)

    enter_details(manager)
    ship_half(manager, acme, part_shipped)
    refund_one_of_two(manager, acme, discounted)
    cancel(manager, acme, unwanted)
    accept_a_return(manager, acme, part_shipped)
    print_documents(manager)
    respond_to_dispute(manager, acme, stripe, disputed)
    close_the_month(manager)

    assert (stock_of(acme), stock_of(acme, "TEE")) == ((8, 0), (7, 0))
    assert stripe.summary(acme.account).refunds == 3
