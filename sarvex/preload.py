"""Load the code and data that the children of `sarvex web` and `sarvex background` share."""

from __future__ import annotations

from importlib import import_module

from django.apps import apps
from django.conf import settings
from django.template import Engine
from django.utils.module_loading import import_string


def preload() -> None:
    """Load the payment handlers, address rules and model metadata. Django must be set up.

    After a fork, each child would load its own copy. This must open no connection and start no
    thread: the children would share the connection, and lack the thread.
    """
    from orders.base.geography.countries import countries

    # Parsing the address rules takes 20 MiB. It comes first, so that later imports reuse that.
    countries()
    from orders.handlers.stripe.client import client_for

    for path in settings.PAYMENT_HANDLERS.values():
        import_string(path)
    import_module("orders.handlers.stripe.charges")
    client_for("unused").v1.payment_intents  # noqa: B018 (the SDK imports a service on first use)
    if settings.SENDS_MAIL:
        Engine.get_default()  # imports every template tag
    for model in apps.get_models():
        model._meta.get_fields()  # visits every model to find the reverse relations
