"""Random purchases and refunds, of which the database loses the last ones, and which come again."""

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
from orders.models import Operation, Order, OrphanCharge
from orders.payments import look_up
from orders.reconciliation.after_restore import close_merchants
from orders.sandbox.client import SandboxControl
from tests.databases import drop_database, take_over
from tests.orders.api.late_money import let_days_pass, take_back
from tests.patience import PATIENCE
from tests.restores import after_restore
from tests.shop import Reply, Shop, new_key, open_shop

pytestmark = pytest.mark.usefixtures("alone")

SEEDS = (10, 13)  # by these, refunds of lost purchases were made twice
CARDS = [*["pm_card_visa"] * 4, "pm_card_chargeDeclined", "pm_sandbox_drop_after"]


@dataclass(frozen=True, slots=True, eq=False)
class Asked:
    """A request that can be sent again as it was."""

    path: str
    body: dict[str, Any]
    role: str
    key: str
    headers: dict[str, str]


@dataclass
class History:
    """What was asked of a shop so far, and what became of it."""

    shop: Shop
    random: Random
    checkouts: list[str] = field(default_factory=list)
    asked: list[Asked] = field(default_factory=list)
    orders: list[str] = field(default_factory=list)
    accepted: list[tuple[dict[str, Any], Asked]] = field(default_factory=list)
    taken_back: set[str] = field(default_factory=set)

    def send(self, one: Asked) -> Reply:
        """Send a request, be it for the first time or again."""
        response = self.shop.call(
            "POST", one.path, one.body, role=one.role, key=one.key, headers=one.headers
        )
        document = response.json()
        if response.status == 200 and document["object"] == "order":
            self.orders.append(document["order_id"])
        if response.status == 202 and document["status"] == "accepted":
            self.accepted.append((document, one))
        return response

    def pay(self, checkout: str, card: str) -> Asked:
        """Return a new request to complete a checkout."""
        body = {"payment": {"handler": "stripe", "token": card}}
        return Asked(f"/checkout/{checkout}/complete", body, "agent", new_key(), self._headers())

    def go_on(self) -> None:
        """Let something happen."""
        step = self.random.random()
        if step < 0.45 or not self.orders:
            checkout, card = self.random.choice(self.checkouts), self.random.choice(CARDS)
            self.asked.append(self.pay(checkout, card))
            self.send(self.asked[-1])
        elif step < 0.8:
            verb = self.random.choice(["refund", "refund", "capture", "void"])
            path = f"/merchants/{self.shop.id}/orders/{self.random.choice(self.orders)}/{verb}"
            body = {"amount": 1000} if verb == "refund" else {}
            self.asked.append(Asked(path, body, "merchant", new_key(), self._headers()))
            self.send(self.asked[-1])
        elif step < 0.9 and self.accepted:
            operation, one = self.random.choice(self.accepted)
            if take_back(self.shop, operation).status == 200 and one in self.asked:
                self.taken_back.add(operation["id"])
                self.asked.remove(one)
        else:
            self.work()

    def work(self) -> None:
        """Let the workers do what is due."""
        call_command("deliver_outbox", "--once", stdout=StringIO())
        self.shop.let_time_pass(70)
        unknown = Operation.objects.filter(merchant=self.shop.id, status="indeterminate")
        for operation_id in unknown.values_list("id", flat=True):
            look_up.look_up(operation_id, actor="system:test", now=database_now())

    def _headers(self) -> dict[str, str]:
        return {"Prefer": "respond-async"} if self.random.random() < 0.4 else {}


def copy(source: str, target: str) -> None:
    """Put a copy of one database in the place of another, or of none."""
    request_log.flush_and_wait()
    connection.close()
    cast("DatabaseWrapper", connection).close_pool()
    drop_database(target)
    names = {"source": sql.Identifier(source), "target": sql.Identifier(target)}
    with psycopg.connect(os.environ["DATABASE_URL"], autocommit=True) as server:
        server.execute(sql.SQL("CREATE DATABASE {target} TEMPLATE {source}").format(**names))


def moved(stripe: SandboxControl, shop: Shop, kind: str) -> list[dict[str, Any]]:
    """Return the provider's newest hundred payments or refunds that have moved or hold money."""
    url, parameters = f"{stripe.base_url}/v1/{kind}", {"limit": 100}
    listed = requests.get(url, params=parameters, auth=(shop.account, ""), timeout=PATIENCE).json()
    return [one for one in listed["data"] if one["status"] in ("succeeded", "requires_capture")]


class TestWhatWasAskedBeforeARestore:
    @pytest.mark.parametrize("seed", SEEDS)
    def test_moves_no_money_twice_when_all_of_it_comes_again(
        self, stripe: SandboxControl, seed: int
    ) -> None:
        shop, random = open_shop("chaos"), Random(seed)
        captures = ["automatic", "automatic", "manual"]
        history = History(shop, random, [shop.checkout(capture=one) for one in captures])
        database = str(connection.settings_dict["NAME"])
        for _ in range(random.randrange(8)):
            history.go_on()
        since = timezone.now()
        copy(database, f"{database}_backup")
        for _ in range(random.randrange(5, 15)):
            history.go_on()
        copy(f"{database}_backup", database)
        drop_database(f"{database}_backup")
        take_over()
        let_days_pass(shop, stripe, random.choice([0, 3]))

        close_merchants(since, actor="system:test", now=timezone.now())
        assert after_restore()[1] == ""
        for _ in range(3):
            for one in random.sample(history.asked, len(history.asked)):
                assert history.send(one).status != 500
            for checkout in history.checkouts:
                history.send(history.pay(checkout, "pm_card_visa"))
            history.work()

        charges, refunds = (moved(stripe, shop, one) for one in ("payment_intents", "refunds"))
        by_checkout = Counter(one["metadata"]["sarvex_checkout"] for one in charges)
        by_request = Counter(one["metadata"]["sarvex_request"] for one in refunds)
        sent = {one["metadata"]["sarvex_operation"] for one in [*charges, *refunds]}
        known = {*Order.objects.values_list("payment_reference", flat=True)}
        known |= {*OrphanCharge.held().values_list("reference", flat=True)}
        assert set(by_checkout.values()) | set(by_request.values()) <= {1}
        assert not sent & history.taken_back
        assert {one["id"] for one in charges} <= known
