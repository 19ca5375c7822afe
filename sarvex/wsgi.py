"""The WSGI entry point."""

from __future__ import annotations

import gc
import os
import sys
from collections.abc import Iterable
from importlib import import_module
from typing import Any
from wsgiref.types import StartResponse

from django.conf import settings
from django.core.cache import close_caches
from django.core.handlers.base import reset_urlconf
from django.core.signals import request_finished, request_started
from django.core.wsgi import get_wsgi_application
from django.db import close_old_connections, reset_queries
from django.http import HttpResponse

from sarvex.config.garbage_collection import raise_gc_threshold
from sarvex.logging import mask_standard_error

os.environ.setdefault("DJANGO_SETTINGS_MODULE", "sarvex.settings")
mask_standard_error()
raise_gc_threshold()

_django = get_wsgi_application()
import_module("orders.core.lost_commits").watch()

# Receivers that run for every request and have nothing to do.
if all(database.get("CONN_MAX_AGE") == 0 for database in settings.DATABASES.values()):
    request_started.disconnect(close_old_connections)  # the previous request closed its own
request_finished.disconnect(reset_urlconf)  # the next request sets its own
if not settings.DEBUG:
    request_started.disconnect(reset_queries)
if not settings.is_overridden("CACHES"):  # type: ignore[misc]
    request_finished.disconnect(close_caches)


def application(environ: dict[str, Any], start_response: StartResponse) -> Iterable[bytes]:
    """Return a complete body as a list, which granian sends in one piece instead of streaming."""
    response: Any = _django(environ, start_response)
    if not isinstance(response, HttpResponse):
        return response
    body = [response.content]
    response.close()
    return body


gc.freeze()  # everything loaded so far lives as long as the process

# Every thread that waits for the interpreter lock wakes once per interval. With the default of
# 5 ms, a burst of a few hundred requests spends a third of its CPU on that.
sys.setswitchinterval(0.025)
