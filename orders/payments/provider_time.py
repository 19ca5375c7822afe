"""When something is sent, by the provider's own clock."""

from __future__ import annotations

from typing import Any

from orders.handlers.base import Handler
from orders.models import Operation, ProviderCredential
from orders.payments.plans import AskFirst


class TimeNotAsked(AskFirst):
    """The provider's time is needed, and this process does not know it."""

    def __init__(self, handler: Handler) -> None:
        super().__init__(handler.name)
        self.handler = handler

    def ask(self) -> None:
        self.handler.ask_time()


def begin_sending(
    operation: Operation, handler: Handler, *, at: Any, is_inbound: bool = False
) -> None:
    """Make an operation one that is about to be sent, from the database's time `at` on.

    The provider's time is kept with it; where the provider does not tell it, no absence ever proves
    that the operation did not arrive. It is not asked for while the provider waits (`is_inbound`).

    Raises:
        TimeNotAsked: this process has yet to hear it, or its own clock was set since.
    """
    if not is_inbound and handler.credentials and handler.clock.is_worth_asking:
        raise TimeNotAsked(handler)
    operation.begin()
    operation.submitted_at, operation.credentials = at, handler.credentials
    stored = ProviderCredential.of(operation.merchant, operation.handler)
    operation.provider_credential_id = stored.pk
    operation.provider_sent_at = handler.clock.now()
