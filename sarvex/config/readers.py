"""Typed readers of environment variables. An invalid value raises an error that names it."""

from __future__ import annotations

import os
import re
from contextlib import suppress
from datetime import timedelta
from pathlib import Path

import environ
from django.core.exceptions import ImproperlyConfigured

from sarvex.config.variables import variables
from sarvex.installation import working_folder

env = environ.Env()
env.ENVIRON = variables
env.escape_proxy = True


def invalid(name: str, problem: str) -> ImproperlyConfigured:
    """Return the error for an invalid setting whose value is not secret.

    A line of `.env` is never shown: a missing line break can put a secret into any value.
    """
    if variables.assignment_of(name):
        return ImproperlyConfigured(f"{variables.label(name)} {problem}")
    return ImproperlyConfigured(f"{name}={env.str(name, default='').strip()!r} {problem}")


def seconds(name: str, default: str) -> timedelta:
    """Read a positive duration, such as `20` (seconds), `500ms` or `24h`."""
    text = env.str(name, default=default).strip()
    match = re.fullmatch(r"(\d+(?:\.\d+)?)\s*(ms|s|m|h|d|)", text)
    unit = {"ms": 0.001, "s": 1, "": 1, "m": 60, "h": 3600, "d": 86400}
    amount = float(match[1]) * unit[match[2]] if match else 0
    if amount <= 0:
        raise invalid(name, "is not a positive duration (examples: 20, 1.5, 500ms, 10m, 24h, 90d)")
    return timedelta(seconds=amount)


def env_int(name: str, default: int, *, min_value: int = 1, max_value: int = 65535) -> int:
    """Read an integer from `min_value` to `max_value`, inclusive."""
    text = env.str(name, default=str(default)).strip()
    if not re.fullmatch(r"\d{1,9}", text) or not min_value <= int(text) <= max_value:
        raise invalid(name, f"is not a whole number from {min_value} to {max_value}")
    return int(text)


def env_bool(name: str, *, default: bool = False) -> bool:
    """Read a boolean."""
    text = env.str(name, default="1" if default else "0").strip().lower()
    if text not in {"1", "true", "yes", "on", "0", "false", "no", "off", ""}:
        raise invalid(name, "must be 1 (yes) or 0 (no)")
    return text in {"1", "true", "yes", "on"}


def url(name: str, schemes: set[str]) -> str:
    """Read a URL with one of the schemes. Return "" if the variable is unset."""
    text = env.str(name, default="").strip()
    scheme, separator, remainder = text.partition("://")
    if text and (not separator or scheme.lower() not in schemes):
        raise ImproperlyConfigured(
            f"{variables.label(name)} must be a URL that starts with"
            f" {' or '.join(sorted(schemes))}://"
        )
    return scheme.lower() + separator + remainder


def items(name: str, default: str = "") -> list[str]:
    """Read a comma-separated list, without the spaces around its items."""
    return [item.strip() for item in env.str(name, default=default).split(",") if item.strip()]


def hosts(name: str, default: str) -> list[str]:
    """Read a list of host names."""
    names = items(name, default)
    if any(re.search(r"""[\s;#'"=]|^\[[^:]*$""", host) for host in names):
        raise invalid(name, "must be host names separated by commas")
    return names


def home_folder(source: environ.Env = env) -> Path:
    """Return SARVEX_HOME, or `.sarvex` in the working folder."""
    home = Path(source.str("SARVEX_HOME", default="") or working_folder() / ".sarvex")
    # Earlier releases did not expand `~`, and may have stored data in a folder of that name.
    if not os.path.isdir(home):  # noqa: PTH112 Path.is_dir raises in a forbidden folder
        with suppress(RuntimeError):  # no such user
            home = home.expanduser()
    return home.absolute()
