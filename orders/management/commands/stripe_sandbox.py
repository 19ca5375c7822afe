"""`sarvex stripe_sandbox`: serve the providers' simulators."""

from __future__ import annotations

import asyncio
import sys
from argparse import ArgumentParser
from importlib.util import find_spec
from pathlib import Path
from typing import Any

from django.core.management.base import BaseCommand, CommandError


class Command(BaseCommand):
    help = "Run the payment provider simulators. See docs/start/sandbox.md."
    requires_system_checks = []

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument("--port", type=int, required=True, help="port to listen on")
        parser.add_argument(
            "--host", default="127.0.0.1", help="IP to listen on (default: 127.0.0.1)"
        )
        parser.add_argument(
            "--state", type=Path, help=("journal file that keeps state across restarts")
        )
        parser.add_argument(
            "--webhook-url", help="URL that receives the events of all Stripe accounts"
        )
        parser.add_argument(
            "--webhook-secret", help="signing secret for the events sent to --webhook-url"
        )
        parser.add_argument("--demo-key", help="Stripe key of the account `demo`")

    def handle(self, *args: Any, **options: Any) -> None:
        if not all(map(find_spec, ("aiohttp", "graphql"))):
            raise CommandError(
                'the simulators need the "sandbox" extra: pip install "/path/to/sarvex[sandbox]"'
            )
        from orders.sandbox.app import run
        from orders.sandbox.journal import JournalInUse, JournalUnreadable
        from orders.sandbox.webhooks import Endpoint

        url, secret = options["webhook_url"], options["webhook_secret"]
        if bool(url) != bool(secret):
            raise CommandError("--webhook-url and --webhook-secret must be used together")
        endpoint = Endpoint(url=url, secret=secret) if url else None
        host, port, state = options["host"], options["port"], options["state"]
        try:
            asyncio.run(
                run(
                    host=host,
                    port=port,
                    state=state,
                    endpoint=endpoint,
                    demo_key=options["demo_key"],
                )
            )
        except (JournalInUse, JournalUnreadable, OSError) as error:
            raise CommandError(str(error)) from error


if __name__ == "__main__":  # for `make run`: loading Django's apps would triple the start-up time
    Command().run_from_argv(["sarvex", "stripe_sandbox", *sys.argv[1:]])
