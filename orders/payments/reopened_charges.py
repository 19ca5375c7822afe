"""Rule an unanswered charge out again after a later attempt has prepared the same payment.

Preparing can undo what the handler's `rule_out` did. If the later attempt then fails, the checkout
would be payable while the provider can still complete the first.
"""

from __future__ import annotations

from contextlib import suppress

from django.db import InterfaceError, OperationalError, connection

from orders.handlers.base import Handler, Outcome, ProviderUnreadable, Result
from orders.handlers.defaults import implements
from orders.models import Operation
from orders.payments.look_up import look_up_request_for
from orders.payments.outcomes.absences import NOT_SEEN_YET

REOPENED = Outcome(
    result=Result.UNKNOWN,
    code=NOT_SEEN_YET,
    message="This attempt failed, but the provider may still complete an earlier one.",
)


def after_ruling_out(outcome: Outcome, operation: Operation, handler: Handler) -> Outcome:
    """Change a charge's failure to unknown unless the earlier attempt is ruled out again."""
    has_failed = outcome.result in (Result.NOT_SENT, Result.DECLINED)
    is_charge = operation.type == Operation.Type.CHARGE
    if not (has_failed and is_charge and implements(handler, "prepare_charge")):
        return outcome
    unanswered = Operation.objects.filter(
        checkout=operation.checkout_id,
        handler=operation.handler,
        prepared=operation.prepared or operation.handler_request["token"],
        error_code=Result.NOT_SENT,
        provider_missed_at__isnull=False,
    )
    with suppress(OperationalError, InterfaceError, ProviderUnreadable):
        earlier = unanswered.first()
        request = look_up_request_for(earlier) if earlier else None
        connection.close()
        if request is None or handler.rule_out(request):
            return outcome
    connection.close()
    return REOPENED
