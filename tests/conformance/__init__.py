"""Provider traffic checked against published schemas: `make conformance SCHEMAS=folder`."""

import pytest

pytest.register_assert_rewrite("tests.conformance.woocommerce_histories")
