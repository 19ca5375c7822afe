"""The navigation fits a phone, and works without scripts."""

from __future__ import annotations

from tests.journeys.browser import PHONE
from tests.support.shops.users import member_of


def test_the_menu_opens_on_a_phone(acme, visit):
    manager = visit(size=PHONE, scripts=False)
    member_of(acme, "manager").enter(manager)
    assert manager.page.locator("header.top").bounding_box()["height"] < 110
    assert not manager.page.get_by_role("navigation", name="Main").is_visible()

    manager.press("Menu")
    manager.show("pages-menu")
    entries = manager.page.locator("#menu > ul > li").all_inner_texts()
    assert entries == [
        *("Dashboard", "Orders", "Store", "Spending"),
        *("Reports", "Developers", "Account"),
    ]
    manager.follow("Webhooks")

    manager.see("No endpoint yet")
