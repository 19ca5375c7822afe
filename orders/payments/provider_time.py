"""Record an operation's send time by the provider's clock."""

from __future__ import annotations

from typing import Any

from orders.handlers.base import Handler
from orders.handlers.modes import livemode_of
from orders.models import Operation, ProviderCredential
from orders.payments.plans import NeedsPrerequisite


class NeedsProviderTime(NeedsPrerequisite):
    """The provider's time is needed, and this process does not know it."""

    def __init__(self, handler: Handler) -> None:
        super().__init__(handler.name)
        self.handler = handler

    def resolve(self) -> None:
        self.handler.ask_time()


def begin_sending(
    operation: Operation, handler: Handler, *, at: Any, is_inbound: bool = False
) -> None:
    """Mark an operation as `submitting` at the database time `at`.

    The provider's time is stored too, so that an empty look-up can prove that the request never
    arrived. If the provider does not report its time, see `outcomes/untimed.py`. The time is not
    fetched while the provider is waiting for a response (`is_inbound`).

    Raises:
        NeedsProviderTime: this process has not read the provider's time yet, or the local clock has
            been changed since.
    """
    if not is_inbound and handler.credentials and handler.clock.needs_sync:
        raise NeedsProviderTime(handler)
    operation.begin()
    operation.submitted_at, operation.credentials = at, handler.credentials
    if operation.livemode is None and operation.order_id is None:  # as an earlier release queues it
        operation.livemode = livemode_of(handler)
    credential = ProviderCredential.of(operation.merchant, operation.handler)
    operation.provider_credential_id = credential.pk
    operation.provider_sent_at = handler.clock.now()
