"""Provider events that Sarvex has been unable to apply for a day."""

from __future__ import annotations

from datetime import timedelta

from orders.anomalies.anomaly_kinds import EVENT_NOT_CONFIRMED, Anomaly, Page
from orders.core.messages.wording import provider_name
from orders.models import Finding, Order, ProviderEvent

MAX_LAG = timedelta(days=1)


def unconfirmed_events(page: Page) -> list[Anomaly]:
    rows = ProviderEvent.objects.filter(
        processed_at=None, due_at__isnull=False, received_at__lt=page.now - MAX_LAG
    )
    events = page.of(rows, kind=EVENT_NOT_CONFIRMED, time="received_at")
    paid = Order.objects.filter(
        merchant__in={event.merchant_id for event in events},
        payment_handler__in={event.handler for event in events},
        payment_reference__in={event.payment for event in events if event.payment},
    )
    orders = {(order.merchant_id, order.payment_reference): order for order in paid}
    return [_anomaly(event, orders.get((event.merchant_id, event.payment))) for event in events]


def is_dismissed(event: ProviderEvent) -> bool:
    """Whether staff have closed the event's finding."""
    findings = Finding.present().filter(merchant=event.merchant_id, kind=EVENT_NOT_CONFIRMED)
    return findings.filter(subject=f"{event.pk:020d}", closed_at__isnull=False).exists()


def _anomaly(event: ProviderEvent, order: Order | None) -> Anomaly:
    return Anomaly(
        id=f"{EVENT_NOT_CONFIRMED}:{event.pk:020d}",
        kind=EVENT_NOT_CONFIRMED,
        merchant_id=event.merchant_id,
        key=order.idempotency_key if order else "",
        at=event.received_at,
        detail=(
            f"{provider_name(event.handler)} sent the event {event.type} for {event.reference} more"
            " than a day ago, and Sarvex could not confirm it. Check it at the provider."
        ),
        order_ids=[order.id] if order else [],
        checkout_ids=[order.checkout_id] if order else [],
    )
