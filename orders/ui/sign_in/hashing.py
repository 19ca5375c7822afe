"""Hash passwords at low priority, so that anonymous sign-in attempts cannot slow purchases."""

from __future__ import annotations

import os
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

from django.contrib.auth.hashers import PBKDF2PasswordHasher

# At this nice value, a thread gets a tenth of a busy core or all of an idle one.
PRIORITY = 10


class QueuedPasswordHasher(PBKDF2PasswordHasher):
    """Django's PBKDF2 hasher, run in one low-priority thread per process."""

    # Django's default rises with each release. Rewriting a user's hash ends their sessions.
    iterations = 1_000_000

    def encode(self, password: str, salt: str, iterations: int | None = None) -> str:
        """Queue the password on the hashing thread, and wait for the result."""
        return _thread.submit(super().encode, password, salt, iterations).result()


def _lower_priority() -> None:
    if sys.platform == "linux":  # other systems have no per-thread priority
        os.setpriority(os.PRIO_PROCESS, threading.get_native_id(), PRIORITY)


_thread = ThreadPoolExecutor(1, thread_name_prefix="passwords", initializer=_lower_priority)
