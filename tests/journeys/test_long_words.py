"""Long emails and SKUs do not push amounts out of view."""

from __future__ import annotations

import pytest
from playwright.sync_api import ViewportSize

from tests.journeys.browser import DESKTOP, PHONE, Visitor
from tests.journeys.conftest import Visit
from tests.journeys.goods import ADDRESS, buy
from tests.support.shops.shop import Shop
from tests.support.shops.users import staff_of

SKU = "SKU-" + "0123456789" * 6
LONG_EMAIL_BUYER = {
    "name": "Noor Haddad",
    "email": f"{'noor.' * 11}haddad@mail.customers.example.com",
}
# Finds elements that scroll horizontally. Navigation tabs are allowed to on a phone.
FIND_OVERFLOWING = """[...document.querySelectorAll("main *")].filter(
    el => !el.closest("nav") && getComputedStyle(el).overflowX === "auto"
        && el.scrollWidth > el.clientWidth
).map(el => el.outerHTML.slice(0, 200))"""


def overflowing(visitor: Visitor) -> list[str]:
    """Return the HTML of the elements that scroll horizontally."""
    elements: list[str] = visitor.page.evaluate(FIND_OVERFLOWING)
    return elements


class TestBackOffice:
    @pytest.mark.extended
    @pytest.mark.parametrize("size", [DESKTOP, PHONE], ids=["desktop", "phone"])
    def test_shows_every_amount_beside_long_words(
        self, acme: Shop, visit: Visit, size: ViewportSize
    ) -> None:
        line = {"sku": SKU, "name": "Tee", "quantity": 2, "unit_amount": 1500}
        order = buy(acme, buyer=LONG_EMAIL_BUYER, line_items=[line], shipping_address=ADDRESS)
        visitor = visit(size=size)
        visitor.act_as(staff_of("support"))

        buy(acme, buyer={"email": "noor.haddad@example.com"})
        for path in (f"{order.id}/", f"?merchant={acme.id}"):
            visitor.go(f"/admin/purchases/{path}")
            assert overflowing(visitor) == []
            visitor.examine()
            visitor.show(f"long-{'list' if '?' in path else 'order'}")

    def test_shows_the_shipping_address_and_an_unwrapped_email(
        self, acme: Shop, visitor: Visitor
    ) -> None:
        buyer = {"name": "Noor Haddad", "email": "noor.haddad@example.com"}
        order = buy(acme, buyer=buyer, shipping_address=ADDRESS)
        visitor.act_as(staff_of("support"))

        visitor.go(f"/admin/purchases/{order.id}/")

        customer = visitor.page.get_by_role("region", name="Customer", exact=True)
        assert "Södra Vägen 12" in customer.inner_text().splitlines()
        email_box = customer.get_by_text("noor.haddad@example.com").bounding_box()
        assert email_box is not None
        assert email_box["height"] < 25  # one line


class TestSearchBox:
    @pytest.mark.extended
    def test_placeholder_is_legible_in_dark_mode(self, visitor: Visitor) -> None:
        """Compare the placeholder with muted text, because axe does not check placeholders."""
        visitor.act_as(staff_of("support"))
        visitor.go("/admin/orders/apikey/")
        visitor.page.emulate_media(color_scheme="dark")

        placeholder, muted = visitor.page.evaluate(
            """[getComputedStyle(document.querySelector("input[type=search]"), "::placeholder"),
                getComputedStyle(document.querySelector("main .muted"))]
                .map(el => el.color + " " + el.opacity)"""
        )

        assert placeholder == muted
