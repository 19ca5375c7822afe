"""Parse control requests for the Stripe simulator."""

from __future__ import annotations

import time
from typing import Any

from ..control_requests import ControlRequest
from .accounts import Account, Accounts, accounts_in
from .authentication import identify
from .errors import invalid, no_such
from .forms import only


class Command(ControlRequest):
    """A control request to one of Stripe's own routes."""

    @property
    def accounts(self) -> Accounts:
        return accounts_in(self.world)

    def account(self, *fields: str) -> Account:
        """Return the account that the body names. The body may have only these other fields."""
        only(self.body, ("account", *fields))
        key = self.body.get("account")
        if not isinstance(key, str) or not key:
            raise invalid("account is required: the account's secret key, sk_test_…")
        return identify(self.accounts, f"Bearer {key}")[0]

    def flag(self, name: str) -> bool | None:
        value = self.body.get(name)
        if value is not None and not isinstance(value, bool):
            raise invalid(f"{name} must be true or false")
        return value

    def past_time(self) -> int | None:
        """Return the body's `at`, which backdates a request."""
        at = self.body.get("at")
        if at is not None and (type(at) is not int or not 0 < at <= time.time()):
            raise invalid("at must be a past time, in Unix seconds")
        return at

    def find(self, table: str, object_id: str) -> tuple[Account, Any]:
        """Return an object and its account. The body's `account` narrows the search.

        Raises: ApiError 404 if the object does not exist.
        """
        for account in self.accounts.named(self.body.get("account")):
            record = getattr(account, table).get(object_id)
            if record is not None:
                return account, record
        raise no_such("object", object_id, param="id")
