"""Cancel a checkout so that it can no longer be paid."""

from __future__ import annotations

from datetime import datetime

from idempotency import request_log
from idempotency.claims import ClaimedKey
from idempotency.responses import ActionResponse, Claim
from orders.core import access, audit_entries
from orders.core.api_objects.checkout_documents import checkout_document
from orders.core.checkouts import read_checkout, with_buyer_url
from orders.core.responses import CheckoutResponder, success_response
from orders.core.rules.checkout_rules import require_open
from orders.core.rules.restore_rules import reject_if_may_be_paid
from orders.errors import ServiceError
from orders.models import CheckoutSession
from orders.payments.retries import keys
from orders.payments.retries.keys import Change


def cancel_checkout(
    *, claim: Claim, respond: CheckoutResponder | None = None, base_url: str = "", now: datetime
) -> ActionResponse:
    """Cancel an open checkout permanently; 200 with the session. Safe to repeat.

    No idempotency record is stored if nothing changes or the key is empty. `respond` is called only
    if this request cancels the checkout.

    Raises:
        NotFound, CheckoutAlreadyCompleted, CheckoutInProgress, CheckoutExpired, KeyReused
        ClosedAfterRestore: the checkout may have been paid before the database was restored.
    """

    def render(checkout: CheckoutSession) -> ActionResponse:
        document = checkout_document(checkout, now=now)
        return success_response(with_buyer_url(document, actor=claim.actor, base_url=base_url))

    def cancel(key: ClaimedKey | None) -> Change:
        checkout = access.locked_checkout(claim)
        if checkout.status == CheckoutSession.Status.CANCELED:
            # Leave the key free, or repeated cancellations could use up other callers' keys.
            request_log.log_request(claim, "changed_nothing", now=now)
            return Change(response=render(checkout), is_noop=True)
        require_open(read_checkout(checkout), actor=claim.actor, now=now)
        reject_if_may_be_paid(checkout)
        checkout.cancel()
        entry = audit_entries.of_checkout(
            claim, mutation_type="cancel_checkout", to_status="canceled", now=now
        )
        response = respond(checkout) if respond else render(checkout)
        return Change(rows=[checkout, entry], response=response, result_id=checkout.id)

    try:
        response = keys.change_once(claim, cancel, now=now)
    except ServiceError as error:
        keys.record_checkout_rejection(claim, error, mutation_type="cancel_checkout", now=now)
        raise
    return keys.finish(claim, response, now=now)
