import pytest

from tests.real_shop.conftest import merchant as merchant
from tests.real_shop.conftest import more_goods as more_goods
from tests.real_shop.conftest import sale as sale
from tests.real_shop.staff import Staff, fill_simulator


@pytest.fixture
def staff(woo):
    fill_simulator(woo)
    return Staff(**woo.credentials())
