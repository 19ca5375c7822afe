"""redeliver: retry outbox events, or resend a webhook endpoint's events."""

from __future__ import annotations

from argparse import ArgumentTypeError
from datetime import datetime
from typing import Any

from django.core.management.base import CommandError, CommandParser
from django.utils import timezone
from django.utils.dateparse import parse_datetime

from audit.management.base import SarvexCommand
from orders.errors import NotFound
from orders.models import WebhookEndpoint
from orders.webhooks.redeliver_event import (
    dead_lettered_events,
    redeliver_dead_lettered,
    redeliver_events,
)
from orders.webhooks.send_webhook import redeliver_since

ACTOR = "system:command"


def parse_timestamp(text: str) -> datetime:
    """Parse a timestamp, which must have an offset. Raises `ValueError`."""
    timestamp = parse_datetime(text)
    if timestamp is None or timestamp.tzinfo is None:
        raise ValueError("expected a timestamp with an offset")
    return timestamp


def _time_argument(text: str) -> datetime:
    try:
        return parse_timestamp(text)
    except ValueError:
        raise ArgumentTypeError(
            f"{text!r} is not a time with a UTC offset, such as 2026-01-31T12:00:00Z"
        ) from None


class Command(SarvexCommand):
    help = (
        "Redeliver events by id, or redeliver dead-lettered (parked) events, whose delivery"
        " failed for three days. Event ids stay the same. With --endpoint and --since, resend a"
        " webhook endpoint's events."
    )

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("event_ids", metavar="EVENT", nargs="*", help="an event id (evt_…)")
        parser.add_argument(
            "--topic", default="", help=("redeliver dead-lettered events of this topic")
        )
        parser.add_argument("--all", action="store_true", help="redeliver all dead-lettered events")
        parser.add_argument(
            "--endpoint",
            default="",
            help="resend this webhook endpoint's events (we_…); needs --since",
        )
        parser.add_argument(
            "--since",
            type=_time_argument,
            metavar="TIME",
            help=("start time for --endpoint, such as 2026-01-31T12:00:00Z"),
        )
        parser.add_argument(
            "--list",
            action="store_true",
            help=("list dead-lettered events and their last errors without redelivering them"),
        )

    def handle(self, *args: Any, **options: Any) -> None:
        event_ids, topic = options["event_ids"], options["topic"]
        endpoint_id, since = options["endpoint"], options["since"]
        selectors = [event_ids, options["all"], endpoint_id or since]
        if options["list"] and not any(selectors):
            self._list(topic)
        elif (
            options["list"]
            or sum(map(bool, [topic, *selectors])) != 1
            or bool(endpoint_id) != bool(since)
        ):
            raise CommandError(
                "specify event ids, --topic TOPIC, --all, --list or --endpoint ID --since TIME"
            )
        elif endpoint_id:
            self._redeliver_since(endpoint_id, since)
        elif event_ids:
            self._redeliver(event_ids)
        else:
            self._redeliver_dead_letters(topic)

    def _list(self, topic: str) -> None:
        count = 0
        for event in dead_lettered_events(topic).iterator():
            count += 1
            self.stdout.write(
                f"{event.event_id} {event.topic} of {event.merchant}, parked"
                f" {event.parked_at:%F %H:%M} UTC after {event.attempts} tries: {event.last_error}"
            )
        self.stdout.write(f"{count} parked")

    def _redeliver(self, event_ids: list[str]) -> None:
        try:
            redeliver_events(event_ids=event_ids, actor=ACTOR, now=timezone.now())
        except NotFound as error:
            raise CommandError(f"{error} Nothing was changed.") from error
        self.stdout.write(f"{len(event_ids)} due again")

    def _redeliver_dead_letters(self, topic: str) -> None:
        if topic and not dead_lettered_events(topic).exists():
            raise CommandError(f"topic {topic} has no dead-lettered events")
        count = sum(redeliver_dead_lettered(topic=topic, actor=ACTOR, now=timezone.now()))
        self.stdout.write(f"{count} due again")

    def _redeliver_since(self, endpoint_id: str, since: datetime) -> None:
        endpoint = WebhookEndpoint.objects.filter(id=endpoint_id, deleted_at=None).first()
        if endpoint is None:
            raise CommandError(f"webhook endpoint {endpoint_id} does not exist")
        count = redeliver_since(
            merchant_id=endpoint.merchant_id,
            endpoint_id=endpoint_id,
            since=since,
            actor=ACTOR,
            now=timezone.now(),
        )
        self.stdout.write(f"{count} due again")
