"""Atomic writes of several rows in one statement."""

from __future__ import annotations

from datetime import timedelta
from typing import Any

import pytest
from django.db import IntegrityError, transaction
from django.forms.models import model_to_dict

from idempotency import rows
from idempotency.models import OutboxEvent, new_event_id
from idempotency.rows import StaleRow, UntrackedRow, track_changes, write, write_time
from orders.clock import database_now
from orders.models import CheckoutSession
from orders.sandbox.client import SandboxControl
from tests.support.shops.shop import Shop

pytestmark = pytest.mark.slow


def event(shop: Shop, **changes: Any) -> OutboxEvent:
    """Return an unsaved event."""
    fields: dict[str, Any] = {
        "event_id": new_event_id(),
        "topic": "test",
        "merchant": shop.id,
        "subject": new_event_id(),
        "sequence": 1,
        "payload": {"text": 'it\'s \\ "quoted" ü\u2028', "none": None, "list": [1, 2.5, True]},
        "due_at": write_time(timedelta(seconds=60)),
    }
    return OutboxEvent(**{**fields, **changes})


class TestWriting:
    @pytest.mark.fast
    @pytest.mark.parametrize("is_copied_afterwards", [False, True])
    def test_a_change_inside_a_json_field_fails(self, acme, is_copied_afterwards):
        checkout = track_changes(CheckoutSession.objects.get(id=acme.checkout()))
        checkout.line_items[0]["name"] = "Other"
        if is_copied_afterwards:
            checkout.line_items = list(checkout.line_items)

        with pytest.raises(rows.ChangedInPlace, match="line_items"), transaction.atomic():
            write([checkout])

    @pytest.mark.fast
    def test_writes_each_row_as_django_would(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout = track_changes(CheckoutSession.objects.get(id=acme.checkout()))
        first, second = (
            event(acme),
            event(acme, last_error="a\nb", lease_until=database_now(), attempts=3),
        )
        checkout.begin()

        with transaction.atomic():
            write([first, second, checkout])

        for written in (first, second):
            read = OutboxEvent.objects.get(event_id=written.event_id)
            excluded = ["id", "created_at"]
            assert model_to_dict(read, exclude=excluded) == model_to_dict(written, exclude=excluded)
            assert read.due_at - read.created_at == timedelta(seconds=60)
        checkout.refresh_from_db()
        assert checkout.status == "completing"

    @pytest.mark.fast
    def test_writes_nothing_after_a_concurrent_status_change(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout = track_changes(CheckoutSession.objects.get(id=acme.checkout()))
        assert acme.call("POST", f"/checkout/{checkout.id}/cancel", role="merchant").status == 200
        row = event(acme)
        checkout.begin()

        with pytest.raises(StaleRow), transaction.atomic():
            write([row, checkout])

        assert not OutboxEvent.objects.filter(event_id=row.event_id).exists()
        checkout.refresh_from_db()
        assert checkout.status == "canceled"

    def test_writes_nothing_if_a_constraint_fails(self, acme: Shop, stripe: SandboxControl) -> None:
        first = event(acme)
        duplicate = event(acme, subject=first.subject)

        with pytest.raises(IntegrityError), transaction.atomic():
            write([first, duplicate])

        assert not OutboxEvent.objects.filter(subject=first.subject).exists()

    def test_rejects_an_update_of_a_row_that_was_not_locked(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout = CheckoutSession.objects.get(id=acme.checkout())
        checkout.begin()

        with pytest.raises(UntrackedRow), transaction.atomic():
            write([checkout])


class TestWrittenEvent:
    @pytest.mark.parametrize(("due_in", "wake_ups"), [(0, 1), (60, 0)])
    def test_wakes_a_worker_once_committed_and_due(
        self, acme: Shop, monkeypatch: pytest.MonkeyPatch, due_in: int, wake_ups: int
    ) -> None:
        sent: list[None] = []
        monkeypatch.setattr(rows, "wake_workers", lambda: sent.append(None))

        with transaction.atomic():
            write([event(acme, due_at=write_time(timedelta(seconds=due_in)))])
            assert sent == []

        assert len(sent) == wake_ups

    @pytest.mark.parametrize("topic", ["sync.order.created", "mail.due"])
    def test_wakes_no_worker_if_the_webhook_sender_delivers_it(
        self, acme, monkeypatch, settings, topic
    ):
        settings.OUTBOX_APART = ["mail.due"]
        sent = []
        monkeypatch.setattr(rows, "wake_workers", lambda: sent.append(None))
        row = event(acme, topic=topic, due_at=write_time())

        with transaction.atomic():
            write([row])
        OutboxEvent.objects.filter(event_id=row.event_id).delete()

        assert sent == []
