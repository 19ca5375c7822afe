"""The keys under which UCP and ACP store their own rendering of a completion's response."""

from __future__ import annotations

from enum import StrEnum


class Rendering(StrEnum):
    ORDER = "order"
    DECLINE = "response"

    def key_for(self, completion_key: str) -> str:
        return f"{completion_key}:{self}"
