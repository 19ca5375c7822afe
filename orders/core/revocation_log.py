"""Log revocations and erasures outside the database, so that a restore can apply them again.

An entry is a signed token of letters, digits and dots. It survives any log's prefixes, quoting and
masking, and text from a client cannot forge it. Its details must hold no personal data.
"""

from __future__ import annotations

import os
import re
from base64 import b32decode, b32encode
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from datetime import datetime
from enum import StrEnum, auto
from typing import Any
from uuid import UUID, uuid4

import orjson
import structlog
from django.conf import settings
from django.contrib.auth.models import User
from django.db import transaction
from django.utils.crypto import constant_time_compare, salted_hmac

from orders.models import Revocation

log = structlog.get_logger("sarvex.revocations")

PREFIX = "svxrev1."
ENTRY = re.compile(rb"svxrev1\.[A-Z2-7]*(?:\.[0-9a-f]{0,32})?")
FILES = "revocations*"
BATCH_SIZE = 1000
_is_muted = ContextVar("is_muted", default=False)


class Kind(StrEnum):
    """Logs outlive releases: never rename a kind or its details."""

    REVOKE_API_KEY = auto()
    REVOKE_PUBLIC_KEY = auto()
    END_PLATFORM = auto()
    DELETE_ENDPOINT = auto()
    DISABLE_ENDPOINT = auto()
    REVOKE_FEED = auto()
    END_INVITATION = auto()
    CLOSE_ACCOUNT = auto()
    LIMIT_ROLE = auto()
    END_PASSWORD = auto()
    END_EMAIL = auto()
    END_SECOND_FACTOR = auto()
    END_RECOVERY_CODES = auto()
    SUSPEND_MANDATE = auto()
    REVOKE_MANDATE = auto()
    LOWER_LIMITS = auto()
    FREEZE_CARD = auto()
    CLOSE_CARD = auto()
    END_RENEWALS = auto()
    END_CONSENT = auto()
    CONTINUE_BUDGET = auto()
    DISCONNECT_ASSISTANT = auto()
    UNSHARE_ORDERS = auto()
    SIGN_OUT_BUYER = auto()
    REMOVE_ADDRESS = auto()
    ERASE_BUYER = auto()
    # Never logged. It represents the lost revocations that no log has.
    LOCK_DOWN = auto()


def log_revocation(kind: Kind, merchant_id: str = "", **details: Any) -> None:
    """Record a change in its own transaction, and log it once that has committed."""
    if _is_muted.get():
        return
    row = Revocation.objects.create(id=uuid4(), kind=kind, merchant_id=merchant_id, details=details)
    # A command's output is for its caller.
    is_request = "request_id" in structlog.contextvars.get_contextvars()
    transaction.on_commit(lambda: _write([row], to_output=is_request), robust=True)


def log_for_user(kind: Kind, user: User, **details: Any) -> None:
    """Identify the user by id and join date: names are personal, and a restore can reuse ids."""
    log_revocation(kind, user={"id": user.pk, "date_joined": str(user.date_joined)}, **details)


def log_password_change(instance: User, created: bool, **_: Any) -> None:
    """Receive `post_save`, because Django's own `changepassword` sets passwords too."""
    if not created and getattr(instance, "_password", None) is not None:
        log_for_user(Kind.END_PASSWORD, instance)


def serial_key(row: Any) -> dict[str, Any]:
    """Return a filter for a row whose serial id a restore can give to another."""
    return {"id": row.pk, "created_at": str(row.created_at)}


def hints(value: str, *, salt: str) -> list[str]:
    """Return a 20-bit digest per secret key: only enough to match one of a buyer's few values."""
    return [_signature(f"{salt}:{value}", key)[:5] for key in _keys()]


@contextmanager
def muted() -> Iterator[None]:
    """Log nothing. A trial restore into another database must not add to the real log."""
    token = _is_muted.set(True)
    try:
        yield
    finally:
        _is_muted.reset(token)


def copy_entries() -> bool:
    """Copy all new entries to this log: their process may have crashed, or had no durable disk."""
    rows = list(Revocation.objects.filter(is_copied=False).order_by("created_at")[:BATCH_SIZE])
    if rows and not _write(rows, to_output=True):
        return False
    Revocation.objects.filter(id__in=[row.id for row in rows]).update(is_copied=True)
    return True


def encode(row: Revocation) -> str:
    fields = [row.id, row.created_at, row.kind, row.merchant_id, row.details]
    payload = b32encode(orjson.dumps(fields)).decode().rstrip("=")
    return f"{PREFIX}{payload}.{_signature(payload, settings.SECRET_KEY)}"


def decode(entry: str) -> Revocation | None:
    """Return an unsaved row, or None if none of the secret keys has signed the entry."""
    payload, _, signature = entry.removeprefix(PREFIX).partition(".")
    if not any(constant_time_compare(signature, _signature(payload, key)) for key in _keys()):
        return None
    padded = payload + "=" * (-len(payload) % 8)
    id_, time, kind, merchant_id, details = orjson.loads(b32decode(padded))
    created_at = datetime.fromisoformat(time)
    return Revocation(
        id=UUID(id_), created_at=created_at, kind=kind, merchant_id=merchant_id, details=details
    )


def _keys() -> list[str]:
    return [settings.SECRET_KEY, *settings.SECRET_KEY_FALLBACKS]


def _signature(payload: str, key: str) -> str:
    return salted_hmac("sarvex.revocations", payload, key, algorithm="sha256").hexdigest()[:32]


def _write(rows: list[Revocation], *, to_output: bool) -> bool:
    """Return whether the entries are on disk. Each user has a file, so root cannot lock it."""
    if to_output:
        for row in rows:
            log.info("revocation", kind=row.kind, merchant=row.merchant_id, entry=encode(row))
    text = "".join(f"{row.created_at:%FT%TZ} {row.kind} {encode(row)}\n" for row in rows)
    folder = settings.SARVEX_REVOCATION_DIR
    try:
        folder.mkdir(parents=True, exist_ok=True)
        with (folder / f"revocations-{os.getuid()}.log").open("ab") as file:
            file.write(text.encode())
            file.flush()
            os.fsync(file.fileno())
    except OSError:
        log.exception("revocation_log_unwritable")
        return False
    return True
