"""The error that stops a development command."""

from __future__ import annotations


class DevError(Exception):
    """An expected failure, shown as one line without a traceback."""
