"""The API key of a store's plugin. A merchant has at most one, for its current store."""

from __future__ import annotations

from datetime import datetime

from django.db import transaction
from django.db.models import QuerySet

from audit.record import record
from orders.core import audit_entries, locks
from orders.core.key_revocation import revoke_locked
from orders.errors import Invalid
from orders.mails.security_notices import notify_managers
from orders.models import ApiKey, Store
from orders.models.merchants import hash_store_key, new_api_key


def has_plugin(store: Store | None) -> bool:
    return store is not None and store.kind == "woocommerce"


def plugin_keys(merchant_id: str) -> QuerySet[ApiKey]:
    return ApiKey.objects.filter(merchant=merchant_id, role=ApiKey.Role.STORE, revoked_at=None)


@transaction.atomic(durable=True)
def replace_plugin_key(
    *, merchant_id: str, form_token: str, actor: str, now: datetime
) -> tuple[str, ApiKey]:
    """Return a new full key and its row. Repeating an `form_token` returns the same key.

    Raises:
        Invalid: the merchant's store has no plugin.
    """
    merchant = locks.merchant(merchant_id)
    if merchant is None or not has_plugin(merchant.store):
        raise Invalid("Connect WooCommerce before you download its plugin.")
    full_key, prefix, _ = new_api_key(ApiKey.Role.STORE, f"{merchant_id}:{actor}:{form_token}")
    digest = hash_store_key(full_key)
    if key := merchant.api_keys.filter(hash=digest).first():
        return full_key, key
    revoke_plugin_key(merchant_id, actor=actor, now=now)
    key = merchant.api_keys.create(
        role=ApiKey.Role.STORE, name="WooCommerce", prefix=prefix, hash=digest, created_by=actor
    )
    record([audit_entries.of_api_key(key, "create_api_key", actor=actor, now=now)])
    change = f"downloaded the WooCommerce plugin, whose key {prefix} can refund the shop's orders"
    notify_managers(merchant_id, change, actor=actor, now=now)
    return full_key, key


def revoke_plugin_key(merchant_id: str, *, actor: str, now: datetime) -> list[str]:
    """Revoke the key, if there is one, and return warnings. The merchant must be locked."""
    keys = list(plugin_keys(merchant_id).select_for_update())
    for key in keys:
        revoke_locked(key, actor=actor, now=now)
    return [f"The WooCommerce plugin's key {key.prefix} is revoked." for key in keys]
