"""Somebody finds a likely duplicate on the front page, and says that both purchases were meant."""

from __future__ import annotations

import pytest
from playwright.sync_api import ViewportSize

from tests.journeys.browser import WIDTHS
from tests.journeys.conftest import Visit
from tests.people import staff_of
from tests.shop import Shop


@pytest.mark.parametrize("size", WIDTHS)
def test_a_likely_duplicate_was_meant(acme: Shop, visit: Visit, size: ViewportSize) -> None:
    for _ in range(2):
        acme.bought(buyer={"email": f"zoe@{acme.id}.example.com"})
    someone, finance = visit(size=size), staff_of("finance")
    finance.enter(someone)
    someone.go("/admin/anomalies/?kind=likely_duplicate")
    someone.see(f"zoe@{acme.id}.example.com bought the same")

    someone.page.get_by_role("link", name="Not a duplicate").first.click()
    someone.see("Mark as not a duplicate")
    someone.examine()
    someone.show("confirm-repeat")
    someone.page.get_by_label("Reason").fill("One is a present")
    someone.press("Not a duplicate")

    someone.see("Marked as not a duplicate.")
