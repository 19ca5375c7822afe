"""Build the storefront or connector for a merchant's store."""

from __future__ import annotations

from django.conf import settings
from django.utils.module_loading import import_string

from orders.models import Merchant, Store
from orders.models.secrets import SecretUnreadable
from orders.stores.base import Connector, Storefront, StoreUnavailable
from orders.stores.catalogue.storefront import Catalogue


def connector_class(kind: str) -> type[Connector]:
    connector: type[Connector] = import_string(settings.STORE_CONNECTORS[kind])
    return connector


def connector_for(store: Store) -> Connector:
    """Raises `StoreUnavailable` if the credentials cannot be decrypted."""
    try:
        secrets = store.secrets()
    except SecretUnreadable as error:
        raise StoreUnavailable(f"The store's credentials are unreadable: {error}.") from error
    return connector_class(store.kind)(
        merchant_id=store.merchant_id, url=store.url, secrets=secrets
    )


def storefront_for(merchant: Merchant) -> Storefront:
    """Return the connected store, or else the built-in catalogue. Raises `StoreUnavailable`."""
    return connector_for(merchant.store) if merchant.store else Catalogue(merchant)
