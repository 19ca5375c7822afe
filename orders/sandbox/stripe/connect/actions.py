"""Control actions for Connect."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from ..accounts import Account
from ..calls import Call
from . import accounts


def connected_account(account: Account, onboarded: bool = True) -> dict[str, str]:
    """Create a connected account with the transfers capability."""
    form = {"type": "express", "capabilities": {"transfers": {"requested": "true"}}}
    account_id = accounts.create(Call(account, form=form))["id"]
    if onboarded:
        set_onboarding(account, account_id)
    return {"connected_account": account_id}


def set_onboarding(account: Account, connected_account: str, complete: bool = True) -> None:
    connected = account.connected.require("account", connected_account)
    accounts.set_onboarding(account, connected, complete=complete)


ACTIONS: tuple[Callable[..., Any], ...] = (connected_account, set_onboarding)
