"""Random purchases and refunds are retried after a restore has lost the most recent ones."""

from __future__ import annotations

import os
from collections import Counter
from dataclasses import dataclass, field
from io import StringIO
from random import Random
from typing import Any, cast

import psycopg
import pytest
import requests
from django.core.management import call_command
from django.db import connection
from django.db.backends.postgresql.base import DatabaseWrapper
from django.utils import timezone
from psycopg import sql

from idempotency import request_log
from orders.clock import database_now
from orders.core.restore_pause import close_merchants
from orders.models import Operation, Order, OrphanCharge
from orders.payments import look_up
from orders.sandbox.client import SandboxControl
from tests.orders.api.late_money import let_days_pass, post_cancel
from tests.support.database.databases import drop_database, switch_timeline
from tests.support.database.restores import after_restore
from tests.support.providers.journal import assert_journal_matches
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import Reply, Shop, new_key, open_shop

pytestmark = pytest.mark.usefixtures("alone")

SEEDS = (10, 13)  # these once duplicated the refunds of lost purchases
CARDS = [*["pm_card_visa"] * 4, "pm_card_chargeDeclined", "pm_sandbox_drop_after"]


@dataclass(frozen=True, slots=True, eq=False)
class Request:
    """A request that can be retried unchanged."""

    path: str
    body: dict[str, Any]
    role: str
    key: str
    headers: dict[str, str]


@dataclass
class History:
    """The requests sent to a shop so far, and their results."""

    shop: Shop
    random: Random
    checkouts: list[str] = field(default_factory=list)
    sent_requests: list[Request] = field(default_factory=list)
    orders: list[str] = field(default_factory=list)
    accepted: list[tuple[dict[str, Any], Request]] = field(default_factory=list)
    cancelled: set[str] = field(default_factory=set)

    def send(self, request: Request) -> Reply:
        response = self.shop.call(
            "POST",
            request.path,
            request.body,
            role=request.role,
            key=request.key,
            headers=request.headers,
        )
        document = response.json()
        if response.status == 200 and document["object"] == "order":
            self.orders.append(document["order_id"])
        if response.status == 202 and document["status"] == "accepted":
            self.accepted.append((document, request))
        return response

    def pay(self, checkout: str, card: str) -> Request:
        """Return a new request to complete a checkout."""
        body = {"payment": {"handler": "stripe", "token": card}}
        return Request(f"/checkout/{checkout}/complete", body, "agent", new_key(), self._headers())

    def take_step(self) -> None:
        """Perform one random action."""
        roll = self.random.random()
        if roll < 0.45 or not self.orders:
            checkout, card = self.random.choice(self.checkouts), self.random.choice(CARDS)
            self.sent_requests.append(self.pay(checkout, card))
            self.send(self.sent_requests[-1])
        elif roll < 0.8:
            action = self.random.choice(["refund", "refund", "capture", "void"])
            path = f"/merchants/{self.shop.id}/orders/{self.random.choice(self.orders)}/{action}"
            # Some amounts repeat, and are refused.
            body = {"amount": 1000 + len(self.sent_requests) % 3} if action == "refund" else {}
            self.sent_requests.append(Request(path, body, "merchant", new_key(), self._headers()))
            self.send(self.sent_requests[-1])
        elif roll < 0.9 and self.accepted:
            operation, request = self.random.choice(self.accepted)
            if post_cancel(self.shop, operation).status == 200 and request in self.sent_requests:
                self.cancelled.add(operation["id"])
                self.sent_requests.remove(request)
        else:
            self.work()

    def work(self) -> None:
        """Deliver the outbox, and look up unknown outcomes."""
        call_command("deliver_outbox", "--once", stdout=StringIO())
        self.shop.let_time_pass(70)
        unknown = Operation.objects.filter(merchant=self.shop.id, status="indeterminate")
        for operation_id in unknown.values_list("id", flat=True):
            look_up.look_up(operation_id, actor="system:test", now=database_now())

    def _headers(self) -> dict[str, str]:
        return {"Prefer": "respond-async"} if self.random.random() < 0.4 else {}


def copy(source: str, target: str) -> None:
    """Create or replace the `target` database as a copy of `source`."""
    request_log.flush_and_wait()
    connection.close()
    cast("DatabaseWrapper", connection).close_pool()
    drop_database(target)
    names = {"source": sql.Identifier(source), "target": sql.Identifier(target)}
    with psycopg.connect(os.environ["DATABASE_URL"], autocommit=True) as server:
        server.execute(sql.SQL("CREATE DATABASE {target} TEMPLATE {source}").format(**names))


def successful(stripe: SandboxControl, shop: Shop, kind: str) -> list[dict[str, Any]]:
    """Return the provider's newest hundred payments or refunds that have moved or hold money."""
    url, parameters = f"{stripe.base_url}/v1/{kind}", {"limit": 100}
    listed = requests.get(
        url, params=parameters, auth=(shop.account, ""), timeout=TEST_TIMEOUT
    ).json()
    return [item for item in listed["data"] if item["status"] in ("succeeded", "requires_capture")]


class TestRequestsFromBeforeARestore:
    @pytest.mark.sample("10")
    @pytest.mark.parametrize("seed", SEEDS)
    def test_move_no_money_twice_when_retried(self, stripe: SandboxControl, seed: int) -> None:
        shop, random = open_shop("chaos"), Random(seed)
        captures = ["automatic", "automatic", "manual"]
        history = History(shop, random, [shop.checkout(capture=capture) for capture in captures])
        database = str(connection.settings_dict["NAME"])
        for _ in range(random.randrange(8)):
            history.take_step()
        since = timezone.now()
        copy(database, f"{database}_backup")
        for _ in range(random.randrange(5, 15)):
            history.take_step()
        copy(f"{database}_backup", database)
        drop_database(f"{database}_backup")
        switch_timeline()
        let_days_pass(shop, stripe, random.choice([0, 3]))

        close_merchants(since, actor="system:test", now=timezone.now())
        assert after_restore()[1] == ""
        for _ in range(3):
            for request in random.sample(history.sent_requests, len(history.sent_requests)):
                assert history.send(request).status != 500
            for checkout in history.checkouts:
                history.send(history.pay(checkout, "pm_card_visa"))
            history.work()

        charges, refunds = (
            successful(stripe, shop, kind) for kind in ("payment_intents", "refunds")
        )
        by_checkout = Counter(charge["metadata"]["sarvex_checkout"] for charge in charges)
        by_request = Counter(refund["metadata"]["sarvex_request"] for refund in refunds)
        sent = {item["metadata"]["sarvex_operation"] for item in [*charges, *refunds]}
        known = {*Order.objects.values_list("payment_reference", flat=True)}
        known |= {*OrphanCharge.held().values_list("reference", flat=True)}
        assert set(by_checkout.values()) | set(by_request.values()) <= {1}
        assert not sent & history.cancelled
        assert {charge["id"] for charge in charges} <= known
        assert_journal_matches(shop, shop.provider().payments())
