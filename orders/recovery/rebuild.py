"""Give each orphan charge its checkout and order again, under their own ids. Moves no money."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from datetime import UTC, datetime
from typing import Any

import structlog
from django.db import transaction
from django.db.models import Exists, F, OuterRef, Q
from django.utils import timezone

from idempotency.responses import ActionResponse, Claim
from idempotency.rows import write
from orders.base.id_formats import CHECKOUT_ID
from orders.buyers.budgets import claim_of
from orders.checkouts.recover_charge import recover_orphan
from orders.core import locks
from orders.core.spending.lost_spends import named_mandate
from orders.errors import ServiceError, ServiceUnavailable
from orders.handlers.base import ProviderPayment, ProviderUnreadable
from orders.handlers.registry import handler_for, label_of
from orders.models import CheckoutSession, Merchant, Operation, OrphanCharge, UnreadPeriod
from orders.payments.effects.merchant_orders import sync_merchant_order_hold
from orders.payments.orphans import get_held_orphan
from orders.payments.restore.hold_orphan import orphan_audit_entry
from orders.payments.sync.provider_changes import PaymentUnreadable, sync_payment
from orders.recovery.contents import Contents, StoreCopies, kept_contents, read_contents
from orders.stores.base import StoreError

log = structlog.get_logger(__name__)

Status = CheckoutSession.Status
FAILED = "Its order could not be rebuilt. The log has the error as order_not_recovered."
REFUND = "Check it at the provider, and refund it there if the buyer has paid twice."
RETRIED = "Sarvex will try again."
# The charges of a lost period whose recovery a worker has yet to try or to finish.
DUE = Q(
    Q(note="") | Q(note__endswith=RETRIED),
    ~Exists(
        UnreadPeriod.objects.filter(merchant=OuterRef("merchant"), handler=OuterRef("handler"))
    ),
    made_at__lte=F("merchant__lost_until"),
)


class CannotRecover(ServiceError):
    """A person must deal with the charge. The message is for the merchant."""

    code = "invalid_transition"


class TryAgainLater(ServiceUnavailable):
    """The provider or the store could not be read."""


def recover_lost_orders(
    merchant: Merchant, *conditions: Q, actor: str
) -> Iterator[tuple[OrphanCharge, bool]]:
    """Yield each held orphan after its attempt, and whether another attempt may do better."""
    copies = StoreCopies(merchant, now=timezone.now())
    claim = claim_of(merchant.id, actor)
    for orphan in (
        OrphanCharge.held().filter(*conditions, merchant=merchant).order_by("made_at", "id")
    ):
        may_work_later = False
        try:
            recover_lost_order(orphan.id, claim, copies=copies)
        except ServiceError as error:
            may_work_later = isinstance(error, ServiceUnavailable)
            note = f"{error.detail} {RETRIED}" if may_work_later else error.detail
            OrphanCharge.held().filter(id=orphan.id).update(note=note)
        except Exception:  # one charge must not stop the others
            log.exception("order_not_recovered", reference=orphan.reference)
            OrphanCharge.held().filter(id=orphan.id).update(note=FAILED)
        orphan.refresh_from_db()
        yield orphan, may_work_later


def recover_lost_order(
    orphan_id: int, claim: Claim, *, copies: StoreCopies | None = None
) -> ActionResponse:
    """Rebuild the checkout if the restore has lost or outdated it; 200 with the order.

    Raises:
        CannotRecover, TryAgainLater, and the errors of `recover_orphan`.
    """
    orphan, now = get_held_orphan(merchant_id=claim.merchant, orphan_id=orphan_id), timezone.now()
    checkout = CheckoutSession.objects.filter(id=orphan.checkout_session_id).first()
    payment = _recoverable_payment(orphan, checkout)
    mandate, cart = named_mandate(orphan), (checkout and checkout.pricing) or {}
    owner = mandate.actor if mandate else cart.get("agent", "")
    copies = copies or StoreCopies(orphan.merchant, now=now)
    try:
        if checkout and _is_as_paid(checkout, orphan):
            contents = kept_contents(orphan, checkout)
        else:
            contents = read_contents(orphan, copies, owner=owner, now=now)
        if not orphan.planned_order_id and (copy := copies.find(orphan)):
            orphan.planned_order_id = copy.order_id  # which Adyen's reports lack
    except (ProviderUnreadable, StoreError) as error:
        raise TryAgainLater(f"Its details could not be read. {error}") from error
    _store_checkout(orphan, contents, payment, actor=claim.actor, now=now)
    response = recover_orphan(
        orphan_id=orphan.id,
        claim=claim,
        buyer=contents.fields["buyer"],
        may_be_in_shop=contents.may_be_in_shop,
        owner=owner or (contents.fields.get("pricing") or {}).get("agent", ""),
        is_rebuilt=True,
        now=now,
    )
    orphan.refresh_from_db()
    if orphan.operation and orphan.operation.order_id:
        with suppress(PaymentUnreadable):  # a worker syncs its refunds too
            sync_payment(orphan.operation.order_id, actor=claim.actor, request_id=claim.request_id)
    return response


def _recoverable_payment(orphan: OrphanCharge, checkout: CheckoutSession | None) -> ProviderPayment:
    if not CHECKOUT_ID.fullmatch(orphan.checkout_session_id):
        raise CannotRecover(f"The payment names no checkout. {REFUND}")
    if checkout and checkout.status not in (Status.OPEN, Status.COMPLETING):
        raise CannotRecover(f"Its checkout has another order, or was cancelled. {REFUND}")
    payment = handler_for(orphan.handler, orphan.merchant).read_payment(orphan.reference)
    if payment is None:
        raise TryAgainLater(f"The payment could not be read from {label_of(orphan.handler)}.")
    if payment.is_undecided:
        raise CannotRecover(
            "The buyer has not completed the payment. Create its order once it succeeds, or cancel"
            " it at the provider."
        )
    return payment


def _is_as_paid(checkout: CheckoutSession, orphan: OrphanCharge) -> bool:
    """Whether the backup has the checkout, and the buyer did not change it before paying."""
    has_changed = checkout.has_other_cart_than(orphan.shop_order_digits)
    return checkout.amount_total == orphan.amount and not (has_changed or checkout.is_rebuilt)


@transaction.atomic(durable=True)
def _store_checkout(
    orphan: OrphanCharge, contents: Contents, payment: ProviderPayment, *, actor: str, now: datetime
) -> None:
    """Leave the checkout as it was paid and held by the orphan, and note its source."""
    ids = {"merchant_id": orphan.merchant_id, "checkout_id": orphan.checkout_session_id}
    locks.named(f"orphan:{orphan.checkout_session_id}")  # a lost checkout has no row to lock
    checkout = locks.checkout(**ids)
    get_held_orphan(merchant_id=orphan.merchant_id, orphan_id=orphan.id)
    if checkout is None:
        _create_checkout(orphan, contents.fields, payment, now=now)
        checkout = locks.checkout(**ids)
        assert checkout is not None
    elif not (checkout.is_rebuilt or _is_as_paid(checkout, orphan)):
        _replace_cart(checkout, contents.fields)
    checkout.note = contents.fields.get("note", checkout.note)  # no digest covers it
    if checkout.status == Status.OPEN:
        checkout.begin()
    write([checkout, orphan_audit_entry(orphan, "rebuilt", actor=actor, now=now)])
    write(sync_merchant_order_hold(checkout))
    orphan.note, orphan.needs_check = _note(orphan, checkout, contents), True
    orphan.save(update_fields=["note", "needs_check", "planned_order_id"])


def _create_checkout(
    orphan: OrphanCharge, fields: dict[str, Any], payment: ProviderPayment, *, now: datetime
) -> None:
    """It expires at once, so that nobody can pay for it if the payment turns out to be void."""
    # A checkout's id begins with its time in milliseconds.
    seconds = min(int(orphan.checkout_session_id[3:15], 16) / 1000, now.timestamp())
    created_at, is_captured = datetime.fromtimestamp(seconds, UTC), payment.captured_amount
    capture = CheckoutSession.Capture
    CheckoutSession.objects.create(
        id=orphan.checkout_session_id,
        merchant=orphan.merchant,
        currency=orphan.currency,
        capture=capture.AUTOMATIC if is_captured == orphan.amount else capture.MANUAL,
        version=1,
        created_at=created_at,
        expires_at=created_at,
        **fields,
    )


def _replace_cart(checkout: CheckoutSession, fields: dict[str, Any]) -> None:
    """Apply the changes that the buyer made between the backup and the payment."""
    charges = checkout.operations.filter(type=Operation.Type.CHARGE)
    ended = [Operation.Status.FAILED, Operation.Status.CANCELLED]
    if checkout.pricing is None or charges.exclude(status__in=ended, contradicted_by="").exists():
        raise CannotRecover(f"Its checkout has another total or another payment. {REFUND}")
    if checkout.status == Status.COMPLETING:  # the database lets only an open cart change
        checkout.reopen()
        write([checkout])
    kept = {"metadata": checkout.metadata, "buyer": fields["buyer"] or checkout.buyer}
    for name, value in (fields | kept).items():
        setattr(checkout, name, value)
    checkout.version, checkout.client_data = checkout.version + 1, None
    checkout.expires_at = checkout.created_at
    write([checkout])


def _note(orphan: OrphanCharge, checkout: CheckoutSession, contents: Contents) -> str:
    notes, unknown = list(contents.notes), list(contents.unknown)
    if orphan.is_buyer_erased():
        notes.append("The buyer's personal data was erased.")
    elif not contents.is_whole:
        if not (checkout.shipping_address or {}).get("line1"):
            unknown.append("the shipping address, if there was one")
        if not contents.fields["buyer"].get("email"):
            is_older = checkout.buyer.get("email")
            unknown.append(f"{'any change of ' if is_older else ''}the buyer's email address")
    return " ".join([*notes, f"Unknown: {'; '.join(unknown)}."] if unknown else notes)
