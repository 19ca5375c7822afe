"""`prune` deletes expired data and keeps financial records."""

from __future__ import annotations

from datetime import timedelta
from io import StringIO

import pytest
import time_machine
from django.conf import settings
from django.core.management import call_command
from django.utils import timezone

from idempotency.models import Arrival, IdempotencyRecord, OutboxEvent
from orders.models import Invitation, Operation, Order, ProductImport, StockHold
from orders.sandbox.client import SandboxControl
from tests.audit.rules import rolled_back
from tests.orders.models.invitations import an_invitation
from tests.support.shops.shop import Shop, new_key
from tests.support.shops.stores import add_product, open_cart

pytestmark = pytest.mark.slow


def pruned_in(days: int) -> str:
    """Run the command this many days in the future, and return its output."""
    out = StringIO()
    with time_machine.travel(timezone.now() + timedelta(days=days)):
        call_command("prune", stdout=out)
    return out.getvalue()


class TestPruning:
    def test_keeps_audit_entries_during_retention(self, acme: Shop, stripe: SandboxControl) -> None:
        acme.bought()
        entries = acme.mutations()

        with rolled_back():
            pruned_in(settings.SARVEX_AUDIT_RETENTION.days - 1)
            assert acme.mutations() == entries

    def test_deletes_invitations_that_expired_long_ago(self):
        an_invitation()
        recent = an_invitation(expires_at=timezone.now() + timedelta(days=7))

        with rolled_back():
            pruned_in(settings.SARVEX_AUDIT_RETENTION.days + 1)

            assert list(Invitation.objects.all()) == [recent]

    @pytest.mark.extended
    def test_keeps_the_stock_holds_and_imports_that_are_still_needed(self, acme, stripe):
        add_product(acme, stock=10)
        captured, authorized = (
            acme.complete(open_cart(acme, role="merchant", capture="manual"), new_key()).json()
            for _ in range(2)
        )
        assert acme.order_action(captured["order_id"], "capture").status == 200
        now, imports = timezone.now(), ProductImport.objects.filter(merchant=acme.id)
        for done, finished_at in [(0, None), (1, None), (2, now)]:
            imports.create(
                merchant_id=acme.id, summary={}, total=2, done=done, created_at=now,
                finished_at=finished_at,
            )  # fmt: skip

        with rolled_back():
            pruned_in(settings.SARVEX_AUDIT_RETENTION.days + 1)

            holds = StockHold.objects.filter(merchant=acme.id)
            assert [hold.checkout_id for hold in holds] == [authorized["checkout_session_id"]]
            assert [product_import.done for product_import in imports] == [1]

    def test_deletes_logs_but_keeps_payments_and_their_keys(
        self, acme: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr(settings, "SARVEX_REPLAY_WINDOW", timedelta(milliseconds=1))
        checkout, key = acme.checkout(), new_key()
        order_id = acme.complete(checkout, key).json()["order_id"]
        acme.order_action(order_id, "ship", key=f"{key}-ship")
        unknown = acme.complete(acme.checkout(), f"{key}-unknown", "pm_sandbox_drop_before")
        assert unknown.status == 202

        with rolled_back():
            output = pruned_in(settings.SARVEX_AUDIT_RETENTION.days + 2)

            assert "audit entries" in output
            assert [row["mutation_type"] for row in acme.mutations()] == []
            assert not Arrival.objects.filter(merchant=acme.id).exists()
            assert Order.objects.filter(id=order_id).exists()
            assert Operation.objects.filter(merchant_id=acme.id).count() == 2
            keys = IdempotencyRecord.objects.filter(merchant=acme.id)
            assert {row.key for row in keys} == {key, f"{key}-unknown"}
            assert keys.get(key=key).answer_body is None
            assert keys.get(key=f"{key}-unknown").state == "unresolved"
            events = OutboxEvent.objects.filter(merchant=acme.id)
            assert all(row.delivered_at is None for row in events)
