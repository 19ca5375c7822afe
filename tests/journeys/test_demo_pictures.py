"""The README's pictures, from the shop that `make run` creates. `make screenshots` saves them."""

import json
from contextlib import ExitStack
from types import SimpleNamespace
from unittest.mock import patch

import pytest

from sarvex.dev import demo
from sarvex.dev.demos.demo_buyers import NAMES, contact_of, email_of
from tests.dev.conftest import clean_up_home, short_folder
from tests.dev.stacks import RunningStack
from tests.dev.test_manage import manage
from tests.journeys import browser as browsers
from tests.journeys.browser import DESKTOP, PHONE
from tests.journeys.chat_host import ChatHost
from tests.support.shops.stores import items

pytestmark = pytest.mark.extended

BUYER = NAMES[0]
CONNECT = f"""
import json
from sarvex.dev.demos.assistant_seeding import connect_new_buyer
print(json.dumps(connect_new_buyer({demo.MERCHANT!r}, email={email_of(BUYER)!r})))
"""


@pytest.fixture
def stack():
    with short_folder() as folder:
        stack = RunningStack(folder / "home")
        try:
            stack.await_ready().await_line("adding disputes")  # the month of orders is complete
            yield stack
        finally:
            stack.end()
            clean_up_home(stack.home)


@pytest.fixture
def visit(browser, stack):
    def open_window(size=DESKTOP):
        visitor = browsers.visitor(browser, stack.url, size=size)
        windows.callback(visitor.page.context.close)
        return visitor

    with ExitStack() as windows:
        yield open_window


def show(visitor, name, *, max_height):
    with patch.object(browsers, "MAX_SCREENSHOT_HEIGHT", max_height):
        visitor.show(name)


def wait_for_pictures(frame):
    frame.wait_for_function(
        "() => document.images.length && [...document.images].every(image => image.naturalWidth)"
    )


def test_an_assistant_shops_and_the_merchant_sees_a_month_of_orders(stack, visit):
    manager = visit()
    username = next(name for name, role in demo.MEMBERS.items() if role == "manager")
    manager.sign_in("/orders/", username, demo.read(stack.home).passwords[username])
    manager.see("#1000")
    show(manager, "pages-orders", max_height=650)

    buyer = json.loads(manage(stack.home, "shell", "--no-imports", "-c", CONNECT).stdout)
    chat = ChatHost(
        visit(), SimpleNamespace(id=demo.MERCHANT), token=buyer["token"], locale="en-US"
    )
    products = chat.card("find_products", q="kitchen", limit=4)
    products.see("Demo shop")
    wait_for_pictures(products.frame)
    products.show("card-products")

    cart = chat.card("create_checkout", line_items=items(BEANS=1, MUG=2), **contact_of(BUYER))
    wait_for_pictures(cart.frame)
    cart.show("card-cart")

    phone, (name, _, value) = visit(PHONE), buyer["cookie"].partition("=")
    phone.page.context.add_cookies([{"name": name, "value": value, "url": stack.url}])
    phone.page.goto(cart.link("Go to checkout"))
    phone.page.get_by_role("checkbox", name="Pantry Pal").check()
    phone.fill("Monthly limit", "100.00")
    phone.page.evaluate("document.activeElement.blur()")
    phone.see("Card number")
    wait_for_pictures(phone.page)
    show(phone, "buyer-budget", max_height=2000)
