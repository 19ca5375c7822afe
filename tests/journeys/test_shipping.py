"""Batch shipping and a correction in the browser, on a desktop and a small phone."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from tests.journeys.conftest import Visit
from tests.journeys.goods import ADDRESS, BUYERS, buy
from tests.people import member_of
from tests.shop import Shop
from tests.vat_shop import buy_items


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
    someone = visit(size={"width": width, "height": 800})
    member_of(acme, "manager").enter(someone)

    def stop(text: str, name: str) -> None:
        someone.see(text)
        someone.examine()
        someone.show(f"shipping-{name}-{width}")

    someone.go("/orders/ship")
    stop("CSV file", "form")
    someone.page.get_by_label("CSV file").set_input_files(file)
    someone.press("Upload")
    stop("Which column is which?", "columns")
    someone.choose("Tracking number", "Label: AB123456785GB")
    someone.press("Preview")
    stop("Possible duplicate of", "preview")
    someone.page.get_by_label("Ship anyway").check()
    someone.press(re.compile("^Ship 1 order"))
    someone.see("2 of 2 shipped")
    someone.follow(f"#{acme.order(order.id)['number']}")
    someone.follow("Edit shipping")
    stop("Address line 1", "edit")
    someone.fill("Tracking number", "AB000000014GB")
    someone.press("Save")
    stop("Shipping details saved.", "saved")

    shipping = acme.order(order.id)["shipping"]
    assert shipping == {"carrier": "Royal Mail", "tracking_number": "AB000000014GB"}


@pytest.mark.parametrize("width", [1280, 360])
def test_a_shipper_prints_slips_ships_two_boxes_and_sends_one_again(
    acme: Shop, visit: Visit, width: int
) -> None:
    buy_items(acme)
    buy_items(acme, TEE=2)
    someone = visit()  # the list has no checkboxes on a phone
    member_of(acme, "shipper").enter(someone)

    def stop(text: str, name: str) -> None:
        someone.see(text)
        someone.examine()
        someone.show(f"parcels-{name}-{width}")

    someone.go("/orders/?queue=to_ship")
    for number in (1001, 1002):
        someone.page.get_by_label(f"Select #{number}").check()
    stop("Print packing slips", "list")
    someone.press("Print packing slips")
    someone.page.set_viewport_size({"width": width, "height": 800})
    stop("Order #1002", "slips")
    assert len(re.findall(rb"/Type /Page\b", someone.page.pdf())) == 2
    someone.go("/orders/ship")
    rows = "Order,Tracking,SKU,Qty,Carrier\n1001,01234567891,MUG,3,GLS\n1001,01234567892,TEE,1,GLS"
    someone.fill("Order, tracking number, carrier", rows)
    someone.press("Preview")
    stop("2 parcels", "preview")
    someone.press("Ship 1 order")
    someone.follow("#1001")
    someone.page.get_by_role("link", name="Send again").first.click()
    stop("The buyer pays nothing.", "resend")
    someone.fill("The mug", "1")
    someone.press("Send replacement")
    stop("Partly replaced by parcel 3", "replaced")
