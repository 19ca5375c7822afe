"""Block and record every load of a deferred field, which costs a query for each row.

Django's `FETCH_RAISE` would block related objects too, and has to be set on each queryset.
Subprocesses import a copy of this file at startup, so it must not import Django before they do.
"""

from __future__ import annotations

import sys
import traceback
from importlib.machinery import PathFinder

MODULE = "django.db.models.query_utils"


def install(log, package):
    """Guard this process if it runs the `orders` package in this file, and not an old release."""

    def patch(module):
        fetch_one = getattr(module.DeferredAttribute, "fetch_one", None)  # new in Django 6.1

        def block(attribute, instance):
            if getattr(sys.modules.get("orders"), "__file__", None) != package:
                return fetch_one(attribute, instance)
            from django.core.exceptions import FieldFetchBlocked

            message = f"{type(instance).__name__}.{attribute.field.attname} is deferred"
            frames = [frame for frame in traceback.format_stack() if "site-packages" not in frame]
            with open(log, "a", encoding="utf-8") as file:  # noqa: PTH123
                file.write(f"{message}:\n{''.join(frames[-5:-1])}")
            raise FieldFetchBlocked(message)

        module.DeferredAttribute.fetch_one = block
        module.DeferredAttribute.fetch_many = lambda self, rows: [block(self, row) for row in rows]

    if MODULE in sys.modules:
        patch(sys.modules[MODULE])
    else:
        sys.meta_path.insert(0, _AfterImport(patch))


class _AfterImport:
    """An import finder that calls a function with `MODULE` once it is imported."""

    def __init__(self, callback):
        self.callback = callback

    def find_spec(self, name, path, target=None):
        if name != MODULE:
            return None
        spec = PathFinder.find_spec(name, path)
        execute = spec.loader.exec_module

        def execute_and_call(module):
            execute(module)
            self.callback(module)

        spec.loader.exec_module = execute_and_call
        return spec
