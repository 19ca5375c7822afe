"""The plugin's box on an order's page."""

import socket

import pytest
from playwright.sync_api import expect

from orders.stores.sender import sync_due
from orders.stores.woocommerce.plugin_archive import plugin_archive
from tests.orders.api.woocommerce.downloads import download, released_download
from tests.orders.api.woocommerce.test_owed import fail_refunds
from tests.real_shop.in_browser.test_plugin import (
    REFUNDS,
    TIMEOUT,
    books,
    install,
    open_form,
    press,
)
from tests.real_shop.in_browser.test_plugin import installed as installed
from tests.real_shop.test_staff_changes import MUG, refund_mug
from tests.support.buyers.order_requests import requested


def shows(page, text):
    """Do the worker's due syncs until the box has the text."""
    box = page.locator("#sarvex-box")
    for _ in range(60):
        if text in box.inner_text():
            return  # the page may reload next, and then needs another sync
        sync_due()
        page.wait_for_timeout(300)
    expect(box).to_contain_text(text)


def open_order(page, sale, text):
    page.goto(sale.staff.url + sale.admin_path)
    page.add_style_tag(content="#woo-egg-overlay { display: none !important }")
    shows(page, text)
    return page


@pytest.fixture
def german_prices(staff):
    staff.configure("general", currency_pos="right", price_decimal_sep=",", price_thousand_sep=".")
    yield
    staff.configure("general", currency_pos="left", price_decimal_sep=".", price_thousand_sep=",")


def test_a_manual_refund_is_sent_once_from_two_tabs(sale, wp_admin, stripe):
    page = open_form(wp_admin, sale)
    shows(page, "There is no refund to send")
    with page.expect_navigation():
        page.click("button.do-manual-refund")
    shows(page, "Send the $16.50 owed")
    other_tab = open_order(page.context.new_page(), sale, "paid the buyer another way")
    assert books(sale, stripe) == (0, 1, 8)

    with page.expect_navigation():
        page.click("#sarvex-send", click_count=2)
        shows(page, "There is no refund to send")
    other_tab.click("#sarvex-send")
    shows(other_tab, "has gone through, once")

    assert books(sale, stripe) == (1650, 1, 8)
    assert "Asked Sarvex to send the $16.50 owed." in sale.notes()


def test_a_bounced_refund_is_sent_again(sale, wp_admin, stripe, german_prices):
    sale.act("refund", line_items=MUG, restock=True)
    fail_refunds(sale, stripe)
    requested(sale.merchant, sale.id)
    page = open_order(wp_admin, sale, "Send the 16,50$ owed")
    shows(page, "The buyer has asked to cancel")

    stripe.fault("drop_after", account=sale.merchant.account, **REFUNDS)
    page.click("#sarvex-send")
    shows(page, "cannot confirm this refund yet")
    page.click("#sarvex-send")
    shows(page, "Refunded: 16,50$")

    assert books(sale, stripe) == (1650, 1, 8)


def test_a_deleted_manual_refund_is_not_paid(sale, wp_admin, stripe):
    refund_mug(sale)
    page = open_order(wp_admin, sale, "Send the")
    other_tab = open_order(page.context.new_page(), sale, "Send the")

    page.locator(".delete_refund").dispatch_event("click")
    expect(page.locator("tr.refund")).to_have_count(0, timeout=TIMEOUT)
    other_tab.click("#sarvex-send")

    shows(other_tab, "This attempt refunded nothing")
    shows(page, "There is no refund to send")
    assert books(sale, stripe)[0] == 0


def test_a_removed_line_is_offered_after_the_update(sale, wp_admin):
    sale.edit_in_shop(status="on-hold")
    page = open_order(wp_admin, sale, "There is no refund to send")

    page.locator("tr.item:has-text('Black tee') .delete-order-item").dispatch_event("click")
    shows(page, "Update the order")
    page.click("button.save_order")

    shows(page, "Send the $22.00 owed")


def test_the_page_works_while_sarvex_hangs(sale, staff, wp_admin):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"http://127.0.0.1:{silent.getsockname()[1]}"
        install(wp_admin, staff, plugin_archive(url=url, merchant_id="acme", key="key"))

        shows(open_form(wp_admin, sale), "Checking for changes")
        shows(wp_admin, "holds and amounts owed are unknown")


def test_the_released_plugin_works_and_can_be_updated(sale, staff, wp_admin, web, stripe):
    install(wp_admin, staff, released_download(sale.merchant, web))
    press(open_form(wp_admin, sale), "16.50 USD was refunded")

    install(wp_admin, staff, download(sale.merchant, web))

    open_order(wp_admin, sale, "Refunded: $16.50")
    assert books(sale, stripe) == (1650, 1, 8)
