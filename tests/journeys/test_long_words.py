"""What people and shops write may be long: no page hides an amount behind it."""

from __future__ import annotations

import pytest
from playwright.sync_api import ViewportSize

from tests.journeys.browser import DESKTOP, PHONE, Visitor
from tests.journeys.conftest import Visit
from tests.journeys.goods import ADDRESS, buy
from tests.people import staff_of
from tests.shop import Shop

SKU = "SKU-" + "0123456789" * 6
LONG = {"name": "Noor Haddad", "email": f"{'noor.' * 11}haddad@mail.customers.example.com"}
# Boxes that show less than they hold, and would have to be scrolled sideways; a phone's tabs may.
CUT_OFF = """[...document.querySelectorAll("main *")].filter(
    one => !one.closest("nav") && getComputedStyle(one).overflowX === "auto"
        && one.scrollWidth > one.clientWidth
).map(one => one.outerHTML.slice(0, 200))"""


def cut_off(someone: Visitor) -> list[str]:
    """Return what of the page can be seen only by scrolling sideways."""
    found: list[str] = someone.page.evaluate(CUT_OFF)
    return found


class TestTheOffice:
    @pytest.mark.parametrize("size", [DESKTOP, PHONE], ids=["desktop", "phone"])
    def test_shows_every_amount_beside_long_words(
        self, acme: Shop, visit: Visit, size: ViewportSize
    ) -> None:
        line = {"sku": SKU, "name": "Tee", "quantity": 2, "unit_amount": 1500}
        order = buy(acme, buyer=LONG, line_items=[line], shipping_address=ADDRESS)
        someone = visit(size=size)
        someone.act_as(staff_of("support"))

        buy(acme, buyer={"email": "noor.haddad@example.com"})
        for address in (f"{order.id}/", f"?merchant={acme.id}"):
            someone.go(f"/admin/orders/order/{address}")
            assert cut_off(someone) == []
            someone.examine()
            someone.show(f"long-{'list' if '?' in address else 'order'}")

    def test_shows_where_to_ship_and_an_address_on_one_line(
        self, acme: Shop, visitor: Visitor
    ) -> None:
        buyer = {"name": "Noor Haddad", "email": "noor.haddad@example.com"}
        order = buy(acme, buyer=buyer, shipping_address=ADDRESS)
        visitor.act_as(staff_of("support"))

        visitor.go(f"/admin/orders/order/{order.id}/")

        customer = visitor.page.get_by_role("region", name="Customer", exact=True)
        assert "Södra Vägen 12" in customer.inner_text().splitlines()
        address = customer.get_by_text("noor.haddad@example.com").bounding_box()
        assert address is not None
        assert address["height"] < 25  # one line


class TestASearchBox:
    def test_says_what_to_write_as_legibly_by_dark(self, visitor: Visitor) -> None:
        """The hint has the colour of other quiet words: axe looks at those, and at no hints."""
        visitor.act_as(staff_of("support"))
        visitor.go("/admin/orders/apikey/")
        visitor.page.emulate_media(color_scheme="dark")

        hint, quiet = visitor.page.evaluate(
            """[getComputedStyle(document.querySelector("input[type=search]"), "::placeholder"),
                getComputedStyle(document.querySelector("main .muted"))]
                .map(one => one.color + " " + one.opacity)"""
        )

        assert hint == quiet
