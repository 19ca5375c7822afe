"""The agent protocols page, at both widths."""

import pytest

from tests.journeys.browser import WIDTHS
from tests.support.shops.users import member_of


class TestManager:
    @pytest.mark.extended
    @pytest.mark.parametrize("size", WIDTHS)
    def test_sets_up_a_platform(self, acme, visit, size):
        manager = visit(size=size)
        member_of(acme, "manager").enter(manager)

        def check_page(name):
            manager.examine()
            manager.show(f"pages-agents-{name}")

        manager.go("/orders/settings")
        manager.follow("Set up agent protocols")
        manager.follow("Edit Stripe settings")
        manager.fill("Publishable key", "pk_test_" + "a" * 99)
        check_page("stripe")
        manager.press("Save")
        manager.follow("Add a platform")
        manager.fill("Name", "shopper")
        manager.fill("UCP profile URL", "https://platform.example/.well-known/ucp")
        manager.page.get_by_label("UCP requests need").select_option("none")
        manager.press("Save")
        check_page("platform")
        manager.page.get_by_label("Allow requests without credentials").check()
        manager.press("Save")
        manager.see("Anyone can act as this platform")
        check_page("overview")
