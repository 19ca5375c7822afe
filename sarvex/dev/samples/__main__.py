"""`python -m sarvex.dev.samples`: seed the sample purchases that the demo merchant lacks."""

from __future__ import annotations

import os
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from pathlib import Path

import django

from orders.sandbox.client import SandboxControl, SandboxRefused
from orders.sandbox.world import Settings
from sarvex.dev import demo
from sarvex.dev.burst import Api, Failed
from sarvex.dev.console import say
from sarvex.dev.samples.purchase import Clients, Purchase
from sarvex.dev.samples.stories import FIRST_AFTER_PAYOUT, STORIES
from sarvex.dev.servers import default_home

CONCURRENCY = 4
PROGRESS_EVERY = 12  # purchases
TIMEOUT = timedelta(seconds=30)
# Events that report something that Sarvex did not request.
PROVIDER_SIDE = ("refund.", "charge.dispute.", "payment_intent.canceled", "radar.", "review.")


def main() -> None:
    """Seed, or say why not. The stack starts either way, and its next start tries again."""
    signal.signal(signal.SIGTERM, _finish_purchases_under_way)
    home, began = default_home(), time.monotonic()
    known = demo.read(home)
    assert known is not None, "the demo merchant exists"
    service = f"http://127.0.0.1:{os.environ['PORT']}"
    clients = Clients(
        merchant=Api(service, known.api_keys["merchant"]),
        agent=Api(service, known.api_keys["agent"]),
        sandbox=SandboxControl(f"http://127.0.0.1:{os.environ['SANDBOX_PORT']}"),
        account=known.stripe_secret_key,
    )
    say(f"seeding {len(STORIES)} sample purchases through the API")
    try:
        clients.sandbox.settings(refund_settles_after_ms=None)  # one sample stays pending
        _seed(clients, home, known)
    except (Failed, SandboxRefused) as failure:
        say(f"skipping the remaining sample purchases: {failure}")
        return
    finally:
        clients.sandbox.settings(refund_settles_after_ms=Settings().refund_settles_after_ms)
    known.has_samples = True
    demo.write(home, known)
    say(f"seeded {len(STORIES)} sample purchases in {time.monotonic() - began:.1f} s")


def _finish_purchases_under_way(*_: object) -> None:
    """Exit after them: one that is cut off blocks its key for a minute. A second signal kills."""
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    sys.exit(143)


def _seed(clients: Clients, home: Path, known: demo.Demo) -> None:
    missing = [number for number in STORIES if number not in known.samples]
    os.environ.setdefault("DJANGO_SETTINGS_MODULE", "sarvex.settings")
    with ThreadPoolExecutor(1) as background:
        loading = background.submit(django.setup)  # takes seconds; only the last step needs it
        _resend_lost_events(clients)
        _play(clients, [number for number in missing if number < FIRST_AFTER_PAYOUT], home, known)
        if not clients.stripe_list("payouts"):
            clients.sandbox.pay_out(clients.account)
        _play(clients, [number for number in missing if number >= FIRST_AFTER_PAYOUT], home, known)
        loading.result()
    _run_periodic_tasks(clients)


def _play(clients: Clients, numbers: list[int], home: Path, known: demo.Demo) -> None:
    def play(number: int) -> int:
        STORIES[number].play(Purchase(clients, number))
        return number

    with ThreadPoolExecutor(CONCURRENCY) as pool:
        for number in pool.map(play, numbers):
            known.samples.append(number)
            demo.write(home, known)
            if len(known.samples) % PROGRESS_EVERY == 0:
                say(f"  {len(known.samples)} of {len(STORIES)}")


def _resend_lost_events(clients: Clients) -> None:
    """The simulator forgets undelivered webhooks when it stops."""
    for event in clients.sandbox.events(clients.account):
        if event["type"].startswith(PROVIDER_SIDE):
            clients.sandbox.resend_event(event["id"], account=clients.account)


def _run_periodic_tasks(clients: Clients) -> None:
    """Read fees and payouts and look for anomalies now, instead of at a worker's next turn."""
    from orders.anomalies.watch_anomalies import watch_anomalies
    from orders.models import Merchant
    from orders.reconciliation.read_balances import read_balance

    read_balance(Merchant.objects.get(id=demo.MERCHANT), at_most=TIMEOUT)
    clients.sandbox.webhooks(settled_within=TIMEOUT.total_seconds())
    watch_anomalies()


if __name__ == "__main__":
    main()
