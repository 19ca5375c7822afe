"""Find the handler that a checkout asks for, with its merchant's credentials."""

from __future__ import annotations

from typing import cast

from django.conf import settings
from django.utils.module_loading import import_string

from orders.handlers.base import Handler
from orders.handlers.defaults import WithDefaults, is_complete
from orders.models import Merchant


def known_handlers() -> list[str]:
    """Return the names that a payment may ask for."""
    return sorted(settings.PAYMENT_HANDLERS)


def handler_for(name: str, merchant: Merchant) -> Handler:
    """Return the handler of that name for one merchant, with every member of `Handler`.

    Raises:
        KeyError: no handler has that name; callers check `known_handlers` first.
    """
    handler = import_string(settings.PAYMENT_HANDLERS[name])(merchant)
    return cast("Handler", handler if is_complete(handler.__class__) else WithDefaults(handler))
