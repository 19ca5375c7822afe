"""The migrations classify open operations, and move Stripe keys into credential rows."""

from __future__ import annotations

import pytest
from django.core.management import call_command
from django.db import connection

from orders.models import Operation, ProviderCredential
from sarvex.dev.quick_migrations import quick_migrations
from tests.support.shops.shop import new_key

pytestmark = pytest.mark.slow


@pytest.mark.extended
@pytest.mark.usefixtures("alone")
def test_open_operations_and_credentials_survive_migrating_back_and_forth(acme, stripe):
    order_id = acme.bought("pm_card_pendingRefund")
    ids = [acme.order_action(order_id, "refund").json()["id"]]
    for card in ("pm_sandbox_error_before", "pm_sandbox_drop_before"):
        ids.append(acme.complete(acme.checkout(), new_key(), card).json()["id"])
    order = acme.order(order_id)
    sealed = ProviderCredential.objects.get(merchant=acme.id).sealed

    with quick_migrations():
        call_command("migrate", "orders", "0077", verbosity=0)
        call_command("migrate", verbosity=0)
    connection.close()

    operations = Operation.objects.filter(id__in=ids).order_by("id")
    assert list(operations.values_list("waiting_for", "may_complete_late")) == [
        ("provider", False),
        ("", True),
        ("", False),
    ]
    assert acme.order(order_id) == order
    assert ProviderCredential.objects.get(merchant=acme.id, handler="stripe").sealed == sealed
    assert acme.bought()
