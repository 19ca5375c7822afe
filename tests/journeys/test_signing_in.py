"""Signing in and out, the 404 page and keyboard navigation."""

from __future__ import annotations

import pytest

from tests.journeys.browser import Visitor
from tests.journeys.conftest import Visit
from tests.support.shops.shop import Shop
from tests.support.shops.users import member_of, staff_of


class TestSigningIn:
    def test_redirects_to_the_requested_page(self, acme: Shop, visitor: Visitor) -> None:
        viewer = member_of(acme, "viewer")
        visitor.go("/orders/?status=shipped")
        visitor.examine()
        visitor.fill("Email or username", viewer.username)
        visitor.fill("Password", viewer.password)
        visitor.press("Sign in")
        visitor.page.wait_for_url("**/orders/?status=shipped")

    @pytest.mark.extended
    def test_does_not_reveal_which_usernames_exist(self, acme: Shop, visitor: Visitor) -> None:
        manager = member_of(acme, "manager")
        alerts = []
        for name in (manager.username, "nobody-of-this-name"):
            visitor.sign_in("/orders/sign-in", name, "wrong")
            visitor.see("Sign-in failed.")
            alerts.append(visitor.page.get_by_role("alert").inner_text())
        assert alerts[0] == alerts[1]
        visitor.examine()

    @pytest.mark.extended
    def test_works_without_javascript(self, acme: Shop, visit: Visit) -> None:
        viewer, visitor = member_of(acme, "viewer"), visit(scripts=False)
        visitor.sign_in("/orders/sign-in", viewer.username, viewer.password)
        visitor.see("Sign out")

    @pytest.mark.extended
    def test_opens_the_back_office_for_staff(self, visitor: Visitor) -> None:
        finance = staff_of("finance")
        visitor.sign_in("/admin/", finance.username, finance.password)
        visitor.see("Needs attention")

    @pytest.mark.extended
    def test_denies_staff_the_merchant_pages(self, visitor: Visitor) -> None:
        support = staff_of("support")
        visitor.sign_in("/orders/sign-in", support.username, support.password)
        visitor.see("No merchant account")
        visitor.examine()
        assert visitor.go("/orders/") == 403
        visitor.press("Sign out")
        visitor.see("Sign in to Sarvex")


class TestSigningOut:
    def test_back_button_shows_no_private_page(self, acme: Shop, visitor: Visitor) -> None:
        viewer = member_of(acme, "viewer")
        viewer.enter(visitor)
        visitor.press("Sign out")
        visitor.see("Sign in to Sarvex")
        visitor.page.go_back()
        visitor.see("Sign in to Sarvex")
        assert viewer.username not in visitor.text


class TestNotFoundPage:
    """Browsers get HTML. API clients get a problem document."""

    def test_is_shown_and_accessible(self, acme: Shop, visitor: Visitor) -> None:
        visitor.act_as(member_of(acme, "viewer"))
        assert visitor.go("/orders/nothing-of-this-name") == 404
        visitor.see("Page not found")
        visitor.examine()


@pytest.mark.extended
class TestKeyboardNavigation:
    def test_skip_link_is_visible_and_focuses_the_content(
        self, acme: Shop, visitor: Visitor
    ) -> None:
        visitor.act_as(member_of(acme, "manager"))
        visitor.go("/orders/")
        visitor.page.keyboard.press("Tab")
        focused = visitor.page.locator(":focus")
        assert focused.inner_text() == "Skip to the content"
        box = focused.bounding_box()
        assert box is not None
        assert box["y"] >= 0, "the link that has the focus is out of sight"
        assert focused.evaluate("el => getComputedStyle(el).outlineStyle") == "solid"
        visitor.page.keyboard.press("Enter")
        visitor.page.keyboard.press("Tab")
        assert visitor.page.locator(":focus").evaluate("el => el.closest('main') !== null")

    def test_enter_submits_the_sign_in_form(self, acme: Shop, visitor: Visitor) -> None:
        viewer = member_of(acme, "viewer")
        visitor.go("/orders/sign-in")
        visitor.fill("Email or username", viewer.username)
        visitor.fill("Password", viewer.password)
        visitor.page.keyboard.press("Enter")
        visitor.page.wait_for_url("**/orders/")
