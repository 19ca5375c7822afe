"""Change a merchant's name, settings and provider secrets."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime
from typing import Any

from django.core.exceptions import ValidationError
from django.db import transaction

from audit.record import record
from orders.core.audit_entries import change_entry
from orders.currencies import get_currency
from orders.mails.security_notices import notify_managers
from orders.merchants.credential_change import (
    Accounts,
    CredentialChange,
    KeyUnusable,
    MayBeAnotherAccount,
)
from orders.merchants.credentials import schemas
from orders.merchants.lookup import find_merchant
from orders.merchants.merchants import check_settings
from orders.models import Merchant, ProviderCredential
from orders.refunds.set_refund_limit import change_limit, check_limit, notify_if_raised

SECRET_KEY, WEBHOOK_SECRET = "stripe_secret_key", "stripe_webhook_secret"
STRIPE_FIELDS = {SECRET_KEY: "secret_key", WEBHOOK_SECRET: "webhook_secret"}
CONFIRMATIONS, RECEIPTS = "confirmations", "receipts"
BUYER_UPDATES, NEW_ORDER_EMAILS = "buyer_updates", "new_order_emails"
# Boolean settings: the merchant's field, and the choices for false and true.
SWITCHES = {
    "repeats": ("refuses_repeats", ("warn", "refuse")),
    "tax_rate": ("requires_tax_rate", ("optional", "required")),
    CONFIRMATIONS: ("requires_confirmation", ("optional", "required")),
    RECEIPTS: ("sends_receipts", ("manual", "automatic")),
    BUYER_UPDATES: ("sends_updates", ("off", "on")),
    NEW_ORDER_EMAILS: ("notifies_new_orders", ("off", "on")),
}
SETTINGS = (
    "name",
    "currency",
    "confirm",
    "idempotency",
    "order_payments",
    "repeats",
    "time_zone",
    CONFIRMATIONS,
    "support_email",
    RECEIPTS,
    BUYER_UPDATES,
    NEW_ORDER_EMAILS,
    "seller_address",
    "tax_number",
    "tax_rate",
)


def set_merchant(
    *,
    merchant_id: str,
    changes: Mapping[str, str],
    refund_limits: Mapping[str, int] | None = None,
    takes_other_account: bool = False,
    requires_usable_key: bool = False,
    actor: str,
    now: datetime,
) -> Accounts | None:
    """Change `SETTINGS` and secrets atomically, and return a new key's provider account.

    `order_payments` also applies to earlier payments. `refund_limits` maps currencies to the
    amount, in minor units, that support may refund per order without approval. Other currencies
    keep their limits. A new key is checked at the provider, so no transaction may be open.

    Raises:
        NoSuchMerchant
        ValidationError: a setting is invalid.
        Invalid: a refund limit is invalid.
        CredentialsRefused: the provider rejects the key.
        MayBeAnotherAccount: unless `takes_other_account` is set.
        KeyUnusable: only with `requires_usable_key`.
        ConcurrentKeyChange
    """
    for currency, amount in (refund_limits or {}).items():
        check_limit(currency, amount)
    merchant = find_merchant(merchant_id)
    secrets = {name: value for name, value in changes.items() if name in STRIPE_FIELDS}
    settings = {name: value for name, value in changes.items() if name not in secrets}
    _apply(merchant, settings)
    change, accounts = _stripe_change(merchant, secrets) if secrets else None, None
    if change and SECRET_KEY in secrets:
        accounts = change.check()
        if not takes_other_account and change.may_switch_account(accounts):
            raise MayBeAnotherAccount(accounts)
        if requires_usable_key and accounts.key_check.blocks_payments:
            raise KeyUnusable(accounts)
    with transaction.atomic(durable=change is not None):
        merchant = find_merchant(merchant_id, lock=True)
        facts = _apply(merchant, settings)
        facts |= {name: {} for name in secrets}
        for currency, amount in (refund_limits or {}).items():
            notify_if_raised(merchant, currency, amount, actor=actor, now=now)
        limit_facts = [
            {"before": change_limit(merchant, currency, amount), "after": amount}
            | {"currency": currency}
            for currency, amount in (refund_limits or {}).items()
        ]
        if accounts:
            facts[SECRET_KEY] = {"before": accounts.present, "after": accounts.next}
        merchant.save()
        if change:
            change.store()
            change.notify(accounts, actor=actor, now=now)
        if facts.get(CONFIRMATIONS) == {"before": "required", "after": "optional"}:
            notify_managers(
                merchant_id, "stopped requiring spending approvals", actor=actor, now=now
            )
        record(
            change_entry(f"set_{name}", actor=actor, now=now, facts=fact, merchant_id=merchant_id)
            for name, fact in [*facts.items(), *(("refund_limit", fact) for fact in limit_facts)]
        )
    return accounts


def _apply(merchant: Merchant, changes: Mapping[str, str]) -> dict[str, dict[str, Any]]:
    """Change the merchant in memory, and return the audit details of each change."""
    facts: dict[str, dict[str, Any]] = {}
    currency = merchant.currency
    for name, value in changes.items():
        if name in SWITCHES:
            before = _set_switch(merchant, name, value)
        else:
            before = getattr(merchant, name)
            setattr(merchant, name, value)
        facts[name] = {"before": before, "after": value}
    merchant.has_chosen_time_zone |= "time_zone" in changes
    check_settings(merchant)
    _check_catalogue_units(merchant, previous=currency)
    return facts


def _check_catalogue_units(merchant: Merchant, *, previous: str) -> None:
    """The catalogue's amounts are minor units, so 15.00 USD would become 1,500 JPY."""
    old, new = get_currency(previous), get_currency(merchant.currency)
    priced = (merchant.products, merchant.shipping_options, merchant.discount_codes)
    if (old.exponent, old.step) != (new.exponent, new.step) and any(
        rows.exists() for rows in priced
    ):
        message = (
            f"The catalogue's prices are in {previous}, which has other decimals than"
            f" {merchant.currency}. Delete its products, shipping options and discount codes first."
        )
        raise ValidationError({"currency": message})


def _set_switch(merchant: Merchant, name: str, choice: str) -> str:
    """Apply one of a switch's two choices, and return the previous one."""
    field, (off, on) = SWITCHES[name]
    if choice not in (off, on):
        raise ValidationError({name: f"Must be {on} or {off}."})
    before = on if getattr(merchant, field) else off
    setattr(merchant, field, choice == on)
    return before


def _stripe_change(merchant: Merchant, secrets: Mapping[str, str]) -> CredentialChange:
    """Validate each secret by itself: a merchant may have either without the other."""
    fields = {field.name: field for field in schemas()["stripe"].fields}
    values = {}
    for name, secret in secrets.items():
        field = fields[STRIPE_FIELDS[name]]
        try:
            values[field.name] = replace(field, required=True).clean(secret)
        except ValueError:
            raise ValidationError({name: field.hint}) from None
    return CredentialChange(merchant, ProviderCredential.of(merchant, "stripe"), values)
