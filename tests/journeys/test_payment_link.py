"""A manager with a customer on the phone creates a payment link."""

import pytest

from orders.models import CheckoutSession
from tests.journeys.browser import DESKTOP, PHONE
from tests.support.buyers.buyer import add_public_keys
from tests.support.shops.german_shop import open_roastery
from tests.support.shops.users import member_of


@pytest.fixture
def anna(acme):
    add_public_keys(open_roastery(acme))
    return member_of(acme, "manager")


@pytest.mark.extended
def test_picks_products_from_two_searches_without_javascript(acme, anna, visit):
    manager = visit(scripts=False)
    anna.enter(manager)

    manager.follow("New payment link")
    manager.fill("Quantity of Beans", "2")
    manager.fill("Search products", "mug")
    with manager.page.expect_navigation():
        manager.page.keyboard.press("Enter")
    manager.fill("Quantity of Mug", "1")
    assert "csrf" not in manager.page.url
    manager.press_twice("Create link")

    manager.see("It can be paid once")
    checkout = CheckoutSession.objects.get(merchant=acme.id)
    assert (checkout.skus, checkout.amount_subtotal) == (["BEANS", "MUG"], 3900)


@pytest.mark.sample("phone")
@pytest.mark.parametrize("size", [DESKTOP, PHONE], ids=["desktop", "phone"])
def test_copies_the_link_that_open_leads_to(anna, visit, size):
    manager = visit(size=size)
    manager.page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    manager.act_as(anna)
    manager.go("/orders/payment-links/new")
    manager.fill("Quantity of Mug", "1")
    manager.examine()

    manager.press("Create link")
    manager.press("Copy the payment link")
    manager.see("Copied")

    link = manager.page.get_by_role("link", name="Open", exact=True).get_attribute("href")
    assert manager.page.evaluate("navigator.clipboard.readText()") == link
    assert link.startswith(f"{manager.url}/buyer/cs_")
    manager.examine()
