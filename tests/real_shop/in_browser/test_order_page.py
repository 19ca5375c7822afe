def test_staff_complete_an_order_on_its_page(sale, staff, wp_admin):
    wp_admin.goto(staff.url + sale.admin_path)
    wp_admin.select_option("#order_status", "wc-completed", force=True)
    with wp_admin.expect_navigation():
        wp_admin.click("button.save_order")
    sale.sync()

    assert sale.in_sarvex()["status"] == "shipped"
