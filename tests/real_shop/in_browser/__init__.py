"""Journeys that need wp-admin. They are collected only with TEST_SHOP_URL."""

import pytest

pytestmark = pytest.mark.system
