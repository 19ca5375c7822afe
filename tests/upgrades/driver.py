"""Run inside any version of Sarvex and execute the calls of `Installation`.

At the top level, this script and its siblings may import only names that every release has.
"""

from __future__ import annotations

import gc
import io
import runpy
import sys
import time
import traceback
from contextlib import ExitStack, nullcontext
from functools import cache
from importlib import import_module
from multiprocessing.connection import Connection
from pathlib import Path

import django
import interface
import time_machine
import uuid6
from django.conf import settings
from django.contrib.auth import get_user_model
from django.contrib.auth.hashers import get_hasher
from django.core.management import CommandError, call_command
from django.db import connection
from django.db.models.signals import class_prepared
from django.test import Client

# By its path, because `sarvex` may be a release that lacks it.
_QUICK_MIGRATIONS = Path(__file__).parents[2] / "sarvex/dev/quick_migrations.py"
quick_migrations = runpy.run_path(str(_QUICK_MIGRATIONS))["quick_migrations"]

FLUSH_METHODS = {"WriteBuffer": "flush", "LaterWriter": "write_out"}  # the second is before 0.6.0
_time_travel = ExitStack()


@cache
def _client():
    return Client(SERVER_NAME="localhost")


@cache
def _session_id(username):
    client = Client()
    user = get_user_model().objects.get(username=username)
    client.force_login(user, settings.AUTHENTICATION_BACKENDS[-1])
    return client.session.session_key


def request(method, path, *, user="", headers=None, body="", form=None, follow=True):
    """Send a request through all middleware. GETs and forms follow redirects."""
    client, cookie = _client(), settings.SESSION_COOKIE_NAME
    client.cookies.clear()
    if user:
        client.cookies[cookie] = _session_id(user)
    if form is not None:
        response = client.post(path, form, follow=follow)
    elif method == "GET":
        response = client.get(path, headers=headers, follow=follow)
    else:
        response = client.generic(method, path, body, "application/json", headers=headers)
    if user and client.cookies[cookie].value != _session_id(user):  # signed out
        _session_id.cache_clear()
    return response.status_code, dict(response.headers), b"".join(response)


def browse(method, path, body, content_type, cookies):
    """Send a buyer's request. The result ends with the browser's cookies."""
    client = _client()
    client.cookies.clear()
    client.cookies.load(cookies)
    response = client.generic(method, path, body, content_type)
    cookies = {name: cookie.value for name, cookie in client.cookies.items()}
    return response.status_code, dict(response.headers), response.content, cookies


def last_email(kind):
    from orders.models import Mail

    return Mail.objects.filter(kind=kind).latest("id").bodies()[0]


def configure(**values):
    """Change settings, and return their previous values."""
    previous = {name: getattr(settings, name, None) for name in values}
    for name, value in values.items():
        setattr(settings, name, value)
    return previous


def set_clock(offset):
    """Run this many seconds ahead of the system clock."""
    _time_travel.close()
    if offset:
        _time_travel.enter_context(time_machine.travel(time.time() + offset))
        time.time()  # it ticks from its first reading
    uuid6._last_v7_timestamp = None  # ids would continue from the latest time seen


def command(*arguments, stdin=""):
    """Return whether a management command succeeded, and its output."""
    output, sys.stdin = io.StringIO(), io.StringIO(stdin)
    try:
        call_command(*arguments, stdout=output)
    except (CommandError, SystemExit) as error:
        return False, f"{output.getvalue()}{error}"
    return True, output.getvalue()


def migrate(*arguments, quick):
    output = io.StringIO()
    with quick_migrations() if quick else nullcontext():
        call_command("migrate", *arguments, stdout=output)
    return output.getvalue()


def task(name):
    interface.celery_tasks()[name]()


@cache
def _buffer_flushes():
    import_module(settings.ROOT_URLCONF)
    return [
        getattr(buffer, FLUSH_METHODS[type(buffer).__name__])
        for buffer in gc.get_objects()
        if type(buffer).__name__ in FLUSH_METHODS
    ]


def use_database(name):
    for flush in _buffer_flushes():
        flush()
    _session_id.cache_clear()
    connection.close()
    connection.close_pool()
    connection.settings_dict["NAME"] = name


CALLS = {
    call.__name__: call
    for call in (
        request,
        browse,
        last_email,
        configure,
        set_clock,
        command,
        migrate,
        task,
        use_database,
        interface.describe,
        interface.sample_paths,
    )
}


def _disconnect_historical_fields(sender, **_):
    """Speed up the migrations of releases before 0.3.0, as the current `migrate` does."""
    if sender.__module__ == "__fake__":
        for field in sender._meta.local_fields:
            if hasattr(field, "_collect_transitions"):
                class_prepared.disconnect(field._collect_transitions)


def serve(pipe):
    gc.set_threshold(100_000)  # imports and migrations allocate many long-lived objects
    django.setup()
    class_prepared.connect(_disconnect_historical_fields)
    type(get_hasher()).iterations = 1
    while True:
        name, arguments, options = pipe.recv()
        try:
            pipe.send((CALLS[name](*arguments, **options), ""))
        except Exception:  # noqa: BLE001 - the test fails with this traceback
            pipe.send((None, traceback.format_exc()))


if __name__ == "__main__":
    serve(Connection(int(sys.argv[1])))
