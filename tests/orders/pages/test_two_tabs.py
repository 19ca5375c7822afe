"""A form that was opened before another change saves only what its user edited."""

import re
from html import unescape

import pytest
from django.contrib.auth.models import User
from django.utils import timezone

from orders.merchants.set_merchant import set_merchant
from orders.models import Merchant, Platform, Product, PublishedFeed, ShippingOption
from tests.orders.api.rest.test_sync import sell
from tests.orders.pages.store.rows import BASE, form_of
from tests.orders.stores.feeds.test_export import add
from tests.support.shops.shop import open_shop
from tests.support.shops.stores import add_product
from tests.support.shops.users import CONFIRMED, member_of, staff_of

pytestmark = pytest.mark.slow
LINK, ADYEN_KEY = "https://shop.example/legal", f"test_{'A' * 32}"


def fields(page):
    """Also read the settings forms that are not action forms."""
    other = r'aria-label="Feed options"|action="/orders/settings/emails"'
    return form_of(re.sub(other, 'aria-labelledby="step"', page))


def save_from_two_tabs(user, path, first, second, *, action=""):
    """Return the form as it is afterwards. None clears a checkbox."""
    for form in [fields(user.see(path)) | CONFIRMED | edit for edit in (first, second)]:
        page = user.send(action or path, {k: v for k, v in form.items() if v is not None})
        assert page.redirect_chain, page.text
    return fields(user.see(path))


def shows(form, *edits):
    return all(form.get(name) == value for edit in edits for name, value in edit.items())


@pytest.fixture
def manager(acme):
    return member_of(acme, "manager")


@pytest.mark.sample("agents/assistants-first4-second4", "setup/providers/stripe-first6-second6")
@pytest.mark.parametrize(
    ("path", "first", "second"),
    [
        pytest.param(
            "settings/shop", {"tax_number": "DE123"}, {"terms": LINK}, marks=pytest.mark.fast
        ),
        ("settings/shop", {"seller_address": "", "locale": "de"}, {"time_zone": "Europe/Oslo"}),
        ("agents/links", {"terms": LINK}, {"privacy": LINK}),
        ("agents/profile", {"faq_text": "Ask us."}, {"colour": "#0a5c6b"}),
        ("agents/assistants", {"complete_checkout": None}, {"guests": "on"}),
        ("agents/providers/adyen", {"adyen.publishable_key": ADYEN_KEY}, {}),
        ("setup/providers/stripe", {"publishable_key": "pk_test_1"}, {"webhook_secret": ""}),
    ],
)
def test_a_merchants_settings(acme, manager, path, first, second):
    changes = {"seller_address": "Acme\nBonn", "time_zone": "Europe/Berlin"}
    set_merchant(merchant_id=acme.id, changes=changes, actor="test", now=timezone.now())

    assert shows(save_from_two_tabs(manager, f"/orders/{path}", first, second), first, second)


@pytest.mark.usefixtures("stripe")
def test_a_providers_settings():
    manager = member_of(open_shop("acme", handlers=("adyen",)), "manager")
    edits = {"time_zone": "Europe/Oslo"}, {"publishable_key": ADYEN_KEY}

    assert shows(save_from_two_tabs(manager, "/orders/setup/providers/adyen", *edits), *edits)


def test_order_emails(acme, manager):
    edits, path = ({"buyer_updates": "off"}, {"new_order_emails": "off"}), "/orders/settings"
    Merchant.objects.filter(id=acme.id).update(sends_updates=True, notifies_new_orders=True)

    assert shows(save_from_two_tabs(manager, path, *edits, action=f"{path}/emails"), *edits)


@pytest.mark.extended
def test_the_back_office(acme):
    edits = {"tax_number": "DE123"}, {"support_email": "help@shop.example"}
    path = f"/admin/orders/merchant/{acme.id}/emails/"

    administrator = staff_of("finance")
    User.objects.filter(username=administrator.username).update(is_superuser=True)

    assert shows(save_from_two_tabs(administrator, path, *edits), *edits)


def test_a_published_feed(manager):
    path, publish = f"{BASE}/feed", {"publish": "1"}
    manager.send(path, {"platform": "google"} | publish)
    edits = {"default_brand": "Acme"}, {"seller_url": LINK}

    assert shows(save_from_two_tabs(manager, path, *(edit | publish for edit in edits)), *edits)


@pytest.mark.extended
def test_a_feed_keeps_an_edit_while_its_brand_is_chosen(acme, manager):
    path = f"{BASE}/feed"
    add(acme, brand="")
    manager.send(path, {"platform": "openai", "publish": "1"})
    form = fields(manager.see(path)) | {"seller_url": LINK}
    del form["publish"]
    offer = manager.send(path, form).text.partition("they can have the brand")[2]
    inputs = re.findall(r'name="([^"]+)" value="([^"]*)"', offer.partition("</form>")[0])

    manager.send(path, fields(manager.send(path, {k: unescape(v) for k, v in inputs}).text))

    options = PublishedFeed.objects.get(merchant=acme.id).options
    assert (options["seller_url"], bool(options["default_brand"])) == (LINK, True)


@pytest.mark.parametrize("edit", [{"sale_ends_at": "2099-01-01T00:00"}, {"unit_amount": "16"}])
def test_a_price_is_shown_again_if_the_sale_has_changed(acme, manager, edit):
    products = Product.objects.filter(id=add_product(acme).id)
    products.update(sale_amount=900)
    path = f"{BASE}/products/{products.get().id}"
    form = form_of(manager.see(path)) | edit
    products.update(sale_amount=1200)

    page = manager.send(path, form).text

    assert "This has changed to 12.00" in page
    assert products.get().sale_amount == 1200
    assert shows(form_of(page), edit, {"sale_amount": "12.00"})
    assert manager.send(path, form_of(page)).redirect_chain


def test_a_double_click_saves_a_price_after_a_sale_has_expired(acme, manager):
    products = Product.objects.filter(id=add_product(acme).id)
    products.update(sale_amount=900, sale_ends_at=timezone.now())
    path = f"{BASE}/products/{products.get().id}"
    form = form_of(manager.see(path)) | {"unit_amount": "16"}

    assert [manager.send(path, form).status_code for _ in range(2)] == [200, 200]


@pytest.mark.extended
def test_countries_are_shown_again_if_they_have_changed(acme, manager):
    options = ShippingOption.objects.filter(merchant=acme.id)
    option = options.create(merchant_id=acme.id, name="Post", amount=5, countries=["DE", "RU"])
    path = f"{BASE}/shipping-options/{option.id}"
    form = form_of(manager.see(path)) | {"countries": ["AT", "DE", "RU"]}
    options.update(countries=["DE"])

    page = manager.send(path, form).text

    assert ("This has changed to DE" in page, options.get().countries) == (True, ["DE"])
    manager.send(path, form_of(page) | {"countries": ["AT", "DE"]})
    assert options.get().countries == ["AT", "DE"]


class TestPlatform:
    @pytest.fixture
    def path(self, acme):
        url = "https://agent.example/profile"
        platform = Platform.objects.create(merchant_id=acme.id, name="agent", profile_url=url)
        return f"/orders/agents/platforms/{platform.id}"

    def test_stays_disabled(self, manager, path):
        edits = {"status": "disabled"}, {"profile_url": "https://agent.example/new"}

        assert shows(save_from_two_tabs(manager, path, *edits), *edits)

    def test_is_not_opened_to_everyone_by_two_harmless_edits(self, acme, manager, path):
        platforms = Platform.objects.filter(merchant=acme.id)
        platforms.update(is_enabled=False)
        form = fields(manager.see(path)) | CONFIRMED
        platforms.update(authentication="none")

        assert "Select this to confirm" in manager.send(path, form | {"status": "enabled"}).text
        assert not platforms.get().is_enabled


@pytest.mark.fast
def test_a_typed_count_is_shown_again_after_a_sale(acme, manager):
    path = f"{BASE}/products/{add_product(acme, stock=10).id}"
    form = form_of(manager.see(path)) | {"stock": "15", "name": "Cup"}
    sell(acme, MUG=3)

    page = manager.send(path, form)

    assert "This has changed to 7 since" in page.text
    assert Product.objects.get(merchant=acme.id).stock == 7
    manager.send(path, form_of(page.text) | {"stock": "12"})
    assert Product.objects.values_list("name", "stock").get(merchant=acme.id) == ("Cup", 12)
