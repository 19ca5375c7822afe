"""The `redeliver` command retries dead-lettered events and resends webhooks."""

from __future__ import annotations

from datetime import timedelta
from io import StringIO

import pytest
from django.core.management import CommandError, call_command
from django.utils import timezone

from idempotency.models import OutboxEvent
from tests.idempotency.rows import a_saved_event
from tests.orders.models.webhooks import a_delivery
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.slow


def run_command(*arguments: str) -> str:
    """Run the command, and return its output or error."""
    output = StringIO()
    try:
        call_command("redeliver", *arguments, stdout=output)
    except CommandError as error:
        return f"{output.getvalue()}refused: {error}"
    return output.getvalue()


def dead_lettered(shop: Shop, topic: str = "tests.nobody") -> OutboxEvent:
    return a_saved_event(
        merchant=shop.id,
        topic=topic,
        parked_at=timezone.now(),
        attempts=9,
        last_error="The wire was cut.",
    )


def is_due(event: OutboxEvent) -> bool:
    event.refresh_from_db()
    return event.parked_at is None and event.due_at <= timezone.now()


class TestDeadLetteredEvents:
    def test_are_listed_with_their_last_error(self, acme: Shop) -> None:
        topic = new_key("topic")
        event, _other = dead_lettered(acme, topic), dead_lettered(acme)

        output = run_command("--list", "--topic", topic)

        assert f"{event.event_id} {topic} of {acme.id}, parked" in output
        assert "after 9 tries: The wire was cut." in output
        assert output.endswith("\n1 parked\n")
        assert not is_due(event)

    def test_can_be_retried_by_id(self, acme: Shop) -> None:
        event, other = dead_lettered(acme), dead_lettered(acme)

        assert run_command(event.event_id) == "1 due again\n"

        assert (is_due(event), is_due(other)) == (True, False)
        [entry] = acme.mutations(mutation_type="redeliver_event")
        assert entry["handler_response"] == {"event_id": event.event_id}
        assert entry["actor"] == "system:command"

    def test_can_be_retried_by_topic_or_all_together(self, acme: Shop) -> None:
        topic = new_key("topic")
        events, other = [dead_lettered(acme, topic) for _ in range(3)], dead_lettered(acme)

        assert run_command("--topic", topic) == "3 due again\n"
        assert ([is_due(event) for event in events], is_due(other)) == ([True] * 3, False)

        assert run_command("--all").endswith(" due again\n")
        assert is_due(other)
        assert run_command("--all") == "0 due again\n"


class TestAnEndpoint:
    def test_is_sent_all_events_again_since_a_time(self) -> None:
        delivery = a_delivery(status="delivered", delivered_at=timezone.now(), attempts=1)
        hour_ago = (timezone.now() - timedelta(hours=1)).isoformat()

        assert (
            run_command(f"--endpoint={delivery.endpoint_id}", f"--since={hour_ago}")
            == "1 due again\n"
        )

        delivery.refresh_from_db()
        assert delivery.status == "pending"


class TestInvalidArguments:
    def test_change_nothing(self, acme: Shop) -> None:
        event = dead_lettered(acme)

        error = run_command(event.event_id, "evt_none")

        assert error == "refused: Event evt_none does not exist. Nothing was changed."
        assert not is_due(event)
        assert acme.mutations() == []

    @pytest.mark.parametrize(
        "arguments",
        [
            (),
            ("--all", "--topic=t"),
            ("evt_1", "--all"),
            ("--list", "--all"),
            ("--list", "--endpoint=we_1", "--since=2026-01-31T12:00:00Z"),
            ("--endpoint=we_1",),
            ("--since=2026-01-31T12:00:00Z",),
        ],
    )
    def test_get_a_one_line_error(self, arguments: tuple[str, ...]) -> None:
        options = "--topic TOPIC, --all, --list or --endpoint ID --since TIME"

        assert run_command(*arguments) == f"refused: specify event ids, {options}"

    def test_time_without_an_offset(self) -> None:
        assert "is not a time with a UTC offset" in run_command(
            "--endpoint=we_1", "--since=2026-01-31T12:00:00"
        )

    def test_unknown_endpoint(self) -> None:
        arguments = ("--endpoint=we_1", "--since=2026-01-31T12:00:00Z")

        assert run_command(*arguments) == "refused: webhook endpoint we_1 does not exist"

    def test_topic_without_dead_lettered_events(self) -> None:
        assert run_command("--topic=none") == "refused: topic none has no dead-lettered events"
