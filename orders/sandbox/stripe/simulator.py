"""Connects Stripe's accounts to the shared server, journal and controls."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from aiohttp import web

from ..provider import Provider, Signed
from ..simulator import TokenRequest
from ..state import DEMO, checked_name, derived_secret
from ..summary import Payment, Summary
from ..world import World
from . import (
    actions,
    api,
    browser,
    challenge_page,
    control,
    dashboard,
    journal_entries,
    refunds,
    summaries,
)
from .accounts import Account, Accounts
from .authentication import identify
from .charging import CHALLENGE_PATH
from .connect import actions as connect_actions
from .connect import onboarding_page
from .connect.accounts import ONBOARDING_PATH
from .control_money import expire_all_due
from .issuing import actions as issuing_actions
from .issuing.authorizations import time_out_undecided
from .issuing.records import REQUEST_EVENT
from .records import Event, Refund
from .signatures import signature, webhook_headers

NOT_FOUND = b'{"error":{"message":"not here"}}'


class StripeSimulator(Provider[Account]):
    name = "stripe"
    behaviours = tuple(actions.CARDS)
    methods = ("card", "google_pay", "apple_pay", "link")
    routes = control.ROUTES

    def __init__(self, world: World) -> None:
        self.world = world
        self.accounts = Accounts(world.clock)
        self._ending: set[str] = set()

    async def serve(self, request: web.BaseRequest) -> web.Response:
        path = request.path
        if path.startswith("/v1/"):
            return await api.serve(self.world, self.accounts, request)
        if path.startswith(dashboard.PATH):
            return dashboard.payment_page(self.world, path)
        if path.startswith(CHALLENGE_PATH):
            return await challenge_page.serve(self.world, request)
        if path.startswith(ONBOARDING_PATH):
            return await onboarding_page.serve(self.world, request)
        if path == browser.SCRIPT_PATH:
            return browser.script()
        if (request.method, path) in browser.ROUTES:
            return await browser.serve(self.world, request)
        return web.Response(status=404, body=NOT_FOUND, content_type="application/json")

    def account(self, name: str) -> Account:
        """Return the account of an API key, or of an account name."""
        if name == DEMO and self.world.demo_key:
            name = self.world.demo_key
        elif not name.startswith(("sk_", "rk_")):
            name = f"sk_test_{checked_name(name).replace('-', ''):0<4}"
        return identify(self.accounts, f"Bearer {name}")[0]

    def all_accounts(self) -> list[Account]:
        return self.accounts.reported(None)

    def clear(self, name: str | None) -> None:
        for account in self.accounts.named(name):
            del self.accounts.by_key[account.key]

    def commit(self, account: Account) -> bool:
        records, events = account.changed, account.new_events
        if not (records or events or account.keys.changed):
            return False
        self.world.journal.write(account)
        account.changed, account.new_events, account.keys.changed = {}, [], []
        for event in events:
            if event.type != REQUEST_EVENT:  # which has an endpoint of its own
                self.world.webhooks.offer(account, event)
        for record in records.values():
            if isinstance(record, Refund):
                self._end_later(account, record)
        return True

    def restore(self, entry: dict[str, Any]) -> None:
        if "a" in entry:
            journal_entries.restore(self.accounts.of(entry["a"]), entry)

    def snapshot(self) -> Iterator[dict[str, Any]]:
        for account in self.accounts.named(None):
            yield from journal_entries.snapshot(account)

    def resume(self) -> None:
        for account in self.accounts.named(None):
            for refund in account.refunds:
                self._end_later(account, refund)
            time_out_undecided(account)
            self.commit(account)

    def _end_later(self, account: Account, refund: Refund) -> None:
        delay_ms = None if account.has_samples else self.world.settings.refund_settles_after_ms
        if refund.status == refund.ends or refund.id in self._ending or delay_ms is None:
            return
        self._ending.add(refund.id)
        asyncio.get_running_loop().call_later(delay_ms / 1000, self._end, account, refund)

    def _end(self, account: Account, refund: Refund) -> None:
        self._ending.discard(refund.id)
        if refund.status != refund.ends and account.refunds.get(refund.id) is refund:
            refunds.end(account, refund, refund.ends)
            self.commit(account)

    def clock_moved(self) -> None:
        expire_all_due(self.world)

    def credentials(self, account: Account) -> dict[str, Any]:
        return {"secret_key": account.key, "webhook_secret": self._webhook_secret(account)}

    def public_keys(self, account: Account) -> dict[str, str]:
        return {"publishable_key": browser.publishable_key(self.world, account)}

    def _webhook_secret(self, account: Account) -> str:
        """The demo merchant has the secret of its first endpoint, from the command line."""
        for endpoint in self.world.webhooks.endpoints if account.key == self.world.demo_key else ():
            covers_demo = endpoint.account in (None, account.key)
            if endpoint.handler == self.name and covers_demo and endpoint.secret:
                return endpoint.secret
        return f"whsec_{derived_secret(account.key, 'webhooks')}"

    def create_token(self, account: Account, request: TokenRequest) -> str:
        return actions.create_token(account, request)

    def payments(self, account: Account) -> list[Payment]:
        return summaries.payments(account)

    def summary(self, accounts: list[Account]) -> Summary:
        return summaries.summary(accounts, {})

    def events(self, account: Account) -> Sequence[Event]:
        return account.events.items

    def sign(self, account: Account, event: Event, secret: str = "") -> Signed:
        if event.type == REQUEST_EVENT:
            secret = account.issuing.secret
        secret = secret or self._webhook_secret(account)
        return event.body, webhook_headers(signature(event.body, secret, self.world.clock.now()))

    def actions(self) -> dict[str, Callable[..., Any]]:
        functions = (*actions.ACTIONS, *connect_actions.ACTIONS, *issuing_actions.ACTIONS)
        return {function.__name__: function for function in (*functions, self.public_keys)}
