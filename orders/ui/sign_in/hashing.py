"""Hash passwords without holding up purchases: it takes long, and anybody may ask for it."""

from __future__ import annotations

import os
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

from django.contrib.auth.hashers import PBKDF2PasswordHasher

# Such a thread gets a tenth of a busy core, and all of one that nobody else needs.
PRIORITY = 10


class OneAtATime(PBKDF2PasswordHasher):
    """Django's own hasher, in one thread of each process that gives way to all others."""

    def encode(self, password: str, salt: str, iterations: int | None = None) -> str:
        """Return the hash, when it is this password's turn."""
        return _thread.submit(super().encode, password, salt, iterations).result()


def _give_way() -> None:
    if sys.platform == "linux":  # elsewhere a thread has no priority of its own
        os.setpriority(os.PRIO_PROCESS, threading.get_native_id(), PRIORITY)


_thread = ThreadPoolExecutor(1, thread_name_prefix="passwords", initializer=_give_way)
