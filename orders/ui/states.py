"""The status badge that `pages/state.html` renders."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class State:
    """A badge's label, colour and icon."""

    label: str
    tone: str  # good, warn, bad, busy or idle
    mark: str  # check, half, ring, cross or dot
