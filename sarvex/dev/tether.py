"""Children that do not outlive the process that started them, even when it is killed."""

from __future__ import annotations

import ctypes
import os
import signal
import sys
from collections.abc import Callable

_PR_SET_PDEATHSIG = 1  # from <linux/prctl.h>
_libc = ctypes.CDLL(None) if sys.platform == "linux" else None


def tethered(number: signal.Signals) -> Callable[[], None]:
    """Return a `preexec_fn` that signals the child when this process dies.

    It works only on Linux. Elsewhere, the next start stops any orphans. Use it in the main thread,
    because the kernel tracks the thread that forked and not its process.
    """
    parent = os.getpid()

    def in_child() -> None:
        if _libc is not None:
            _libc.prctl(_PR_SET_PDEATHSIG, int(number), 0, 0, 0)
            if os.getppid() != parent:  # the parent died before `prctl`
                os._exit(1)

    return in_child


def set_parent_death_signal(number: signal.Signals) -> None:
    """Ask the kernel for the signal `number` when the parent process exits."""
    parent = os.getppid()
    if _libc is not None:
        _libc.prctl(_PR_SET_PDEATHSIG, int(number), 0, 0, 0)
        if os.getppid() != parent:
            os.kill(os.getpid(), number)
