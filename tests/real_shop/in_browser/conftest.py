import pytest
from django.db import connection
from playwright.sync_api import sync_playwright

from tests.journeys.browser import DESKTOP, launch
from tests.real_shop.staff import variable


@pytest.fixture(scope="package")
def browser():
    """Like the browser of `tests.journeys`, but its event loop ends with this package."""
    connection.close()
    with pytest.MonkeyPatch.context() as patch, sync_playwright() as playwright:
        patch.setenv("DJANGO_ALLOW_ASYNC_UNSAFE", "1")
        with launch(playwright) as chromium:
            yield chromium


@pytest.fixture
def wp_admin(browser, staff):
    """Yield a blank Playwright page that is signed in as the shop's administrator."""
    with browser.new_context(viewport=DESKTOP) as context:
        login = {"log": variable("TEST_SHOP_ADMIN"), "pwd": variable("TEST_SHOP_PASSWORD")}
        response = context.request.post(f"{staff.url}/wp-login.php", form=login, max_redirects=0)
        assert response.status == 302, "WordPress rejected TEST_SHOP_ADMIN and TEST_SHOP_PASSWORD"
        page = context.new_page()
        # WooCommerce celebrates a first order with a dialog that covers its page.
        page.add_locator_handler(
            page.locator("#woo-egg-overlay"), lambda dialog: dialog.evaluate("e => e.remove()")
        )
        yield page
