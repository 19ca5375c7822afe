"""The WSGI entry point with crash points."""

from __future__ import annotations

from importlib import import_module

from django.contrib.auth.hashers import PBKDF2PasswordHasher
from django.urls import reverse

from sarvex.wsgi import application
from tests.crashes import points

# Without these, every respawned process compiles the URL patterns and loads the migrations.
reverse("openapi")
import_module("sarvex.health")._migrated = True
points.install()
PBKDF2PasswordHasher.iterations = 1  # as in the `cheap_passwords` fixture

__all__ = ["application"]
