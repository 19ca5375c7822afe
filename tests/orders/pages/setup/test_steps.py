"""Each step of the checklist follows the merchant's data, and no kind of shop gets stuck."""

import re

import pytest

from orders.models import AgentSettings, Merchant, Product, ShippingOption, TaxRate
from orders.pages.setup.progress import setup_progress
from orders.pages.store.forms import TaxRateForm
from tests.orders.api.oauth.flows import Flow
from tests.orders.merchants.test_set_provider import shop_without_provider
from tests.orders.platforms.commands import run
from tests.support.buyers.buyer import add_public_keys
from tests.support.providers.modes import go_live
from tests.support.shops.german_shop import buy, open_roastery
from tests.support.shops.http_store import http_store  # noqa: F401
from tests.support.shops.shop import open_shop
from tests.support.shops.stores import add_download, add_product
from tests.support.shops.users import member_of

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("stripe")]

SETUP, DETAILS = "/orders/setup", "/orders/settings/shop"
SKIP, PROMPT = f"{SETUP}/skip", "Finish setting up"
VALUES = {
    "seller_address": "Roth GmbH\r\nRing 2",
    "time_zone": "Europe/Berlin",
    "locale": "de",
    "terms": "https://roth.example/agb",
    "privacy": "https://roth.example/datenschutz",
}


def states(shop, *names):
    found = setup_progress(Merchant.objects.get(id=shop.id)).states
    return [found[name] for name in names]


def open_step(page):
    [name] = re.findall(r'name="step" id="(\w+)" open', page)
    return name


@pytest.fixture
def public(settings):
    settings.SARVEX_URL, settings.SENDS_MAIL = "https://pay.example.com", True
    settings.ALLOWED_HOSTS = ["testserver", "pay.example.com"]


@pytest.fixture
def manager(acme):
    return member_of(acme, "manager")


class TestShopDetails:
    @pytest.mark.extended
    def test_are_saved_together_and_shown_in_settings(self, acme, manager):
        form = manager.form(DETAILS, **VALUES, imprint="https://roth.example/impressum")
        page = manager.send(DETAILS, form).text
        manager.do(DETAILS, **VALUES | {"seller_address": "Ring 3"})
        manager.send(DETAILS, form)  # the Back button

        merchant = Merchant.objects.get(id=acme.id)
        assert "Roth GmbH<br>Ring 2" in page
        assert "roth.example/impressum" in member_of(acme, "viewer").see("/orders/settings")
        assert (merchant.seller_address, merchant.locale) == ("Ring 3", "de")
        assert (merchant.time_zone, states(acme, "details")) == ("Europe/Berlin", ["Done"])

    @pytest.mark.extended
    @pytest.mark.parametrize(
        "wrong",
        [{"terms": "agb"}, {"tax_number": "1\n2"}, {"time_zone": ""}, {"support_email": "a@"}],
    )
    def test_with_an_error_are_kept_in_the_form_and_not_saved(self, acme, manager, wrong):
        response = manager.opens(DETAILS, **VALUES | wrong).send()

        assert response.status_code == 422
        assert "Roth GmbH" in response.text
        assert VALUES["privacy"] in response.text
        assert Merchant.objects.get(id=acme.id).seller_address == ""
        assert AgentSettings.of(acme.id).links == {}

    def test_need_a_tax_number_once_there_is_a_rate(self, acme, manager):
        manager.do(DETAILS, **VALUES)

        open_roastery(acme)

        assert "Missing: tax number." in manager.see(SETUP)
        assert states(acme, "details") == ["To do"]


class TestShippingAndTax:
    def test_are_not_needed_until_a_product_needs_them(self, acme):
        assert states(acme, "shipping", "tax") == ["To do", "To do"]
        Product.objects.filter(id=add_download(acme).id).update(taxable=False)
        assert states(acme, "shipping", "tax") == ["Not needed", "Not needed"]

        add_product(acme)

        assert states(acme, "shipping", "tax") == ["To do", "To do"]

    def test_belong_to_a_connected_store(self, acme, http_store):  # noqa: F811
        http_store.connect(acme)

        assert states(acme, "products", "shipping", "tax") == ["Done", *["In your store"] * 2]

    @pytest.mark.extended
    def test_can_be_skipped_and_done_later(self, acme, manager):
        add_product(acme)
        for step in ("tax", "shipping", "tax"):
            manager.send(SKIP, {"step": step})
        assert states(acme, "shipping", "tax") == ["Skipped", "Skipped"]
        assert acme.mutations(mutation_type="set_skipped_steps")[0]["actor"] == manager.actor

        ShippingOption.objects.create(merchant_id=acme.id, amount=0, countries=["DE"])

        assert states(acme, "shipping", "tax") == ["Done", "Skipped"]

    @pytest.mark.parametrize(
        ("currency", "has_added_tax", "expected"),
        [("eur", False, ["DE", True]), ("usd", False, ["DE", False]), ("eur", True, ["AT", False])],
    )
    def test_a_new_rate_is_suggested(self, acme, currency, has_added_tax, expected):
        Merchant.objects.filter(id=acme.id).update(currency=currency)
        ShippingOption.objects.create(merchant_id=acme.id, amount=0, countries=["DE", "AT"])
        if has_added_tax:
            TaxRate.objects.create(merchant_id=acme.id, country="DE", percentage=19)

        values = TaxRateForm.defaults(Merchant.objects.get(id=acme.id))

        assert [values["country"], values["included_in_prices"]] == expected


class TestAShopThatSendsItsPrices:
    def test_is_recognised_by_its_orders(self, acme):
        acme.bought()

        assert states(acme, "products", "shipping", "tax") == ["Not needed"] * 3

    def test_runs_out_of_steps_but_is_not_complete(self, public):
        shop = open_shop("acme", handlers=("paypal",))
        manager = member_of(shop, "manager")
        go_live(shop)
        for step in ("details", "products", "trial", "assistants"):
            assert open_step(manager.see(SETUP)) == step
            assert PROMPT in manager.see("/orders/")
            page = manager.send(SKIP, {"step": step}).text

        assert "No steps are left, but assistants cannot buy." in page
        assert PROMPT not in manager.see("/orders/")


def test_a_skipped_tax_step_opens_again_for_a_country_without_a_rate(acme, manager, public):
    add_public_keys(open_roastery(acme))
    manager.do(DETAILS, **VALUES, tax_number="DE123456789")
    buy(acme)
    manager.send(SKIP, {"step": "tax"})
    go_live(acme)

    ShippingOption.objects.filter(merchant=acme.id).update(countries=["DE", "FR"])

    page = manager.see(SETUP)
    assert (open_step(page), "Has warnings" in page, "France" in page) == ("tax", True, True)


def test_neither_a_provider_nor_going_live_can_be_skipped():
    shop = shop_without_provider()
    manager = member_of(shop, "manager")

    manager.send(SKIP, {"step": "provider"})

    assert {manager.send(SKIP, {"step": step}).status_code for step in ("live", "")} == {400}
    assert states(shop, "provider", "live") == ["To do", "To do"]


@pytest.mark.extended
def test_setup_is_complete_only_while_an_assistant_can_connect(acme, manager, public):
    add_public_keys(open_roastery(acme))
    ShippingOption.objects.filter(merchant=acme.id).update(countries=["DE"])
    manager.do(DETAILS, **VALUES, tax_number="DE123456789")
    buy(acme)
    assert open_step(manager.see(SETUP)) == "live"
    go_live(acme)
    assert "Setup is complete." in manager.see(SETUP)

    flow = Flow.registered(acme)
    flow.resource = f"https://pay.example.com{flow.path}"
    assert flow.is_accepted(flow.connect())

    Product.objects.filter(merchant=acme.id).update(is_active=False)
    assert states(acme, "products", "assistants") == ["To do", "To do"]
    Product.objects.filter(merchant=acme.id).update(is_active=True)
    run("set_agent_settings", acme.id, "--buyers=off")
    page = manager.see(SETUP)
    assert "Setup is complete." not in page
    assert open_step(page) == "assistants"
    assert PROMPT not in manager.see("/orders/")  # it is live


@pytest.mark.sample("agents/assistants-values3-agents", "store/products/new-values1-store/products")
@pytest.mark.parametrize(
    ("path", "values", "usual_page"),
    [
        ("settings/shop", VALUES, "settings"),
        ("store/products/new", {"name": "Mug", "unit_amount": "9"}, "store/products"),
        ("setup/store/catalogue", {}, "store"),
        ("agents/assistants", {}, "agents"),
    ],
)
def test_a_form_leads_back_to_where_it_was_opened(manager, path, values, usual_page):
    for sku, query, expected in (("A", "?from=setup", "setup"), ("B", "", usual_page)):
        url = manager.client.get(f"/orders/{path}{query}")["Location"]

        response = manager.client.post(url, manager.form(url, **values, sku=sku))

        assert response["Location"] == f"/orders/{expected}"


def test_settings_link_to_the_open_provider_step(manager):
    assert f'href="{SETUP}?step=provider"' in manager.see("/orders/settings")
    assert open_step(manager.see(f"{SETUP}?step=provider")) == "provider"
    assert open_step(manager.see(f"{SETUP}?step=other")) == "details"
