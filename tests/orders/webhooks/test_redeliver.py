"""redeliver: an operator has events delivered that were given up."""

from __future__ import annotations

from datetime import timedelta
from io import StringIO

import pytest
from django.core.management import CommandError, call_command
from django.utils import timezone

from idempotency.models import OutboxEvent
from tests.idempotency.rows import a_written_event
from tests.orders.models.webhooks import a_delivery
from tests.shop import Shop, new_key

pytestmark = pytest.mark.slow


def told(*words: str) -> str:
    """Run the command, and return all that it says."""
    output = StringIO()
    try:
        call_command("redeliver", *words, stdout=output)
    except CommandError as error:
        return f"{output.getvalue()}refused: {error}"
    return output.getvalue()


def parked(shop: Shop, topic: str = "tests.nobody") -> OutboxEvent:
    return a_written_event(
        merchant=shop.id,
        topic=topic,
        parked_at=timezone.now(),
        attempts=9,
        last_error="The wire was cut.",
    )


def is_due(event: OutboxEvent) -> bool:
    event.refresh_from_db()
    return event.parked_at is None and event.due_at <= timezone.now()


class TestParkedEvents:
    def test_are_listed_with_their_last_error(self, acme: Shop) -> None:
        topic = new_key("topic")
        event, _other = parked(acme, topic), parked(acme)

        output = told("--list", "--topic", topic)

        assert f"{event.event_id} {topic} of {acme.id}, parked" in output
        assert "after 9 tries: The wire was cut." in output
        assert output.endswith("\n1 parked\n")
        assert not is_due(event)

    def test_are_due_again_one_by_one(self, acme: Shop) -> None:
        event, other = parked(acme), parked(acme)

        assert told(event.event_id) == "1 due again\n"

        assert (is_due(event), is_due(other)) == (True, False)
        [line] = acme.mutations(mutation_type="redeliver_event")
        assert line["handler_response"] == {"event_id": event.event_id}
        assert line["actor"] == "system:command"

    def test_are_due_again_by_topic_or_all(self, acme: Shop) -> None:
        topic = new_key("topic")
        events, other = [parked(acme, topic) for _ in range(3)], parked(acme)

        assert told("--topic", topic) == "3 due again\n"
        assert ([is_due(event) for event in events], is_due(other)) == ([True] * 3, False)

        assert told("--all").endswith(" due again\n")
        assert is_due(other)
        assert told("--all") == "0 due again\n"


class TestAnEndpoint:
    def test_is_sent_all_events_again_since_a_time(self) -> None:
        delivery = a_delivery(status="delivered", delivered_at=timezone.now(), attempts=1)
        hour_ago = (timezone.now() - timedelta(hours=1)).isoformat()

        assert told(f"--endpoint={delivery.endpoint_id}", f"--since={hour_ago}") == "1 due again\n"

        delivery.refresh_from_db()
        assert delivery.status == "pending"


class TestWhatIsWrong:
    def test_changes_nothing(self, acme: Shop) -> None:
        event = parked(acme)

        refusal = told(event.event_id, "evt_none")

        assert refusal == "refused: Event evt_none does not exist. Nothing was changed."
        assert not is_due(event)
        assert acme.mutations() == []

    @pytest.mark.parametrize(
        "words",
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
    def test_is_said_in_a_line(self, words: tuple[str, ...]) -> None:
        ways = "--topic TOPIC, --all, --list or --endpoint ID --since TIME"

        assert told(*words) == f"refused: specify event ids, {ways}"

    def test_is_a_time_without_its_offset(self) -> None:
        assert "invalid a_time value" in told("--endpoint=we_1", "--since=2026-01-31T12:00:00")

    def test_is_an_endpoint_that_is_not_there(self) -> None:
        words = ("--endpoint=we_1", "--since=2026-01-31T12:00:00Z")

        assert told(*words) == "refused: webhook endpoint we_1 does not exist"

    def test_is_a_topic_of_which_nothing_is_parked(self) -> None:
        assert told("--topic=none") == "refused: topic none has no dead-lettered events"
