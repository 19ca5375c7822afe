"""A change of one handler's credentials: planned, checked at the provider, then stored."""

from __future__ import annotations

from collections.abc import Mapping
from copy import copy
from dataclasses import dataclass, field
from datetime import datetime

from django.db.models.functions import Now

from orders.handlers.base import CredentialsRefused, Handler, KeyCheck
from orders.handlers.registry import handler_for, label_of
from orders.mails.security_notices import notify_managers
from orders.merchants.credentials import encrypt_values, readable_values, schemas, write_row
from orders.merchants.provider_spending import read_spending
from orders.models import Merchant, Operation, ProviderCredential
from orders.payments.outcomes.accounts import account_of, fetch_account, known_account


@dataclass(frozen=True, slots=True, kw_only=True)
class Accounts:
    """The provider accounts of the current and the new credentials; empty where unknown."""

    present: str
    next: str
    key_check: KeyCheck = field(default_factory=KeyCheck)  # of the new credentials
    spending_warning: str = ""  # the cards and payouts that depend on the current account


class NeedsConfirmation(Exception):
    """The credentials are stored only if the user confirms."""

    def __init__(self, message: str, accounts: Accounts) -> None:
        super().__init__(message)
        self.accounts = accounts


class MayBeAnotherAccount(NeedsConfirmation):
    """The new credentials belong to another account, or one of the two accounts is unknown."""

    def __init__(self, accounts: Accounts) -> None:
        message = "this key may belong to a different account than the current key"
        super().__init__(message, accounts)


class KeyUnusable(NeedsConfirmation):
    """Charges or refunds would fail with the new credentials."""

    def __init__(self, accounts: Accounts) -> None:
        super().__init__(" ".join(accounts.key_check.problems), accounts)


class ConcurrentKeyChange(Exception):
    """Another user changed the credentials during the check."""


class CredentialChange:
    """New values for some of a handler's fields. An empty value removes its field."""

    def __init__(
        self, merchant: Merchant, stored: ProviderCredential, values: Mapping[str, str]
    ) -> None:
        self._merchant, self._stored = merchant, stored
        current = readable_values(stored)
        # An unchanged value keeps its ciphertext, whose age is evidence (`payments.untimed`).
        changed = {
            name: value
            for name, value in values.items()
            if (value != current.get(name) if value else name in stored.sealed)
        }
        self.fields = sorted(changed)
        kept = {name: value for name, value in stored.sealed.items() if name not in changed}
        self._new = ProviderCredential(
            merchant_id=merchant.id, handler=stored.handler, sealed=kept | encrypt_values(changed)
        )

    def check(self, *, offline: bool = False) -> Accounts:
        """Identify both accounts and check the new credentials, outside any transaction.

        `offline` uses only accounts that were identified earlier. Raises `CredentialsRefused`.
        """
        current, new = self._handler(self._stored), self._handler(self._new)
        if offline:
            old_account, new_account = (
                known_account(current.credentials),
                known_account(new.credentials),
            )
            key_check = KeyCheck()
        else:
            old_account, new_account, key_check = (
                account_of(current),
                fetch_account(new),
                new.check_key(),
            )
        if not self._was_configured:
            old_account = known_account(self._last_used_credentials() or "")
        return Accounts(
            present=old_account,
            next=new_account,
            key_check=key_check,
            spending_warning=read_spending(self._merchant.id, self._stored.handler).warning(),
        )

    def may_switch_account(self, accounts: Accounts) -> bool:
        """Whether earlier payments may be inaccessible with the new credentials."""
        if accounts.present == accounts.next != "":
            return False
        digest = self._handler(self._new).credentials
        if not self._was_configured:
            used = self._last_used_credentials()
            return used is not None and used != digest
        return bool(self.fields) and not digest == self._handler(self._stored).credentials != ""

    def store(self) -> None:
        """Store the values, under the merchant's lock. Raises `ConcurrentKeyChange`."""
        merchant_id, handler = self._merchant.id, self._stored.handler
        if ProviderCredential.of(self._merchant, handler).sealed != self._stored.sealed:
            raise ConcurrentKeyChange("the key was changed by another user; try again")
        if self.fields:
            write_row(merchant_id, handler, self._new.sealed)
        else:  # saving them again ends the account's rejections of one-tap approvals
            ProviderCredential.objects.filter(id=self._stored.id).update(updated_at=Now())

    def notify(self, accounts: Accounts | None, *, actor: str, now: datetime) -> None:
        """Email the managers which fields were stored, and which account now gets the money."""
        if not self.fields:
            return
        handler = self._stored.handler
        labels = {field.name: field.label for field in schemas()[handler].fields}
        changed = ", ".join(labels.get(name, name) for name in self.fields)
        change = f"changed the {label_of(handler)} credentials ({changed})"
        if accounts:
            change += f". The account is {accounts.next or 'unknown'}"
            if accounts.present not in ("", accounts.next):
                change += f", and was {accounts.present} before"
        notify_managers(self._merchant.id, change, actor=actor, now=now)

    @property
    def _was_configured(self) -> bool:
        return bool(self._stored.sealed.keys() & schemas()[self._stored.handler].required)

    def _last_used_credentials(self) -> str | None:
        """Return the digest of removed credentials, if an operation used them."""
        if self._stored._state.adding:
            return None
        operations = Operation.objects.filter(merchant=self._merchant, handler=self._stored.handler)
        digests = operations.exclude(credentials="").values_list("credentials", flat=True)
        return digests.order_by("-created_at").first()

    def _handler(self, row: ProviderCredential) -> Handler:
        merchant = copy(self._merchant)
        row.pin_to(merchant)
        return handler_for(row.handler, merchant)


def key_problems(merchant_id: str) -> tuple[str, ...]:
    """Check a merchant's stored key at the provider."""
    try:
        return handler_for("stripe", Merchant.objects.get(id=merchant_id)).check_key().problems
    except CredentialsRefused as error:
        return (f"{error}.",)
