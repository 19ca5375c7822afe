"""Batch shipping and a correction in the browser, on a desktop and a small phone."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from tests.journeys.conftest import Visit
from tests.journeys.goods import ADDRESS, BUYERS, buy
from tests.support.shops.shop import Shop
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import buy_items


@pytest.mark.sample("1280")
@pytest.mark.parametrize("width", [1280, 360])
def test_a_manager_uploads_labels_and_corrects_one(
    acme: Shop, visit: Visit, tmp_path: Path, width: int
) -> None:
    order = buy(acme, buyer=BUYERS[3], shipping_address=ADDRESS)
    twin, _, damaged = buy(acme, buyer=BUYERS[0]), buy(acme, buyer=BUYERS[0]), buy(acme)
    file = tmp_path / "labels.csv"
    file.write_text(
        f"Order ID,Service,Label\n{order.id},Royal Mail,AB123456785GB\n"
        f"{twin.id},USPS,9400111899223197428490\n{damaged.id},FedEx,7.94613E+11\n"
    )
    visitor = visit(size={"width": width, "height": 800})
    member_of(acme, "manager").enter(visitor)

    def check_page(text: str, name: str) -> None:
        visitor.see(text)
        visitor.examine()
        visitor.show(f"shipping-{name}-{width}")

    visitor.go("/orders/ship")
    check_page("CSV file", "form")
    visitor.page.get_by_label("CSV file").set_input_files(file)
    visitor.press("Upload")
    check_page("Which column is which?", "columns")
    visitor.choose("Tracking number", "Label: AB123456785GB")
    visitor.press("Preview")
    check_page("Possible duplicate of", "preview")
    visitor.page.get_by_label("Ship anyway").check()
    visitor.press(re.compile("^Ship 1 order"))
    visitor.see("2 of 2 shipped")
    visitor.follow(f"#{acme.order(order.id)['number']}")
    visitor.follow("Edit shipping")
    check_page("Address line 1", "edit")
    visitor.fill("Tracking number", "AB000000014GB")
    visitor.press("Save")
    check_page("Shipping details saved.", "saved")

    shipping = acme.order(order.id)["shipping"]
    assert shipping == {"carrier": "Royal Mail", "tracking_number": "AB000000014GB"}


@pytest.mark.extended
@pytest.mark.parametrize("width", [1280, 360])
def test_a_shipper_prints_slips_ships_two_boxes_and_sends_one_again(
    acme: Shop, visit: Visit, width: int
) -> None:
    buy_items(acme)
    buy_items(acme, TEE=2)
    visitor = visit()  # the list has no checkboxes on a phone
    member_of(acme, "shipper").enter(visitor)

    def check_page(text: str, name: str) -> None:
        visitor.see(text)
        visitor.examine()
        visitor.show(f"parcels-{name}-{width}")

    visitor.go("/orders/?queue=to_ship")
    for number in (1001, 1002):
        visitor.page.get_by_label(f"Select #{number}").check()
    check_page("Print packing slips", "list")
    visitor.press("Print packing slips")
    visitor.page.set_viewport_size({"width": width, "height": 800})
    check_page("Order #1002", "slips")
    assert len(re.findall(rb"/Type /Page\b", visitor.page.pdf())) == 2
    visitor.go("/orders/ship")
    rows = "Order,Tracking,SKU,Qty,Carrier\n1001,01234567891,MUG,3,GLS\n1001,01234567892,TEE,1,GLS"
    visitor.fill("Order, tracking number, carrier", rows)
    visitor.press("Preview")
    check_page("2 parcels", "preview")
    visitor.press("Ship 1 order")
    visitor.follow("#1001")
    visitor.follow("Send again or exchange")
    check_page("The buyer pays nothing.", "resend")
    visitor.fill("The mug", "1")
    check_page("This sends 1 × The mug. Nothing is restocked.", "resend-summary")
    visitor.press("Send 1 item")
    check_page("Partly replaced by parcel 3", "replaced")
