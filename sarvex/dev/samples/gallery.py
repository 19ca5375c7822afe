"""Play the stories at the gallery's merchant, through the HTTP API."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from pathlib import Path

from orders.anomalies.watch_anomalies import watch_anomalies
from orders.models import Merchant
from orders.reconciliation.read_balances import read_balance
from orders.sandbox.client import SandboxControl
from sarvex.dev import demo
from sarvex.dev.client import Api
from sarvex.dev.samples.purchase import Clients, Purchase
from sarvex.dev.samples.stories import FIRST_AFTER_PAYOUT, STORIES

CONCURRENCY = 2  # leaves the web processes time for the user
TIMEOUT = timedelta(seconds=30)
# Events that report something that Sarvex did not request.
PROVIDER_SIDE = ("refund.", "charge.dispute.", "payment_intent.canceled", "radar.", "review.")


def add_gallery(home: Path, state: demo.Demo, sandbox: SandboxControl, *, service_url: str) -> None:
    """Play the stories that are not recorded as finished."""
    gallery = state.gallery
    merchant, agent = (Api(service_url, gallery.api_keys[role]) for role in ("merchant", "agent"))
    clients = Clients(merchant, agent, sandbox, gallery.stripe_secret_key)
    missing = [number for number in STORIES if number not in gallery.finished]
    _resend_lost_events(clients)
    _play(clients, [number for number in missing if number < FIRST_AFTER_PAYOUT], home, state)
    if not clients.stripe_list("payouts"):
        sandbox.pay_out(clients.account)
    _play(clients, [number for number in missing if number >= FIRST_AFTER_PAYOUT], home, state)
    # A worker would take minutes to read the fees and find the anomalies.
    read_balance(Merchant.objects.get(id=demo.GALLERY_MERCHANT), time_limit=TIMEOUT)
    sandbox.webhooks(settled_within=TIMEOUT.total_seconds())
    watch_anomalies()


def _play(clients: Clients, numbers: list[int], home: Path, state: demo.Demo) -> None:
    def play(number: int) -> int:
        STORIES[number].play(Purchase(clients, number))
        return number

    with ThreadPoolExecutor(CONCURRENCY) as pool:
        for number in pool.map(play, numbers):
            state.gallery.finished.append(number)
            demo.write(home, state)


def _resend_lost_events(clients: Clients) -> None:
    """The simulator forgets undelivered webhooks when it stops."""
    for event in clients.sandbox.events(clients.account):
        if event["type"].startswith(PROVIDER_SIDE):
            clients.sandbox.resend_event(event["id"], account=clients.account)
