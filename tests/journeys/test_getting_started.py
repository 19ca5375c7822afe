"""From an invitation to a refunded order, using only the browser and the mailbox."""

import re
import secrets
from datetime import timedelta

import pytest

from idempotency.delivery import deliver_due
from orders.models import Merchant, Store
from tests.journeys.browser import WIDTHS
from tests.orders.mails.conftest import mails  # noqa: F401
from tests.orders.mails.servers import text_of
from tests.support.deployment.processes import LONG_DATABASE_WAITS, web_process
from tests.support.shops.shop import Shop
from tests.support.shops.stores import stop_calling
from tests.support.shops.users import staff_of

PUBLIC_URL = "https://sarvex.example.com"


@pytest.fixture(scope="module")
def web(database, stripe_url, tmp_path_factory):
    """Run a web server that can put its own URL in emails."""
    with web_process(
        tmp_path_factory.mktemp("web"),
        database=database,
        stripe=stripe_url,
        workers=1,
        SARVEX_URL=PUBLIC_URL,
        EMAIL_HOST="127.0.0.1",
        DEFAULT_FROM_EMAIL="sarvex@example.com",
        **LONG_DATABASE_WAITS,
    ) as url:
        yield url


@pytest.fixture
def merchant_id():
    merchant_id = f"nordljus-{secrets.token_hex(4)}"
    yield merchant_id
    stop_calling(Store.objects.filter(merchant=merchant_id))


def inspect(browser, name, text):
    browser.see(text)
    browser.show(f"setup-{name}")
    browser.examine()


@pytest.mark.extended
@pytest.mark.parametrize("size", WIDTHS)
def test_an_invited_manager_refunds_a_first_order(visit, size, stripe, woo, mails, merchant_id):  # noqa: F811
    staff, manager, email = visit(size=size), visit(size=size), f"{merchant_id}@example.com"
    staff.act_as(staff_of("support"))
    staff.go("/admin/orders/merchant/")
    staff.follow("Create merchant")
    staff.fill("Business name", "Nordljus")
    staff.fill("Merchant ID", merchant_id)
    staff.page.get_by_label("Currency", exact=True).select_option("usd")
    staff.choose("Time zone", "America/New_York")
    staff.fill("Manager's email", email)
    staff.press("Create merchant")
    staff.see(f"Invitation sent to {email}.")
    assert Merchant.objects.get(id=merchant_id).refuses_repeats

    deliver_due(time_limit=timedelta(minutes=5), for_senders=True)  # as a worker would
    [invitation] = [mail for mail in mails.received if mail["To"] == email]
    manager.go(re.search(rf"{PUBLIC_URL}(/\S+)", text_of(invitation))[1])
    manager.password = password = secrets.token_urlsafe()
    manager.fill("Password", password)
    manager.fill("Confirm password", password)
    manager.press("Accept invitation")
    inspect(manager, "start", "0 of 8 steps done.")
    manager.press("Skip")

    secret_key = f"sk_test_{merchant_id.replace('-', '')}"
    manager.follow("Connect Stripe")
    inspect(manager, "provider", f"{PUBLIC_URL}/handlers/stripe/{merchant_id}/events")
    manager.fill("Secret key", secret_key)
    manager.press("Check and save")
    inspect(manager, "webhook-missing", "Stripe is set up for test payments.")
    manager.follow("Finish connecting Stripe")
    manager.fill("Webhook signing secret (optional)", "whsec_test")
    manager.fill("Publishable key (optional)", secret_key.replace("sk_", "pk_"))
    manager.press("Check and save")
    manager.see("2 of 8 steps done.")

    manager.see("6. Trial order").click()
    inspect(manager, "purchase", "without products, shipping or tax")
    with manager.page.context.expect_page() as opened:
        manager.press("Pay as a buyer with Stripe")
    for label, value in {
        "Email": email,
        "Card number": "4242 4242 4242 4242",
        "Expiry date": "1230",
        "Security code": "123",
    }.items():
        opened.value.get_by_role("textbox", name=label).fill(value)
    opened.value.get_by_role("button", name="Pay 10.00 USD").click()
    opened.value.get_by_role("heading", name="Order confirmed").wait_for()
    opened.value.close()
    manager.go("/orders/")
    manager.follow(re.compile("TEST-"))
    inspect(manager, "order", "Test purchase")
    manager.follow("Refund")
    manager.follow("Fill in everything that is left")
    manager.press("Refund 10.00 USD")
    manager.see("10.00 USD refunded.")
    manager.follow(re.compile(r"View\ssetup"))

    shop = woo.credentials()
    manager.follow("Connect WooCommerce")
    inspect(manager, "store", "asks you to approve")
    manager.see("Enter a key instead").click()
    manager.fill("Store URL", shop["url"])
    manager.fill("Consumer key", shop["consumer_key"])
    manager.fill("Consumer secret", shop["consumer_secret"])
    manager.press("Connect")
    inspect(manager, "store-connected", "WooCommerce is connected.")

    manager.follow("Create an API key")
    manager.choose("Role", "Merchant: full access, including refunds")
    manager.press("Create key")
    inspect(manager, "key", "API key created")
    api = Shop(merchant_id, {"merchant": manager.page.locator(".secret").inner_text()})
    manager.follow("Done")
    inspect(manager, "keys", "Finish setting up")
    manager.follow("Continue setup")
    inspect(manager, "assistants", "6 of 8 steps done.")

    [order] = api.call("GET", f"/merchants/{merchant_id}/orders", role="merchant").json()["data"]
    summary = stripe.summary(secret_key)
    assert (order["status"], summary.charges, summary.refunds) == ("refunded", 1, 1)
