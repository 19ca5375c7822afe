"""Create, lock and schedule the local copies of authorisations."""

from __future__ import annotations

from datetime import datetime, timedelta

from idempotency.backoff import delay_by_age
from idempotency.rows import track_changes
from orders.models import Card, CardAuthorization
from orders.models.cards import new_card_authorization_id

FIRST_READ, MAX_READ_INTERVAL = timedelta(seconds=5), timedelta(hours=1)
# Hotels, airlines and car rentals can capture this long after the authorisation.
CAPTURE_WINDOW = timedelta(days=31)


def new_authorization(card: Card, reference: str, *, now: datetime) -> CardAuthorization:
    """Return an unsaved authorisation."""
    return CardAuthorization(
        id=new_card_authorization_id(),
        card=card,
        reference=reference,
        created_at=now,
        updated_at=now,
    )


def lock_authorization(card: Card, reference: str, *, now: datetime) -> CardAuthorization:
    """Lock an authorisation, creating it if it is new."""
    rows = CardAuthorization.objects
    rows.bulk_create([new_authorization(card, reference, now=now)], ignore_conflicts=True)
    return track_changes(rows.select_for_update(no_key=True).get(card=card, reference=reference))


def hold_end(authorization: CardAuthorization, status: str, *, now: datetime) -> datetime:
    """Return until when to wait for a capture, given the provider's latest `status`."""
    if authorization.hold_ends_at:
        return authorization.hold_ends_at
    if status != CardAuthorization.Status.EXPIRED:
        return authorization.created_at + CAPTURE_WINDOW
    # Count from the expiry, because a hotel's authorisation only expires when the window ends.
    # An expiry that was recorded without keeping a hold stays released.
    return now if authorization.status == status else now + CAPTURE_WINDOW


def next_read_at(authorization: CardAuthorization, *, now: datetime) -> datetime | None:
    """Return when to read an unfinished authorisation again; None once that is pointless."""
    is_empty = not (authorization.total_held or authorization.unapproved)
    if is_empty and now - authorization.created_at > CAPTURE_WINDOW:
        return None
    return now + delay_by_age(
        now - authorization.updated_at, min_delay=FIRST_READ, max_delay=MAX_READ_INTERVAL
    )
