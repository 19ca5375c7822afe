"""What staff do on an order's page with WooCommerce's own buttons."""

import pytest
from playwright.sync_api import expect

from tests.real_shop.in_browser.test_plugin import TIMEOUT, open_form
from tests.real_shop.test_staff_changes import MUG, TEE, requested


@pytest.fixture
def page(wp_admin):
    wp_admin.on("dialog", lambda dialog: dialog.accept())
    return wp_admin


def set_status(page, sale, status):
    page.goto(sale.staff.url + sale.admin_path)
    page.select_option("#order_status", f"wc-{status}", force=True)
    with page.expect_navigation():
        page.click("button.save_order")
    sale.sync()


def test_staff_refund_a_mug_by_hand_and_complete_the_rest(sale, staff, page):
    open_form(page, sale)
    with page.expect_navigation():
        page.click("button.do-manual-refund")
    set_status(page, sale, "completed")
    assert (requested(sale.id), sale.in_sarvex()["amount_refunded"]) == ((1650, {0: 1}), 0)

    sale.act("refund", line_items=MUG, restock=True)

    order = sale.in_sarvex()
    assert [line["quantity"] for line in order["shipments"][0]["line_items"]] == [2, 1]
    assert (order["status"], sale.row.state) == ("shipped", "synced")
    assert (len(sale.in_shop()["refunds"]), staff.stock("MUG")) == (1, 8)


def test_a_line_that_staff_remove_is_deducted_once(sale, staff, page):
    set_status(page, sale, "on-hold")  # a Processing order cannot be edited
    row = page.locator("tr.item", has_text="Black tee")
    row.locator(".delete-order-item").dispatch_event("click")
    expect(row).to_have_count(0, timeout=TIMEOUT)
    set_status(page, sale, "processing")
    assert requested(sale.id) == (2200, {1: 1})

    sale.act("refund", line_items=TEE, restock=True)

    order = sale.in_shop()
    assert (order["total"], order["refunds"]) == ("55.00", [])
    assert (staff.stock("TEE"), sale.row.state) == (10, "synced")


def test_staff_swap_a_tee_for_a_cap(more_goods, sale, page):
    set_status(page, sale, "on-hold")
    row = page.locator("tr.item", has_text="Black tee")
    row.locator(".delete-order-item").dispatch_event("click")
    expect(row).to_have_count(0, timeout=TIMEOUT)
    sale.sync()
    page.click("button.add-line-item")
    page.click("button.add-order-item")
    search = page.locator(".wc-backbone-modal .select2-selection")
    if search.get_attribute("aria-expanded") != "true":  # WooCommerce 11.4 opens it, 11.0 does not
        search.click()
    page.locator(".select2-dropdown input").press_sequentially("Cap")
    page.click(".select2-results__option:has-text('(CAP)')")
    page.click("#btn-ok")
    expect(page.locator("tr.item", has_text="Cap")).to_have_count(1, timeout=TIMEOUT)
    for save in (sale.sync, lambda: set_status(page, sale, "on-hold")):
        save()
        assert (requested(sale.id), "press Recalculate" in sale.row.detail) == (None, True)
    with page.expect_response(
        lambda response: "calc_line_taxes" in (response.request.post_data or "")
    ):
        page.click("button.calculate-action")
    set_status(page, sale, "processing")

    assert [line["sku"] for line in sale.in_sarvex()["store_line_items"]] == ["MUG", "CAP"]
    assert requested(sale.id) == (1210, {})
    expect(page.locator(".order_notes")).not_to_contain_text("[Sarvex")
