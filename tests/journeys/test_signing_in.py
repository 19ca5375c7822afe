"""Who can sign in to the order pages, and who cannot."""

from __future__ import annotations

from tests.journeys.browser import Visitor
from tests.journeys.conftest import Visit
from tests.people import member_of, staff_of
from tests.shop import Shop


class TestSigningIn:
    """At the order pages."""

    def test_leads_to_the_page_that_was_asked_for(self, acme: Shop, visitor: Visitor) -> None:
        viewer = member_of(acme, "viewer")
        visitor.go("/orders/?status=shipped")
        visitor.examine()
        visitor.fill("Email or username", viewer.username)
        visitor.fill("Password", viewer.password)
        visitor.press("Sign in")
        visitor.page.wait_for_url("**/orders/?status=shipped")

    def test_tells_nobody_which_names_there_are(self, acme: Shop, visitor: Visitor) -> None:
        manager = member_of(acme, "manager")
        told = []
        for name in (manager.username, "nobody-of-this-name"):
            visitor.sign_in("/orders/sign-in", name, "wrong")
            visitor.see("Sign-in failed.")
            told.append(visitor.page.get_by_role("alert").inner_text())
        assert told[0] == told[1]
        visitor.examine()

    def test_needs_no_script(self, acme: Shop, visit: Visit) -> None:
        viewer, visitor = member_of(acme, "viewer"), visit(scripts=False)
        visitor.sign_in("/orders/sign-in", viewer.username, viewer.password)
        visitor.see("Sign out")

    def test_leads_staff_to_the_back_office(self, visitor: Visitor) -> None:
        finance = staff_of("finance")
        visitor.sign_in("/admin/", finance.username, finance.password)
        visitor.see("Needs attention")

    def test_tells_staff_where_they_belong(self, visitor: Visitor) -> None:
        support = staff_of("support")
        visitor.sign_in("/orders/sign-in", support.username, support.password)
        visitor.see("No merchant account")
        visitor.examine()
        assert visitor.go("/orders/") == 403
        visitor.press("Sign out")
        visitor.see("Sign in to Sarvex")


class TestSigningOut:
    """The button in the corner."""

    def test_leaves_nothing_to_go_back_to(self, acme: Shop, visitor: Visitor) -> None:
        viewer = member_of(acme, "viewer")
        viewer.enter(visitor)
        visitor.press("Sign out")
        visitor.see("Sign in to Sarvex")
        visitor.page.go_back()
        visitor.see("Sign in to Sarvex")
        assert viewer.username not in visitor.text


class TestAPageThatIsNotThere:
    """What people see; programs get a problem document."""

    def test_says_so_to_people(self, acme: Shop, visitor: Visitor) -> None:
        visitor.act_as(member_of(acme, "viewer"))
        assert visitor.go("/orders/nothing-of-this-name") == 404
        visitor.see("Page not found")
        visitor.examine()


class TestWithoutAMouse:
    """What a keyboard reaches."""

    def test_one_jumps_to_the_content_and_sees_where_one_is(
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
        assert focused.evaluate("one => getComputedStyle(one).outlineStyle") == "solid"
        visitor.page.keyboard.press("Enter")
        visitor.page.keyboard.press("Tab")
        assert visitor.page.locator(":focus").evaluate("one => one.closest('main') !== null")

    def test_one_signs_in_by_the_enter_key(self, acme: Shop, visitor: Visitor) -> None:
        viewer = member_of(acme, "viewer")
        visitor.go("/orders/sign-in")
        visitor.fill("Email or username", viewer.username)
        visitor.fill("Password", viewer.password)
        visitor.page.keyboard.press("Enter")
        visitor.page.wait_for_url("**/orders/")
