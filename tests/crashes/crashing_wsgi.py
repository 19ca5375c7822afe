"""The web server's way in, with crash points."""

from __future__ import annotations

from importlib import import_module

from django.urls import reverse

from sarvex.wsgi import application
from tests.crashes import points

# Without these, every respawned process compiles the URL patterns and loads the migrations.
reverse("openapi")
import_module("sarvex.health")._migrated = True
points.install()

__all__ = ["application"]
