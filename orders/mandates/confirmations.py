"""Create confirmation intents, and record a user's decision about them."""

from __future__ import annotations

from collections.abc import Callable
from datetime import datetime

from idempotency.claims import ClaimedKey
from idempotency.responses import ActionResponse, Claim
from idempotency.rows import track_changes
from orders.base.actor_names import USER_SUFFIX
from orders.core import audit_entries
from orders.core.responses import created, success_response
from orders.core.spending.confirmations import Confirmation, audit_details, new_intent
from orders.core.spending.payment_approvals import deadline_of, why_not_payable
from orders.errors import Invalid, NotFound, ServiceError
from orders.mails.security_notices import notify_managers
from orders.mandates.confirmation_documents import confirmation_document
from orders.models import Beneficiary, Card, ConfirmationIntent, Mandate
from orders.models.confirmations import EXPIRED, LIFETIME, REJECTION_LIFETIME
from orders.payments.retries import keys

Action, Status = ConfirmationIntent.Action, ConfirmationIntent.Status
# The actions on an existing object. The others create theirs.
SUBJECTS: dict[str, type[Mandate | Card | Beneficiary]] = {
    Action.CHANGE_MANDATE: Mandate,
    Action.RESUME_MANDATE: Mandate,
    Action.UNFREEZE_CARD: Card,
    Action.CREATE_ONBOARDING_LINK: Beneficiary,
}


class UserRequired(ServiceError):
    """An API key or a system process tried to decide an intent."""

    code = "forbidden"


class CannotDecide(ServiceError):
    """The intent's status does not allow this decision."""

    code = "invalid_transition"


def create_confirmation(
    *,
    claim: Claim,
    request: Confirmation,
    check_body: Callable[[], None],
    base_url: str,
    now: datetime,
) -> ActionResponse:
    """Ask for approval of a request by `claim.actor`, at most once for the key; 201.

    `check_body` raises if the action's own route would reject the body. A replay skips it.

    Raises:
        Invalid, KeyReused
    """

    def create(key: ClaimedKey | None) -> keys.Change:
        _check_subject(request, merchant_id=claim.merchant)
        check_body()
        intent = new_intent(request, claim, now=now)
        entry = audit_entries.decided(
            claim,
            "create_confirmation",
            to_status=intent.status,
            facts=audit_details(intent),
            now=now,
        )
        response = created(
            confirmation_document(intent, base_url=base_url, now=now),
            location=f"/merchants/{claim.merchant}/confirmation-intents/{intent.id}",
        )
        return keys.Change(response=response, result_id=intent.id, rows=[intent, entry])

    return keys.respond_once(claim, create, now=now)


def approve_confirmation(*, claim: Claim, now: datetime) -> ActionResponse:
    """Approve the intent `claim.subject` and restart its lifetime. A repeat changes nothing.

    Raises:
        UserRequired, NotFound, KeyReused
        CannotDecide: the intent has expired or was rejected, or its payment cannot be made.
    """

    def approve(key: ClaimedKey | None) -> keys.Change:
        intent = _lock_for_user(claim)
        status = intent.status_at(now)
        if status in (Status.APPROVED, Status.USED):
            return _unchanged(intent, now=now)
        if status != Status.PENDING:
            state = "has expired" if status == EXPIRED else "was rejected"
            reason = f"This request {state}. Ask for a new one."
            raise CannotDecide(reason, violations=[reason])
        if reason := why_not_payable(intent, now=now):
            raise CannotDecide(reason, violations=[reason])
        track_changes(intent).approve()
        intent.expires_at = deadline_of(intent, now=now) if intent.is_payment else now + LIFETIME
        if not intent.is_payment:  # managers were already asked by email
            change = f"approved the request {intent.id} of {intent.actor} ({intent.action})"
            notify_managers(claim.merchant, change, actor=claim.actor, now=now)
        return _decided(intent, claim, "approve_confirmation", from_status=status, now=now)

    return keys.respond_once(claim, approve, now=now)


def reject_confirmation(*, claim: Claim, now: datetime) -> ActionResponse:
    """Reject the intent `claim.subject`, or withdraw its unused approval.

    Raises:
        UserRequired, NotFound, KeyReused
        CannotDecide: the approval was already used.
    """

    def reject(key: ClaimedKey | None) -> keys.Change:
        intent = _lock_for_user(claim)
        status = intent.status_at(now)
        if status == Status.REJECTED:
            return _unchanged(intent, now=now)
        if status == Status.USED:
            reason = "The approval has already been used."
            raise CannotDecide(reason, violations=[reason])
        track_changes(intent).reject()
        if intent.is_payment:
            intent.expires_at = now + REJECTION_LIFETIME
        return _decided(intent, claim, "reject_confirmation", from_status=status, now=now)

    return keys.respond_once(claim, reject, now=now)


def _check_subject(request: Confirmation, *, merchant_id: str) -> None:
    model = SUBJECTS.get(request.action)
    if model is None:
        message = "Must be omitted for this action." if request.subject else ""
    elif not request.subject:
        message = "This field is required for this action."
    else:
        exists = model.objects.filter(merchant_id=merchant_id, id=request.subject).exists()
        message = "" if exists else f"No such {model._meta.verbose_name}."
    if message:
        raise Invalid(f"subject: {message}", errors={"subject": [message]})


def _lock_for_user(claim: Claim) -> ConfirmationIntent:
    is_member = claim.actor.startswith("merchant:") and claim.actor.endswith(USER_SUFFIX)
    if not is_member and not claim.actor.startswith("staff:"):
        raise UserRequired("Only a signed-in person can approve or reject a request.")
    intents = ConfirmationIntent.objects.select_for_update(no_key=True)
    intent = intents.filter(merchant_id=claim.merchant, id=claim.subject).first()
    if intent is None:
        raise NotFound("No such confirmation intent.")
    return intent


def _decided(
    intent: ConfirmationIntent, claim: Claim, mutation_type: str, *, from_status: str, now: datetime
) -> keys.Change:
    intent.decided_by, intent.decided_at = claim.actor, now
    entry = audit_entries.decided(
        claim,
        mutation_type,
        from_status=from_status,
        to_status=intent.status,
        facts=audit_details(intent),
        now=now,
    )
    response = success_response(confirmation_document(intent, now=now))
    return keys.Change(response=response, result_id=intent.id, rows=[intent, entry])


def _unchanged(intent: ConfirmationIntent, *, now: datetime) -> keys.Change:
    return keys.Change(
        response=success_response(confirmation_document(intent, now=now)), is_noop=True
    )
