"""Sarvex's settings, with configurable timeouts for database connections and locks."""

from __future__ import annotations

import os

from sarvex.settings import *  # noqa: F403
from sarvex.settings import DATABASES

_seconds = float(os.environ["WAITS_FOR_DATABASE"])
_options = DATABASES["default"]["OPTIONS"]
_options["pool"]["timeout"] = _seconds
_options["options"] += f" -c lock_timeout={_seconds * 1000:.0f}"  # the last one counts
