"""Signal handling for graceful shutdown."""

from __future__ import annotations

import signal
from collections.abc import Iterable
from queue import SimpleQueue
from threading import Event, Thread


def set_on_signals(*events: Event, signals: Iterable[signal.Signals]) -> None:
    """Set the first event on the first signal received, the second on the next, and so on.

    A thread sets the events. A signal handler that did so could deadlock, because the code that it
    interrupted may hold the event's lock.
    """
    received: SimpleQueue[int] = SimpleQueue()
    for signal_number in signals:
        signal.signal(signal_number, lambda number, _: received.put(number))

    def set_events() -> None:
        for event in events:
            received.get()
            event.set()

    Thread(target=set_events, daemon=True).start()
