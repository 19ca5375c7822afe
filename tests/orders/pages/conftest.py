"""Members of acme, signed in without a browser."""

from __future__ import annotations

import pytest
from django.test import Client

from tests.support.shops.shop import Shop
from tests.support.shops.users import member_of


@pytest.fixture
def manager(acme: Shop) -> Client:
    return member_of(acme, "manager").client


@pytest.fixture
def viewer(acme: Shop) -> Client:
    return member_of(acme, "viewer").client
