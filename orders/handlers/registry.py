"""Find handlers, their declarations, and the merchants that use them."""

from __future__ import annotations

from functools import cache, reduce
from itertools import compress
from operator import or_
from typing import Any, cast

from django.conf import settings
from django.db.models import Exists, OuterRef, Q, QuerySet
from django.utils.module_loading import import_string

from orders.handlers.amounts import AmountRules
from orders.handlers.balance import BalanceCoverage
from orders.handlers.base import Handler
from orders.handlers.credentials import CredentialSchema
from orders.handlers.declarations import Capabilities
from orders.handlers.defaults import WithDefaults, declaration, is_complete
from orders.models import Merchant, Operation, ProviderCredential
from orders.models.compiled import all_rows


def known_handlers() -> list[str]:
    """Return the names of the installed handlers."""
    return sorted(settings.PAYMENT_HANDLERS)


def handler_for(name: str, merchant: Merchant) -> Handler:
    """Return the handler of that name for one merchant, with every attribute of `Handler`.

    Raises:
        KeyError: no handler has that name; callers check `known_handlers` first.
    """
    handler = import_string(settings.PAYMENT_HANDLERS[name])(merchant)
    return cast("Handler", handler if is_complete(handler.__class__) else WithDefaults(handler))


def capabilities_of(name: str) -> Capabilities:
    """Return a handler's capabilities; the defaults if it is no longer installed."""
    return _declared(settings.PAYMENT_HANDLERS.get(name), "capabilities")


def default_method_of(name: str) -> str:
    """Return the payment method of a token that no API client has described."""
    methods = capabilities_of(name).payment_methods
    return "card" if "card" in methods else methods[0]


def amounts_of(name: str) -> AmountRules:
    """Return a handler's amount rules; the defaults if it is no longer installed."""
    return _declared(settings.PAYMENT_HANDLERS.get(name), "amounts")


def coverage_of(name: str) -> BalanceCoverage:
    """Return the declared coverage of a handler's balance report."""
    return _declared(settings.PAYMENT_HANDLERS.get(name), "balance_coverage")


def schema_of(name: str) -> CredentialSchema | None:
    """Return the schema of a handler's credentials; None if it stores its own."""
    return _declared(settings.PAYMENT_HANDLERS.get(name), "credential_schema")


def label_of(name: str) -> str:
    """Return the provider's display name."""
    return capabilities_of(name).label or name.replace("_", " ").title()


def merchants_using(name: str) -> QuerySet[Merchant]:
    """Return the merchants for which a handler is configured."""
    return Merchant.objects.filter(_is_configured(name))


def configured_handlers(merchant_id: str) -> list[str]:
    """Return the names of a merchant's configured handlers, with one query."""
    handlers = sorted(settings.PAYMENT_HANDLERS.items())
    rows = all_rows(_configured_query, *handlers, merchant=merchant_id)
    return list(compress(known_handlers(), rows[0])) if rows else []


def _configured_query(*handlers: tuple[str, str]) -> QuerySet[Merchant, Any]:
    flags = (_is_configured(name) for name, _ in handlers)
    return Merchant.objects.filter(id=":merchant").values_list(*flags)


def for_configured_handler() -> Q:
    """Return a filter for rows whose `merchant` has their `handler` configured."""
    pairs = (Q(handler=name, merchant__in=merchants_using(name)) for name in known_handlers())
    return reduce(or_, pairs)


def _is_configured(name: str) -> Any:
    rows = ProviderCredential.objects.filter(merchant=OuterRef("pk"))
    if schema := schema_of(name):
        return Exists(rows.filter(handler=name, sealed__has_keys=schema.required))
    # Sarvex cannot see this handler's credentials, so any merchant with a provider may use it.
    operations = Operation.objects.filter(merchant=OuterRef("pk"), handler=name)
    return Exists(rows.exclude(sealed={})) | Exists(operations)


@cache
def _declared(path: str | None, name: str) -> Any:
    return declaration(import_string(path) if path else None, name)
