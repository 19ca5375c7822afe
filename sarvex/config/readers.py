"""Typed readers of environment variables. An invalid value raises an error that names it."""

from __future__ import annotations

import re
from datetime import timedelta
from urllib.parse import urlsplit

import environ
from django.core.exceptions import ImproperlyConfigured

env = environ.Env()


def seconds(name: str, default: str) -> timedelta:
    """Read a positive duration; the error names the variable and what it may look like."""
    text = env.str(name, default=default).strip()
    match = re.fullmatch(r"(\d+(?:\.\d+)?)\s*(ms|s|m|h|d|)", text)
    unit = {"ms": 0.001, "s": 1, "": 1, "m": 60, "h": 3600, "d": 86400}
    amount = float(match[1]) * unit[match[2]] if match else 0
    if amount <= 0:
        raise ImproperlyConfigured(
            f"{name}={text!r} is not a positive duration (examples: 20, 1.5, 500ms, 10m, 24h, 90d)"
        )
    return timedelta(seconds=amount)


def whole(name: str, default: int, *, least: int = 1, most: int = 65535) -> int:
    """Read an integer between two bounds; the error names the variable."""
    text = env.str(name, default=str(default)).strip()
    if not re.fullmatch(r"\d{1,9}", text) or not least <= int(text) <= most:
        raise ImproperlyConfigured(f"{name}={text!r} is not a whole number from {least} to {most}")
    return int(text)


def switch(name: str, *, default: bool = False) -> bool:
    """Read a yes or no; the error names the variable."""
    text = env.str(name, default="1" if default else "0").strip().lower()
    if text not in {"1", "true", "yes", "on", "0", "false", "no", "off", ""}:
        raise ImproperlyConfigured(f"{name}={text!r} must be 1 (yes) or 0 (no)")
    return text in {"1", "true", "yes", "on"}


def url(name: str, schemes: set[str]) -> str:
    """Read a URL of one of the schemes, or nothing; the error names the variable."""
    text = env.str(name, default="").strip()
    if text and urlsplit(text).scheme not in schemes:
        raise ImproperlyConfigured(
            f"{name} must be a URL that starts with {' or '.join(sorted(schemes))}://"
        )
    return text
