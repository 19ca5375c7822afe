"""A German shop follows the checklist from nothing to a paid order with VAT and shipping."""

import asyncio
import re
import secrets
from concurrent.futures import ThreadPoolExecutor

import pytest
import requests
from django.core.management import call_command

from orders.models import Order
from tests.journeys.browser import DESKTOP, WIDTHS
from tests.journeys.test_paying import GOOD, enter_card
from tests.journeys.test_payment_page import enter_address, see_total
from tests.protocols.mcp import official_client
from tests.support.deployment.processes import LONG_DATABASE_WAITS, web_process
from tests.support.shops.shop import Shop
from tests.support.shops.users import member_of

pytestmark = pytest.mark.extended

PUBLIC_URL = "https://sarvex.example.com"
COUNT_FORMS = """addEventListener("click", ({target}) => {
    const button = target.closest("button");
    if (button?.form && button.type === "submit") formSubmitted(button.innerText);
}, true)"""


@pytest.fixture(scope="module")
def web(database, stripe_url, tmp_path_factory):
    """Run an installation that has a public URL, but no mail server."""
    with web_process(
        tmp_path_factory.mktemp("web"),
        database=database,
        stripe=stripe_url,
        workers=1,
        wsgi="tests.support.deployment.patient_wsgi",
        SARVEX_URL=PUBLIC_URL,
        ALLOWED_HOSTS="127.0.0.1,sarvex.example.com",
        **LONG_DATABASE_WAITS,
    ) as url:
        yield url


def take_next_step(manager, label):
    """Follow the checklist's only primary button, which must be on the first screen."""
    manager.see("steps done")
    [button] = manager.page.locator("main .primary:visible").all()
    assert button.inner_text() == label
    box, size = button.bounding_box(), manager.page.viewport_size
    assert box["y"] + box["height"] <= size["height"]
    if size == DESKTOP:
        box = manager.page.locator(".setup").bounding_box()
        assert box["y"] + box["height"] <= size["height"]
    manager.show(f"checklist-{manager.page.locator('.step[open]').get_attribute('id')}")
    button.click()


def save(manager, values, button="Save"):
    for label, value in values.items():
        manager.fill(label, value)
    manager.press(button)


def pay(buyer):
    assert buyer.page.get_by_label("Country").all_inner_texts() == ["Germany"]
    enter_address(buyer)
    enter_card(buyer, GOOD)
    see_total(buyer, "28.70")
    buyer.press("Order with obligation to pay")
    buyer.see("Order confirmed")


def cart_of_a_guest(url):
    async def call():
        async with official_client(url, {}, mode="auto") as client:
            items = [{"sku": "MUG", "quantity": 1}]
            return await client.call_tool("create_checkout", {"line_items": items})

    with ThreadPoolExecutor(1) as thread:  # the browser's event loop runs in this one
        return thread.submit(asyncio.run, call()).result().structured_content


@pytest.mark.parametrize("size", WIDTHS)
def test_takes_at_most_ten_forms(visit, stripe, size):
    shop, manager, forms = Shop(f"roth-{secrets.token_hex(4)}", {}), visit(size=size), []
    call_command("create_merchant", shop.id, "--name=Rösterei Roth", "--currency=eur")
    manager.page.context.expose_function("formSubmitted", lambda label: forms.append(label))
    manager.page.context.add_init_script(COUNT_FORMS)
    member_of(shop, "manager").enter(manager)
    manager.follow("Continue setup")
    manager.see("0 of 8 steps done")
    manager.examine()

    take_next_step(manager, "Add shop details")
    manager.choose("Time zone", "Europe/Berlin")
    manager.choose("Language", "German")
    manager.show("checklist-details-form")
    manager.examine()
    pages = ("Terms of service", "Privacy policy", "Withdrawal notice", "Imprint")
    details = {f"{page} URL": f"https://roth.example/{page.split()[0].lower()}" for page in pages}
    details["Business name and address"] = "Rösterei Roth GmbH\nRing 2\n10115 Berlin"
    save(manager, details | {"Tax number": "DE123456789"})

    take_next_step(manager, "Connect Stripe")
    account = shop.id.replace("-", "")
    keys = {"Secret key": f"sk_test_{account}", "Publishable key (optional)": f"pk_test_{account}"}
    save(manager, keys | {"Webhook signing secret (optional)": "whsec_test"}, "Check and save")

    take_next_step(manager, "Add a product")
    save(manager, {"SKU": "MUG", "Name": "Becher", "Price in EUR": "11,90"})

    take_next_step(manager, "Add a shipping option")
    save(manager, {"Name": "DHL", "Price in EUR": "4,90", "Countries (optional)": "DE"})

    take_next_step(manager, "Add a tax rate")
    save(manager, {"Rate in percent": "19"})

    take_next_step(manager, "Create a payment link")
    manager.fill("Quantity of Becher", "2")
    manager.press("Create link")
    link = manager.page.locator(".secret").inner_text()
    purchase_page = manager.page.url
    manager.go(link.removeprefix(PUBLIC_URL))
    pay(manager)

    order = Order.objects.get(merchant=shop.id)
    assert 7 <= len(forms) <= 10, forms
    assert (order.amount_captured, order.checkout.tax_amount) == (2870, 458)  # 19% is included
    assert order.checkout.shipping_amount == 412  # 4.90 without its VAT

    manager.page.goto(purchase_page)
    manager.follow(re.compile(r"View\ssetup"))
    manager.see("Buyers cannot sign in")
    take_next_step(manager, "Allow guests")
    manager.page.get_by_label("Allow guests").check()
    manager.press("Save")
    manager.see("7 of 8 steps done")
    url = manager.page.locator("#assistants .secret").text_content()
    manager.examine()
    take_next_step(manager, "Enter live Stripe credentials")

    local_url = url.replace(PUBLIC_URL, manager.url)
    request = {"jsonrpc": "2.0", "id": 1, "method": "tools/list"}
    while requests.post(local_url, json=request, timeout=30).status_code == 401:
        manager.page.wait_for_timeout(200)  # the server caches the setting for a few seconds
    assert cart_of_a_guest(local_url)["buyer_url"]
    simulator = f"external request: {stripe.base_url}/"
    manager.errors[:] = [line for line in manager.errors if not line.startswith(simulator)]
