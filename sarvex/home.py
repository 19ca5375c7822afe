"""What SARVEX_HOME holds: settings that are not given, and the metrics of this host's processes."""

from __future__ import annotations

import fcntl
import os
import secrets
import shutil
from pathlib import Path

from django.core.exceptions import ImproperlyConfigured


def development_secret(home: Path) -> str:
    """Return the secret key kept in `home`, made on first use; two starts at once agree on one.

    Raises:
        ImproperlyConfigured: the home cannot be written or read.
    """
    try:
        return _kept_key(home)
    except OSError as error:
        raise ImproperlyConfigured(
            f"SARVEX_HOME {home} cannot be used ({error.strerror}):"
            " set it to a folder of yours, or set SECRET_KEY"
        ) from None


def existing_development_secret(home: Path) -> str:
    """Return the secret key kept in `home`; empty if there is none that this user can read."""
    try:
        return (home / "secret_key").read_text(encoding="ascii").strip()
    except OSError:
        return ""


def _kept_key(home: Path) -> str:
    path = home / "secret_key"
    if not path.exists():
        home.mkdir(parents=True, exist_ok=True)
        draft = home / f"secret_key.{os.getpid()}"
        draft.touch(mode=0o600)
        draft.write_text(secrets.token_urlsafe(48), encoding="ascii")
        try:
            os.link(draft, path)
        except FileExistsError:
            pass  # another start was first, and its key is the one
        finally:
            draft.unlink()
    return path.read_text(encoding="ascii").strip()


def metrics_folder(home: Path) -> Path:
    """Return where the processes of a home count what `/metrics` tells, made on first use.

    Each user has one, so that a command run by root keeps nobody else from counting. After a boot
    there is a new one: of files that were being written when the power went, anything may be left.

    Raises:
        ImproperlyConfigured: the home cannot be written.
    """
    boot = f"metrics-{_boot()}-"
    folder = home / f"{boot}{os.getuid()}"
    try:
        folder.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise ImproperlyConfigured(
            f"SARVEX_HOME {home} cannot be written ({error.strerror}): set it to a folder of yours"
        ) from None
    for other in home.glob("metrics-*"):
        if not other.name.startswith(boot):
            shutil.rmtree(other, ignore_errors=True)
    return folder


def _boot() -> str:
    """Return what names the time since the machine was started; only Linux tells."""
    try:
        return Path("/proc/sys/kernel/random/boot_id").read_text("ascii").strip()
    except OSError:
        return "any"


def read_env(path: Path) -> dict[str, str]:
    """Read NAME=value lines that Sarvex wrote itself; nothing when there is no file."""
    try:
        lines = path.read_text("utf-8").splitlines()
    except OSError:
        return {}
    return {name: value for name, _, value in (line.partition("=") for line in lines)}


def sandbox_url(home: Path, *, database_url: str, setting: str = "STRIPE_API_BASE") -> str:
    """Return an API base of the running `make run` on this database; empty without one.

    Beside another database the sandbox would say of every payment that it never was.
    """
    sandbox = read_env(home / "sandbox.env")
    if sandbox.get("DATABASE_URL") != database_url or not _is_locked(home / "run.lock"):
        return ""
    return sandbox.get(setting, "")


def _is_locked(path: Path) -> bool:
    """Say whether a living process holds this lock; one that we may not open counts as held."""
    try:
        with path.open() as file:
            fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except OSError:
        return True
    return False
