"""Kill processes at every step of the payment flow, and check that money moves at most once."""

import pytest

pytestmark = pytest.mark.slow
