"""A process that reports the same private row through every error and logging path."""

from __future__ import annotations

import logging
import multiprocessing
import threading
import warnings

import django
import structlog
from django.conf import settings
from django.db import IntegrityError
from django.http import HttpRequest, HttpResponse
from django.urls import path

NAME = "Jane Q. Private"
EMAIL = "jane.doe@private-mail.example"
SECRET = "sk_live_" + "4eC39HqLyjWDarjtT1zdp7dc"
CARD = "4242 4242 4242 4242"
COOKIE = "kq3v0d8s1xw9z7a2"
PRIVATE = (NAME, "Jane", EMAIL, SECRET, CARD, CARD.replace(" ", ""), COOKIE)


def save_invalid_row() -> None:
    """Trigger a PostgreSQL error that quotes the whole row."""
    from orders.models import Merchant

    Merchant(id="refused", name=NAME, currency="usd", confirm="never", tax_number=SECRET).save(
        force_insert=True
    )


def wrapped() -> None:
    """Wrap the database error in another that quotes it, with private data in local variables."""
    buyer, card = NAME, CARD
    try:
        save_invalid_row()
    except Exception as error:
        raise RuntimeError(f"not saved for {EMAIL} with {card}: {error}") from error
    finally:
        del buyer


def failing_subscriber(event: object) -> None:
    """A failing outbox subscriber."""
    wrapped()


def failing_page(request: HttpRequest) -> HttpResponse:
    """Raise an error for Django's error handling to log."""
    wrapped()
    return HttpResponse()


urlpatterns = [path("orders/<str:name>", failing_page)]
handler500 = "orders.pages.errors.server_error"


class _Unraisable:
    """Raises an unraisable exception when it is collected."""

    def __del__(self) -> None:
        save_invalid_row()


def main() -> None:
    """Trigger each kind of failure, and exit with an uncaught exception."""
    django.setup()
    from django.test import Client

    from sarvex.celery import app

    structured, library = (
        structlog.get_logger("orders.somewhere"),
        logging.getLogger("a.library"),
    )
    for fail in (save_invalid_row, wrapped):
        try:
            fail()
        except (RuntimeError, IntegrityError) as error:
            structured.exception("ours", number=1, error=error, buyer={"name": NAME})
            library.exception("theirs: %s", error)
            library.error("theirs: %r", str(error))
            multiprocessing.get_logger().error("of a process: %s", error)
            warnings.warn(f"a warning about {error}", stacklevel=1)
    library.error("Cookie: sessionid=%s; card %s", COOKIE, int(CARD.replace(" ", "")))
    library.error("with %s too few: %s %s", SECRET, NAME)
    structured.error("odd values", half="\ud800", long=2**70)
    app.task(name="failing")(wrapped).apply()
    thread = threading.Thread(target=save_invalid_row, name="a thread")
    thread.start()
    thread.join()
    _Unraisable()
    settings.ROOT_URLCONF = "tests.sarvex.failing_process"
    Client(raise_request_exception=False).get(f"/orders/{NAME}", HTTP_HOST="localhost")
    wrapped()


if __name__ == "__main__":
    main()
