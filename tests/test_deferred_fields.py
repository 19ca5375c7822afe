"""Loading a deferred field fails a test, in its own process and in those that it starts."""

from __future__ import annotations

import subprocess
import sys

import pytest
from django.core.exceptions import FieldFetchBlocked

from orders.models import Order
from sarvex.dev.servers import CHECKOUT
from tests.support.runner.deferred_fields import LOADS

SWALLOW_ERROR = """
import contextlib, django.conf, orders
django.conf.settings.configure(INSTALLED_APPS=["django.contrib.sessions"])
django.setup()
from django.contrib.sessions.models import Session
with contextlib.suppress(Exception):
    Session.from_db("default", ["session_key"], ["key"]).expire_date
"""


@pytest.fixture
def loads(request):
    """Return a function that consumes the guard's log, so that its entries do not fail the test."""
    return request.config.stash[LOADS].read


@pytest.mark.parametrize("field", ["buyer", "status", "checkout_id"])
def test_a_deferred_field_is_blocked_and_logged(acme, loads, field):
    acme.bought()
    order = Order.objects.only("serial").get(merchant=acme.id)

    with pytest.raises(FieldFetchBlocked):
        getattr(order, field)

    assert loads().startswith(f"Order.{field} is deferred")


@pytest.mark.slow
def test_a_subprocess_cannot_hide_the_error(loads):
    subprocess.run([sys.executable, "-c", SWALLOW_ERROR], cwd=CHECKOUT, check=True)

    assert loads().startswith("Session.expire_date is deferred")
