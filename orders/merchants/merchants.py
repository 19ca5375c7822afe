"""Create merchants, and create and revoke their API keys."""

from __future__ import annotations

import unicodedata
from collections.abc import Callable
from datetime import datetime

from django.conf import settings
from django.core.exceptions import ValidationError
from django.db import IntegrityError, transaction

from audit.record import record
from orders.base.actor_names import (
    CONNECTIONS,
    GUESTS,
    USER_SUFFIX,
    has_invisible_chars,
    is_one_line,
    looks_like_user,
)
from orders.cards.follow_access import follow_access
from orders.core import audit_entries
from orders.core.key_revocation import revoke_locked
from orders.core.spending.mandate_requirement import apply_requirement, is_required
from orders.currencies import is_currency
from orders.mails.security_notices import notify_managers
from orders.merchants.credentials import encrypt_values, write_row
from orders.merchants.lookup import find_merchant
from orders.merchants.mandate_requirement import NotAnAgent
from orders.merchants.public_keys import inherits_requirement
from orders.models import ApiKey, Merchant
from orders.models.merchants import new_api_key

MAX_NAME_LENGTH = 100  # maximum length of an API key's name


class MerchantExists(Exception):
    """A merchant with this id already exists."""


class NameReserved(Exception):
    """The API key name is reserved or invalid."""


class NoSuchKey(Exception):
    """No matching API key has this prefix."""


@transaction.atomic(durable=True)
def create_merchant(
    *,
    merchant_id: str,
    name: str,
    currency: str,
    stripe_secret_key: str = "",
    stripe_webhook_secret: str = "",
    confirm: str,
    idempotency: str,
    time_zone: str | None = None,
    order_payments: str = Merchant.OrderPayments.ONE,
    after_store: Callable[[], None] | None = None,
) -> dict[str, str]:
    """Create a merchant and return its full API keys by role. They cannot be retrieved later.

    `after_store` runs in the same transaction, so nothing is stored if it raises.

    Raises:
        ValidationError: the id or another field is invalid.
        MerchantExists: the id is taken. The existing merchant is unchanged.
    """
    merchant = Merchant(
        id=merchant_id,
        name=name,
        currency=currency,
        confirm=confirm,
        idempotency=idempotency,
        time_zone="UTC" if time_zone is None else time_zone,
        has_chosen_time_zone=time_zone is not None,
        order_payments=order_payments,
    )
    encrypted = encrypt_values(
        {"secret_key": stripe_secret_key, "webhook_secret": stripe_webhook_secret}
    )
    insert_merchant(merchant)
    if encrypted:
        write_row(merchant_id, "stripe", encrypted)
    if after_store:
        after_store()
    return {
        role: _new_key(merchant, role, name="default", created_by="system:command")[0]
        for role in ("merchant", "agent", "operator")
    }


def insert_merchant(merchant: Merchant) -> None:
    """Validate and save a new merchant. Raises `ValidationError`, `MerchantExists`."""
    check_settings(merchant)
    if Merchant.objects.filter(id=merchant.id).exists():
        raise MerchantExists(f"merchant {merchant.id} already exists")
    try:
        merchant.save(force_insert=True)
    except IntegrityError as error:
        raise MerchantExists(f"merchant {merchant.id} already exists") from error


def check_settings(merchant: Merchant) -> None:
    """Validate a saved or unsaved merchant. Raises `ValidationError` with messages by field."""
    merchant.clean_fields()
    if not is_one_line(merchant.name):
        raise ValidationError({"name": "Must be a single line of text."})
    if not is_currency(merchant.currency):
        raise ValidationError(
            {"currency": ("Must be a lower-case ISO 4217 currency code, such as usd.")}
        )
    for name, validate in (("seller_address", validate_lines), ("tax_number", validate_one_line)):
        try:
            validate(getattr(merchant, name))
        except ValidationError as error:
            raise ValidationError({name: error.messages}) from error


def validate_lines(text: str) -> None:
    if any(unicodedata.category(letter) in ("Cc", "Cs") for letter in text.replace("\n", "")):
        raise ValidationError("Must be text without control characters.")


def validate_one_line(text: str) -> None:
    if "\n" in text:
        raise ValidationError("Must be a single line of text.")
    validate_lines(text)


@transaction.atomic(durable=True)
def create_api_key(
    *,
    merchant_id: str,
    role: str,
    name: str,
    actor: str,
    now: datetime,
    form_token: str = "",
    requires_mandate: bool = False,
) -> tuple[str, ApiKey]:
    """Create an API key, and return the full key and its row. An empty name is generated.

    Repeating a `form_token` returns the same key. `requires_mandate` applies to all agent keys with
    the name; without it, the new key inherits their requirement. It also inherits the public keys
    of its role and name.

    Raises:
        NoSuchMerchant
        NotAnAgent: only an agent key can require a mandate.
        NameReserved: the name resembles a user's, is too long or is not one line of visible text. A
            one-line name that an active key of the role already has is accepted.
    """
    merchant = find_merchant(merchant_id, lock=True)
    if requires_mandate and role != ApiKey.Role.AGENT:
        raise NotAnAgent("only an agent key can require a mandate")
    if name and (reason := client_name_error(name)):
        in_use = merchant.api_keys.filter(role=role, name=name, revoked_at=None)
        if not is_one_line(name) or not in_use.exists():
            raise NameReserved(reason)
    for secret_key in (settings.SECRET_KEY, *settings.SECRET_KEY_FALLBACKS) if form_token else ():
        full_key, _, digest = new_api_key(role, form_token, secret_key=secret_key)
        if existing_key := ApiKey.objects.filter(merchant=merchant, hash=digest).first():
            return full_key, existing_key
    full_key, key = _new_key(merchant, role, name=name, created_by=actor, form_token=form_token)
    record([audit_entries.of_api_key(key, "create_api_key", actor=actor, now=now)])
    change = f"created the {role} API key {key.prefix}, named “{key.name}”"
    notify_managers(merchant_id, change, actor=actor, now=now)
    if requires_mandate:
        apply_requirement(merchant, key.name, required=True, actor=actor, now=now)
        key.requires_mandate = True
    return full_key, key


def client_name_error(name: str) -> str:
    """Return why a new client cannot use the name, or an empty string."""
    if looks_like_user(name):
        return f"names that end in {USER_SUFFIX} or a lookalike are reserved for users"
    if name.endswith((CONNECTIONS, GUESTS)):
        return f"names that end in {CONNECTIONS} or {GUESTS} are reserved for buyers' assistants"
    if len(name) > MAX_NAME_LENGTH or not is_one_line(name) or has_invisible_chars(name):
        return f"the key name must be one line of at most {MAX_NAME_LENGTH} printable characters"
    return ""


def _new_key(
    merchant: Merchant, role: str, *, name: str, created_by: str, form_token: str = ""
) -> tuple[str, ApiKey]:
    full_key, prefix, digest = new_api_key(role, form_token)
    key = ApiKey(
        merchant=merchant,
        role=role,
        name=name or prefix.rpartition("_")[2],
        prefix=prefix,
        hash=digest,
        requires_mandate=role == ApiKey.Role.AGENT and is_required(merchant, name),
        created_by=created_by,
    )
    key.requires_signature = inherits_requirement(key)
    key.save(force_insert=True)
    return full_key, key


@transaction.atomic(durable=True)
def revoke_api_key(*, prefix: str, actor: str, now: datetime, merchant_id: str = "") -> ApiKey:
    """Revoke an API key. Every process rejects it within five seconds.

    `merchant_id` restricts the search to that merchant's keys.

    Raises:
        NoSuchKey: no unrevoked key has that prefix.
    """
    keys = ApiKey.objects.select_for_update().filter(prefix=prefix, revoked_at=None)
    key = (keys.filter(merchant_id=merchant_id) if merchant_id else keys).first()
    if key is None:
        raise NoSuchKey(f"no active API key has the prefix {prefix}")
    revoke_locked(key, actor=actor, now=now)
    follow_access(key.merchant_id, key.actor, actor=actor, now=now)
    return key


def find_api_key(prefix: str) -> ApiKey:
    """Return the API key with this prefix, even if it is revoked. Raises `NoSuchKey`."""
    key = ApiKey.objects.filter(prefix=prefix).first()
    if key is None:
        # The argument is not repeated, because it may be a whole API key.
        raise NoSuchKey("no API key has that prefix; a prefix looks like svx_agent_1a2b3c4d")
    return key
