"""A request to the control API."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Any

from .provider import DEFAULT_HANDLER, Provider
from .state import DEMO
from .world import World


@dataclass(slots=True)
class ControlRequest:
    world: World
    id: str  # the path segment that matched the route's `*`
    body: dict[str, Any]
    query: dict[str, str]

    def text(self, name: str) -> str | None:
        value = self.body.get(name, self.query.get(name))
        if value is not None and not isinstance(value, str):
            raise TypeError(f"{name} must be a string")
        return value

    def provider(self, *, required: bool = True) -> Provider[Any]:
        name = self.text("handler")
        if name is None and not required:
            name = DEFAULT_HANDLER
        if name is None or name not in self.world.providers:
            raise ValueError(f"handler must be one of {', '.join(self.world.providers)}")
        return self.world.providers[name]

    def provider_account(self) -> Any:
        """Return the named account, or the demo merchant's."""
        name = self.text("account")
        return self.provider().account(DEMO if name is None else name)

    def provider_accounts(self, *, required: bool = True) -> list[Any]:
        """Return the named account, or all accounts."""
        provider, name = self.provider(required=required), self.text("account")
        return provider.all_accounts() if name is None else [provider.account(name)]

    def account_filter(self) -> str | None:
        """Return the name under which the provider knows the named account."""
        name = self.text("account")
        if name is None or self.text("handler") is None:
            return name
        return str(self.provider().account(name).name)


Route = Callable[[ControlRequest], Awaitable[Any]]
