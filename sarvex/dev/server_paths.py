"""Choose folders for the embedded servers that their system user can access."""

from __future__ import annotations

import contextlib
import hashlib
import os
import secrets
import shutil
import stat
import tempfile
from dataclasses import dataclass
from pathlib import Path

from sarvex.dev import liveness
from sarvex.dev.account import Account, server_account
from sarvex.dev.errors import DevError
from sarvex.dev.private import write_private

SOCKET_PATH_LIMIT = 103  # bytes in a Unix socket's whole path, on macOS; Linux allows 107
LONGEST_SOCKET_NAME = "/.s.PGSQL.65535"
EXTERNAL_ROOTS = (Path("/var/lib/sarvex"), Path("/var/tmp/sarvex"))  # noqa: S108 ownership is checked


@dataclass(frozen=True)
class ServerPaths:
    """The folders of the embedded servers of one home."""

    home: Path
    root: Path  # reachable for the account; holds the data, and copies of the programs when needed
    account: Account
    sockets: Path

    @property
    def postgres_data(self) -> Path:
        """PGDATA."""
        return self.root / "postgres"

    @property
    def valkey_data(self) -> Path:
        return self.root / "valkey"

    @property
    def logs(self) -> Path:
        return self.home / "logs"

    @property
    def is_external(self) -> bool:
        """Whether the data had to be put outside the home."""
        return self.home not in self.root.parents


def server_paths(home: Path) -> ServerPaths:
    """Choose and create a home's folders. Every start gets the same ones."""
    try:
        home.mkdir(parents=True, exist_ok=True)
        (home / "logs").mkdir(exist_ok=True)
        local_root = home / "servers"
        local_root.mkdir(mode=0o755, exist_ok=True)
    except OSError as error:
        raise DevError(f"SARVEX_HOME {home} cannot be written: {error.strerror}") from None
    if not os.access(home, os.W_OK):
        raise DevError(f"SARVEX_HOME {home} belongs to another user and cannot be written")
    account = server_account(local_root / "postgres")
    root = (
        local_root if account.can("-x", local_root) else _external_root(home, local_root, account)
    )
    account = server_account(root / "postgres")
    return ServerPaths(home, root, account, _sockets(root, account))


def _external_root(home: Path, local_root: Path, account: Account) -> Path:
    """Create a data folder outside a home that the servers' user cannot access.

    Its name derives from the home's path and a random marker in the home. Deleting the home
    therefore resets the data, as it would if the data were inside.
    """
    if (local_root / "postgres").exists():
        raise DevError(
            f"{account.name} cannot access {local_root}: the folder's permissions have changed"
        )
    marker = local_root / "mark"
    if not marker.exists():
        write_private(marker, secrets.token_hex(8))
    name = hashlib.sha256(f"{home.resolve()}\0{marker.read_text('utf-8')}".encode()).hexdigest()[
        :16
    ]
    for folder in EXTERNAL_ROOTS:
        try:
            _make_trusted(folder)
            _make_trusted(folder / name)
        except OSError:
            continue
        if account.can("-x", folder / name):
            _remove_orphaned_data(folder)
            (folder / name / "home").write_text(f"{home}\n", encoding="utf-8")
            return folder / name
    candidates = " nor ".join(map(str, (home, *EXTERNAL_ROOTS)))
    raise DevError(f"the server account {account.name} can access neither {candidates}")


def _remove_orphaned_data(parent: Path) -> None:
    """Delete the data of temporary homes, such as those of tests, that no longer exist.

    Any other missing home keeps its data, because it may only be unmounted.
    """
    temporary = Path(tempfile.gettempdir())
    for marker in parent.glob("*/home"):
        home = Path(marker.read_text("utf-8").strip())
        if temporary in home.parents and not home.exists():
            data = marker.with_name("postgres")
            if not liveness.workers_of(data):
                shutil.rmtree(marker.parent, ignore_errors=True)


def _make_trusted(folder: Path) -> None:
    """Create a folder that only this user can modify. Reject one that another user controls."""
    with contextlib.suppress(FileExistsError):
        folder.mkdir(mode=0o755)
    status = folder.lstat()
    if not stat.S_ISDIR(status.st_mode) or status.st_uid != os.geteuid() or status.st_mode & 0o022:
        raise DevError(
            f"{folder} is not private to this user: remove it, or set SARVEX_HOME elsewhere"
        )
    folder.chmod(0o755)


def _sockets(root: Path, account: Account) -> Path:
    """Create PostgreSQL's socket folder in the root, or elsewhere if that path is too long."""
    folder = root / "sockets"
    too_long = len(os.fsencode(folder)) + len(LONGEST_SOCKET_NAME) > SOCKET_PATH_LIMIT
    if too_long or "," in str(folder):  # PostgreSQL reads a comma as a list separator
        name = f"sarvex-{hashlib.sha256(os.fsencode(root)).hexdigest()[:12]}"
        folder = Path(tempfile.gettempdir()) / name
        if len(os.fsencode(folder)) + len(LONGEST_SOCKET_NAME) > SOCKET_PATH_LIMIT:
            folder = Path("/tmp") / name  # noqa: S108 checked below
    folder.mkdir(mode=0o700, exist_ok=True)
    status = folder.lstat()
    if not stat.S_ISDIR(status.st_mode) or status.st_uid not in {os.geteuid(), account.uid}:
        raise DevError(f"{folder} belongs to another user: remove it, or set TMPDIR elsewhere")
    account.own(folder)
    return folder
