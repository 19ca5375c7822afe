"""The WooCommerce connector's journeys: against TEST_SHOP_URL, or else the simulator."""

import pytest

pytestmark = pytest.mark.slow
