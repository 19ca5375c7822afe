"""How a state is shown: `pages/state.html` draws it."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class State:
    """A word, and the tone and mark that say the same to the eye."""

    word: str
    tone: str  # good, warn, bad, busy or idle
    mark: str  # check, half, ring, cross or dot
