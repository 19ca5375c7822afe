"""Make the simulated provider slow."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from orders.sandbox.client import SandboxControl
from sarvex.dev.bench.stack import Server


@contextmanager
def provider_delay(sandbox: Server, milliseconds: int) -> Iterator[SandboxControl]:
    """Delay each of the sandbox's responses until the block ends."""
    control = SandboxControl(sandbox.url)
    control.settings(default_delay_ms=milliseconds)
    try:
        yield control
    finally:
        control.settings(default_delay_ms=0)
