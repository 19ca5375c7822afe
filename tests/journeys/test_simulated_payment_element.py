"""The simulator's replacement for Stripe.js, without the buyer's page."""

import pytest

from orders.sandbox.stripe.browser import SCRIPT_PATH
from tests.journeys.browser import PHONE
from tests.orders.sandbox.server import StripeAccount

MOUNT = """async ([key, options, wallets]) => {
  window.stripe = Stripe(key, { locale: "en" });
  window.elements = stripe.elements({ mode: "payment", amount: 3500, ...options });
  const element = elements.create("payment", {
    wallets: { applePay: wallets, googlePay: wallets, link: wallets },
  });
  element.on("change", ({ value }) => (window.chosen = value.type));
  document.querySelector("button").onclick = () => (window.submitted = elements.submit());
  await new Promise((done) => element.on("ready", done).mount(document.querySelector("main")));
}"""


@pytest.fixture
def account(stripe):
    return StripeAccount(stripe.base_url)


@pytest.fixture
def mount(browser, account):
    with browser.new_context(viewport=PHONE) as context:

        def mount(wallets="never", **options):
            page = context.new_page()
            page.goto(f"{account.url}/healthz")
            page.set_content("<main></main><button>Pay</button>")
            page.add_script_tag(url=account.url + SCRIPT_PATH)
            page.evaluate(MOUNT, ["pk" + account.key.removeprefix("sk"), options, wallets])
            return page

        yield mount


def offered(page):
    return page.locator("label:has([type=radio])").all_inner_texts()


def update(page, **changes):
    return page.evaluate("changes => elements.update(changes)", changes)


def submit(page):
    page.get_by_role("button", name="Pay", exact=True).click()
    return page.evaluate("submitted")


@pytest.mark.extended
def test_offers_the_methods_that_fit_now(mount, account, stripe):
    stripe.configure_account(account.key, payment_methods=["ideal", "eps", "blik"])
    page = mount(currency="eur")
    assert offered(page) == ["Card", "iDEAL", "EPS"]
    page.get_by_label("EPS").check()
    assert page.evaluate("chosen") == "eps"

    assert update(page, setupFutureUsage="off_session") == {}
    assert (offered(page), page.evaluate("chosen")) == (["Card", "iDEAL"], "card")

    update(page, allowedPaymentMethodTypes=["card"])
    assert offered(page) == []
    assert page.get_by_label("Card number").is_visible()


@pytest.mark.extended
def test_follows_the_amount_and_the_capture_method(mount):
    page = mount(currency="chf")
    assert offered(page) == ["Card", "TWINT"]

    update(page, amount=500_001)

    assert offered(page) == offered(mount(currency="eur", captureMethod="manual")) == []


@pytest.mark.extended
def test_creates_a_token_once_the_blik_code_is_complete(mount, account):
    page = mount(currency="pln")
    page.get_by_role("radio", name="BLIK").check()
    assert submit(page)["error"]["type"] == "validation_error"
    page.get_by_label("BLIK code").fill("123 456")
    assert submit(page) == {}
    params = {
        "metadata": {"visit": "7"},
        "payment_method_data": {"billing_details": {"email": "ada@example.com"}},
    }

    result = page.evaluate("params => stripe.createConfirmationToken({elements, params})", params)

    token = account.get(f"confirmation_tokens/{result['confirmationToken']['id']}")
    preview = token["payment_method_preview"]
    assert (token["metadata"], preview["type"]) == ({"visit": "7"}, "blik")
    assert preview["billing_details"]["email"] == "ada@example.com"


def test_a_wallet_shows_the_last_amount_that_was_accepted(mount):
    page = mount("auto", currency="usd")
    update(page, amount=4000)
    page.evaluate("window.failElementsUpdate = true")

    assert "error" in update(page, amount=5000)

    page.get_by_label("Apple Pay").check()
    page.get_by_role("button", name="Pay", exact=True).click()
    assert page.get_by_role("dialog").get_attribute("data-amount") == "4000"
