"""The WSGI entry point with crash points."""

from __future__ import annotations

from importlib import import_module

from django.urls import reverse

from orders.ui.sign_in.hashing import QueuedPasswordHasher
from sarvex.wsgi import application
from tests.crashes import points

# Without these, every respawned process compiles the URL patterns and loads the migrations.
reverse("openapi")
import_module("sarvex.health")._migrated = True
points.install()
QueuedPasswordHasher.iterations = 1  # as in the `cheap_passwords` fixture

__all__ = ["application"]
