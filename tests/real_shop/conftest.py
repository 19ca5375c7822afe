import os

import pytest
from django.utils import timezone

from orders.models import Store
from orders.stores.connect import set_store
from tests.real_shop.sales import sell
from tests.real_shop.staff import Staff, fill_simulator, variable
from tests.support.shops.stores import stop_calling

TEST_SHOP_URL = os.environ.get("TEST_SHOP_URL")
collect_ignore = [] if TEST_SHOP_URL else ["in_browser"]


@pytest.fixture(scope="session")
def real_shop():
    staff = Staff(TEST_SHOP_URL, variable("TEST_SHOP_KEY"), variable("TEST_SHOP_SECRET"))
    staff.replace_rates()
    return staff


@pytest.fixture
def staff(request):
    """Return the staff of a shop with full stock. A real shop keeps earlier tests' orders."""
    if TEST_SHOP_URL:
        staff = request.getfixturevalue("real_shop")
        staff.replace_products()
        return staff
    woo = request.getfixturevalue("woo")
    fill_simulator(woo)
    return Staff(**woo.credentials())


@pytest.fixture
def merchant(acme, staff):
    """Connect `acme` to the shop."""
    options, now = staff.credentials, timezone.now()
    set_store(merchant_id=acme.id, kind="woocommerce", options=options, actor="system:t", now=now)
    yield acme
    stop_calling(Store.objects.filter(merchant=acme.id))


@pytest.fixture
def sale(merchant, staff):
    return sell(merchant, staff)
