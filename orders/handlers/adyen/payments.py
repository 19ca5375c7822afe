"""Derive a payment's state from its events, whatever their order and however often they came."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator

from orders.handlers.adyen import records, references
from orders.handlers.adyen.disputes import disputes_of
from orders.handlers.adyen.records import DISPUTE_STAGES, Record
from orders.handlers.base import ProviderPayment, Reversal


def payment_of(events: Iterable[Record], merchant_id: str) -> ProviderPayment:
    """Return the state implied by one payment's events, of which there must be at least one."""
    history = sorted(set(events))
    authorisation = authorisation_in(history)
    # A dispute can be in the settlement currency.
    source = authorisation or min(history, key=lambda event: event.code in DISPUTE_STAGES)
    senders = (event.sender for event in [source, *history])
    sender = next((sender for sender in senders if sender.is_charge), references.Reference())
    is_authorised = authorisation is not None and authorisation.success
    is_released = any(_releases(event, source.amount, history) for event in history)
    is_sale = is_authorised and sender.kind == references.SALE and not is_released
    captured, capture_failed = _captured(history, sale=source.amount if is_sale else 0)
    if not is_authorised:
        status = "other"
    else:
        status = "captured" if captured else "voided" if is_released else "authorized"
    refunds = list(_refunds(history))
    is_closed = is_released or any(event.code == records.OFFER_CLOSED for event in history)
    is_fraud = any(event.code == records.FRAUD for event in history)
    return ProviderPayment(
        reference=source.payment,
        status=status,
        amount=source.amount,
        captured_amount=captured,
        currency=source.currency,
        made_at=authorisation.at if authorisation else None,
        operation_id=sender.operation_id,
        merchant_id=sender.merchant_id(merchant_id),
        checkout_id=sender.checkout_id,
        request_digits=sender.request_digits,
        order_id=source.order_id,
        shop_order_digits=source.shop_order_digits,
        is_undecided=authorisation is None and (captured > 0 or not is_closed),
        refunded_amount=sum(refund.amount for refund in refunds if refund.status != "failed"),
        reversals=(*refunds, *disputes_of(history)),
        fraud_warning="early_fraud_warning" if is_fraud else "",
        capture_failed=capture_failed,
        has_expired=status == "voided" and any(event.code == "EXPIRE" for event in history),
    )


def by_payment(events: Iterable[Record]) -> dict[str, set[Record]]:
    """Group events by their payment, leaving out those that have none."""
    groups = defaultdict(set)
    for event in events:
        if event.payment:
            groups[event.payment].add(event)
    return dict(groups)


def authorisation_in(events: Iterable[Record]) -> Record | None:
    """Return the payment's authorisation. A success can follow a refusal, and overrides it."""
    found = [event for event in events if event.code == records.AUTHORISATION]
    return min(found, key=lambda event: (not event.success, event), default=None)


def _is_refund(event: Record, history: list[Record]) -> bool:
    if event.code != records.CANCEL_OR_REFUND:
        return event.code == records.REFUND
    if event.action:
        return event.action == "refund"
    return any(
        other.success and (other.code == records.CAPTURE or other.sender.kind == references.SALE)
        for other in history
    )


def _releases(event: Record, authorised: int, history: list[Record]) -> bool:
    """Whether an event releases the whole authorisation, not only an uncaptured remainder."""
    is_cancel = event.code == records.CANCEL_OR_REFUND and not _is_refund(event, history)
    is_release = event.success and (is_cancel or event.code in records.RELEASES)
    return is_release and not 0 < event.amount < authorised


def _captured(history: list[Record], *, sale: int) -> tuple[int, bool]:
    """Return the captured amount, and whether a capture has failed and was not repeated.

    `sale` is the amount captured automatically, for which Adyen sends no event by default.
    """
    captures = [event for event in history if event.code == records.CAPTURE and event.success]
    requested = sale or _total(event for event in captures if not event.is_recapture)
    failed = _total(event for event in history if event.code == records.CAPTURE_FAILED)
    missing = max(failed - _total(event for event in captures if event.is_recapture), 0)
    return max(requested - missing, 0), missing > 0


def _total(events: Iterable[Record]) -> int:
    """Add up distinct events. One without an id of its own may repeat another."""
    amounts = {(event.reference, event.payment): event.amount for event in events}
    identified = sum(amount for (own, payment), amount in amounts.items() if own != payment)
    return identified or sum(amounts.values())


def _refunds(history: list[Record]) -> Iterator[Reversal]:
    groups: dict[str, list[Record]] = defaultdict(list)
    for event in history:
        if _is_refund(event, history):
            groups[event.reference].append(event)
    by_operation = {_refund_sender(group).operation_id: key for key, group in groups.items()}
    by_operation.pop("", None)
    for event in history:
        if event.code in records.REFUND_FAILURES:
            # A failure with an id of its own still names our request.
            named = by_operation.get(event.sender.operation_id, event.reference)
            groups[event.reference if event.reference in groups else named].append(event)
    for reference, group in groups.items():
        failures = [event for event in group if event.code in records.REFUND_FAILURES]
        has_failed = bool(failures) or not any(event.success for event in group)
        sender = _refund_sender(group)
        reason = (failures or group)[0].reason if has_failed else ""
        yield Reversal(
            kind="refund",
            reference=reference,
            amount=group[0].amount,
            currency=group[0].currency,
            status="failed" if has_failed else "succeeded",
            operation_id=sender.operation_id,
            request_digits=sender.request_digits,
            reason=reason,
            failure_reason=reason,
            created_at=group[0].at,
        )


def _refund_sender(group: list[Record]) -> references.Reference:
    """Return our refund request. A refund in the Customer Area carries the charge's reference."""
    senders = (event.sender for event in group if event.sender.kind == references.REFUND)
    return next(senders, references.Reference())
