"""Read the public interface of the running version from its own code. Runs in `driver.py`."""

from __future__ import annotations

import re
import runpy
from unittest import mock

import environ
from django.apps import apps
from django.conf import settings
from django.core.management import get_commands, load_command_class
from django.urls import get_resolver
from django.urls.converters import get_converters

APPS = {"audit", "idempotency", "orders", "sarvex"}
PARAMETER = re.compile(r"<([\w-]+):(\w+)>")


def describe():
    """Return sets of facts, by kind. A later version may only add to each set."""
    from orders import errors

    kinds = getattr(errors, "ERROR_TYPES", None) or errors.REFUSALS  # the second is before 0.6.0
    return {
        "error codes": {(code, kind.status, kind.retryable) for code, kind in kinds.items()},
        "command flags": set(_command_flags()),
        "environment variables": _environment_variables(),
        "settings": {name for name in dir(settings) if name.isupper()},
        "tasks": set(celery_tasks()),
        "routes": set(_routes(get_resolver())),
    }


def celery_tasks():
    from sarvex.celery import app

    app.loader.import_default_modules()
    return app.tasks


def _command_flags():
    for name, app in get_commands().items():
        if app not in APPS:
            continue
        actions = load_command_class(app, name).create_parser("sarvex", name)._actions
        yield name, "requires", tuple(action.dest for action in actions if action.required)
        for action in actions:
            for flag in action.option_strings or [action.dest]:
                yield name, flag, "switch" if action.nargs == 0 else "takes a value"
                yield from ((name, flag, str(choice)) for choice in action.choices or ())


def _environment_variables():
    read = environ.Env.get_value
    with mock.patch.object(environ.Env, "get_value", autospec=True, side_effect=read) as spy:
        runpy.run_path("sarvex/settings.py")
    return {call.args[1] for call in spy.call_args_list}


def _routes(resolver, prefix="/"):
    for entry in resolver.url_patterns:
        route = prefix + str(entry.pattern).strip("^$")
        if hasattr(entry, "url_patterns"):
            yield from _routes(entry, route)
        else:
            yield route


def sample_paths(values):
    """Return (route, path) for each route whose parameters can be filled in.

    A parameter gets its entry in `values`, or else the id of a stored row, preferably of the
    merchant in `values`.
    """

    def first_row(model):
        rows = model._base_manager.order_by("pk")
        owners = {"merchant", "merchant_id"} & {field.attname for field in model._meta.fields}
        own = rows.filter(**dict.fromkeys(owners, values["merchant_id"]))
        return own.first() or rows.first()

    rows = {
        f"/admin/{model._meta.app_label}/{model._meta.model_name}/": str(row.pk)
        for model in apps.get_models()
        if model._meta.app_label in APPS and (row := first_row(model))
    }

    def candidates(route, converter, name):
        regex = get_converters()[converter].regex
        if name in values:
            return [values[name]]
        if name == "object_id":
            return [pk for prefix, pk in rows.items() if route.startswith(prefix)]
        if re.fullmatch(r"[a-z|]+", regex):
            return regex.split("|")
        return [pk for pk in rows.values() if re.fullmatch(regex, pk)][:1]

    def paths(route):
        if not (parameter := PARAMETER.search(route)):
            yield route
            return
        for value in candidates(route, *parameter.groups()):
            yield from paths(route.replace(parameter[0], value))

    return [(route, path) for route in _routes(get_resolver()) for path in paths(route)]
