"""Set, disable or remove a merchant's credentials for a payment handler."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from datetime import datetime
from typing import Any

from django.db import transaction

from audit.record import record
from orders.core.audit_entries import change_entry
from orders.errors import NotFound
from orders.handlers.registry import label_of
from orders.mails.security_notices import notify_managers
from orders.merchants.credential_change import (
    Accounts,
    CredentialChange,
    KeyUnusable,
    MayBeAnotherAccount,
    NeedsConfirmation,
)
from orders.merchants.credentials import readable_values, schemas, write_row
from orders.merchants.lookup import find_merchant
from orders.merchants.provider_spending import read_spending
from orders.models import Operation, ProviderCredential

UNRESOLVED = ("accepted", "submitting", "indeterminate")


class NotConfirmed(NeedsConfirmation):
    """The provider neither rejected the credentials nor identified their account."""

    def __init__(self, accounts: Accounts) -> None:
        super().__init__("the provider did not confirm the credentials", accounts)


class CannotRemove(Exception):
    """There are no credentials, or unresolved operations still need them."""


def set_provider(
    *,
    merchant_id: str,
    handler: str,
    values: Mapping[str, object],
    update: bool = False,
    skip_check: bool = False,
    confirmed: bool = False,
    after_store: Callable[[], None] | None = None,
    actor: str,
    now: datetime,
) -> Accounts:
    """Validate credentials, check them at the provider and store them.

    With `update`, omitted fields keep their stored values. No transaction may be open.
    `after_store` runs in the same transaction, so nothing is stored if it raises.

    Raises:
        NoSuchMerchant
        ValidationError: the values do not match the handler's schema.
        CredentialsRefused: the provider rejects them.
        NeedsConfirmation: unless `confirmed`.
        ConcurrentKeyChange
    """
    merchant, schema = find_merchant(merchant_id), schemas()[handler]
    stored = ProviderCredential.of(merchant, handler)
    names = [field.name for field in schema.fields]
    kept = {name: value for name, value in readable_values(stored).items() if name in names}
    cleaned = schema.clean({**kept, **values} if update else values)
    # An update leaves an unreadable value in place: restoring the old encryption key recovers it.
    replaced = [*values] if update else [*stored.sealed]
    change = CredentialChange(merchant, stored, dict.fromkeys(replaced, "") | cleaned)
    accounts = change.check(offline=skip_check)
    if not confirmed:
        if accounts.key_check.problems and not accounts.next:
            raise NotConfirmed(accounts)
        if change.may_switch_account(accounts):
            raise MayBeAnotherAccount(accounts)
        if accounts.key_check.blocks_payments:
            raise KeyUnusable(accounts)
    facts = {
        "handler": handler,
        "fields": change.fields,
        "before": accounts.present,
        "after": accounts.next,
        "checked": bool(accounts.next) and not (skip_check or accounts.key_check.problems),
    }
    with transaction.atomic(durable=True):
        find_merchant(merchant_id, lock=True)
        change.store()
        if after_store:
            after_store()
        change.notify(accounts, actor=actor, now=now)
        _record("set_provider", facts, merchant_id=merchant_id, actor=actor, now=now)
    return accounts


def warnings_of(error: NeedsConfirmation, handler: str) -> list[str]:
    """Return the warnings to show before the user confirms."""
    label, accounts = label_of(handler), error.accounts
    warnings = list(accounts.key_check.problems)
    if isinstance(error, NotConfirmed):
        warnings.insert(0, f"{label} did not confirm these credentials or identify their account.")
    may_switch = accounts.present not in ("", accounts.next)
    if may_switch or isinstance(error, MayBeAnotherAccount):
        unknown = "an unknown account"
        warnings.append(
            f"The merchant has used {accounts.present or unknown} at {label}. The new credentials"
            f" belong to {accounts.next or unknown}. If you switch accounts, earlier payments"
            " cannot be captured, voided or refunded through Sarvex, and unknown outcomes stay"
            " unresolved, until you restore credentials for their account."
        )
        if accounts.spending_warning:
            warnings.append(accounts.spending_warning)
    return warnings


@transaction.atomic(durable=True)
def remove_provider(
    *, merchant_id: str, handler: str, confirmed: bool = False, actor: str, now: datetime
) -> None:
    """Remove a merchant's credentials for a handler.

    Raises:
        NoSuchMerchant
        CannotRemove: there are none or, unless `confirmed`, operations or cards need them.
    """
    merchant, label = find_merchant(merchant_id, lock=True), label_of(handler)
    if not ProviderCredential.of(merchant, handler).sealed:
        raise CannotRemove(f"{merchant_id} has no {label} credentials")
    operations = Operation.objects.filter(merchant=merchant, handler=handler)
    unresolved = operations.filter(status__in=UNRESOLVED).count()
    if unresolved and not confirmed:
        raise CannotRemove(
            f"unresolved {label} operations ({unresolved}) need these credentials; resolve them"
            " first, or pass --yes"
        )
    spending = read_spending(merchant_id, handler)
    if spending.cards and not confirmed:
        raise CannotRemove(
            f"open {label} cards ({spending.cards}) need these credentials to be authorised, frozen"
            " and closed; close them first, or pass --yes"
        )
    write_row(merchant_id, handler, {})
    facts = {"handler": handler, "unresolved_operations": unresolved, "open_cards": spending.cards}
    notify_managers(merchant_id, f"removed the {label} credentials", actor=actor, now=now)
    _record("remove_provider", facts, merchant_id=merchant_id, actor=actor, now=now)


@transaction.atomic
def set_provider_disabled(
    *, merchant_id: str, handler: str, disabled: bool, actor: str, now: datetime
) -> None:
    """Take a provider out of use for new payments, or back into use. Its credentials stay.

    Raises:
        NoSuchMerchant
        NotFound: the merchant has no credentials for the handler.
    """
    row = ProviderCredential.of(find_merchant(merchant_id, lock=True), handler)
    if not row.sealed:
        raise NotFound(f"{merchant_id} has no {label_of(handler)} credentials")
    if row.is_disabled != disabled:
        ProviderCredential.objects.filter(id=row.id).update(is_disabled=disabled)
        name = "disable_provider" if disabled else "enable_provider"
        _record(name, {"handler": handler}, merchant_id=merchant_id, actor=actor, now=now)
        change = f"{'disabled' if disabled else 'enabled'} payments through {label_of(handler)}"
        notify_managers(merchant_id, change, actor=actor, now=now)


def _record(
    name: str, facts: dict[str, Any], *, merchant_id: str, actor: str, now: datetime
) -> None:
    record([change_entry(name, actor=actor, now=now, facts=facts, merchant_id=merchant_id)])
