"""One tracking number cannot serve two buyers, or two addresses."""

from itertools import count

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext

from orders.models import Order
from orders.search.searchable_fields import order_search
from tests.orders.ui.purchases.test_ship_many import preview_batch
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import ADDRESS

NUMBER, SHARED = "JD0000000011", "which has another buyer or address"
PRICES = count(100)  # equal orders would be held as duplicates


@pytest.fixture
def manager(acme):
    return member_of(acme, "manager")


def bought(shop, email, **address):
    items = [{"name": "Tea", "quantity": 1, "unit_amount": next(PRICES)}]
    return shop.bought(line_items=items, buyer={"email": email}, shipping_address=ADDRESS | address)


def statuses(shop, *order_ids):
    return [shop.order(order_id)["status"] for order_id in order_ids]


@pytest.mark.extended
@pytest.mark.parametrize(
    ("email", "address", "status"),
    [
        ("bob@example.com", {}, "confirmed"),
        ("ada@example.com", {"line1": "14 Mill Lane"}, "confirmed"),
        ("Ada@example.com", {"line1": "12 mill ln"}, "shipped"),
    ],
)
def test_rows_ship_together_only_to_one_buyer_and_address(acme, manager, email, address, status):
    first, second = bought(acme, "ada@example.com"), bought(acme, email, **address)
    path, page = preview_batch(manager, f"{first},{NUMBER}\n{second},jd 0000 000011")

    manager.do(path)

    assert statuses(acme, first, second) == [status] * 2
    assert page.count(SHARED) == 2 * (status == "confirmed")
    manager.send(path, {"anyway": ["1", "2"]})
    assert statuses(acme, first, second) == ["shipped"] * 2


def test_a_further_box_counts_and_a_voided_label_does_not(acme, manager):
    ada, bob, cleo = (bought(acme, f"{name}@example.com") for name in ("ada", "bob", "cleo"))
    rows = [f"{ada},{NUMBER},N", f"{ada},{NUMBER}2,N", f"{bob},{NUMBER}2,N", f"{bob},{NUMBER}3,Y"]
    text = "\n".join(["Order,Tracking,Void", *rows, f"{cleo},{NUMBER}3,N"])

    manager.do(preview_batch(manager, text)[0])

    assert statuses(acme, ada, bob, cleo) == ["confirmed", "confirmed", "shipped"]


@pytest.mark.extended
@pytest.mark.parametrize("is_indexed", [False, True])
def test_an_earlier_parcel_of_the_same_merchant_counts(acme, rival, manager, is_indexed):
    earlier, foreign = bought(acme, "ada@example.com"), bought(rival, "ada@example.com")
    acme.order_action(earlier, "ship", {"tracking_number": "0034 0434 1610"})
    rival.order_action(foreign, "ship", {"tracking_number": NUMBER})
    for order in Order.objects.filter(id__in=[earlier, foreign]):
        search = order_search(order, None) if is_indexed else None
        Order.objects.filter(id=order.id).update(search=search)
    bob, cleo = bought(acme, "bob@example.com"), bought(acme, "cleo@example.com")

    with CaptureQueriesContext(connection) as queries:
        path, page = preview_batch(manager, f"{bob},3404341610\n{cleo},{NUMBER}")
    assert sum("tsquery" in query["sql"] for query in queries) == 1
    manager.do(path)

    assert f"also on order {Order.objects.get(id=earlier).name}," in page
    assert statuses(acme, bob, cleo) == ["confirmed", "shipped"]


def test_a_parcel_that_left_after_the_preview_counts(acme, manager):
    ada, bob = bought(acme, "ada@example.com"), bought(acme, "bob@example.com")
    path, _ = preview_batch(manager, f"{bob},{NUMBER}")
    acme.order_action(ada, "ship", {"tracking_number": NUMBER})

    assert SHARED in manager.do(path)
    assert statuses(acme, bob) == ["confirmed"]
    manager.do(path, anyway="1")
    assert statuses(acme, bob) == ["shipped"]


def test_the_form_of_one_order_asks_too(acme, manager):
    ada, bob = bought(acme, "ada@example.com"), bought(acme, "bob@example.com")
    acme.order_action(ada, "ship", {"tracking_number": NUMBER})
    form = manager.opens(f"/orders/{bob}/ship", tracking_number=NUMBER.lower())

    assert SHARED in form.send().text
    form.fields["tracking_is_correct"] = "on"

    assert "The order is shipped" in form.send().text
