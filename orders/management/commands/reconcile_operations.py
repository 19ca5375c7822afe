"""reconcile_operations: look up due operations at their providers. Never moves money."""

from __future__ import annotations

from datetime import timedelta
from typing import Any

from audit.management.base import ENVIRONMENT, SarvexCommand
from orders.cards.sync import sync_due
from orders.core.pending import IS_UNKNOWN, IS_WAITING
from orders.models import Operation
from orders.payments import look_up
from orders.reconciliation.receive_event import recover_due_events

ACTOR = "system:reconcile"
DAY = timedelta(days=1)


class Command(SarvexCommand):
    help = (
        "Look up operations with an unknown outcome at their providers, if a look-up is due. Also"
        " applies deferred provider events and syncs due cards. Never resubmits an operation with"
        " an unknown outcome."
    )
    requires_system_checks = (ENVIRONMENT, "settings")

    def handle(self, *args: Any, **options: Any) -> None:
        count = 0
        for operation_id, status in look_up.look_up_due(actor=ACTOR, time_limit=DAY):
            count += 1
            self.stdout.write(f"{count} {operation_id} {status}")
        unknown = Operation.objects.filter(IS_UNKNOWN).count()
        self.stdout.write(f"{count} looked up, {unknown} still of unknown outcome")
        if waiting := Operation.objects.filter(IS_WAITING).count():
            self.stdout.write(f"{waiting} waiting for the buyer or the provider")
        if events := recover_due_events(time_limit=DAY):
            self.stdout.write(f"{events} provider events applied")
        if synced := sync_due(time_limit=DAY):
            self.stdout.write(f"{synced} cards and card authorisations synced")
