"""The provider interface used by the server, the journal and the control API.

New providers implement the smaller `Simulator`, which `HostedSimulator` adapts to this.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Protocol

from aiohttp import web

from .simulator import TokenRequest
from .summary import Payment, Summary

if TYPE_CHECKING:
    from .control_requests import Route

# Served at the root, and the default for control requests without a handler.
DEFAULT_HANDLER = "stripe"
Signed = tuple[bytes, dict[str, str]]  # a webhook's body and headers


class ProviderAccount(Protocol):
    handler: str
    name: str

    def journal_entry(self) -> dict[str, Any]:
        """Return the changes that are being committed."""


class ProviderEvent(Protocol):
    id: str
    type: str
    body: bytes


class Provider[A: ProviderAccount](ABC):
    name: str
    behaviours: tuple[str, ...]
    methods: tuple[str, ...]
    routes: Mapping[tuple[str, str], Route] = {}  # control routes of its own

    @abstractmethod
    async def serve(self, request: web.BaseRequest) -> web.Response:
        """Raises: Dropped."""

    @abstractmethod
    def account(self, name: str) -> A:
        """Return an account, which exists from its first use."""

    @abstractmethod
    def all_accounts(self) -> list[A]: ...

    @abstractmethod
    def clear(self, name: str | None) -> None:
        """Delete one account, or all."""

    @abstractmethod
    def commit(self, account: A) -> bool:
        """Journal the account's changes and send its events; return whether anything changed."""

    @abstractmethod
    def restore(self, entry: dict[str, Any]) -> None:
        """Apply a journal entry."""

    @abstractmethod
    def snapshot(self) -> Iterator[dict[str, Any]]:
        """Yield journal entries that restore all accounts."""

    @abstractmethod
    def resume(self) -> None:
        """Schedule the work that the journal left unfinished."""

    def clock_moved(self) -> None:  # noqa: B027 (optional)
        """Expire objects that are past their deadline."""

    @abstractmethod
    def credentials(self, account: A) -> dict[str, Any]: ...

    @abstractmethod
    def create_token(self, account: A, request: TokenRequest) -> str: ...

    @abstractmethod
    def payments(self, account: A) -> list[Payment]: ...

    @abstractmethod
    def summary(self, accounts: list[A]) -> Summary: ...

    @abstractmethod
    def events(self, account: A) -> Sequence[ProviderEvent]: ...

    @abstractmethod
    def sign(self, account: A, event: Any, secret: str = "") -> Signed:
        """Sign an event with the account's secret. Stripe prefers the endpoint's `secret`."""

    @abstractmethod
    def actions(self) -> dict[str, Callable[..., Any]]: ...
