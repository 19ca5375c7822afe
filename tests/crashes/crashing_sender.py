"""The `webhooks` process, restarted whenever it dies: `python -m tests.crashes.crashing_sender`."""

from __future__ import annotations

import gc

import django
from django.conf import settings
from django.core.management import call_command, load_command_class
from django.utils.module_loading import import_string

from sarvex.config.garbage_collection import raise_gc_threshold
from tests.crashes.respawn import respawn

if __name__ == "__main__":
    raise_gc_threshold()
    django.setup()
    command = load_command_class("orders", "deliver_webhooks")
    for path in (*settings.STORE_CONNECTORS.values(), f"{settings.ROOT_URLCONF}.urlpatterns"):
        import_string(path)
    gc.freeze()  # a collection in a fork would copy all of this
    respawn(lambda: call_command(command))
