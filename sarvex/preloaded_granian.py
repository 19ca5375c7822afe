"""Run granian with Sarvex already imported, so that its forked workers share that memory.

`sarvex web` runs this file by its path, and passes granian's arguments.
"""

from __future__ import annotations

import gc
import multiprocessing
import sys
from pathlib import Path

# With these, each worker must read the code and the settings itself.
RELOADING_OPTIONS = ("--reload", "--env-files")


def _preload() -> None:
    """Import the application. This must open no connection: the workers would share it."""
    sys.path.insert(0, str(Path(__file__).resolve().parent.parent))
    import django
    from django.conf import settings
    from django.urls import get_resolver
    from django.utils.module_loading import import_string

    from sarvex.config.garbage_collection import raise_gc_threshold

    raise_gc_threshold()
    django.setup()
    from orders.base.geography.countries import countries
    from orders.handlers.stripe.client import client_for

    # Otherwise each thread of the first burst parses the address rules, in 20 MiB that it keeps.
    # This comes before the imports, which reuse that memory.
    countries()
    for path in (*settings.MIDDLEWARE, *settings.PAYMENT_HANDLERS.values()):
        import_string(path)
    get_resolver().reverse_dict  # noqa: B018 (imports every view, and compiles the patterns)
    client_for("unused").v1.payment_intents  # noqa: B018 (the SDK imports a service on first use)
    gc.freeze()
    multiprocessing.set_start_method("fork")


if __name__ == "__main__":
    from granian.cli import entrypoint

    # On macOS, granian starts its workers without forking.
    if sys.platform == "linux" and not any(word.startswith(RELOADING_OPTIONS) for word in sys.argv):
        _preload()
    entrypoint()  # type: ignore[no-untyped-call]
