"""The real shop's restore tests, against the simulator."""

import pytest

from tests.orders.api.woocommerce.conftest import merchant, staff  # noqa: F401
from tests.real_shop.test_restore import (  # noqa: F401
    test_a_lost_order_is_rebuilt_from_its_copy,
    test_an_earlier_order_stays_with_the_packers,
    test_an_edited_copy_asks_only_for_the_difference,
    test_its_parcel_and_refund_are_not_repeated,
)

pytestmark = pytest.mark.slow
