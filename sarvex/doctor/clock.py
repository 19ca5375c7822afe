"""Check this host's clock against the database's, and ask the kernel whether it is synchronised."""

from __future__ import annotations

import ctypes
from datetime import datetime

from django.utils import timezone

from orders.clock import MAX_DRIFT, database_now
from sarvex.doctor.findings import Finding, ok, problem, warning

SYNCHRONISE = "Synchronise every host's clock, for example with `timedatectl set-ntp true`."
TIME_ERROR = 5  # adjtimex(2): the clock is not synchronised


def check_clock() -> list[Finding]:
    before, database_time, after = timezone.now(), database_now(), timezone.now()
    if offset := describe_offset(database_time, before=before, after=after):
        return [problem(f"this host is {offset} the database", SYNCHRONISE)]
    agreement = "this host agrees with the database"
    state = _kernel_clock_state()
    if state < 0:
        text = f"{agreement}, but its system does not report whether it is synchronised"
        return [warning(text, "Make sure that an NTP client is running.")]
    if state == TIME_ERROR:
        return [warning(f"{agreement}, but is not synchronised with a time server", SYNCHRONISE)]
    return [ok(f"{agreement} and is synchronised with a time server")]


def describe_offset(remote_time: datetime, *, before: datetime, after: datetime) -> str:
    """Compare the local clock with a time read between `before` and `after`; "" if they agree."""
    if before - remote_time > MAX_DRIFT:
        return f"{(before - remote_time).total_seconds():.0f} seconds ahead of"
    if remote_time - after > MAX_DRIFT:
        return f"{(remote_time - after).total_seconds():.0f} seconds behind"
    return ""


def _kernel_clock_state() -> int:
    """Return the result of adjtimex(2), or -1. A zeroed `struct timex` only reads."""
    adjtimex = getattr(ctypes.CDLL(None), "adjtimex", None)  # only Linux has it
    return int(adjtimex(ctypes.create_string_buffer(512))) if adjtimex else -1
