"""Install the plugin in wp-admin, and refund with it. The shop must be able to reach loopback."""

import re

import pytest
import requests
from playwright.sync_api import expect

from orders.accounting.order_units import units_of
from orders.models import Order
from orders.platforms.signing_keys import published_jwks
from tests.orders.api.woocommerce.downloads import download

REFUNDS = {"path": "/v1/refunds", "method": "POST"}
TIMEOUT = 60_000


@pytest.fixture(autouse=True)
def installed(merchant, staff, wp_admin, web):
    wp_admin.context.on("dialog", lambda dialog: dialog.accept())
    install(wp_admin, staff, download(merchant, web))


def install(wp_admin, staff, content):
    archive = {"name": "sarvex.zip", "mimeType": "application/zip", "buffer": content}
    wp_admin.goto(f"{staff.url}/wp-admin/plugin-install.php?tab=upload")
    wp_admin.set_input_files("#pluginzip", archive)
    wp_admin.click("#install-plugin-submit")
    activate = wp_admin.get_by_role("link", name="Activate Plugin")
    activate.or_(wp_admin.locator(".update-from-upload-overwrite")).click()
    wp_admin.wait_for_load_state()
    if activate.count():
        activate.click()


def open_form(page, sale, mugs="1"):
    page.goto(sale.staff.url + sale.admin_path)
    page.add_style_tag(content="#woo-egg-overlay { display: none !important }")
    page.click("button.refund-items")
    enter(page, "Blue mug", ".refund_order_item_qty", mugs)
    return page


def enter(page, row, field, value):
    box = page.locator("tr[data-order_item_id]", has_text=row).first.locator(field)
    box.fill(value)
    box.blur()


def press(page, message, clicks=1):
    page.click("#sarvex-refund", click_count=clicks)
    expect(page.locator("#sarvex-result")).to_contain_text(message, timeout=TIMEOUT)


def books(sale, stripe):
    """Sync, and return the amount paid back, the shop's number of refunds and its stock of mugs."""
    sale.sync()
    paid = stripe.summary(sale.merchant.account).amount_refunded
    return paid, len(sale.in_shop()["refunds"]), sale.staff.stock("MUG")


def test_two_tabs_refund_once_and_a_second_refund_works(sale, staff, wp_admin, stripe, web):
    page, other_tab = open_form(wp_admin, sale), open_form(wp_admin.context.new_page(), sale)
    link = page.get_by_role("link", name="Open this order in Sarvex")
    expect(link).to_have_attribute("href", f"{web}/orders/{sale.id}")

    press(page, "$16.50 was refunded", clicks=2)
    press(other_tab, "has gone through, once")
    assert books(sale, stripe) == (1650, 1, 8)
    expect(page.locator("tr.refund")).to_contain_text("Via Sarvex", timeout=TIMEOUT)
    press(other_tab, "now has refunds of $16.50")

    press(open_form(page, sale), "already been refunded once")
    page.get_by_label("Refund the same amount again").check()
    press(page, "$16.50 was refunded")
    assert books(sale, stripe) == (3300, 2, 9)

    assert "sarvex" not in [gateway["id"] for gateway in staff.rest("GET", "payment_gateways")]


def test_serves_the_profile_only_while_it_is_chosen(merchant, staff, wp_admin):
    def serves_profile(*, is_chosen=None):
        if is_chosen is not None:
            wp_admin.goto(f"{staff.url}/wp-admin/admin.php?page=wc-settings&tab=advanced")
            wp_admin.get_by_label("Publish Sarvex's UCP profile").set_checked(is_chosen)
            wp_admin.get_by_role("button", name="Save changes").click()
            expect(wp_admin.get_by_text("Your settings have been saved.")).to_be_visible()
        profile = requests.get(f"{staff.url}/.well-known/ucp", allow_redirects=False, timeout=60)
        return published_jwks(merchant.id)[0]["kid"] in profile.text

    assert [serves_profile(is_chosen=each) for each in (None, True, False)] == [False, True, False]


def test_staff_answer_in_the_refund_form(sale, wp_admin, stripe):
    sale.act("ship", line_items=[{"index": 0, "quantity": 2}])
    page = open_form(wp_admin, sale)
    enter(page, "Black tee", ".refund_line_total", "20.00")
    enter(page, "Black tee", ".refund_line_tax", "2.00")
    press(page, "Blue mug is partly shipped")
    page.get_by_label("1 returned or lost").check()
    press(page, "answer below")
    page.get_by_label("This is goodwill").check()

    stripe.fault("drop_after", account=sale.merchant.account, **REFUNDS)
    press(page, "cannot confirm this refund yet", clicks=2)
    press(page, re.compile("was refunded|has gone through"))

    assert books(sale, stripe) == (3850, 1, 8)
    assert [line.to_ship for line in units_of(Order.objects.get(id=sale.id))] == [1, 1]


def test_a_timeout_and_an_unknown_outcome_each_refund_once(sale, wp_admin, stripe):
    page, account = open_form(wp_admin, sale), sale.merchant.account
    stripe.gate(account, account=account, **REFUNDS)
    press(page, "Do not refund another way")
    assert books(sale, stripe) == (0, 0, 7)
    stripe.open_gate(account)
    press(page, re.compile("was refunded|has gone through"))  # either side may time out first
    page.goto("about:blank")  # or it reloads itself
    assert books(sale, stripe) == (1650, 1, 8)

    open_form(page, sale, mugs="2")
    enter(page, "Black tee", ".refund_line_total", "2.01")
    enter(page, "Standard", ".refund_line_total", "5.00")
    enter(page, "Standard", ".refund_line_tax", "0.50")
    page.uncheck("#restock_refunded_items")
    page.fill("#refund_reason", "Didn't fit <M>")
    stripe.fault("drop_after", account=account, **REFUNDS)
    press(page, "cannot confirm this refund yet")
    sale.merchant.post_events(stripe)
    assert books(sale, stripe) == (5701, 2, 8)
    press(page, "now has refunds of $57.01")
