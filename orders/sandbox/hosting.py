"""Runs a `Simulator`: keeps its accounts, journals them, and schedules its delayed actions."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from aiohttp import web

from . import hosted_requests
from .provider import Provider, Signed
from .simulator import Simulator, TokenRequest
from .state import Account, Event, checked_name
from .summary import Payment, Summary, summarize

if TYPE_CHECKING:
    from .world import World

log = logging.getLogger(__name__)


class HostedSimulator(Provider[Account]):
    def __init__(self, world: World, name: str, simulator: Simulator) -> None:
        self.world = world
        self.name = name
        self.simulator = simulator
        self.behaviours = simulator.behaviours
        self.methods = simulator.methods
        self._accounts: dict[str, Account] = {}

    async def serve(self, request: web.BaseRequest) -> web.Response:
        return await hosted_requests.serve(self, request)

    def account(self, name: str) -> Account:
        if name not in self._accounts:
            options = self.simulator.options
            self._accounts[name] = Account(checked_name(name), self.world.clock, options, self.name)
        return self._accounts[name]

    def all_accounts(self) -> list[Account]:
        return list(self._accounts.values())

    def commit(self, account: Account) -> bool:
        account.collect_changes()
        if account.changes:
            self.world.journal.write(account)
        events, account.new_events = account.new_events, []
        for event in events:
            self.world.webhooks.offer(account, event)
        self._schedule(account, account.changes.get("_jobs", {}))
        return bool(account.changes)

    def restore(self, entry: dict[str, Any]) -> None:
        account = self.account(entry["account"])
        for collection, changes in entry["records"].items():
            account[collection].restore(changes)

    def snapshot(self) -> Iterator[dict[str, Any]]:
        for account in self._accounts.values():
            records = {name: items.records for name, items in account.collections.items()}
            yield {**account.journal_entry(), "records": records}

    def resume(self) -> None:
        for account in self._accounts.values():
            self._schedule(account, account["_jobs"].records)

    def clear(self, name: str | None) -> None:
        self._accounts = {
            other: account for other, account in self._accounts.items() if name not in (None, other)
        }

    def _schedule(self, account: Account, jobs: dict[str, Any]) -> None:
        for job_id, job in jobs.items():
            if job is not None:
                delay = job["due"] - self.world.clock.time()
                asyncio.get_running_loop().call_later(delay, self._run, account, job_id)

    def _run(self, account: Account, job_id: str) -> None:
        if self._accounts.get(account.name) is not account:
            return
        job = account["_jobs"].pop(job_id)
        try:
            getattr(self.simulator, job["action"])(account, **job["arguments"])
        except ValueError as error:
            log.info("%s skipped a scheduled %s: %s", self.name, job["action"], error)
        finally:
            self.commit(account)

    def credentials(self, account: Account) -> dict[str, Any]:
        return self.simulator.credentials(account)

    def create_token(self, account: Account, request: TokenRequest) -> str:
        if request.behaviour != "drop_after":
            return self.simulator.create_token(account, request)
        token = self.simulator.create_token(account, replace(request, behaviour="succeed"))
        account["_drop_after"][token] = True
        return token

    def payments(self, account: Account) -> list[Payment]:
        return self.simulator.payments(account)

    def summary(self, accounts: list[Account]) -> Summary:
        return summarize(
            [payment for account in accounts for payment in self.payments(account)],
            requests=sum(account.requests for account in accounts),
            idempotency_keys=sum(len(account.keys_seen) for account in accounts),
            replays=sum(account.replays for account in accounts),
            conflicts=sum(account.conflicts for account in accounts),
        )

    def events(self, account: Account) -> list[Event]:
        return account.events

    def sign(self, account: Account, event: Event, secret: str = "") -> Signed:
        body, headers = self.simulator.sign(account, event)
        if not any(name.lower() == "content-type" for name in headers):
            headers = {"Content-Type": "application/json", **headers}
        return body, headers

    def actions(self) -> dict[str, Callable[..., Any]]:
        return {
            name: getattr(self.simulator, name)
            for base in type(self.simulator).__mro__
            for name, attribute in vars(base).items()
            if getattr(attribute, "is_action", False)
        }
