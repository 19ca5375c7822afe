"""A manager uses every spending page and action in a browser, and staff stop a mandate."""

import re

import pytest

from tests.journeys.browser import WIDTHS
from tests.orders.ui.spending.pages import ASYNC, priced
from tests.support.shops.shop import new_key, open_shop
from tests.support.shops.users import member_of, staff_of
from tests.support.spending.cards import IssuedCard, issuing_of, new_card, run_outbox
from tests.support.spending.confirmations import new_intent
from tests.support.spending.mandates import new_mandate, purchase, read_mandate
from tests.support.spending.payouts import connect, execute

pytestmark = pytest.mark.parametrize("size", WIDTHS)


def inspect(browser, name, text):
    browser.see(text)
    browser.show(f"spending-{name}")
    browser.examine()


def shown_id(browser):
    return browser.page.url.rpartition("/")[2]


class TestEveryPage:
    """`make screenshots` selects this class by its name."""

    @pytest.mark.extended
    def test_a_manager_grants_watches_and_stops_spending(self, visit, stripe, size):
        shop, browser = open_shop("nordljus", time_zone="Europe/Stockholm"), visit(size=size)
        member_of(shop, "manager").enter(browser)
        browser.follow("Spending")
        inspect(browser, "empty", "No mandates")

        browser.follow("Beneficiaries")
        browser.follow("New beneficiary")
        browser.fill("Name", "Northwind Printing")
        inspect(browser, "beneficiary-form", "Destination")
        browser.press("Save the beneficiary")
        inspect(browser, "beneficiary", "could not receive payouts")
        beneficiary = shown_id(browser)
        browser.press("Create an onboarding link")
        inspect(browser, "password", "Your password")
        browser.press("Confirm")
        inspect(browser, "onboarding-link", "It works once")
        browser.follow("Done")
        connect(shop).finish_onboarding(connect(shop).accounts()[0]["id"])
        browser.press("Check again")
        browser.see("The account can receive payouts")

        browser.follow("Beneficiaries")
        inspect(browser, "beneficiaries", "acct_")

        browser.follow("Mandates")
        browser.follow("New mandate")
        browser.fill("Description (optional)", "Office supplies")
        browser.fill("Per day", "150,00")
        browser.fill("In total", "1000.005")
        browser.fill("Number of purchases", "20")
        browser.fill("Expires", "2037-06-30T18:00")
        browser.page.get_by_label("Northwind Printing").check()
        browser.press("Create the mandate")
        inspect(browser, "mandate-form", "at most 2 decimals")
        browser.fill("In total", "1000")
        browser.page.get_by_role("button", name="Create the mandate").scroll_into_view_if_needed()
        browser.press_twice("Create the mandate")
        browser.see("midnight in Europe/Stockholm")
        assert shop.complete(shop.checkout(), new_key()).json()["code"] == "mandate_required"
        mandate = shown_id(browser)
        assert [row["id"] for row in shop.get("{m}/mandates").json()["data"]] == [mandate]

        browser.press("New card")
        browser.fill("Cardholder", issuing_of(shop).create_cardholder())
        browser.press("Create the card")
        browser.see("The card is created")
        card = IssuedCard(shop, shown_id(browser), mandate).remove_backstop()
        card.issuing.configure_authorizations(delivery="manual", secret="whsec_test")
        card.pay(2400, merchant_data={"name": "Hotel Birger"})
        card.decide(card.swipe(14000, merchant_data={"name": "City Taxi"}))
        browser.follow("Freeze")
        browser.press("Freeze the card")
        inspect(browser, "card", "City Taxi")
        browser.follow("Unfreeze")
        browser.press("Unfreeze the card")
        browser.see("The card was unfrozen")

        purchase(shop, mandate, **priced(3500, "Printer paper"))
        execute(shop, mandate, beneficiary, reference="INV-2041")
        purchase(shop, mandate, headers=ASYNC, **priced(1800, "Toner"))
        browser.follow("Office supplies")
        browser.follow("Change limits")
        browser.fill("Per day", "120")
        inspect(browser, "limits-form", "apply at once")
        browser.press("Save the mandate")
        browser.see("Per day: 150.00 USD → 120.00 USD")
        inspect(browser, "mandate", "Printer paper")
        browser.follow("Payout to Northwind Printing: INV-2041")
        inspect(browser, "payout", "Attempts")
        browser.follow("Supplier payouts")
        inspect(browser, "payouts", "INV-2041")
        browser.follow("Cards")
        inspect(browser, "cards", "Visa")
        browser.go(f"/orders/spending/mandates/{mandate}")
        browser.follow("Suspend")
        browser.press("Suspend the mandate")
        inspect(browser, "report", "Cancelled: 1")
        run_outbox(shop)
        browser.follow("Office supplies")
        browser.follow("Resume")
        browser.press("Resume the mandate")
        browser.follow(re.compile("^Visa"))
        browser.follow("Close")
        browser.press("Close the card")
        browser.follow("Office supplies")
        browser.follow("Replace")
        browser.fill("Per day", "80")
        browser.press("Replace the mandate")
        browser.see("The mandate is replaced")
        browser.page.locator(".notice").get_by_role("link", name="Office supplies").click()
        browser.see("Limit: 80.00 USD per day")
        terms = read_mandate(shop, shown_id(browser))
        assert (terms["max_per_day"], terms["beneficiaries"]) == (8000, [beneficiary])
        assert terms["expires_at"] == "2037-06-30T16:00:00.000Z"

    @pytest.mark.extended
    def test_a_manager_approves_requests_and_staff_revoke(self, visit, acme, size):
        browser = visit(size=size)
        member_of(acme, "manager").enter(browser)
        browser.follow("Settings")
        browser.press("Require approvals")
        inspect(browser, "settings", "API keys now need approval")
        body = {"agent": "default", "currency": "jpy", "max_per_week": 30000, "skus": ["TEE-1"]}
        for _ in range(2):
            new_intent(acme, "create_mandate", body=body)
        browser.follow("API keys")
        browser.follow(re.compile("^Require a mandate"))
        browser.press("Require a mandate")
        inspect(browser, "keys", "default needs a mandate")
        browser.follow(re.compile("^Spending 2"))
        inspect(browser, "approvals", "default (API key)")
        browser.follow("Create a mandate")
        inspect(browser, "approval", "30,000 JPY")
        browser.follow("Approve")
        browser.press("Approve this request")
        browser.follow("Reject")
        browser.press("Reject this request")
        browser.see("The request was rejected")
        browser.follow("Settings")
        browser.press("Stop requiring approvals")
        browser.press("Confirm")
        browser.see("API keys no longer need approval")

        purchase(acme, new_mandate(acme, description="Gifts", max_per_purchase=5000))
        mandate = new_mandate(acme, description="Travel", max_per_month=10000)
        purchase(acme, mandate)
        purchase(acme, mandate, capture="manual")
        card = new_card(acme, description="Advertising", max_total=20000)
        card.issuing.force_capture(card.reference, 26000)
        acme.deliver_events()
        browser.go("/orders/spending/mandates")
        inspect(browser, "mandates", "60.00 USD over the limit")

        staff = staff_of("support")
        browser.act_as(staff)
        browser.go(f"/admin/spending/mandates/?merchant={acme.id}")
        browser.follow("Travel")
        inspect(browser, "staff-mandate", "Recent denials")
        browser.follow("Revoke")
        inspect(browser, "staff-revoke", "You cannot undo this")
        browser.press("Revoke the mandate")
        browser.see("Already submitted: 1")
