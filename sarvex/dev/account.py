"""Choose the system user for the embedded servers. PostgreSQL cannot run as root."""

from __future__ import annotations

import os
import pwd
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from sarvex.dev.errors import DevError


@dataclass(frozen=True)
class Account:
    """The servers' user: the current one, or an unprivileged one if that is root."""

    name: str
    uid: int
    gid: int

    @property
    def is_ours(self) -> bool:
        """Whether no change of user is needed."""
        return self.uid == os.geteuid()

    def spawn_arguments(self) -> dict[str, Any]:
        """Return the `subprocess` arguments for this user, with an accessible working folder."""
        if self.is_ours:
            return {"cwd": "/"}
        return {"cwd": "/", "user": self.uid, "group": self.gid, "extra_groups": []}

    def own(self, path: Path) -> None:
        if not self.is_ours:
            os.chown(path, self.uid, self.gid, follow_symlinks=False)

    def can(self, test: str, path: Path) -> bool:
        """Run the shell's `test` as this user, with a flag such as `-x` or `-w`."""
        result = subprocess.run(
            ["/bin/sh", "-c", f'test {test} "$1"', "sh", str(path)],
            check=False,
            **self.spawn_arguments(),
        )
        return result.returncode == 0


def server_account(data: Path) -> Account:
    """Return the current user or, for root, the data's owner, SARVEX_SERVER_ACCOUNT or `nobody`.

    The owner of an existing data folder takes precedence, because PostgreSQL opens only a folder
    that its user owns.
    """
    if os.geteuid() != 0:
        return _by_uid(os.geteuid())
    if data.exists():
        return _by_uid(data.stat().st_uid)
    name = os.environ.get("SARVEX_SERVER_ACCOUNT", "nobody")
    try:
        entry = pwd.getpwnam(name)
    except KeyError:
        raise DevError(f"SARVEX_SERVER_ACCOUNT: user {name!r} does not exist") from None
    if entry.pw_uid == 0:
        raise DevError("SARVEX_SERVER_ACCOUNT must not be root: PostgreSQL refuses it")
    return Account(name, entry.pw_uid, entry.pw_gid)


def _by_uid(uid: int) -> Account:
    try:
        entry = pwd.getpwuid(uid)
    except KeyError:
        raise DevError(
            f"user id {uid} has no name on this machine, and PostgreSQL needs one:"
            " set DATABASE_URL and REDIS_URL, or run as a user of /etc/passwd"
        ) from None
    return Account(entry.pw_name, entry.pw_uid, entry.pw_gid)
