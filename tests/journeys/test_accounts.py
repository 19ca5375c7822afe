"""Staff create a merchant, its manager builds a team, and a member resets their password."""

from __future__ import annotations

import secrets

import pytest
from django.contrib.auth.models import User
from django.contrib.auth.tokens import default_token_generator

from tests.journeys.browser import WIDTHS
from tests.support.shops.users import staff_of

PASSWORD = "plum-harbour-41"


def check(visitor, text, screenshot):
    visitor.see(text)
    visitor.examine()
    visitor.show(f"accounts-{screenshot}")


def shared_link(visitor):
    return visitor.page.locator("code.secret").inner_text()


def accept(visitor):
    visitor.password = PASSWORD
    visitor.fill("Password", PASSWORD)
    visitor.fill("Confirm password", PASSWORD)
    visitor.press("Accept invitation")
    visitor.see("Welcome to")


@pytest.mark.extended
@pytest.mark.parametrize("size", WIDTHS)
def test_a_merchant_gets_a_team(visit, size):
    staff, manager, colleague = (visit(size=size) for _ in range(3))
    suffix, referers = secrets.token_hex(3), []
    ann, ben = f"ann.{suffix}@example.com", f"benedict.featherstonehaugh.{suffix}@shop.example.com"
    manager.page.on("request", lambda request: referers.append(request.headers.get("referer", "")))

    staff.act_as(staff_of("support"))
    staff.go("/admin/orders/merchant/")
    check(staff, "Create merchant", "merchants")
    staff.follow("Create merchant")
    staff.page.wait_for_url("**/_new/")
    staff.fill("Business name", f"Café & Crème {suffix}")
    assert staff.page.get_by_label("Merchant ID").input_value() == f"cafe-creme-{suffix}"
    staff.choose("Currency", "EUR – Euro")
    staff.choose("Time zone", "Europe/Paris")
    staff.fill("Manager's email", ann)
    check(staff, "Business name", "new-merchant")
    staff.press("Create merchant")
    check(staff, "Share this invitation link", "link")
    link = shared_link(staff)
    staff.follow("Done")
    check(staff, "Pending invitations", "merchant")
    staff.go(link)
    check(staff, "You are signed in as", "signed-in")

    manager.go(link)
    check(manager, "Choose a password", "invitation")
    accept(manager)
    assert not [referer for referer in referers if "token" in referer]
    manager.go("/orders/team")
    manager.fill("Email", ben)
    manager.fill("Your password", "mistyped")
    manager.press("Send invitation")
    check(manager, "Incorrect password", "wrong-password")
    manager.press("Send invitation")
    colleague.go(shared_link(manager))
    manager.follow("Done")
    check(manager, "Pending invitations", "team")
    accept(colleague)
    colleague.go(link)
    check(colleague, "already been accepted", "used")

    # This server has no public URL, so it emails no links.
    user = User.objects.get(email=ben)
    token = f"{user.pk}-{default_token_generator.make_token(user)}"
    colleague.go(f"/orders/password/reset?token={token}")
    check(colleague, "Choose a new password", "new-password")
    colleague.fill("New password", PASSWORD[::-1])
    colleague.fill("Confirm password", PASSWORD[::-1])
    colleague.press("Reset password")
    check(colleague, "Your password has been reset", "sign-in")
    colleague.follow("Forgot your password?")
    check(colleague, "Reset your password", "forgot")
    colleague.sign_in("/orders/sign-in", ben, PASSWORD[::-1])
    colleague.page.wait_for_url("**/orders/")
    colleague.go("/orders/second-factor")
    check(colleague, "Protect your account", "second-factor")

    manager.go("/orders/team")
    manager.follow(f"Change role of {ben}")
    manager.choose("Role", "Manager")
    check(manager, "Viewers can view", "role")
    manager.press("Save")
    manager.follow(f"Remove {ben}")
    check(manager, "They are signed out immediately", "remove")
    manager.press("Remove member")
    manager.see("was removed and signed out")
    colleague.go("/orders/team")
    colleague.see("Sign in to Sarvex")
