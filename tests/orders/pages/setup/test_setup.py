"""A manager sets up a merchant: the checklist, providers, stores and the test purchase."""

import re

import pytest
from django.views.debug import ExceptionReporter

from orders.handlers.base import Handler
from orders.handlers.credentials import CredentialField, CredentialSchema
from orders.handlers.registry import configured_handlers
from orders.handlers.stripe import StripeHandler
from orders.merchants.credentials import save_credentials, schemas
from orders.models import (
    AgentSettings,
    CheckoutSession,
    Merchant,
    Order,
    ProviderCredential,
    StoreOrder,
)
from tests.orders.merchants.test_set_provider import row, shop_without_provider
from tests.support.database.threads import at_once
from tests.support.shops.http_store import http_store  # noqa: F401
from tests.support.shops.shop import open_shop
from tests.support.shops.stores import add_product
from tests.support.shops.users import member_of

pytestmark = pytest.mark.usefixtures("stripe")

SETUP = "/orders/setup"
STRIPE, PURCHASE = f"{SETUP}/providers/stripe", f"{SETUP}/test-purchase"
HTTP_STORE = f"{SETUP}/store/http"


def banner(page):
    found = re.search(r'class="test-mode"[^>]*>(.*?)</div>', page)
    return re.sub("<a .*|<[^>]+>", "", found[1]).strip() if found else ""


def set_key(shop, secret_key):
    save_credentials(merchant_id=shop.id, handler="stripe", values={"secret_key": secret_key})


class SelfHosted(StripeHandler):
    """A third-party handler that stores its provider's host, and does not report its mode."""

    uses_live_account = Handler.uses_live_account
    credential_schema = CredentialSchema(
        fields=(
            *StripeHandler.credential_schema.fields,
            CredentialField(name="api_url", label="API URL", secret=False),
        )
    )


@pytest.mark.extended
class TestChecklist:
    def test_follows_the_merchants_data(self):
        shop = shop_without_provider()
        manager = member_of(shop, "manager")
        page = manager.see("/orders/")
        assert "Finish setting up Solo." in page
        assert banner(page) == ""

        page = manager.do(STRIPE, secret_key=shop.account)
        assert "The webhook is not set up" in page
        assert "0 of 8" in page
        assert "0 of 8" in manager.do(STRIPE, webhook_secret="whsec_first")
        manager.send(PURCHASE, manager.form(SETUP))
        assert "2 of 8" in manager.do(STRIPE, publishable_key="pk_test_1")

        add_product(shop)
        page = manager.see(SETUP)
        assert "3 of 8" in page
        assert "Create a payment link" in page
        assert PURCHASE not in page
        assert "Finish setting up" in manager.see("/orders/")

    def test_does_not_prompt_a_viewer_or_a_merchant_with_orders(self, acme):
        manager = member_of(acme, "manager")
        assert "Finish setting up" in manager.see("/orders/")
        assert "Finish setting up" not in member_of(acme, "viewer").see("/orders/")

        acme.bought()

        assert "Finish setting up" not in manager.see("/orders/")


class TestProvider:
    def test_is_checked_saved_and_audited_without_its_secret(self, settings, caplog):
        settings.SARVEX_URL = "https://pay.example/"
        shop = shop_without_provider()
        manager = member_of(shop, "manager")
        form = manager.see(STRIPE)
        assert f"https://pay.example/handlers/stripe/{shop.id}/events" in form
        assert "charge.dispute.*" in form
        assert "Stripe does not recognise" in manager.do(STRIPE, secret_key="sk_test_invalid")
        assert configured_handlers(shop.id) == []

        pages = manager.do(STRIPE, secret_key=shop.account) + manager.see(STRIPE)

        [entry] = shop.mutations(mutation_type="set_provider")
        assert entry["actor"] == manager.actor
        assert row(shop).value("secret_key") == shop.account
        assert shop.account not in f"{pages}{entry}{caplog.text}"
        manager.see(f"{SETUP}/providers/square", status=404)

    @pytest.mark.extended
    @pytest.mark.parametrize("handler", ["paypal", "adyen", "braintree", "shop_pay"])
    def test_of_any_kind_can_be_connected(self, acme, handler):
        manager = member_of(acme, "manager")
        values = schemas()[handler].clean(acme.provider(handler).credentials())

        page = manager.do(f"{SETUP}/providers/{handler}", **values)

        assert "credentials are saved" in page
        assert ProviderCredential.of(Merchant.objects.get(id=acme.id), handler).values() == values

    def test_needs_confirmation_for_another_account(self, acme, rival):
        form = member_of(acme, "manager").opens(STRIPE, secret_key=rival.account)
        assert "If you switch accounts" in form.send().text
        assert row(acme).value("secret_key") == acme.account

        form.fields |= {"secret_key": rival.account, "confirmed": "on"}

        assert "replace the “Webhook signing secret”" in form.send().text

    def test_host_cannot_be_set_by_a_manager(self, acme, settings):
        settings.PAYMENT_HANDLERS = settings.PAYMENT_HANDLERS | {"stripe": f"{__name__}.SelfHosted"}
        manager, url = member_of(acme, "manager"), settings.STRIPE_API_BASE
        form = {"intent": "a" * 32, "api_url": f"{url}/other", "webhook_secret": "whsec_next"}
        assert "only staff can set API URL" in manager.confirm(STRIPE, form).text
        assert "api_url" not in row(acme).sealed
        values = {"secret_key": acme.account, "api_url": url}
        save_credentials(merchant_id=acme.id, handler="stripe", values=values)

        page = manager.confirm(STRIPE, form).text

        assert row(acme).values() == values | {"webhook_secret": "whsec_next"}
        assert banner(page) == ""


class TestStore:
    def test_is_checked_connected_and_replaced_by_the_catalogue(self, acme, http_store):  # noqa: F811
        manager, options = member_of(acme, "manager"), http_store.options
        wrong = f"whsec_{'A' * 32}"
        page = manager.do(HTTP_STORE, url=options["url"], secret=wrong)
        assert "The store check failed" in page
        assert options["url"] in page
        assert wrong not in page

        page = manager.do(HTTP_STORE, **options)

        assert "HTTP store is connected." in page
        assert options["secret"] not in page + manager.see(HTTP_STORE)
        assert acme.mutations(mutation_type="set_store")[0]["actor"] == manager.actor
        # The store may be live, so it gets no test order.
        assert "purchase succeeded" in manager.send(PURCHASE, manager.form(SETUP)).text
        assert not StoreOrder.objects.filter(order__merchant=acme.id).exists()
        assert "You now use the built-in" in manager.do(f"{SETUP}/store/catalogue")
        assert Merchant.objects.get(id=acme.id).store is None
        manager.see(f"{SETUP}/store/magento", status=404)

    def test_must_have_a_public_url(self, acme, http_store, settings):  # noqa: F811
        settings.SARVEX_WEBHOOK_ALLOW_PRIVATE = False

        page = member_of(acme, "manager").do(HTTP_STORE, **http_store.options)

        assert "Must start with https://" in page
        assert Merchant.objects.get(id=acme.id).store is None


@pytest.mark.parametrize(
    ("path", "field", "failing"),
    [
        (STRIPE, "webhook_secret", "orders.merchants.credential_change.write_row"),
        (HTTP_STORE, "secret", "orders.stores.connect._clean"),
    ],
)
def test_an_error_report_holds_no_secret(acme, monkeypatch, caplog, path, field, failing):
    def fail(*args):
        raise RuntimeError

    monkeypatch.setattr(failing, fail)
    manager, secret = member_of(acme, "manager"), f"whsec_{acme.id}"
    manager.client.raise_request_exception = False

    response = manager.opens(path, url="https://shop.example", **{field: secret}).send()

    report = ExceptionReporter(response.wsgi_request, *response.exc_info).get_traceback_html()
    assert secret not in report + response.text + caplog.text


class TestPurchase:
    @pytest.mark.sample("stripe")
    @pytest.mark.parametrize("handler", ["stripe", "adyen", "braintree"])
    def test_is_made_once_however_often_the_form_is_sent(self, handler):
        shop = open_shop("acme", handlers=(handler,))
        manager = member_of(shop, "manager")
        form = manager.form(SETUP)

        responses = at_once(*[lambda: manager.client.post(PURCHASE, form)] * 2)
        page = manager.send(PURCHASE, form).text

        order = Order.objects.get(merchant=shop.id)
        assert [response.status_code for response in responses] == [302, 302]
        assert CheckoutSession.objects.filter(merchant=shop.id).count() == 1
        assert (order.amount_captured, order.payment_handler) == (1000, handler)
        assert "The test purchase succeeded." in page
        assert f"/orders/{order.id}/refund" in page

    def test_reports_a_failure_and_meets_the_currencys_minimum(self, acme, stripe):
        Merchant.objects.filter(id=acme.id).update(currency="huf")
        manager = member_of(acme, "manager")
        form = manager.form(SETUP)
        stripe.fault("rate_limited", account=acme.account, method="POST")
        assert "The test purchase failed." in manager.send(PURCHASE, form).text

        assert "The test purchase succeeded." in manager.send(PURCHASE, form).text
        assert Order.objects.get(merchant=acme.id).amount_captured == 17500

    @pytest.mark.parametrize("button", [{}, {"on_page": ""}])
    def test_is_refused_once_the_credentials_are_live(self, acme, button):
        manager = member_of(acme, "manager")
        form = manager.form(SETUP) | button
        live_key = {"stripe": {"publishable_key": "pk_live_1"}}
        AgentSettings.objects.create(merchant_id=acme.id, payment=live_key)
        set_key(acme, acme.account.replace("_test_", "_live_"))

        page = manager.send(PURCHASE, form).text

        assert "needs a provider with test credentials" in page
        assert "a purchase can move real money" in page
        assert PURCHASE not in page
        assert not CheckoutSession.objects.filter(merchant=acme.id).exists()

    def test_on_the_page_opens_one_checkout_at_the_chosen_provider(self):
        shop = open_shop("acme", handlers=("braintree", "paypal"))
        manager = member_of(shop, "manager")
        form = {"intent": "a" * 32, "handler": "paypal", "on_page": ""}
        assert "Pay as a buyer with PayPal" in manager.see(SETUP)

        for _ in range(2):
            link = manager.client.post(PURCHASE, form)["Location"]
            assert "Continue to PayPal" in manager.see(manager.client.get(link)["Location"])

        assert CheckoutSession.objects.filter(merchant=shop.id).count() == 1

    @pytest.mark.parametrize("button", [{}, {"on_page": ""}])
    def test_needs_a_reusable_test_token_or_a_form(self, button):
        manager = member_of(open_shop("acme", handlers=("shop_pay",)), "manager")

        page = manager.send(PURCHASE, {"intent": "a" * 32, "handler": "shop_pay", **button}).text

        assert "The test purchase failed" in page
        assert "Make your first purchase through the API" in page


def test_the_banner_names_only_providers_in_test_mode():
    shop = open_shop("acme", handlers=("stripe", "paypal"))
    viewer = member_of(shop, "viewer")
    both = "Test mode. PayPal and Stripe are set up for test payments."
    assert banner(viewer.see("/orders/")) == banner(viewer.see("/orders/keys")) == both

    set_key(shop, shop.account.replace("_test_", "_live_"))
    assert banner(viewer.see("/orders/")) == (
        "PayPal is set up for test payments, which agents cannot make."
        " Payments through Stripe can move real money."
    )

    credentials = ProviderCredential.objects.filter(merchant=shop.id, handler="paypal")
    credentials.update(sealed=credentials.get().sealed | {"environment": "unreadable"})
    assert banner(viewer.see("/orders/")) == ""
