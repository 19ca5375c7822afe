"""Provider set-up and another provider's warnings in a real browser."""

import pytest

from tests.journeys.browser import WIDTHS
from tests.orders.admin.test_provider_credentials import provider_admin
from tests.support.shops.shop import open_shop
from tests.support.shops.users import member_of


@pytest.mark.extended
@pytest.mark.parametrize("size", WIDTHS)
def test_staff_switch_a_merchants_paypal_account(stripe, visit, size):
    shop, staff = open_shop("acme", handlers=("paypal", "stripe")), visit(size=size)
    other = stripe.provider("paypal", f"{shop.id}-other").credentials()
    staff.act_as(provider_admin())
    staff.go(f"/admin/orders/merchant/{shop.id}/")
    staff.examine()
    staff.show("office-providers")

    staff.follow("Change PayPal credentials")
    staff.fill("Client ID", other["client_id"])
    staff.fill("PayPal merchant ID", other["merchant_id"])
    staff.fill("Secret", other["client_secret"])
    staff.press("Check and save")
    staff.see("If you switch accounts")
    staff.examine()
    staff.show("office-provider-form")
    assert other["client_secret"] not in staff.page.content()

    staff.fill("Secret", other["client_secret"])
    staff.page.get_by_label("Save the credentials despite this warning").check()
    staff.press("Check and save")
    staff.see("The PayPal credentials are saved.")


@pytest.mark.extended
def test_a_manager_is_warned_of_a_failed_capture(stripe, visitor):
    shop = open_shop("acme", handlers=("adyen",))
    order = shop.order(shop.buy())
    shop.catch_up()
    shop.provider().act("fail_capture", payment=order["payment"]["reference"])
    shop.catch_up()
    visitor.act_as(member_of(shop, "manager"))
    expected = {
        order["order_id"]: "Capture failed",
        f"{order['order_id']}/ship": "Do not ship: Adyen failed the capture",
        "exports": "fetched when you export",
        "settings": "Adyen",
    }

    for number, (path, text) in enumerate(expected.items()):
        visitor.go(f"/orders/{path}")
        visitor.see(text)
        visitor.examine()
        visitor.show(f"pages-adyen-{number}")
