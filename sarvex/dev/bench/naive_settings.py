"""Sarvex's settings, with the routes of the benchmark's baseline added."""

from __future__ import annotations

from sarvex.settings import *  # noqa: F403

ROOT_URLCONF = "sarvex.dev.bench.naive"
