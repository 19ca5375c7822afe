"""The modules that import Stripe's SDK, each loaded on first use."""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

__all__ = [
    "accounts",
    "balance",
    "charges",
    "client",
    "connect_accounts",
    "connect_transfers",
    "errors",
    "events",
    "issuing_cards",
    "issuing_limits",
    "issuing_spending",
    "key_check",
    "look_ups",
    "movements",
    "page_reads",
    "payments",
    "vault",
]

if TYPE_CHECKING:
    from orders.handlers.stripe import (
        accounts,
        balance,
        charges,
        client,
        connect_accounts,
        connect_transfers,
        errors,
        events,
        issuing_cards,
        issuing_limits,
        issuing_spending,
        key_check,
        look_ups,
        movements,
        page_reads,
        payments,
        vault,
    )
else:

    def __getattr__(name: str) -> Any:
        if name not in __all__:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        globals()[name] = module = import_module(f"{__package__}.{name}")
        return module
