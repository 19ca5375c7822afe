"""The files in SARVEX_HOME: development defaults for settings, and this host's metrics."""

from __future__ import annotations

import fcntl
import os
import secrets
import shutil
from pathlib import Path

from django.core.exceptions import ImproperlyConfigured


def development_secret(home: Path) -> str:
    """Return the key in `home`, creating it on first use. Concurrent callers get the same key.

    Raises:
        ImproperlyConfigured: the home cannot be written or read.
    """
    try:
        return _read_or_create_key(home)
    except OSError as error:
        raise ImproperlyConfigured(
            f"SARVEX_HOME {home} cannot be used ({error.strerror}):"
            " set it to a writable folder, or set SECRET_KEY"
        ) from None


def existing_development_secret(home: Path) -> str:
    """Return the secret key kept in `home`; empty if there is none that this user can read."""
    try:
        return (home / "secret_key").read_text(encoding="ascii").strip()
    except OSError:
        return ""


def _read_or_create_key(home: Path) -> str:
    path = home / "secret_key"
    if not path.exists():
        home.mkdir(parents=True, exist_ok=True)
        temp_path = home / f"secret_key.{os.getpid()}"
        temp_path.touch(mode=0o600)
        temp_path.write_text(secrets.token_urlsafe(48), encoding="ascii")
        try:
            os.link(temp_path, path)
        except FileExistsError:
            pass  # another process created the key first
        finally:
            temp_path.unlink()
    return path.read_text(encoding="ascii").strip()


def metrics_folder(home: Path) -> Path:
    """Return the folder for the metrics files, creating it on first use.

    Each user has a folder, so that root's files cannot block other users. Each boot also gets a new
    one, because a power failure can corrupt the files.

    Raises:
        ImproperlyConfigured: the home cannot be written.
    """
    boot = f"metrics-{_boot()}-"
    folder = home / f"{boot}{os.getuid()}"
    try:
        folder.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise ImproperlyConfigured(
            f"SARVEX_HOME {home} cannot be written ({error.strerror}): set it to a writable folder"
        ) from None
    for other in home.glob("metrics-*"):
        if not other.name.startswith(boot):
            shutil.rmtree(other, ignore_errors=True)
    return folder


def _boot() -> str:
    """Return the boot id on Linux, and a constant elsewhere."""
    try:
        return Path("/proc/sys/kernel/random/boot_id").read_text("ascii").strip()
    except OSError:
        return "any"


def read_env(path: Path) -> dict[str, str]:
    """Read a NAME=value file that Sarvex wrote. A missing file has no values."""
    try:
        lines = path.read_text("utf-8").splitlines()
    except OSError:
        return {}
    return {name: value for name, _, value in (line.partition("=") for line in lines)}


def sandbox_url(home: Path, *, database_url: str, setting: str = "STRIPE_API_BASE") -> str:
    """Return an API base of the `make run` that is using this database, or "".

    Another database must not use that sandbox, which would report all its payments as not found.
    """
    sandbox = read_env(home / "sandbox.env")
    if sandbox.get("DATABASE_URL") != database_url or not _is_locked(home / "run.lock"):
        return ""
    return sandbox.get(setting, "")


def _is_locked(path: Path) -> bool:
    """Whether a process holds this lock. A file that cannot be opened counts as locked."""
    try:
        with path.open() as file:
            fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except OSError:
        return True
    return False
