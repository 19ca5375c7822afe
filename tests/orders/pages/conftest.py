"""Members of acme, signed in without a browser."""

from __future__ import annotations

import pytest
from django.test import Client

from tests.people import member_of
from tests.shop import Shop


@pytest.fixture
def manager(acme: Shop) -> Client:
    return member_of(acme, "manager").client


@pytest.fixture
def viewer(acme: Shop) -> Client:
    return member_of(acme, "viewer").client
