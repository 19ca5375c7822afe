"""An API endpoint: the function behind a route, and the kind of object that it returns."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import dataclass

from ..world import World
from . import expansion
from .calls import Call
from .errors import ApiError
from .forms import Form, many
from .rendering import Document


@dataclass(frozen=True, slots=True)
class Endpoint:
    execute: Callable[[Call], Document]
    returns: str  # a kind of object, as `expansion` names it
    preview: bool = False
    # Runs before `execute`, and can await another server without blocking other requests.
    first: Callable[[World, Call], Awaitable[None]] | None = None

    def expanded(self, form: Form) -> list[str]:
        """Return the kinds of object that a request expands, or raise Refused 400."""
        paths = many(form, "expand")
        return [kind for path in paths for kind in expansion.targets(self.returns, path)]

    async def prepare(self, world: World, call: Call) -> None:
        if self.first is not None:
            self.expanded(call.form)
            await self.first(world, call)

    def __call__(self, call: Call) -> Document:
        if self.preview and not call.is_preview:
            raise ApiError(404, "Unrecognized request URL: it needs a preview Stripe-Version.")
        self.expanded(call.form)  # before any money moves
        document = self.execute(call)
        for path in many(call.form, "expand"):
            expansion.expand(call.account, document, path)
        return document
